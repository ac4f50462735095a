//! For how long this listener has played without a leader. After an outage, its room resumes that
//! much later than it stopped.

use std::sync::{Mutex, MutexGuard, PoisonError};

use jam_proto::time::SharedTime;
use jam_proto::wire::v1::ListenerReport;

/// A longer time between two ticks means that the process stood still, and played nothing.
const TICK_NS_MAX: i64 = 1_000_000_000;

#[derive(Default)]
pub(super) struct PlayedOn(Mutex<Count>);

#[derive(Default)]
struct Count {
    played_ns: i64,
    since: Option<SharedTime>,
    /// The raw clock at the last tick.
    ticked_ns: i64,
}

impl PlayedOn {
    /// Adds the time since the last tick if audio is playing. Call this several times a second.
    pub fn tick(&self, raw_ns: i64, is_sounding: bool) {
        let mut count = self.lock();
        let passed_ns = raw_ns - std::mem::replace(&mut count.ticked_ns, raw_ns);
        if is_sounding {
            count.played_ns += passed_ns.clamp(0, TICK_NS_MAX);
        }
    }

    /// Resets the count. Call this when the cluster has a leader, which knows the room's position.
    pub fn reset(&self, now: SharedTime) {
        let mut count = self.lock();
        count.played_ns = 0;
        count.since = Some(now);
    }

    pub fn add_to(&self, report: ListenerReport) -> ListenerReport {
        let count = self.lock();
        ListenerReport {
            played_on_ns: Some(count.played_ns),
            played_since_ns: count.since.map(SharedTime::as_nanos),
            ..report
        }
    }

    fn lock(&self) -> MutexGuard<'_, Count> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
