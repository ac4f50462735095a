//! The pool of long-lived connections.

use std::time::Duration;

use jam_link::{ChannelPool, Detours, Options};
use jam_proto::wire::v1::ClusterStatusRequest;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use tokio::time::timeout;
use tonic::transport::Channel;

use super::{Mute, address};

/// Makes a call, so that the channel connects. There is no answer.
async fn ask(channel: Channel) {
    let mut client = ClusterClient::new(channel);
    let asked = timeout(Duration::from_secs(1), client.status(ClusterStatusRequest {})).await;
    assert!(asked.is_err(), "nobody answers");
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Traffic {
    Quick,
    Bulk,
}

#[tokio::test(start_paused = true)]
async fn each_kind_of_traffic_has_one_connection_to_a_node() {
    let net = Mute::new(&["10.0.0.1:1"], &[]);
    let pool = ChannelPool::new(&net.world(), Options::default());
    let one = address("one:1");
    let other = address("other:1");

    for (channel, connections) in [
        (pool.to(&one, Traffic::Quick), 1),
        (pool.to(&one, Traffic::Quick), 1),
        (pool.to(&one, Traffic::Bulk), 2),
        (pool.to(&other, Traffic::Quick), 3),
        (pool.own(&one), 4),
    ] {
        ask(channel).await;
        assert_eq!(net.dialled().len(), connections);
    }

    pool.forget(&one, Traffic::Quick);
    ask(pool.to(&one, Traffic::Bulk)).await;
    assert_eq!(net.dialled().len(), 4);
    ask(pool.to(&one, Traffic::Quick)).await;
    assert_eq!(net.dialled().len(), 5);
}

#[tokio::test(start_paused = true)]
async fn an_address_with_a_detour_is_reached_by_the_other_one() {
    let net = Mute::new(&[], &[]);
    let detours: Detours = "one:1=tunnel:9".parse().expect("a detour");
    let pool = ChannelPool::new(&detours.apply_to(net.world()), Options::default());
    ask(pool.to(&address("one:1"), ())).await;
    ask(pool.to(&address("other:1"), ())).await;
    assert_eq!(net.dialled(), ["tunnel:9", "other:1"]);
}
