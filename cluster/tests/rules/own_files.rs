//! The files that Jam itself wrote are no songs, and leave a library that has indexed them.

use std::os::unix::fs::symlink;
use std::time::Duration;

use tokio::time::sleep;

use crate::cluster::Cluster;
use crate::jam::Jam;
use crate::mp3::write_song;
use crate::music::{Music, song};

/// Longer than a node takes to start, to notice a change, or to merge an upload.
const SETTLE: Duration = Duration::from_secs(15);
const ORIGINALS: &str = "--renditions=none";

fn hash(bytes: &[u8]) -> String {
    blake3::hash(bytes).to_string()
}

/// The path of a song below a folder of songs.
fn stored(bytes: &[u8]) -> String {
    let hash = hash(bytes);
    format!("{}/{hash}", &hash[..2])
}

/// A backup begins with its first song, which a decoder finds.
fn backup_of(song: &[u8]) -> Vec<u8> {
    [b"jam backup\n\x01", song].concat()
}

async fn titles(jam: &Jam, command: &str) -> Vec<String> {
    let mut titles = jam.column("title", command).await;
    titles.sort();
    titles
}

#[tokio::test(start_paused = true)]
async fn a_scan_leaves_out_jams_files_and_finds_the_music_among_them() {
    let music = Music::new();
    let memo = song(9, 1, "TIT2=Memo");
    for songs in ["jam/party/shared.uploads/songs", "old-1/node/songs", ".jam/songs", "renamed"] {
        music.write(format!("{songs}/{}", stored(&memo)), &memo);
    }
    music.write(format!("cache/songs/{}", hash(b"a segment")), &memo);
    music.write("old-1/node/uploads/2.made", &memo);
    music.write("monday.bak", &backup_of(&memo));
    for state in ["identity.json", "signing-key", "raft/journal.0"] {
        music.write(format!("old-1/node/{state}"), b"state");
    }
    let hidden = music.path(format!(".jam/songs/{}", stored(&memo)));
    symlink(hidden, music.path("link.wav")).expect("a link");

    music.put("jam/party/shared.uploads/songs/ab/1.wav", 1, "TIT2=a");
    music.put("old-1/node/Album/2.wav", 2, "TIT2=b");
    music.put("backups/Pearl.jam", 3, "TIT2=c");
    music.put(format!("objects/{}", stored(b"another hash")), 4, "TIT2=d");

    let cluster = Cluster::start(1, &[&music.flag()]).await;
    sleep(SETTLE).await;
    let jam = Jam::at(&cluster, &[1]);
    assert_eq!(titles(&jam, "songs").await, ["a", "b", "c", "d"]);
    assert_eq!(jam.done("library status").await["skipped"], 0);

    let scans = || cluster.log().matches("scanned a music folder").count();
    let before = scans();
    for state in ["clock.json.new", "raft/journal.0", "uploads/3.made"] {
        music.write(format!("old-1/node/{state}"), b"later");
    }
    sleep(SETTLE).await;
    assert_eq!(scans(), before, "a node that runs there causes no scan");
}

#[tokio::test(start_paused = true)]
async fn a_backup_that_is_named_like_a_song_is_none() {
    let music = Music::new();
    let memo = music.beside("memo.mp3");
    write_song(&memo, &[("TIT2", "Memo")], 10);
    music.write("x.mp3", &backup_of(&std::fs::read(memo).expect("a song")));
    music.put("1.wav", 1, "TIT2=a");

    let cluster = Cluster::start(1, &[&music.flag()]).await;
    sleep(SETTLE).await;
    assert_eq!(titles(&Jam::at(&cluster, &[1]), "songs").await, ["a"]);
}

#[tokio::test(start_paused = true)]
async fn a_music_folder_that_is_part_of_a_data_folder_has_none_of_its_songs() {
    let music = Music::new();
    music.put(format!("songs/{}", stored(b"other bytes")), 9, "TIT2=Memo");
    music.put("songs/1.wav", 1, "TIT2=a");

    let flag = format!("--music={}", music.path("songs").display());
    let cluster = Cluster::start(1, &[&flag]).await;
    sleep(SETTLE).await;
    assert_eq!(titles(&Jam::at(&cluster, &[1]), "songs").await, ["a"]);
}

#[tokio::test(start_paused = true)]
async fn songs_that_were_made_of_a_backup_become_uploads_again_with_their_likes() {
    let private = song(8, 1, "TIT2=Private");
    let shared = song(9, 1, "TIT2=Shared");

    // The files are indexed as no scan would do it now: their bytes do not match their names yet.
    let music = Music::new();
    music.put("1.wav", 1, "TIT2=Dusk");
    music.put(format!("usb/{}", stored(&private)), 8, "TIT2=Private|TCON=a");
    music.put(format!("usb/{}", stored(&shared)), 9, "TIT2=Shared|TCON=a");
    music.put("monday.bak", 7, "TIT2=Whole");
    let flags = [ORIGINALS, &music.flag()];
    let mut cluster = Cluster::start(1, &flags).await;
    sleep(SETTLE).await;

    let jam = Jam::at(&cluster, &[1]);
    std::fs::write(jam.path("private.wav"), &private).expect("a song");
    std::fs::write(jam.path("shared.wav"), &shared).expect("a song");
    jam.all(&["create Kitchen", "add ~/private.wav", "library add ~/shared.wav"]).await;
    sleep(SETTLE).await;
    let id = jam.column("id", "search private --type song").await.remove(0);
    jam.done(&format!("like {id}")).await;
    assert_eq!(titles(&jam, "songs").await, ["Dusk", "Private", "Shared", "Shared", "Whole"]);

    cluster.kill(1);
    music.write(format!("usb/{}", stored(&private)), &private);
    music.write(format!("usb/{}", stored(&shared)), &shared);
    music.write("monday.bak", &backup_of(&private));
    cluster.run(1);
    sleep(SETTLE).await;

    assert_eq!(titles(&jam, "songs").await, ["Dusk", "Shared"]);
    assert_eq!(jam.done("library status").await["missing"], 0);
    let like = jam.done("likes").await;
    assert_eq!([&like["title"], &like["state"]], ["Private", "copied"]);
}
