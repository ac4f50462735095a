//! Whoever runs the cluster: replaces nodes whose disks were lost, removes nodes, and adds them
//! again. Each place has an operator of its own, and they don't talk to each other.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::{AddRequest, RemoveRequest, ReplaceRequest};
use jam_world::World;
use tokio::time::{sleep, timeout};
use tonic::Status;
use tonic::transport::Channel;

use super::Nodes;

const TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// What the operators are told to do. Clones share it.
#[derive(Clone, Default)]
pub struct Orders(Arc<Mutex<BTreeMap<u64, Wanted>>>);

/// What is to become of one place.
#[derive(Clone, Copy, Debug, Default)]
struct Wanted {
    /// It is to be no member.
    is_out: bool,
    /// It is added as an edge.
    is_edge: bool,
    /// It was removed since then.
    is_removed: bool,
    /// What gives it a node again, once it is to have one.
    mend: Option<Order>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Order {
    Replace,
    Remove,
    Add,
}

impl Orders {
    /// These node ids are to be added as edges.
    pub(crate) fn with_edges(edges: RangeInclusive<u64>) -> Self {
        let wanted = Wanted { is_edge: true, mend: Some(Order::Add), ..Wanted::default() };
        Self(Arc::new(Mutex::new(edges.map(|edge| (edge, wanted)).collect())))
    }

    /// The node at this place lost its disk, or says itself that it is to be replaced.
    pub fn replace(&self, place: u64) {
        self.with(place, |wanted| wanted.mend = Some(Order::Replace));
    }

    /// The node at this place is to be removed, or is wanted again. It is added once it has ended
    /// and said that it was removed.
    pub fn want_out(&self, place: u64, is_out: bool) {
        self.with(place, |wanted| (wanted.is_out, wanted.is_removed) = (is_out, false));
    }

    /// A node ended, and this is the last that it said: an operator reads it, and does what it
    /// says. It may be said of a node that was replaced a moment ago: the disk of its successor is
    /// lost too. Whether the next start is to find an empty data folder.
    #[must_use]
    pub fn read(&self, place: u64, said: &str) -> bool {
        if said.contains(&format!("cluster replace {place}`")) {
            self.replace(place);
        }
        if said.contains(&format!("cluster add {place}`")) {
            self.with(place, |wanted| wanted.mend = Some(Order::Add));
        }
        said.contains("move its data folder away and start jamd")
            || said.contains("was removed from its cluster")
    }

    fn next(&self, place: u64) -> Option<Order> {
        self.with(place, |wanted| match wanted.is_out {
            true if !wanted.is_removed => Some(Order::Remove),
            true => None,
            false => wanted.mend.take(),
        })
    }

    /// Notes what came of an order.
    fn note(&self, place: u64, order: Order, answer: Result<(), Option<ErrorCode>>) {
        self.with(place, |wanted| match (order, answer) {
            (Order::Remove, answer) => wanted.is_removed = answer.is_ok(),
            // Refused as invalid: it is up, and a member.
            (_, Ok(()) | Err(Some(ErrorCode::Invalid))) => {}
            (_, Err(Some(ErrorCode::NodeUnknown))) => wanted.mend = Some(Order::Add),
            (_, Err(_)) => wanted.mend = wanted.mend.or(Some(order)),
        });
    }

    fn with<T>(&self, place: u64, change: impl FnOnce(&mut Wanted) -> T) -> T {
        change(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(place).or_default())
    }
}

/// Does what there is to do, for ever.
pub async fn run(world: &World, addresses: &[String], orders: Orders) {
    let places = 1..=addresses.len() as u64;
    join_all(places.map(|place| look_after(place, Nodes::new(world, addresses, 0), &orders))).await;
}

async fn look_after(place: u64, mut nodes: Nodes, orders: &Orders) {
    loop {
        if let Some(order) = orders.next(place) {
            nodes.go_on();
            if nodes.place() == place {
                nodes.go_on();
            }
            let is_edge = orders.with(place, |wanted| wanted.is_edge);
            let answer = match timeout(TIMEOUT, ask(nodes.current(), order, place, is_edge)).await {
                Ok(answer) => answer.map_err(|status| ErrorCode::of(&status)),
                Err(_) => Err(None),
            };
            orders.note(place, order, answer);
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn ask(channel: Channel, order: Order, node: u64, is_edge: bool) -> Result<(), Status> {
    let mut cluster = ClusterClient::new(channel);
    match order {
        Order::Replace => cluster.replace(ReplaceRequest { node }).await.map(drop),
        Order::Remove => cluster.remove(RemoveRequest { node, force: false }).await.map(drop),
        Order::Add => {
            cluster.add(AddRequest { node, is_edge, ..AddRequest::default() }).await.map(drop)
        }
    }
}

#[cfg(test)]
mod tests {
    use jam_cluster::group::unique::evidence::Unfit;

    use super::*;

    #[test]
    fn an_operator_does_what_nodes_say() {
        let orders = Orders::default();
        let lost =
            "its disk was lost. Run `jam --servers n1:1 cluster replace 3`, then start this again";
        assert!(!orders.read(3, lost));
        let replaced = "node 3 was replaced once more; move its data folder away and start jamd --id 3 with an empty one";
        assert!(orders.read(3, replaced));
        assert_eq!(
            (orders.next(3), orders.next(3)),
            (Some(Order::Replace), None),
            "one waits already"
        );
    }

    #[test]
    fn a_removed_node_is_added_once_it_is_wanted_again() {
        let orders = Orders::default();
        orders.want_out(2, true);
        assert_eq!(orders.next(2), Some(Order::Remove));
        orders.note(2, Order::Remove, Ok(()));
        assert!(orders.read(2, &Unfit::Removed { place: 2 }.to_string()));
        assert_eq!(orders.next(2), None);
        orders.want_out(2, false);
        assert_eq!(orders.next(2), Some(Order::Add));
    }
}
