//! Metrics about the songs of this node.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use jam_engine::metrics::Page;

use super::Blobs;

/// Counters of this process.
#[derive(Debug, Default)]
pub struct BlobMetrics {
    scrubbed_bytes: AtomicU64,
    damaged: AtomicU64,
    unreadable: AtomicU64,
    repaired: AtomicU64,
    collected: AtomicU64,
}

impl BlobMetrics {
    pub(super) fn scrubbed(&self, bytes: u64) {
        self.scrubbed_bytes.fetch_add(bytes, Relaxed);
    }

    pub(super) fn damaged(&self) {
        self.damaged.fetch_add(1, Relaxed);
    }

    pub(super) fn unreadable(&self) {
        self.unreadable.fetch_add(1, Relaxed);
    }

    pub(super) fn repaired(&self) {
        self.repaired.fetch_add(1, Relaxed);
    }

    pub(super) fn collected(&self) {
        self.collected.fetch_add(1, Relaxed);
    }
}

impl Blobs {
    pub fn stored_bytes(&self) -> u64 {
        self.store.total_bytes()
    }

    /// Writes the metrics of the songs that this node holds, lacks, has found damaged and has
    /// repaired.
    pub fn tell(&self, page: &mut Page) {
        let (songs, bytes) = self.store.total();
        let (missing, damaged) = {
            let wanted = self.wanted();
            (wanted.len(), wanted.values().filter(|want| want.damaged).count())
        };

        page.gauge(
            "jam_songs",
            "Songs, and what was made of them, that this node holds, whole and durable.",
            songs as f64,
        );
        page.gauge("jam_songs_bytes", "Bytes of all that.", bytes as f64);

        page.gauge(
            "jam_songs_missing",
            "Committed songs that this node lacks and tries to fetch.",
            missing as f64,
        );
        page.gauge(
            "jam_songs_waiting_for_repair",
            "Of these, songs whose copy here was damaged.",
            damaged as f64,
        );
        page.gauge(
            "jam_songs_lost",
            "Of the missing ones, those that every other node says it does not have either.",
            self.lost().len() as f64,
        );

        let help = "Uploads that this node receives or inspects; at 32 further ones wait.";
        page.gauge("jam_uploads_in_progress", help, self.receiving.taken() as f64);

        let metrics = &self.metrics;
        let mut counter = |name: &str, help: &str, count: &AtomicU64| {
            page.counter(name, help, count.load(Relaxed));
        };

        counter(
            "jam_songs_scrubbed_bytes_total",
            "Bytes read to check songs against their hash.",
            &metrics.scrubbed_bytes,
        );
        counter(
            "jam_songs_damaged_total",
            "Copies that were found damaged, cut off or deleted.",
            &metrics.damaged,
        );
        counter(
            "jam_songs_unreadable_total",
            "Copies that the disk could not read; they stay.",
            &metrics.unreadable,
        );
        counter(
            "jam_songs_repaired_total",
            "Damaged copies that were replaced by good ones.",
            &metrics.repaired,
        );
        counter(
            "jam_songs_collected_total",
            "Songs that were removed since the cluster does not have them any more.",
            &metrics.collected,
        );

        self.cache.write_metrics(page);
        if let Some(mirror) = &self.mirror {
            mirror.write_metrics(page);
        }
    }
}
