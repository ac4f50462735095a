//! When this node last knew that the cluster had a leader.
//!
//! A leader can outlast an outage, as when it is stopped by a signal or has lost its followers. It
//! then has to open its leadership again, so the clock itself stops leading when nothing has
//! confirmed it for too long.

use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError};
use std::time::UNIX_EPOCH;

use jam_proto::time::{Flicks, SharedTime};

use super::NodeClock;
use crate::time::saved::LastLed;

/// A longer time without a leader is an outage.
pub(crate) const FAILOVER_MAX: Flicks = Flicks::from_secs(10);
/// Contact is noted about once a second.
const CONTACT_NS_MAX: i64 = 3_000_000_000;
const NEVER: i64 = i64::MIN;

#[derive(Debug)]
pub(super) struct Contact {
    /// The raw clock when a leader last had its lease.
    leased_raw_ns: AtomicI64,
    /// The same, but only for a leader whose rooms were not waiting to resume from an outage.
    led_raw_ns: AtomicI64,
    last_led: Mutex<Option<LastLed>>,
}

impl Default for Contact {
    fn default() -> Self {
        Self { leased_raw_ns: NEVER.into(), led_raw_ns: NEVER.into(), last_led: Mutex::default() }
    }
}

impl NodeClock {
    /// Notes that a leader has its lease now. `is_in_outage` means that its rooms have yet to
    /// resume.
    pub(crate) fn note_leader(&self, is_in_outage: bool) {
        let raw_ns = self.raw_ns();
        self.contact.leased_raw_ns.store(raw_ns, Relaxed);
        if is_in_outage {
            self.assume_outage();
        } else {
            self.contact.led_raw_ns.store(raw_ns, Relaxed);
            let epoch = self.state.load().epoch;
            self.set_last_led(LastLed {
                epoch,
                shared: self.at(raw_ns).0,
                wall_ms: self.wall_ms(),
            });
        }
    }

    /// The raw clock does not count a suspension, so the last leader would seem recent afterwards.
    pub(super) fn assume_outage(&self) {
        self.contact.led_raw_ns.store(NEVER, Relaxed);
    }

    pub(crate) fn set_last_led(&self, last: LastLed) {
        *self.contact.last_led.lock().unwrap_or_else(PoisonError::into_inner) = Some(last);
    }

    pub(crate) fn last_led(&self) -> Option<LastLed> {
        *self.contact.last_led.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether this process has known of a leader within the length of a failover.
    pub fn has_recent_leader(&self) -> bool {
        self.age_ns(&self.contact.leased_raw_ns) <= FAILOVER_MAX.as_nanos()
    }

    /// Whether the leader is lost, or its rooms have yet to resume. Listeners then count how long
    /// they play.
    pub fn is_in_outage(&self) -> bool {
        self.age_ns(&self.contact.led_raw_ns) > CONTACT_NS_MAX
    }

    /// What shared time would be, had it run on with the time of day since `last`.
    pub(crate) fn by_wall_clock(&self, last: LastLed) -> Option<SharedTime> {
        // A difference of more than a year only shows that one of the two dates is wrong.
        let passed_ms = self.wall_ms()?.saturating_sub(last.wall_ms?).clamp(0, 365 * 86_400_000);
        Some(SharedTime(last.shared) + Flicks::from_millis(passed_ms))
    }

    pub(super) fn has_lapsed(&self) -> bool {
        self.contact.leased_raw_ns.load(Relaxed) != NEVER && !self.has_recent_leader()
    }

    fn age_ns(&self, raw_ns: &AtomicI64) -> i64 {
        self.raw_ns().saturating_sub(raw_ns.load(Relaxed))
    }

    fn wall_ms(&self) -> Option<i64> {
        self.machine.wall().duration_since(UNIX_EPOCH).ok()?.as_millis().try_into().ok()
    }
}
