//! What operators want to know of a group's Raft, beyond its status.

use jam_proto::level::FeatureLevel;

use super::Group;
use crate::metrics::Page;
use crate::raft::status::LogExtent;

impl Group {
    /// The `--id` of this node.
    pub fn place(&self) -> u64 {
        self.inner.handle.own.place
    }

    /// How far this node's log goes, and how much it holds.
    pub fn log_extent(&self) -> LogExtent {
        self.inner.handle.store.extent()
    }

    /// Returns when Raft has taken a request: never, if it hangs. False: it has stopped.
    pub async fn responds(&self) -> bool {
        self.inner.handle.raft.with_raft_state(|_| ()).await.is_ok()
    }

    /// Writes what the store counts.
    pub fn tell(&self, page: &mut Page) {
        self.inner.handle.store.figures().tell(page);
    }

    /// The highest feature level that this node lets the cluster rise to.
    pub fn level_allowed(&self) -> FeatureLevel {
        self.inner.handle.levels.allowed
    }
}
