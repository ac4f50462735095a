//! Saved clocks that are lost or wrong while all nodes are down.

use std::fs;

use jam_engine::time::saved::Files;
use jam_proto::command::Command;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::time::Flicks;
use jam_proto::wire::v1::order_client::OrderClient;
use jam_proto::wire::v1::{ShowOrderRequest, StatusReply, StatusRequest};
use jam_world::World;

use crate::calls::{Session, create, upload};
use crate::cluster::{Cluster, wait};
use crate::songs::square_wave;

const FILES: [&str; 2] = ["clock.json", "clock.synced.json"];
const SETTLED_BOUND_NS: i64 = 3_000_000;

async fn status(cluster: &Cluster, room: &RoomCode) -> StatusReply {
    wait("a status", async || {
        let request = StatusRequest { room: room.to_string() };
        let (leader, _) = cluster.leader().await;
        Some(cluster.rooms(leader).status(request).await.ok()?.into_inner())
    })
    .await
}

/// Waits until a node has saved that it follows this epoch. A first estimate may be too rough to
/// be continued.
async fn wait_until_saved(cluster: &Cluster, node: usize, epoch: u64) {
    let data = cluster.data(node);
    let disk = World::real().disk;
    wait("a saved clock", async || {
        let saved = Files::of(&data).load(disk.as_ref()).expect("it can be read")?;
        let has_both = FILES.iter().all(|file| data.join(file).exists());
        (saved.epoch == epoch && saved.error_bound_ns < SETTLED_BOUND_NS && has_both).then_some(())
    })
    .await;
}

fn delete_clocks(cluster: &Cluster, nodes: &[usize]) {
    for node in nodes {
        for file in FILES {
            fs::remove_file(cluster.data(*node).join(file)).expect("it was there");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_without_a_saved_clock_continues_that_of_another_node() {
    let mut cluster = Cluster::start(3, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    session.send_until_known(&cluster, &room, Command::Play { entry: None }).await;
    cluster.wait_for_clocks().await;
    let before = status(&cluster, &room).await;
    for node in 1..=3 {
        wait_until_saved(&cluster, node, before.epoch).await;
    }

    cluster.kill_all();
    delete_clocks(&cluster, &[1, 2]);

    // The only node that knows the time serves, and is too slow to become the leader.
    cluster.set_flags(3, &["--election-ms=10000..12000"]);
    cluster.run(3);
    wait("a node", async || cluster.status(3).await.ok()).await;
    cluster.run(1);
    cluster.run(2);
    assert_ne!(cluster.leader().await.0, 3);

    let after = status(&cluster, &room).await;
    assert_eq!(after.epoch, before.epoch, "time was continued");
    assert!(after.shared_time > before.shared_time);
}

/// Such a leader has passed its read barrier, and has no time of any epoch yet.
#[tokio::test(start_paused = true)]
async fn a_leader_reports_no_time_while_it_waits_for_the_clock_of_a_dead_voter() {
    let mut cluster = Cluster::start(3, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let before = status(&cluster, &room).await;
    for node in [1, 2] {
        wait_until_saved(&cluster, node, before.epoch).await;
    }

    cluster.kill_all();
    delete_clocks(&cluster, &[1, 2]);
    cluster.run(1);
    cluster.run(2);

    let first = wait("a status", async || {
        for node in [1, 2] {
            let request = StatusRequest { room: room.to_string() };
            if let Ok(reply) = cluster.rooms(node).status(request).await {
                return Some(reply.into_inner());
            }
        }
        None
    });
    assert_eq!(first.await.epoch, before.epoch + 1, "no clock is left to continue");
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_saved_clock_is_a_day_ahead_shows_the_queue_without_a_leader() {
    let mut cluster = Cluster::start(3, &["--renditions=none"]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let track = upload(&cluster, 1, square_wave(20)).await;
    wait_until_saved(&cluster, 1, status(&cluster, &room).await.epoch).await;

    let enqueue = Command::Enqueue { track, next: false, title: String::new() };
    for _ in 0..10 {
        assert_eq!(
            session.send_until_known(&cluster, &room, enqueue.clone()).await.rejection,
            None
        );
    }
    let played =
        session.send_until_known(&cluster, &room, Command::Play { entry: Some(EntryId(1)) }).await;
    assert_eq!(played.rejection, None);
    cluster.wait_for_clocks().await;
    assert!(cluster.stop(1).await);
    cluster.kill_all();

    let files = Files::of(&cluster.data(1));
    let disk = World::real().disk;
    let mut saved = files.load(disk.as_ref()).expect("it can be read").expect("a clock");
    saved.shared += Flicks::from_secs(86_400).0;
    saved.boot_id = "another boot".to_owned();
    files.store(disk.as_ref(), &saved).expect("it is written");
    files.store_synced(disk.as_ref(), &saved).expect("it is written");

    cluster.run(1);
    let page = wait("the order with every command", async || {
        let request = ShowOrderRequest { room: room.to_string(), ..ShowOrderRequest::default() };
        let reply = OrderClient::new(cluster.channel(1)).show(request).await.ok()?;
        Some(reply.into_inner()).filter(|page| page.revision >= played.revision.0)
    })
    .await;
    assert!(page.current.is_some() && page.requests > 0, "{page:?}");
}
