//! Counts leader changes, and limits how often an operator may transfer leadership.
//!
//! A leader change briefly removes every listener's time reference. A single change is harmless.
//! But if changes follow each other faster than clocks are compared, no node knows the shared time
//! well enough to continue it. Every node sees every change, so the limit holds on whichever node
//! receives the request, and needs no log entry.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use tokio::time::Instant;

use crate::group::shard::Group;
use crate::metrics::Page;
use crate::task::bucket::Bucket;
use crate::task::lock;

/// The burst limit: just enough for an operator who moves leadership away from one machine after
/// another.
const TRANSFER_BURST: u32 = 3;
/// A listener syncs to a new leader within a second. After this long, the clocks can tolerate
/// another change.
const TRANSFER_INTERVAL: Duration = Duration::from_secs(10);

/// The leader changes that this node has seen.
#[derive(Debug)]
pub struct LeaderChanges {
    allowance: Mutex<Bucket>,
    seen: AtomicU64,
}

impl Default for LeaderChanges {
    fn default() -> Self {
        let allowance = Mutex::new(Bucket::new(TRANSFER_BURST, TRANSFER_INTERVAL, Instant::now()));
        Self { allowance, seen: AtomicU64::default() }
    }
}

impl LeaderChanges {
    /// Counts leader changes until the node stops.
    pub async fn count(&self, group: Group) {
        let mut changes = group.status_changes();
        let mut last = None;
        loop {
            let leadership = {
                let status = changes.borrow_and_update();
                status.leader.map(|leader| (status.term, leader))
            };
            if let Some(leadership) = leadership
                && last.replace(leadership).is_some_and(|last| last != leadership)
            {
                self.record_change(Instant::now());
            }
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// Returns how long to wait before leadership may be transferred again.
    pub fn wait(&self, now: Instant) -> Duration {
        lock(&self.allowance).wait(1, now)
    }

    /// Adds the number of leader changes to the metrics page.
    pub fn write_metrics(&self, page: &mut Page) {
        let help = "Changes of the leader that this node has seen.";
        page.counter("jam_server_leader_changes_seen_total", help, self.seen.load(Relaxed));
    }

    /// Records a leader change. Elections count too, but can't be refused: if the allowance is
    /// empty, it just stays empty.
    fn record_change(&self, now: Instant) {
        self.seen.fetch_add(1, Relaxed);
        lock(&self.allowance).take(1, now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn transfers_are_rate_limited_after_a_burst() {
        let changes = LeaderChanges::default();
        let now = Instant::now();
        for _ in 0..TRANSFER_BURST {
            assert_eq!(changes.wait(now), Duration::ZERO);
            changes.record_change(now);
        }
        assert_eq!(changes.wait(now), TRANSFER_INTERVAL);
        // Elections do not extend the wait while the allowance is empty.
        changes.record_change(now);
        assert_eq!(changes.wait(now), TRANSFER_INTERVAL);
        assert_eq!(changes.wait(now + TRANSFER_INTERVAL), Duration::ZERO);
    }
}
