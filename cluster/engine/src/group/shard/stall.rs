//! What a group does while its log waits for the disk: it leaves the lead to others.

use tokio::time::timeout;

use super::{Group, POLL_INTERVAL};

impl Group {
    /// The error of the disk for which this node can't write its log, while there is one.
    pub fn stall(&self) -> Option<String> {
        self.inner.handle.store.stall()
    }

    /// Hands leadership over and asks for no votes, whenever the log has stalled. Runs until the group stops.
    pub(crate) async fn stand_aside_while_stalled(self) {
        let handle = &self.inner.handle;
        let mut health = handle.store.health();
        let mut stands_aside = false;
        while !self.is_stopped() {
            let is_stalled = health.borrow_and_update().stall.is_some();
            if is_stalled != stands_aside {
                stands_aside = is_stalled;
                handle.raft.runtime_config().elect(!is_stalled);
            }
            if is_stalled {
                // Again and again: the node that can take over may come later.
                self.hand_over().await;
            }
            // Changed or not, the next look finds what is true.
            let _ = timeout(POLL_INTERVAL, health.changed()).await;
        }
    }
}
