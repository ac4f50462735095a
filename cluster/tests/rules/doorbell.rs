//! An announcement that plays at once outlasts the leader that has started it.

use std::fs;

use serde_json::Value;

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;
use crate::songs::sawtooth;

/// Waits until the song with this title is current, and returns the room's status.
async fn status_at(jam: &Jam, title: &str) -> Value {
    wait(title, async || {
        let status = jam.lines("status").await.pop()?;
        (status["title"] == title).then_some(status)
    })
    .await
}

#[tokio::test(start_paused = true)]
async fn the_next_leader_returns_a_room_to_its_pause_after_a_doorbell() {
    let mut cluster = Cluster::start(3, &[]).await;
    let jam = Jam::at(&cluster, &[1, 2, 3]);
    fs::write(jam.path("song.wav"), sawtooth(["Tide", "", ""], 240, 32)).expect("a song");
    fs::write(jam.path("bell.wav"), sawtooth(["Bell", "", ""], 15, 8)).expect("a clip");
    for command in ["create Home", "add ~/song.wav", "play", "seek 1:30", "pause"] {
        jam.done(command).await;
    }
    let paused = wait("the pause", async || {
        let status = jam.lines("status").await.pop()?;
        (status["playing"] == false && status["frame"].as_u64()? > 0).then_some(status)
    })
    .await;
    cluster.wait_for_clocks().await;

    jam.done("announce ~/bell.wav --now --title Door").await;
    assert_eq!(status_at(&jam, "Door").await["playing"], true);
    let (leader, _) = cluster.leader().await;
    cluster.kill(leader);

    let after = status_at(&jam, "Tide").await;
    assert_ne!(after["leader"], leader);
    assert_eq!(after["playing"], false);
    assert_eq!(after["frame"], paused["frame"]);
}
