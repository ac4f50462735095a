//! Measures how long events wait for their watchers at this node, as a histogram and in traces.

use jam_proto::event::Event;
use jam_trace::{Began, Step, Trace};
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

/// The context for the trace spans of a batch.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Traced {
    applied: Began,
    trace: Trace,
    node: u64,
}

impl WatchHub {
    /// Enables tracing under this node id, once the node has started. Entries that it applied
    /// earlier were traced by a previous process.
    pub fn trace_as(&self, node: u64) {
        self.node.get_or_init(|| node);
    }

    /// Records that the command with these events was applied, if this process has traces.
    pub(super) fn trace(&self, events: &[Event]) -> Option<Traced> {
        let applied = Began::now()?;
        let node = *self.node.get()?;
        let trace = Trace::of_event(events.last()?)?;
        applied.end(Some(trace), Step::Apply(node));
        Some(Traced { applied, trace, node })
    }

    /// Writes the lag histogram.
    pub fn write_metrics(&self, page: &mut Page) {
        page.add(&self.lag.0);
    }
}

impl Subscription {
    /// Records the delivery of a batch. One that was applied before the watcher subscribed does not
    /// count as lag.
    pub fn deliver(&self, batch: &Batch) {
        if batch.applied >= self.began {
            self.hub.lag.0.observe((Instant::now() - batch.applied).as_secs_f64());
        }
        if let Some(Traced { applied, trace, node }) = batch.traced {
            applied.end(Some(trace), Step::Deliver(node));
        }
    }
}
