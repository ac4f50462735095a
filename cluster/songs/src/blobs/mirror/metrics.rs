//! Metrics about the mirror.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use jam_engine::metrics::Page;

use super::Mirror;

/// Counters of this process.
#[derive(Debug, Default)]
pub(super) struct MirrorMetrics {
    is_up: AtomicBool,
    listed_songs: AtomicU64,
    pub(super) put: AtomicU64,
    pub(super) put_bytes: AtomicU64,
    pub(super) taken: AtomicU64,
    pub(super) removed: AtomicU64,
    pub(super) wrong: AtomicU64,
    pub(super) failed: AtomicU64,
}

impl MirrorMetrics {
    pub(super) fn set_up(&self, is_up: bool) {
        self.is_up.store(is_up, Relaxed);
    }

    pub(super) fn set_listed(&self, songs: usize) {
        self.listed_songs.store(songs as u64, Relaxed);
    }
}

pub(super) fn increment(counter: &AtomicU64) {
    counter.fetch_add(1, Relaxed);
}

impl Mirror {
    /// Writes the mirror's state, and counts of what this node has done there.
    pub(in crate::blobs) fn write_metrics(&self, page: &mut Page) {
        let metrics = &self.metrics;
        let mut gauge = |name: &str, help: &str, value: u64| {
            page.gauge(&format!("jam_songs_store_{name}"), help, value as f64);
        };
        let is_up = u64::from(metrics.is_up.load(Relaxed));
        gauge("up", "1 if the song store answered when it was last used.", is_up);
        let owed = self.owed() as u64;
        gauge("owed", "Songs that this node, as the leader, has yet to put there.", owed);
        let listed = metrics.listed_songs.load(Relaxed);
        gauge("listed", "Songs that were there when this node, as the leader, looked.", listed);

        let mut counter = |name: &str, help: &str, counter: &AtomicU64| {
            page.counter(&format!("jam_songs_store_{name}"), help, counter.load(Relaxed));
        };
        counter("put_total", "Songs put there.", &metrics.put);
        counter("put_bytes_total", "Bytes of these songs.", &metrics.put_bytes);
        counter("taken_total", "Songs that this node took from there.", &metrics.taken);
        counter(
            "removed_total",
            "Songs removed there, as the cluster forgot them.",
            &metrics.removed,
        );
        counter("wrong_total", "Songs that came from there with wrong bytes.", &metrics.wrong);
        counter(
            "failures_total",
            "Times that it failed, and was left alone for a while.",
            &metrics.failed,
        );
    }
}
