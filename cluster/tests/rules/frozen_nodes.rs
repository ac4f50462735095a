//! A frozen node accepts connections, and answers nothing.

use jam_link::{Address, Bearer};
use jam_listener::net::connection::Dialer;
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_proto::wire::v1::ClusterStatusRequest;
use tokio::time::timeout;

use crate::calls::TIMEOUT;
use crate::cluster::Cluster;
use crate::machine;
use crate::network::CLIENT;

#[tokio::test(start_paused = true)]
async fn a_listener_without_a_home_connects_to_a_node_that_answers() {
    let cluster = Cluster::start(3, &[]).await;
    let sockets = cluster.testbed.network.interface(CLIENT);
    let world = machine::world(cluster.testbed.clock.clone(), sockets.clone());
    let addresses = (1..=3).map(|node| Address::parse(&cluster.address(node)).expect("an address"));
    let nodes = NodeDirectory::new(Dialer::new(world, Bearer::default()), addresses.collect());

    cluster.stall(2);

    // Each turn begins with another node.
    for turn in 1..=3 {
        let node = nodes.dial_next().await.expect("a connection");
        let status = timeout(TIMEOUT, node.cluster().status(ClusterStatusRequest {})).await;
        assert!(matches!(status, Ok(Ok(_))), "turn {turn}: {status:?}");
    }
}
