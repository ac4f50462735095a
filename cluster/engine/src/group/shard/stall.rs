//! Gives up leadership while this node's log waits for the disk.

use tokio::time::timeout;

use super::{Group, POLL_INTERVAL};

impl Group {
    /// Returns the disk error that currently keeps this node from writing its log, if there is one.
    pub fn stall(&self) -> Option<String> {
        self.inner.handle.store.stall()
    }

    /// Hands leadership over and disables elections whenever the log has stalled. Runs until the
    /// group stops.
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
                // Keep retrying, because a node that can take over may appear later.
                self.hand_over().await;
            }
            // A timeout needs no handling, because the loop checks again.
            let _ = timeout(POLL_INTERVAL, health.changed()).await;
        }
    }
}
