//! Measures the round trips that set a node's [`Pace`]. It needs no leader, since there may be none
//! until they are known.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jam_proto::node_id;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{Instant, sleep};

use super::handle::Handle;
use super::pace::{CALL_TIMEOUT, Pace};

const INTERVAL: Duration = Duration::from_secs(5);
/// The interval while timeouts are stretched, so that they shrink soon after an overload.
const STRETCHED_INTERVAL: Duration = Duration::from_millis(400);
const INTERVAL_MIN: Duration = Duration::from_millis(100);
/// Assumed for edges, which are not measured because they may be many.
const EDGE_ROUND_TRIP: Duration = Duration::from_millis(300);

impl Handle {
    pub(crate) fn pace(&self) -> &Arc<Pace> {
        self.links.pace()
    }

    /// The longest election timeout at the current pace.
    pub(crate) fn election_max(&self) -> Duration {
        self.timing.election_max() * self.pace().factor()
    }

    /// The timeout of a call to a member that may take `near` on a LAN. It allows for TCP and TLS
    /// handshakes.
    pub(crate) fn timeout_for(&self, node: u64, near: Duration) -> Duration {
        let round_trip = match node_id::is_edge(node) {
            true => EDGE_ROUND_TRIP,
            false => self.pace().round_trip_to(node, Instant::now()),
        };
        // One round trip each for TCP, for TLS and for the call.
        near + round_trip * 3
    }

    /// Measures the round trips to the other members, until Raft stops.
    pub(crate) async fn measure_round_trips(self: Arc<Self>) {
        let mut metrics = self.raft.server_metrics();
        loop {
            let membership = metrics.borrow_watched().membership_config.clone();
            let mut others: BTreeSet<u64> = membership.nodes().map(|(id, _)| *id).collect();
            others.retain(|id| Some(*id) != self.own.node && !node_id::is_edge(*id));
            self.pace().set_members(&others, membership.voter_ids().collect(), Instant::now());
            let mut probes = Vec::new();
            for id in &others {
                probes.push(self.measure(*id));
            }
            let changed = async {
                while metrics.changed().await.is_ok() {
                    if metrics.borrow_watched().membership_config != membership {
                        return true;
                    }
                }
                false
            };
            tokio::select! {
                is_running = changed => if !is_running { return },
                _ = join_all(probes), if !others.is_empty() => {}
            }
        }
    }

    /// Keeps measuring the round trip to `node`. It probes again at once if a result needs
    /// confirming, and at the shorter interval while timeouts are stretched or the node does not
    /// answer.
    async fn measure(&self, node: u64) {
        let pace = self.pace();
        loop {
            let round_trip = self.probe(node).await;
            if round_trip.is_some_and(|took| pace.record(node, took, Instant::now())) {
                continue;
            }
            sleep(INTERVAL_MIN).await;
            let is_stretched = pace.factor() > 1 && !self.own.node.is_some_and(node_id::is_edge);
            let is_due_soon = is_stretched || round_trip.is_none();
            tokio::select! {
                () = sleep(if is_due_soon { STRETCHED_INTERVAL } else { INTERVAL }) => {}
                () = pace.remeasure.notified() => {}
            }
        }
    }

    async fn probe(&self, node: u64) -> Option<Duration> {
        let address = self.links.address_of(node, &self.node(node)?.addresses.peers);
        let began = Instant::now();
        let reply = self.hello(&address, CALL_TIMEOUT).await.ok()?;
        (reply.node == node).then(|| began.elapsed())
    }
}
