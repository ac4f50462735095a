//! How long events wait at this node for those who watch.

use prometheus::{Histogram, HistogramOpts};
use tokio::time::Instant;

use super::{Batch, Subscription, WatchHub};
use crate::metrics::{BUCKETS, Page};

#[derive(Debug)]
pub(super) struct Lag(Histogram);

impl Default for Lag {
    fn default() -> Self {
        let help = "From applying an event here until a watcher's connection takes it.";
        let opts = HistogramOpts::new("jam_watch_lag_seconds", help).buckets(BUCKETS.to_vec());
        Self(Histogram::with_opts(opts).expect("the name is valid, and the bounds rise"))
    }
}

impl WatchHub {
    /// Writes how long events have waited.
    pub fn tell(&self, page: &mut Page) {
        page.add(&self.lag.0);
    }
}

impl Subscription {
    /// The watcher takes a batch. What it had missed before it came does not count.
    pub fn deliver(&self, batch: &Batch) {
        if batch.applied >= self.began {
            self.hub.lag.0.observe((Instant::now() - batch.applied).as_secs_f64());
        }
    }
}
