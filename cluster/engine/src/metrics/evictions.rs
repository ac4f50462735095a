//! Counts the sessions that were closed to make room for others, and logs them periodically.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use jam_proto::shard::Evicted;
use prometheus::{IntCounter, IntCounterVec};

use crate::metrics::{Page, counters};

/// The evictions that this node has applied since it started, including those in entries that it
/// replayed.
#[derive(Debug)]
pub struct Evictions {
    /// The evictions by kind.
    total: IntCounterVec,
    never_used: IntCounter,
    idle: IntCounter,
    /// How many evictions of either kind have been logged.
    logged: AtomicU64,
}

impl Default for Evictions {
    fn default() -> Self {
        let total = counters(
            "jam_sessions_evicted_total",
            "Sessions that were closed to make room for others: never used, or idle and of the origin that held most.",
            "kind",
        );
        Self {
            never_used: total.with_label_values(&["never_used"]),
            idle: total.with_label_values(&["idle"]),
            total,
            logged: AtomicU64::default(),
        }
    }
}

impl Evictions {
    /// Counts one evicted session.
    pub fn record(&self, evicted: Evicted) {
        match evicted {
            Evicted::NeverUsed => self.never_used.inc(),
            Evicted::Idle => self.idle.inc(),
        };
    }

    /// Logs the evictions since the last call, if there were any. It is called once a second, so
    /// that a flood of sessions does not flood the log.
    pub fn log(&self) {
        let never_used = self.never_used.get();
        let idle = self.idle.get();
        let closed = (never_used + idle).saturating_sub(self.logged.load(Relaxed));
        if closed > 0 {
            self.logged.fetch_add(closed, Relaxed);
            tracing::warn!(
                closed,
                never_used_total = never_used,
                idle_total = idle,
                "the table of sessions is full, and sessions were closed to make room for others"
            );
        }
    }

    /// Adds the counters to `page`.
    pub fn write(&self, page: &mut Page) {
        page.add(&self.total);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_is_counted_and_logged_once() {
        let evictions = Evictions::default();
        evictions.record(Evicted::NeverUsed);
        evictions.record(Evicted::Idle);
        evictions.record(Evicted::Idle);
        evictions.log();
        assert_eq!(evictions.logged.load(Relaxed), 3);
        let mut page = Page::default();
        evictions.write(&mut page);
        for line in [
            "jam_sessions_evicted_total{kind=\"never_used\"} 1",
            "jam_sessions_evicted_total{kind=\"idle\"} 2",
        ] {
            let text = page.text();
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
    }
}
