//! Nodes that are restarted with other tokens, or at other addresses.

use std::fs;

use jam_proto::command::Command;
use jam_proto::ids::RoomCode;

use crate::calls::{Session, create};
use crate::cluster::{Cluster, wait};

const OLD: &str = "the-old-token-of-these-nodes";
const NEW: &str = "the-new-token-of-these-nodes";
const OPTIONAL: &str = "--peer-token-optional";
const PLAY: Command = Command::Play { entry: None };

fn token_flag(cluster: &Cluster, name: &str, lines: &[&str]) -> String {
    let path = cluster.testbed.path(name);
    fs::write(&path, lines.join("\n")).expect("a file");
    format!("--peer-token-file={}", path.display())
}

/// Restarts one node after the other with these flags, and has a command acknowledged in between.
async fn roll(cluster: &mut Cluster, flags: &[&str], session: &mut Session, room: &RoomCode) {
    for node in 1..=3 {
        cluster.set_flags(node, flags);
        assert!(cluster.stop(node).await, "node {node} ends well");
        cluster.run(node);
        cluster.wait_until_ready(node).await;
        if flags.contains(&OPTIONAL) {
            cluster.wait_for_log("--peer-token-optional: any client can impersonate").await;
        }
        assert_eq!(
            session.send_until_known(cluster, room, PLAY).await.rejection,
            None,
            "{flags:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn peer_tokens_are_introduced_and_changed_without_an_outage() {
    let mut cluster = Cluster::start(3, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let old = token_flag(&cluster, "old", &[OLD]);
    let both = token_flag(&cluster, "both", &["# the second one is on its way", OLD, NEW]);
    let swapped = token_flag(&cluster, "swapped", &[NEW, OLD]);
    let new = token_flag(&cluster, "new", &[NEW]);

    // Meanwhile, some nodes have a token and others have none.
    roll(&mut cluster, &[&old, OPTIONAL], &mut session, &room).await;
    for flag in [&old, &both, &swapped, &new] {
        roll(&mut cluster, &[flag], &mut session, &room).await;
    }
    assert!(!cluster.log().contains("refuses this node's calls"));
}

#[tokio::test(start_paused = true)]
async fn nodes_that_have_all_moved_find_each_other_by_their_flags() {
    let mut cluster = Cluster::start(3, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    assert!(cluster.stop(1).await, "node 1 ends well");
    create(&cluster, &mut session, 2).await;
    for node in 2..=3 {
        assert!(cluster.stop(node).await, "node {node} ends well");
    }

    // The node with the shortest log finds the others before they look for anybody.
    cluster.move_all();
    cluster.run(1);
    cluster.wait_for_log("no leader is known").await;
    (2..=3).for_each(|node| cluster.run(node));
    assert_eq!(session.send_until_known(&cluster, &room, PLAY).await.rejection, None);

    // The log then has the new addresses, for clients and for nodes that start with old flags.
    let addresses = Vec::from_iter((1..=3).map(|node| cluster.address(node)));
    wait("the new addresses", async || {
        let nodes = cluster.status(2).await.ok()?.nodes;
        nodes.iter().map(|node| &node.address).eq(&addresses).then_some(())
    })
    .await;
}
