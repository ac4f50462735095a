//! Draining and stopping nodes.

use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::{WatchMessage, WatchRequest};
use tonic::{Status, Streaming};

use crate::cluster::{Cluster, Session, create, wait};
use crate::jam::Jam;

async fn watch(
    cluster: &Cluster,
    node: usize,
    room: &RoomCode,
) -> Result<Streaming<WatchMessage>, Status> {
    let request = WatchRequest { room: room.as_str().to_owned(), ..WatchRequest::default() };
    Ok(cluster.rooms(node).watch(request).await?.into_inner())
}

/// The message with which a stream ends.
async fn closing_message(mut stream: Streaming<WatchMessage>) -> String {
    loop {
        match stream.message().await {
            Ok(message) => assert!(message.is_some(), "it ends with a reason"),
            Err(status) => {
                assert_eq!(ErrorCode::of(&status), Some(ErrorCode::Unavailable), "{status}");
                return status.message().to_owned();
            }
        }
    }
}

async fn expect_readiness(cluster: &Cluster, node: usize, status: u16) {
    let line = format!("HTTP/1.1 {status}");
    wait(&line, async || cluster.page(node, "/readyz").starts_with(&line).then_some(())).await;
}

#[tokio::test]
async fn a_drained_leader_hands_over_and_sends_its_clients_away_until_that_is_undone() {
    let cluster = Cluster::start(3, &[]).await;
    let room = create(&cluster, &mut Session::open(&cluster, 1, 1).await, 1).await;
    let (node, _) = cluster.leader().await;
    let (jam, name) = (Jam::at(&cluster, &[node]), node.to_string());
    let stream = watch(&cluster, node, &room).await.expect("it takes clients");

    let drained = Jam::at(&cluster, &[node % 3 + 1]).done(&["cluster", "drain", &name]).await;
    assert_ne!(drained["leader"], node);
    assert_eq!(closing_message(stream).await, "this node is drained; use another node");
    let refusal = watch(&cluster, node, &room).await.expect_err("it takes no new ones");
    assert_eq!(ErrorCode::of(&refusal), Some(ErrorCode::Unavailable));
    assert!(cluster.page(node, "/readyz?verbose").contains("[-] takes clients"));
    expect_readiness(&cluster, node, 503).await;
    assert!(cluster.page(node, "/web/room").starts_with("HTTP/1.1 503"), "pages stay away");
    // A client that knows only this node learns the other nodes from it.
    jam.done(&["create", "Friday"]).await;
    assert_eq!(jam.refusal(&["cluster", "transfer", &name]).0, "node_not_ready");
    let found = jam.lines(&["cluster", "check"]);
    assert!(found.iter().any(|it| it["kind"] == "node_drained" && it["node"] == node), "{found:?}");

    jam.done(&["cluster", "drain", &name, "--undo"]).await;
    expect_readiness(&cluster, node, 200).await;
    watch(&cluster, node, &room).await.expect("it takes clients again");
}

#[tokio::test]
async fn drained_nodes_lead_only_while_no_other_one_can() {
    let mut cluster = Cluster::start(3, &[]).await;
    let room = create(&cluster, &mut Session::open(&cluster, 1, 1).await, 1).await;
    let (last, _) = cluster.leader().await;
    let (jam, others) = (Jam::at(&cluster, &[1, 2, 3]), [last % 3 + 1, (last + 1) % 3 + 1]);
    for node in others {
        jam.done(&["cluster", "drain", &node.to_string()]).await;
    }
    assert_eq!(jam.refusal(&["cluster", "drain", &last.to_string()]).0, "node_not_ready");

    let stream = watch(&cluster, last, &room).await.expect("it takes clients");
    assert!(cluster.stop(last), "SIGTERM ends it well");
    assert_eq!(closing_message(stream).await, "this node is stopping; use another node");
    jam.done(&["create", "Friday"]).await;
    assert_eq!(jam.refusal(&["cluster", "drain", &last.to_string()]).0, "node_silent");

    cluster.run(last);
    wait("it to lead again", async || (cluster.leader().await.0 == last).then_some(())).await;
    for node in others {
        expect_readiness(&cluster, node, 503).await;
    }
}
