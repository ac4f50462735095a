//! The operators of the cluster. They replace nodes whose disks were lost, remove nodes, and add
//! them again. Each node id has its own operator, and the operators do not coordinate.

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

/// The pending tasks of the operators, by node id. Clones share the same tasks.
#[derive(Clone, Default)]
pub struct Orders(Arc<Mutex<BTreeMap<u64, Wanted>>>);

/// The desired state of one node id.
#[derive(Clone, Copy, Debug, Default)]
struct Wanted {
    /// The node should not be a member.
    is_out: bool,
    /// The node is added as an edge.
    is_edge: bool,
    /// The node has been removed since `is_out` was last set.
    is_removed: bool,
    /// The order that gives this node id a node again, once it should have one.
    repair: Option<Order>,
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
        let wanted = Wanted { is_edge: true, repair: Some(Order::Add), ..Wanted::default() };
        Self(Arc::new(Mutex::new(edges.map(|edge| (edge, wanted)).collect())))
    }

    /// Orders the replacement of a node that lost its disk, or that asks to be replaced.
    pub fn replace(&self, node_id: u64) {
        self.with(node_id, |wanted| wanted.repair = Some(Order::Replace));
    }

    /// Sets whether a node should be removed from the cluster. A node that is wanted again is added
    /// once it has exited with the message that it was removed.
    pub fn want_out(&self, node_id: u64, is_out: bool) {
        self.with(node_id, |wanted| {
            wanted.is_out = is_out;
            wanted.is_removed = false;
        });
    }

    /// Follows the instructions in the last message of a node that has exited. The message may also
    /// concern a node that was replaced a moment ago, if its successor's disk is lost too. Returns
    /// whether the node's next start needs an empty data folder.
    #[must_use]
    pub fn read(&self, node_id: u64, message: &str) -> bool {
        if message.contains(&format!("cluster replace {node_id}`")) {
            self.replace(node_id);
        }
        if message.contains(&format!("cluster add {node_id}`")) {
            self.with(node_id, |wanted| wanted.repair = Some(Order::Add));
        }

        message.contains("move its data folder away and start jamd")
            || message.contains("was removed from its cluster")
    }

    /// Takes the next order to carry out for a node id.
    fn next(&self, node_id: u64) -> Option<Order> {
        self.with(node_id, |wanted| {
            if !wanted.is_out {
                return wanted.repair.take();
            }
            if wanted.is_removed { None } else { Some(Order::Remove) }
        })
    }

    /// Records the result of an order, and schedules it again if it failed. An error without a code
    /// includes a timeout.
    fn note(&self, node_id: u64, order: Order, answer: Result<(), Option<ErrorCode>>) {
        self.with(node_id, |wanted| match (order, answer) {
            (Order::Remove, answer) => wanted.is_removed = answer.is_ok(),
            // A refusal as invalid means that the node is running and is a member.
            (_, Ok(()) | Err(Some(ErrorCode::Invalid))) => {}
            (_, Err(Some(ErrorCode::NodeUnknown))) => wanted.repair = Some(Order::Add),
            (_, Err(_)) => wanted.repair = wanted.repair.or(Some(order)),
        });
    }

    fn with<T>(&self, node_id: u64, change: impl FnOnce(&mut Wanted) -> T) -> T {
        change(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(node_id).or_default())
    }
}

/// Runs one operator for each node id, for ever.
pub async fn run(world: &World, addresses: &[String], orders: Orders) {
    let node_ids = 1..=addresses.len() as u64;
    let operators =
        node_ids.map(|node_id| run_operator(node_id, Nodes::new(world, addresses, 0), &orders));
    join_all(operators).await;
}

/// Carries out the orders for one node id, always through another node.
async fn run_operator(node_id: u64, mut nodes: Nodes, orders: &Orders) {
    loop {
        if let Some(order) = orders.next(node_id) {
            nodes.go_on();
            if nodes.node_id() == node_id {
                nodes.go_on();
            }

            let is_edge = orders.with(node_id, |wanted| wanted.is_edge);
            let sending = send_order(nodes.current(), order, node_id, is_edge);
            let answer = match timeout(TIMEOUT, sending).await {
                Ok(answer) => answer.map_err(|status| ErrorCode::of(&status)),
                Err(_) => Err(None),
            };
            orders.note(node_id, order, answer);
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn send_order(
    channel: Channel,
    order: Order,
    node: u64,
    is_edge: bool,
) -> Result<(), Status> {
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
    use jam_engine::group::unique::evidence::Unfit;

    use super::*;

    #[test]
    fn an_operator_follows_the_exit_messages_of_nodes() {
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
        assert!(orders.read(2, &Unfit::Removed { node_id: 2 }.to_string()));
        assert_eq!(orders.next(2), None);
        orders.want_out(2, false);
        assert_eq!(orders.next(2), Some(Order::Add));
    }
}
