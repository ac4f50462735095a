//! Looking on while a node runs, without a say in it: `--record` and simulations do.

use std::sync::Arc;

use jam_engine::group::shard::Group;
use jam_engine::raft::observer::{AppliedEntry, ApplyObserver};
use jam_engine::time::clock::NodeClock;
use jam_proto::shard::Shard;

pub use jam_people::claim::OnClaim;

/// Called once, when the node serves everybody.
pub type OnStart = Arc<dyn Fn(&Group, &Arc<NodeClock>) + Send + Sync>;

/// What a node tells whoever looks on.
#[derive(Clone)]
pub struct NodeObserver {
    /// Hears what the node applies.
    pub log: Arc<dyn ApplyObserver>,
    /// Looks at the node once it runs.
    pub started: OnStart,
    /// Hears the claim by which the first operator registers.
    pub claim: OnClaim,
}

impl Default for NodeObserver {
    /// Nobody looks on.
    fn default() -> Self {
        Self { log: Arc::new(Nobody), started: Arc::new(|_, _| ()), claim: Arc::new(|_| ()) }
    }
}

struct Nobody;

impl ApplyObserver for Nobody {
    fn applied(&self, _: &AppliedEntry<'_>, _: &Shard) {}
    fn snapshot_installed(&self, _: u64, _: u64, _: &Shard) {}
}
