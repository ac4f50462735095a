//! The Prometheus metrics of a store.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use prometheus::{Histogram, HistogramOpts};

use crate::metrics::Page;

/// Bucket bounds in seconds, from a disk with a battery-backed cache to one that hangs.
const SYNC_BUCKETS: [f64; 11] = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1.0, 5.0];

/// The metrics of one store.
#[derive(Debug)]
pub struct StoreMetrics {
    /// How long it took to make a record of the journal durable.
    pub syncs: Histogram,
    /// The number of snapshots that were built here or received from a leader.
    pub snapshots: AtomicU64,
    /// The size of the current snapshot.
    pub snapshot_bytes: AtomicU64,
}

impl Default for StoreMetrics {
    fn default() -> Self {
        let help = "Writing a record of the journal and making it durable.";
        let syncs = HistogramOpts::new("jam_disk_wal_fsync_duration_seconds", help);
        let syncs = Histogram::with_opts(syncs.buckets(SYNC_BUCKETS.to_vec()));
        Self {
            syncs: syncs.expect("the name is valid, and the bounds rise"),
            snapshots: AtomicU64::default(),
            snapshot_bytes: AtomicU64::default(),
        }
    }
}

impl StoreMetrics {
    /// Adds the metrics to `page`.
    pub fn write_metrics(&self, page: &mut Page) {
        page.add(&self.syncs);
        let help = "Snapshots that this node built, or took from a leader.";
        page.counter("jam_snapshots_saved_total", help, self.snapshots.load(Relaxed));
    }
}
