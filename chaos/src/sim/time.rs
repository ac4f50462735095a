//! The time that passes in a simulation.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use super::entropy;
use crate::history::recorder::TrueTime;

/// The length of one step of the simulation. tokio's timers count whole milliseconds, and messages
/// arrive only between steps, so a shorter step would add no precision.
pub const STEP: Duration = Duration::from_millis(1);

/// The true time since the simulation began, which is the same for all machines. Like tokio's
/// paused clock, it does not advance within a step.
#[derive(Debug, Default)]
pub struct Time {
    now_ns: AtomicI64,
}

impl TrueTime for Time {
    fn now_ns(&self) -> i64 {
        Time::now_ns(self)
    }
}

impl Time {
    /// Creates the time of a simulation that has just begun.
    pub fn new() -> Arc<Self> {
        Arc::default()
    }

    /// The nanoseconds since the simulation began.
    pub fn now_ns(&self) -> i64 {
        self.now_ns.load(Ordering::Relaxed)
    }

    /// Sets the time, including the time that std reads. [`super::SimHosts`] calls this before each
    /// step.
    pub fn set(&self, elapsed: Duration) {
        // This saturates after 292 years.
        let now_ns = i64::try_from(elapsed.as_nanos()).unwrap_or(i64::MAX);
        self.now_ns.store(now_ns, Ordering::Relaxed);
        entropy::set_now(now_ns);
    }
}
