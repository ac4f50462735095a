//! Nodes that are started at other addresses.

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;
use crate::ports::free_ports;

#[tokio::test]
async fn an_operator_sets_the_address_of_a_node_that_cannot_announce_it() {
    let mut cluster = Cluster::start(3, &[]).await;
    let jam = Jam::at(&cluster, &[1, 2]);
    wait("the level", async || (cluster.status(1).await.ok()?.level > 0).then_some(())).await;
    assert!(cluster.stop(3));
    cluster.move_one(3);
    let (new, other) = (cluster.address(3), cluster.address(1));
    assert_eq!(jam.refusal(&["cluster", "move", "3", &new]).0, "node_silent");
    assert_eq!(jam.refusal(&["cluster", "move", "3", &other]).0, "invalid");

    // The moved node's own calls reach no peer.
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
