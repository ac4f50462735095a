//! An announcement begins late enough for a bridge, whatever its buffer, and its end is known in
//! time.

use std::fs;
use std::time::Duration;

use jam_proto::ids::RoomCode;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::ListenerReport;
use jam_proto::wire::v1::watch_message::Kind;
use tokio::time::sleep;

use crate::calls::watch;
use crate::cluster::Cluster;
use crate::jam::Jam;
use crate::listeners::{at, listen_as};
use crate::songs::sawtooth;

/// The lead times of an announcement's start and end, in a room whose bridge plays this far ahead.
async fn leads_with(ahead_ms: u32) -> (Flicks, Flicks) {
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let jam = Jam::at(&cluster, &[1]);
    fs::write(jam.path("bell.wav"), sawtooth(["Bell", "", ""], 15, 8)).expect("a clip");
    let created = jam.done("create Home").await;
    let room = RoomCode::parse(created["room"].as_str().expect("a room")).expect("a code");

    let report = ListenerReport { ahead_ms, ..Default::default() };
    let _bridge = listen_as(&at(&cluster, 1), &room, 1, &report);
    sleep(Duration::from_secs(10)).await;
    let mut changes = watch(&cluster, 1, &room, 0).await;
    jam.done("announce ~/bell.wav --now").await;

    let mut leads = Vec::new();
    while leads.len() < 2 {
        let message = changes.message().await.expect("a stream").expect("a message");
        if let Some(Kind::Events(entry)) = message.kind {
            let event = &entry.events[0];
            leads.push(Flicks(event.effective_at - event.stamp));
        }
    }
    (leads[0], leads[1])
}

#[tokio::test(start_paused = true)]
async fn a_clip_waits_for_the_largest_buffer_that_a_bridge_can_have() {
    for (ahead_ms, least_ms) in [(0, 750), (500, 750), (1500, 1750), (u32::MAX, 5250)] {
        let (lead, _) = leads_with(ahead_ms).await;
        let expected = Flicks::from_millis(least_ms)..Flicks::from_millis(least_ms + 500);
        assert!(expected.contains(&lead), "{} s for {ahead_ms} ms", lead.as_secs_f64());
    }
}

#[tokio::test(start_paused = true)]
async fn the_return_from_a_clip_is_committed_before_a_bridge_gets_there() {
    for (ahead_ms, least_ms) in [(500, 1500), (2000, 2500)] {
        let (_, lead) = leads_with(ahead_ms).await;
        let expected = Flicks::from_millis(least_ms)..=Flicks::from_millis(least_ms + 500);
        assert!(expected.contains(&lead), "{} s for {ahead_ms} ms", lead.as_secs_f64());
    }
}
