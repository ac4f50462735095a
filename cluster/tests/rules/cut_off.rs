//! A node without a leader reports that in every API.

use jam_proto::command::Command;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::WatchMessage;
use jam_proto::wire::v1::watch_message::Kind;
use jam_proto::wire::v1::{ListRoomsRequest, StatusRequest};
use tonic::Streaming;

use crate::calls::{Session, create, read, wait, watch};
use crate::cluster::Cluster;

/// Reads the first message of a stream. Returns its leader status and the last applied log index.
async fn hello(stream: &mut Streaming<WatchMessage>) -> (Option<u64>, u64) {
    match stream.message().await.expect("a stream").expect("a message").kind {
        Some(Kind::Hello(hello)) => (hello.stale_ms, hello.applied),
        other => panic!("no greeting but {other:?}"),
    }
}

/// Reads on until a mark says whether a leader is heard.
async fn until_marked(stream: &mut Streaming<WatchMessage>, stale: bool) {
    loop {
        let message = stream.message().await.expect("a stream that goes on").expect("a message");
        if let Some(Kind::Progress(progress)) = message.kind
            && progress.stale_ms.is_some() == stale
        {
            return;
        }
    }
}

/// A node's stale view of a room and of all rooms, and how long it has been without a leader.
async fn stale(cluster: &Cluster, node: usize, room: &RoomCode) -> Option<u64> {
    let request = StatusRequest { room: room.as_str().to_owned() };
    let status = cluster.rooms(node).stale_status(request).await.expect("it asks nobody");
    let status = status.into_inner();
    assert_eq!(status.room.expect("it has the room").code, room.as_str());
    assert!(status.stale_ms.is_none() || status.leader == 0, "it names no leader unheard");
    let rooms = cluster.rooms(node).stale_rooms(ListRoomsRequest::default()).await;
    let rooms = rooms.expect("it asks nobody").into_inner();
    assert!(rooms.rooms.iter().any(|listed| listed.code == room.as_str()));
    assert_eq!(rooms.stale_ms.is_some(), status.stale_ms.is_some());
    status.stale_ms
}

/// A node is cut off from its peers, and not from its clients.
async fn is_cut_off(cluster: &Cluster, node: usize, session: &mut Session, bits: u64) {
    let room = create(cluster, session, bits).await;
    let mut stream = watch(cluster, node, &room, 0).await;
    let (stale_ms, applied) = hello(&mut stream).await;
    assert_eq!(stale_ms, None, "it hears the leader");
    assert!(applied > 0);
    assert_eq!(stale(cluster, node, &room).await, None);
    let peers: Vec<usize> = cluster.up().into_iter().filter(|peer| *peer != node).collect();
    let ready = async |answer: &str| {
        let page =
            async || cluster.page(node, "/readyz?verbose").await.contains(answer).then_some(());
        wait(answer, page).await;
    };

    for peer in peers.iter() {
        cluster.isolate(*peer);
    }
    ready("[-] quorum: no leader with a lease was heard for ").await;
    assert!(cluster.page(node, "/readyz").await.starts_with("HTTP/1.1 503"));
    assert!(cluster.page(node, "/metrics").await.contains("\njam_leader_heard 0\n"));
    until_marked(&mut stream, true).await;
    let (stale_ms, _) = hello(&mut watch(cluster, node, &room, 0).await).await;
    assert!(stale_ms.is_some(), "a new watch starts stale");
    assert_eq!(cluster.status(node).await.expect("it says what it knows").leader, 0);
    assert!(stale(cluster, node, &room).await.is_some_and(|ms| ms >= 1000), "it says how old");

    for peer in peers.iter() {
        cluster.reconnect(*peer);
    }
    ready("[+] quorum").await;
    until_marked(&mut stream, false).await;
    let reply = session.send_until_known(cluster, &room, Command::Play { entry: None }).await;
    let mut known = 1;
    read(&mut stream, &mut known, reply.revision.0).await;
}

#[tokio::test(start_paused = true)]
async fn a_node_without_a_leader_is_not_ready_and_marks_its_streams() {
    let cluster = Cluster::start(3, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let (leader, _) = cluster.leader().await;
    is_cut_off(&cluster, leader % 3 + 1, &mut session, 1).await;
    let (leader, _) = cluster.leader().await;
    is_cut_off(&cluster, leader, &mut session, 2).await;
}
