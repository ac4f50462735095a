//! The first release's command line: a network address and only `--token-file`.

use std::fs;

use jam_proto::level::FeatureLevel;

use crate::cluster::wait;
use crate::jam::Ran;
use crate::releases::Release;

/// `jamd` treats this as a network address, but no other machine can reach it.
const NETWORK: &str = "[::ffff:127.0.0.1]";
const TOKEN: &str = "--token-file=token";
const PEER_FLAGS: [&str; 3] = [TOKEN, "--peer-token-file=peers", "--insecure-listen"];

fn unpack(name: &str) -> Release {
    let release = Release::unpack(name);
    for file in ["token", "peers", "password"] {
        fs::write(release.path(file), format!("the-{file}-of-this-test")).expect("a file");
    }
    release
}

fn assert_refused(release: &Release, flags: &[&str]) {
    let ran = Ran::of(release.jamd(NETWORK, flags).arg("--check-config"));
    assert!(ran.code == 2 && ran.stderr.contains("without a --peer-token-file"), "{ran:?}");
}

fn assert_restricted(release: &Release) {
    for words in [
        &["register", "ann", "--password-file=password", TOKEN][..],
        &["people", "invite", "--token-file=data/admin-token"],
        &["cluster", "add", "2", TOKEN],
        &["cluster", "backup", "new.jam", TOKEN],
    ] {
        let ran = release.jam("ann", words);
        assert!(ran.code == 1 && ran.stdout.contains("--peer-token-file"), "{words:?}: {ran:?}");
    }
    let claim = Ran::of(release.program("jamd").args(["claim", "--data=data"]));
    assert!(claim.code == 1 && claim.stderr.contains("--peer-token-file"), "{claim:?}");
    for warning in [release.log(), release.done("ann", &["cluster", "check", TOKEN]).to_string()] {
        for words in ["legacy mode", "--peer-token-file", "--insecure-listen"] {
            assert!(warning.contains(words), "{warning}");
        }
    }
}

#[tokio::test]
async fn the_old_command_line_works_until_peer_credentials_are_given() {
    let mut release = unpack("d1efb77");
    // Neither a restart nor a start on loopback ends the mode.
    for host in [NETWORK, "127.0.0.1", NETWORK] {
        release.start(host, &[TOKEN]).await;
        release.wait_for_level(FeatureLevel::ORDERED, &[TOKEN]).await;
        wait("the admin token", async || fs::read(release.path("data/admin-token")).ok()).await;
        release.assert_answers(&[TOKEN]);
        assert_eq!(release.jam("ann", &["rooms"]).code, 1, "the token is required");
        assert_restricted(&release);
        // Nor does a check of the new flags.
        assert_eq!(Ran::of(release.jamd(NETWORK, &PEER_FLAGS).arg("--check-config")).code, 0);
    }
    release.done("ann", &["create", "New", TOKEN]);
    release.done("ann", &["add", "songs/sawtooth-16.wav", TOKEN]);
    release.done("ann", &["cluster", "snapshot", TOKEN]);
    release.done("ann", &["cluster", "backup", "new.jam", "--token-file=data/admin-token"]);

    release.start(NETWORK, &PEER_FLAGS).await;
    release.wait_for_level(FeatureLevel::CURRENT, &[TOKEN]).await;
    assert!(!release.done("ann", &["cluster", "check", TOKEN]).to_string().contains("legacy"));
    assert_eq!(Ran::of(release.program("jamd").args(["claim", "--data=data"])).code, 0);
    wait("the claim", async || fs::read(release.path("data/claim")).ok()).await;
    release.done("ann", &["register", "--invite-file=data/claim", "--password-file=password"]);
    assert_refused(&release, &[TOKEN]);
}

#[test]
fn other_folders_and_other_command_lines_are_refused() {
    let later = unpack("3465e7e");
    assert_refused(&later, &[TOKEN]);
    fs::write(later.path("data/clock.json"), "").expect("a file, as after a power cut");
    assert_refused(&later, &[TOKEN]);

    let first = unpack("d1efb77");
    assert_refused(&first, &[]);
    assert_refused(&first, &[TOKEN, "--require-login"]);
    assert_refused(&first, &[TOKEN, "--trusted-proxies=127.0.0.1"]);
}
