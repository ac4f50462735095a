//! Songs from a music folder are copied on demand, and the copies play when the folder is gone.

use std::fs;

use serde_json::Value;
use tempfile::TempDir;

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;

/// Nodes of which the last has the songs `a` to `d`, and a room.
async fn start(size: usize) -> (Cluster, Jam, TempDir) {
    let music = tempfile::tempdir().expect("a folder");
    for name in ["a", "b", "c", "d"] {
        fs::write(music.path().join(format!("{name}.mp3")), silence(name)).expect("a song");
    }
    let mut cluster = Cluster::of_nodes(size, &["--renditions=none"]);
    cluster.set_flags(size, &[&format!("--music=tunes={}", music.path().display())]);
    let nodes: Vec<_> = (1..=size).collect();
    for node in nodes.iter() {
        cluster.run(*node);
    }
    let jam = Jam::at(&cluster, &nodes);
    jam.done(&["create", "Kitchen"]).await;
    states(&jam, "indexed indexed indexed indexed").await;
    (cluster, jam, music)
}

/// Two seconds of MP3 at 32 kbit/s. The name in the unused bytes of each frame tells the songs
/// apart.
fn silence(name: &str) -> Vec<u8> {
    let mut frame = [0; 96];
    frame[..4].copy_from_slice(&[0xff, 0xfb, 0x14, 0xc0]);
    frame[48..][..name.len()].copy_from_slice(name.as_bytes());
    frame.repeat(84)
}

fn column(rows: &[Value], name: &str) -> Vec<String> {
    rows.iter().filter_map(|row| Some(row[name].as_str()?.to_owned())).collect()
}

async fn states(jam: &Jam, wanted: &str) {
    wait(wanted, async || {
        (column(&jam.lines(&["songs"]), "state").join(" ") == wanted).then_some(())
    })
    .await;
}

/// Waits for these titles, in any order.
async fn queued(jam: &Jam, wanted: &[&str]) {
    wait(&format!("the queue {wanted:?}"), async || {
        let mut titles = column(&jam.lines(&["queue"]), "title");
        titles.sort();
        (titles == wanted).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shuffle_continues_with_copies_while_the_node_of_the_folder_is_dead() {
    let (mut cluster, jam, _music) = start(3).await;
    let ids = column(&jam.lines(&["songs"]), "id");
    jam.done(&["add", "--item", &ids[0]]).await;
    let added = jam.done(&["add", "--item", &ids[1]]).await;
    cluster.kill(3);
    states(&jam, "copied copied offline offline").await;
    let path = format!("HEAD /audio/{}", added["track"].as_str().expect("a track"));
    for node in [1, 2] {
        let head = cluster.http(node, &path, "Host: localhost\r\n", b"");
        assert!(head.contains(" 200 "), "{head}");
    }
    assert_eq!(jam.refusal(&["add", "--item", &ids[2]]).0, "not_copied");

    jam.done(&["create", "Garden"]).await;
    jam.done(&["add", "--all", "--shuffle"]).await;
    queued(&jam, &["a", "b"]).await;
    cluster.run(3);
    queued(&jam, &["a", "b", "c", "d"]).await;
}
