//! Shared time continues through a change of the leader, and through a restart of all nodes.

use jam_proto::command::Command;
use jam_proto::wire::v1::StatusRequest;

use crate::calls::{Session, create, read, watch};
use crate::cluster::{Cluster, wait};

const PLAY: Command = Command::Play { entry: None };
const PAUSE: Command = Command::Pause { entry: None };

#[tokio::test(start_paused = true)]
async fn the_successor_of_a_killed_leader_continues_shared_time() {
    let mut cluster = Cluster::start(3, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let (leader, epoch) = cluster.leader().await;
    let mut stream = watch(&cluster, leader % 3 + 1, &room, 0).await;
    let before = session.send_until_known(&cluster, &room, PLAY).await;
    for node in cluster.up() {
        let status = cluster.rooms(node).status(StatusRequest { room: room.to_string() }).await;
        assert_eq!(status.expect("a status").into_inner().epoch, 1, "a new cluster's");
    }
    cluster.wait_for_clocks().await;

    cluster.kill(leader);
    let after = session.send_until_known(&cluster, &room, PAUSE).await;
    assert_eq!(after.revision.0, before.revision.0 + 1, "applied once");
    assert!(after.effective_at >= before.effective_at);

    let (successor, next_epoch) = cluster.leader().await;
    assert_ne!(successor, leader);
    assert_eq!(next_epoch, epoch, "the new leader continues shared time");
    read(&mut stream, &mut 0, after.revision.0).await;
}

#[tokio::test(start_paused = true)]
async fn the_successor_of_a_stalled_leader_continues_shared_time() {
    let cluster = Cluster::start(3, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    cluster.wait_for_clocks().await;
    let (leader, epoch) = cluster.leader().await;

    // The follower passes it on to the stalled leader, and then to the next one.
    cluster.stall(leader);
    session.advance();
    let reply = session.within(&cluster, leader % 3 + 1, &room, PLAY, 30_000).await;
    let reply = reply.expect("one call is enough");
    assert_eq!((reply.revision.0, reply.rejection), (2, None));

    cluster.reconnect(leader);
    let request = StatusRequest { room: room.to_string() };
    let status =
        wait("an answer", async || cluster.rooms(leader).status(request.clone()).await.ok());
    let status = status.await.into_inner();
    assert_eq!(status.room.expect("the room").revision, 2, "nothing older than what is known");
    assert_eq!(cluster.leader().await.1, epoch);
}

#[tokio::test(start_paused = true)]
async fn shared_time_continues_through_a_restart_of_all_nodes() {
    let mut cluster = Cluster::start(3, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let before = session.send_until_known(&cluster, &room, PLAY).await;
    cluster.wait_for_clocks().await;
    let (_, epoch) = cluster.leader().await;

    for node in cluster.up() {
        assert!(cluster.stop(node).await, "node {node} ends well");
    }
    cluster.run_all();

    let after = session.send_until_known(&cluster, &room, PAUSE).await;
    assert_eq!(after.revision.0, before.revision.0 + 1);
    assert_eq!(cluster.leader().await.1, epoch, "in one boot, time runs on");
}
