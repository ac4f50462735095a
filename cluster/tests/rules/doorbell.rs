//! An announcement that plays at once, with a failover, a sleep timer, the history and the search.

use std::fs;
use std::time::Duration;

use jam_proto::limits::HISTORY_ENTRIES_MAX;
use serde_json::Value;
use tokio::time::sleep;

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

/// Ann's room is 20 s into the first of two songs.
async fn kitchen() -> (Cluster, Jam) {
    let cluster = Cluster::start(1, &["--pause-idle-ms=3600000", "--renditions=none"]).await;
    let ann = Jam::at(&cluster, &[1]).named("ann");
    ann.claim(&cluster).await;

    fs::write(ann.path("1.wav"), sawtooth(["Tide", "", ""], 90, 32)).expect("a song");
    fs::write(ann.path("2.wav"), sawtooth(["Moon", "", ""], 90, 16)).expect("a song");
    fs::write(ann.path("bell.wav"), sawtooth(["Bell", "", ""], 15, 8)).expect("a clip");
    ann.all(&["create Kitchen", "add ~/1.wav ~/2.wav", "play"]).await;
    sleep(Duration::from_secs(20)).await;
    (cluster, ann)
}

async fn ring(jam: &Jam) {
    jam.done("announce ~/bell.wav --now").await;
    status_at(jam, "Bell").await;
}

async fn titles(jam: &Jam, command: &str) -> Vec<String> {
    let lines = jam.lines(command).await;
    lines.iter().filter_map(|line| Some(line["title"].as_str()?.to_owned())).collect()
}

#[tokio::test(start_paused = true)]
async fn a_sleep_timer_waits_for_the_end_of_the_song_that_a_doorbell_interrupts() {
    let (_cluster, ann) = kitchen().await;
    ann.done("sleep song").await;
    ring(&ann).await;

    sleep(Duration::from_secs(120)).await;
    let status = ann.done("status").await;
    assert_eq!(status["title"], "Moon");
    assert_eq!(status["playing"], false);
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_song_is_once_in_the_history() {
    let (_cluster, ann) = kitchen().await;
    ring(&ann).await;
    status_at(&ann, "Tide").await;
    assert!(titles(&ann, "history").await.is_empty());

    sleep(Duration::from_secs(70)).await;
    status_at(&ann, "Moon").await;
    assert_eq!(titles(&ann, "history").await, ["Tide"]);
}

#[tokio::test(start_paused = true)]
async fn a_song_that_plays_before_and_after_an_announcement_is_twice_in_the_history() {
    let (_cluster, ann) = kitchen().await;
    ann.all(&["add ~/1.wav --next", "announce ~/bell.wav"]).await;
    assert_eq!(titles(&ann, "queue").await, ["Tide", "Bell", "Tide", "Moon"]);

    sleep(Duration::from_secs(180)).await;
    status_at(&ann, "Moon").await;
    assert_eq!(titles(&ann, "history").await, ["Tide", "Tide"]);

    ann.done("playlist save Tonight --evening").await;
    assert_eq!(titles(&ann, "playlist show Tonight").await, ["Tide", "Tide", "Moon"]);
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn a_saved_evening_has_the_songs_that_doorbells_have_pushed_out_of_the_history() {
    let (_cluster, ann) = kitchen().await;
    assert_eq!(ann.listen("--for 35").wait().await, 0);
    ann.done("skip").await;
    sleep(Duration::from_secs(5)).await;
    ann.done("pause").await;

    // Each ring adds at least the clip to the history.
    fs::write(ann.path("chime.wav"), sawtooth(["Chime", "", ""], 1, 8)).expect("a clip");
    for _ in 0..HISTORY_ENTRIES_MAX {
        ann.done("announce ~/chime.wav --now").await;
        sleep(Duration::from_secs(3)).await;
    }
    assert!(!titles(&ann, "history").await.contains(&"Tide".to_owned()));

    ann.done("playlist save Tonight --evening").await;
    assert_eq!(titles(&ann, "playlist show Tonight").await, ["Tide", "Moon"]);
}

#[tokio::test(start_paused = true)]
async fn a_search_finds_no_clip_among_the_uploads() {
    let (_cluster, ann) = kitchen().await;
    fs::write(ann.path("kept.wav"), sawtooth(["Tide warning", "", ""], 15, 4)).expect("a clip");
    fs::write(ann.path("bell.wav"), sawtooth(["Tide bell", "", ""], 15, 8)).expect("a clip");
    ann.all(&["announce ~/kept.wav --every 30", "announce ~/bell.wav --now"]).await;

    assert_eq!(titles(&ann, "search tide").await, ["Tide"]);
}
