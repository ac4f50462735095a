//! A machine without a sound card, simulated by an ALSA configuration.

use crate::fake::FakeNode;
use crate::user::User;

/// A machine with ALSA's library and no card lists its null device, here under two names, and a
/// default that points to it.
const NO_CARD: &str = r#"
pcm.null { type null hint { show on description "Discard all samples" } }
pcm.quiet { type plug slave.pcm null hint { show on description "The same" } }
pcm.!default { type plug slave.pcm null }
"#;
/// A configuration whose default points to a missing card.
const LOST_CARD: &str = "pcm.!default { type hw card 9 }";

async fn join(user: &User, config: &str, output: &str) -> (i32, String, String) {
    let room = user.room().await;
    let path = user.file("asound.conf", config.as_bytes());
    let cache = user.path().join("cache");
    let variables =
        [("ALSA_CONFIG_PATH", &*path), ("JAM_CACHE_DIR", cache.to_str().expect("UTF-8"))];
    let ran = user.jam_with(&variables, &["join", &room, "--output", output, "--for", "1"]).await;
    (ran.code(), ran.message(), ran.stderr())
}

#[tokio::test(flavor = "multi_thread")]
async fn inaudible_outputs_are_not_listed() {
    let user = User::of(&[]);
    for config in [NO_CARD, LOST_CARD] {
        let path = user.file("asound.conf", config.as_bytes());
        let ran = user.jam_with(&[("ALSA_CONFIG_PATH", &path)], &["outputs"]).await;
        assert_eq!((ran.code(), ran.lines().len()), (0, 0), "{:?}", ran.lines());
        assert_eq!(ran.stderr(), "");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn joining_without_a_sound_card_suggests_outputs_that_need_none() {
    // It waits for a card, and fails if none has come in the time of `--for`.
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    for config in [NO_CARD, LOST_CARD] {
        let (code, message, stderr) = join(&user, config, "default").await;
        assert_eq!((code, &*stderr), (1, ""), "{message}");
        assert_eq!(message, "there is no sound card; `--output virtual` plays without one");
    }
    let (code, message, _) = join(&user, NO_CARD, "alsa:null").await;
    assert_eq!(code, 1);
    assert!(message.contains("there is no output 'alsa:null'"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_existing_card_is_calibrated() {
    let user = User::of(&[]);
    let path = user.file("asound.conf", NO_CARD.as_bytes());
    let calibrate = async |args: &[&str]| {
        let line = [&["calibrate"], args].concat();
        let ran = user.jam_with(&[("ALSA_CONFIG_PATH", &path)], &line).await;
        (ran.code(), ran.message())
    };
    for (args, code, said) in [
        (&["--output", "virtual"][..], 2, "'virtual' is not a sound card, so there is nothing to"),
        (&["--set", "20"], 1, "there is no sound card, so there is nothing to calibrate"),
        (&["--output", "hw:7", "--set", "20"], 1, "there is no device 'hw:7', so nothing was"),
    ] {
        let (ended, message) = calibrate(args).await;
        assert_eq!(ended, code, "{message}");
        assert!(message.starts_with(said), "{message}");
    }
    assert!(!user.path().join("state/trims.json").exists(), "nothing was kept");
}
