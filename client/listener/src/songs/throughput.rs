//! Measures the throughput of downloads, for the choice of a quality.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::fetch::Fetcher;
use super::quality::{BitrateSelector, MEASURED_BYTES_MIN};

/// After this long, even fewer than [`MEASURED_BYTES_MIN`] count as a measurement.
const SLOW: Duration = Duration::from_millis(500);
/// After this long without a byte, the connection counts as stalled.
const STALLED: Duration = Duration::from_millis(1500);

/// The start of the current measurement.
pub(super) struct ThroughputMeter {
    received: u64,
    at: Instant,
    /// How many stalls were reported since then.
    stalls: u32,
    /// Whether it began during a download, so that its first bytes were under way before.
    is_continued: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Download {
    Running,
    JustEnded,
}

impl ThroughputMeter {
    pub(super) fn new(fetcher: &Fetcher) -> Self {
        Self { received: fetcher.received(), at: Instant::now(), stalls: 0, is_continued: false }
    }

    /// Starts a new measurement.
    pub(super) fn reset(&mut self, fetcher: &Fetcher) {
        *self = Self::new(fetcher);
    }

    /// Passes the current measurement to the selector, if it is conclusive.
    pub(super) fn sample(
        &mut self,
        fetcher: &Fetcher,
        selector: &Mutex<BitrateSelector>,
        download: Download,
    ) {
        let bytes = fetcher.received() - self.received;
        let took = self.at.elapsed();

        let mut selector = selector.lock().unwrap_or_else(PoisonError::into_inner);
        if bytes >= MEASURED_BYTES_MIN || (bytes > 0 && took >= SLOW) {
            selector.measured(bytes, took.as_secs_f64());
        } else if download == Download::JustEnded && bytes > 0 {
            if !self.is_continued {
                selector.at_least(bytes, took.as_secs_f64());
            }
        } else if took >= STALLED * (self.stalls + 1) {
            // A message may be under way all this time, so the measurement goes on.
            selector.stalled();
            self.stalls += 1;
            return;
        } else {
            return;
        }
        *self = Self { is_continued: download == Download::Running, ..Self::new(fetcher) };
    }
}
