//! Diagnostics of a Raft group for operators, beyond its status.

use jam_proto::level::FeatureLevel;

use super::Group;
use crate::metrics::Page;
use crate::raft::fault::Health;
use crate::raft::status::LogExtent;

impl Group {
    /// The `--id` of this node.
    pub fn node_id(&self) -> u64 {
        self.inner.handle.own.node_id
    }

    /// Whether this node is an edge, which never votes.
    pub fn is_edge(&self) -> bool {
        self.inner.handle.own.node.is_some_and(jam_proto::node_id::is_edge)
    }

    /// Whether this node is in the committed membership that it has applied.
    pub(crate) fn is_member(&self) -> bool {
        let handle = &self.inner.handle;
        handle.members().iter().any(|(id, _)| Some(*id) == handle.own.node)
    }

    /// Returns the index range and the size of this node's log.
    pub fn log_extent(&self) -> LogExtent {
        self.inner.handle.store.extent()
    }

    /// A liveness probe. Returns true once Raft has handled a request or may be waiting for the
    /// disk, and false if it has stopped. Never returns if Raft hangs.
    pub async fn responds(&self) -> bool {
        let mut health = self.inner.handle.store.health();
        tokio::select! {
            taken = self.inner.handle.raft.with_raft_state(|_| ()) => taken.is_ok(),
            _ = health.wait_for(Health::may_resume) => true,
        }
    }

    /// Adds the store's metrics to `page`.
    pub fn tell(&self, page: &mut Page) {
        self.inner.handle.store.metrics().write_metrics(page);
        let health = self.inner.handle.store.health().borrow().clone();
        let help = "1 while this node can't write its log, and waits for its disk.";
        page.gauge("jam_disk_stalled", help, u8::from(health.stall.is_some()).into());
        page.counter("jam_disk_stalls_total", "Times that it began to wait.", health.stalls);
    }

    /// The highest feature level that this node lets the cluster rise to.
    pub fn level_allowed(&self) -> FeatureLevel {
        self.inner.handle.levels.allowed
    }
}
