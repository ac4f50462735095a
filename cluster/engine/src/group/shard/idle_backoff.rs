//! Lets frequent polls slow down while a single node has nothing to do.

use std::time::Duration;

use openraft::async_runtime::WatchReceiver;

use super::Group;
use crate::task::poll;

const DOZING_INTERVAL: Duration = Duration::from_secs(1);
/// A node with more rooms is unlikely to be a laptop, and checking them all would cost more than it
/// saves.
const ROOMS_MAX: usize = 64;

/// Paces one polling loop whose work depends on the log and on playing rooms.
#[derive(Default)]
pub struct IdleBackoff {
    /// The log index that was applied when the last pause began.
    applied: u64,
}

impl IdleBackoff {
    /// As [`poll::pause`], but for a second if this is the only node, no room plays, and the last
    /// round saw the current state. A new log entry ends that early.
    pub async fn pause(&mut self, group: &Group, interval: Duration) {
        let handle = &group.inner.handle;
        let may_doze = interval < DOZING_INTERVAL && handle.heard.is_alone();
        let is_idle = may_doze
            && group.read_at(|applied, shard| {
                let mut rooms = shard.rooms().enumerate();
                std::mem::replace(&mut self.applied, applied) == applied
                    && rooms.all(|(nth, (_, room))| nth < ROOMS_MAX && !room.is_playing())
            });

        if is_idle {
            tokio::select! {
                () = poll::pause(DOZING_INTERVAL) => return,
                () = group.applied_after(self.applied) => {}
            }
        }

        poll::pause(interval).await;
    }
}

impl Group {
    /// Returns once this node has applied a later log entry than `index`, or has stopped.
    pub async fn applied_after(&self, index: u64) {
        let mut metrics = self.inner.handle.raft.metrics();
        while metrics.borrow_watched().last_applied.map(|id| id.index) <= Some(index) {
            if metrics.changed().await.is_err() {
                return;
            }
        }
    }
}
