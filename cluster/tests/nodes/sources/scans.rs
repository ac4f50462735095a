//! What a scan finds, skips and reads.

use std::ffi::OsStr;
use std::fs::File;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::process::Command;
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime};

use jam_proto::wire::v1::MixesRequest;
use jam_proto::wire::v1::radio_client::RadioClient;

use super::disk::Fault;
use super::node::{Node, skipped, until};
use crate::cluster::{Cluster, channel};
use crate::jam::Ran;
use crate::music::{Music, song};

#[tokio::test]
async fn an_untidy_folder_is_indexed_once_and_a_rescan_reads_and_proposes_nothing() {
    let music = Music::new();
    music.put("...One More Time/1.wav", 1, "");
    music.put(OsStr::from_bytes(b"Bj\xf6rk/Caf\xe9 au lait.wav"), 2, "");
    for litter in ["@eaDir/1.wav", "._1.wav", ".Trash-1000/1.wav", "../outside/1.wav"] {
        music.put(litter, 3, "");
    }
    music.write("notes.txt", b"ripped in 2004");
    music.write("broken.mp3", b"<html>not found</html>");
    for (link, target) in [
        ("cycle", "."),
        ("again", "...One More Time"),
        ("out", "../outside"),
        ("out.wav", "../outside/1.wav"),
    ] {
        symlink(target, music.path(link)).expect("a link");
    }
    assert!(Command::new("mkfifo").arg(music.path("pipe.wav")).status().expect("mkfifo").success());
    let node = Node::start(&[&music.flag()]).await;
    let titles: Vec<_> = node.library().items().map(|item| item.details().title).collect();
    assert_eq!(titles, ["1", "Café au lait"]);

    let work = || (node.library().revision(), node.disk.opened.load(Ordering::Relaxed));
    let (before, status) = (work(), node.scan().await);
    assert_eq!(work(), before);
    assert_eq!((status.items, status.copied, status.skipped), (2, 0, 4));
    let reasons = skipped(&status);
    assert!(reasons.keys().eq(&["broken.mp3", "out", "out.wav", "pipe.wav"]), "{reasons:?}");
    assert!(reasons["out"].contains("leads out of the source"), "{reasons:?}");
    assert!(reasons["out"].contains("`jam host --add DIR`"), "{reasons:?}");
}

#[tokio::test]
async fn a_retag_is_noticed_although_the_size_and_a_future_mtime_stay() {
    let (music, future) = (Music::new(), SystemTime::now() + Duration::from_secs(1 << 27));
    let tag = |tags| {
        music.put("a.wav", 1, tags);
        File::open(music.path("a.wav")).and_then(|it| it.set_modified(future)).expect("a time");
    };
    tag("TIT2=Old");
    let node = Node::start(&[&music.flag()]).await;
    tag("TIT2=New");
    node.scan().await;
    assert_eq!(node.items()["a.wav"].details().title, "New");
}

#[tokio::test]
async fn a_share_without_notifications_is_scanned_on_schedule() {
    let music = Music::new();
    music.put("a.wav", 1, "");
    let node = Node::start(&[&music.flag(), "--scan-every=1s"]).await;
    music.put("b.wav", 2, "");
    until(&node.address, |status| status.items == 2).await;
}

#[tokio::test]
async fn a_folder_from_the_settings_file_is_watched_also_in_new_subfolders() {
    let music = Music::new();
    music.put("a/1.wav", 1, "");
    let settings = music.beside("jamd.toml");
    std::fs::write(&settings, format!("[music]\nden = {:?}", music.root())).expect("written");
    let cluster = Cluster::start(1, &["--config", settings.to_str().expect("UTF-8")]).await;
    let address = cluster.address(1);
    assert_eq!(until(&address, |it| !it.scanning).await.sources[0].name, "den");
    for count in [2, 3] {
        music.put(format!("a/new/{count}.wav"), count, "");
        until(&address, |it| it.items == count && !it.scanning).await;
    }
}

#[tokio::test]
async fn the_first_songs_are_in_the_catalog_while_the_scan_runs() {
    let music = Music::new();
    (0..40).for_each(|number| music.put(format!("{number}.wav"), number, ""));
    let node = Node::start_with(Fault::Hangs(music.path("39.wav")), &[&music.flag()]).await;
    assert!(until(&node.address, |status| status.items > 0).await.scanning);
    // A mix of those few does not last for its week.
    let asked = MixesRequest { kind: "weekly".to_owned(), user: "ann".to_owned(), export: false };
    let list = RadioClient::new(channel(&node.address)).mixes(asked).await.expect("mixes");
    let now = SystemTime::UNIX_EPOCH.elapsed().expect("a clock").as_secs() as i64;
    assert!(list.into_inner().mixes[0].until_unix <= now + 120);
    node.disk.set(Fault::None);
    assert_eq!(until(&node.address, |status| !status.scanning).await.items, 40);
}

#[tokio::test]
async fn a_scan_stops_at_the_limit_and_still_follows_the_songs_that_it_has() {
    let music = Music::new();
    (0..5).for_each(|number| music.put(format!("{number}.wav"), number, ""));
    let node = Node::start(&[&music.flag(), "--index-max=3"]).await;
    let id = node.items()["1.wav"].id;
    music.rename("1.wav", "z.wav");
    let status = node.scan().await;
    assert_eq!((status.items, status.missing, node.items()["z.wav"].id), (3, 0, id));
    assert!(status.sources[0].problem.contains("limit of 3 songs"), "{status:?}");
}

#[tokio::test]
async fn a_cue_sheet_that_needs_several_batches_keeps_its_ids_through_a_move() {
    let (music, long) = (Music::new(), "x".repeat(280));
    let tracks = (0..99).map(|at| {
        format!(
            "TRACK {:02} AUDIO\nTITLE \"{at} {long}\"\nINDEX 01 {:02}:{:02}:00\n",
            at + 1,
            at / 60,
            at % 60
        )
    });
    let sheet =
        format!("PERFORMER \"{long}\"\nFILE \"image.wav\" WAVE\n{}", String::from_iter(tracks));
    music.write("a/image.cue", sheet.as_bytes());
    music.write("a/image.wav", &song(1, 99, ""));
    let node = Node::start(&[&music.flag()]).await;
    music.rename("a", "b");
    let status = node.scan().await;
    assert_eq!((status.items, status.missing, status.skipped), (99, 0, 0));
    let library = node.library();
    assert!(library.items().all(|item| item.id.0 == item.details().number));
    node.scan().await;
    assert_eq!(node.library().revision(), library.revision());
}

#[test]
fn ambiguous_flags_are_refused() {
    for (flags, advice) in [
        (["--music=a/Music", "--music=b/Music"], "NAME=DIR"),
        (["--music=a", "--music=a/b"], "outer folder"),
        (["--music=a", "--music=b@2=c"], "'@'"),
        (["--music=a", "--music=b="], "path of a folder"),
    ] {
        let mut jamd = jam_testkit::program(env!("CARGO_BIN_EXE_jamd"));
        jamd.args([
            "--check-config",
            "--id=1",
            "--listen=127.0.0.1:1",
            "--peers=1=127.0.0.1:1",
            "--data=none",
        ]);
        let ran = Ran::of(jamd.args(flags));
        assert!(ran.code == 2 && ran.stderr.contains(advice), "{ran:?}");
    }
}
