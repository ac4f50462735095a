//! Sessions that were closed to make room for others: counted for the metrics, and logged now and then.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use jam_proto::shard::Evicted;
use prometheus::{IntCounter, IntCounterVec};

use crate::metrics::{Page, counters};

/// What this node applied since it started, entries that it applied before its start and again after it included.
#[derive(Debug)]
pub struct Evictions {
    /// By kind.
    total: IntCounterVec,
    never_used: IntCounter,
    idle: IntCounter,
    /// Of both, how many the log was told of.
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
    /// A session was closed.
    pub fn note(&self, evicted: Evicted) {
        match evicted {
            Evicted::NeverUsed => self.never_used.inc(),
            Evicted::Idle => self.idle.inc(),
        };
    }

    /// Logs what came since the last call, if anything did. Called once a second: a flood of sessions must not become a
    /// flood of lines.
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

    /// Writes the counters.
    pub fn write(&self, page: &mut Page) {
        page.add(&self.total);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_is_counted_and_told_once() {
        let evictions = Evictions::default();
        evictions.note(Evicted::NeverUsed);
        evictions.note(Evicted::Idle);
        evictions.note(Evicted::Idle);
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
