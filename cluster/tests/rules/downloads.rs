//! What `jam download` keeps when the library changes, and when a login ends.

mod logins;

use std::fs;
use std::path::PathBuf;

use serde_json::Value;

use crate::cluster::Cluster;
use crate::jam::Jam;
use crate::music::{Music, song};

/// A node that has scanned the folder, and a user of it.
async fn start(music: &Music) -> (Cluster, Jam) {
    let cluster = Cluster::start(1, &["--renditions=none", &music.flag()]).await;
    let ann = Jam::at(&cluster, &[1]).named("ann");
    ann.done("library scan --wait").await;
    (cluster, ann)
}

/// The last line of a command.
async fn summary(jam: &Jam, command: &str) -> Value {
    jam.rows(command).await.pop().expect("a line")
}

fn audio_files(jam: &Jam) -> Vec<PathBuf> {
    let paths_in = |folder: PathBuf| {
        fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path())
    };
    let of_cluster = paths_in(jam.path("state/downloads")).next().expect("a cluster's folder");
    let is_audio = |path: &PathBuf| path.extension().is_some_and(|kind| kind == "audio");
    paths_in(of_cluster.join("songs")).filter(is_audio).collect()
}

/// The same length at six times the sample rate, and so six times the size.
fn at_48_khz(sound: u32, secs: u32) -> Vec<u8> {
    const RATES_OFFSET: usize = 24;

    let mut file = song(sound, secs * 6, "");
    let samples_and_bytes_per_sec = [48_000_u32, 96_000].map(u32::to_le_bytes).concat();
    file[RATES_OFFSET..RATES_OFFSET + 8].copy_from_slice(&samples_and_bytes_per_sec);
    file
}

#[tokio::test(start_paused = true)]
async fn a_download_stays_until_the_file_that_replaces_it_has_come() {
    let music = Music::new();
    music.put("Kit/Loud/01 Other.wav", 2, "");
    music.write("Owls/Blue Hour/01 Dusk.wav", &song(1, 3, ""));
    let (_cluster, ann) = start(&music).await;
    ann.all(&["like dusk", "download likes --max-size 100kB"]).await;
    let old = audio_files(&ann);

    music.remove("Owls/Blue Hour/01 Dusk.wav");
    music.write("Owls/Blue Hour/01 - Dusk.wav", &at_48_khz(1, 3));
    ann.done("library scan --wait").await;
    for _ in 0..2 {
        let (code, _) = ann.refusal("download").await;
        assert_eq!(code, "limit");
        assert_eq!(summary(&ann, "downloads").await["downloaded"], 1);
    }

    assert_eq!(summary(&ann, "download --max-size 1MB").await["fetched"], 1);
    let new = audio_files(&ann);
    assert!(new.len() == 1 && new != old, "{new:?}");
}

#[tokio::test(start_paused = true)]
async fn a_renamed_album_stays_one_download() {
    let music = Music::new();
    let put_album = |album: &str| {
        for (number, title) in [(1, "Harbour Lights"), (2, "Anchor")] {
            let tags = format!("TIT2={title}|TPE1=Søren|TALB={album}|TRCK={number}|TDRC=2001");
            music.put(format!("a/{number}.wav"), number, &tags);
        }
    };
    put_album("Crossing");
    let (_cluster, ann) = start(&music).await;
    ann.all(&["download crossing"]).await;

    put_album("Passage");
    ann.done("library scan --wait").await;
    assert_eq!(summary(&ann, "download").await["downloaded"], 2);
    ann.all(&["download passage"]).await;
    assert_eq!(ann.column("title", "downloads").await, ["Passage"]);
}
