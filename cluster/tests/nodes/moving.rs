//! Nodes that are started at other addresses.

use jam_proto::command::Command;

use crate::cluster::{Cluster, Session, create, wait};
use crate::jam::Jam;
use crate::ports::free_ports;

#[tokio::test]
async fn nodes_that_have_all_moved_find_each_other_by_their_flags() {
    let mut cluster = Cluster::start(3, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    // Below it the membership has no room for new addresses.
    wait("the feature level", async || {
        cluster.status(1).await.ok().filter(|status| status.level >= 2).map(drop)
    })
    .await;
    assert!(cluster.stop(1), "node 1 ends well");
    create(&cluster, &mut session, 2).await;
    for node in 2..=3 {
        assert!(cluster.stop(node), "node {node} ends well");
    }
    cluster.move_all();
    // The node with the shortest log finds the others before they look for anybody.
    cluster.run(1);
    wait("its search", async || cluster.log(1).contains("no leader is known").then_some(())).await;
    for node in 2..=3 {
        cluster.run(node);
    }
    let reply = session.surely(&cluster, &room, Command::Play { entry: None }).await;
    assert_eq!(reply.rejection, None);
    // The log has the new addresses then, for clients and for whoever starts with old flags.
    let addresses: Vec<String> = (1..=3).map(|node| cluster.address(node)).collect();
    wait("the new addresses", async || {
        let status = cluster.status(2).await.ok()?;
        let known: Vec<String> = status.nodes.into_iter().map(|node| node.address).collect();
        (known == addresses).then_some(())
    })
    .await;
}

#[tokio::test]
async fn an_operator_tells_the_leader_where_a_node_is_that_can_not_tell_it() {
    let mut cluster = Cluster::start(3, &[]).await;
    let jam = Jam::at(&cluster, &[1, 2]);
    wait("the level", async || (cluster.status(1).await.ok()?.level > 0).then_some(())).await;
    assert!(cluster.stop(3));
    cluster.move_one(3);
    let (new, other) = (cluster.address(3), cluster.address(1));
    assert_eq!(jam.refusal(&["cluster", "move", "3", &new]).0, "node_silent");
    assert_eq!(jam.refusal(&["cluster", "move", "3", &other]).0, "invalid");

    // Its own calls reach nobody.
    let nowhere = format!("127.0.0.1:{}", free_ports(1)[0]);
    let detours = format!("--connect-to={other}={nowhere},{}={nowhere}", cluster.address(2));
    cluster.set_flags(3, &[&detours]);
    cluster.run(3);
    wait("its attempt", async || cluster.log(3).contains("do not know yet where").then_some(()))
        .await;
    for _ in 0..2 {
        assert_eq!(jam.done(&["cluster", "move", "3", &new]).await["address"], new);
    }
    wait("it to hear the leader", async || {
        let node = jam.done(&["cluster", "status"]).await["nodes"][2].clone();
        (node["address"] == new && node["alive"] == true && node["lag"] == 0).then_some(())
    })
    .await;
}
