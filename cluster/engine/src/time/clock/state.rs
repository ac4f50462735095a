//! The state of a node's clock: its map, the map's error bound, and the leader that the bound
//! refers to.

use std::time::Duration;

use jam_proto::sync::readings::{Reading, is_behind};
use jam_proto::sync::{ErrorBound, SharedMap, SlewedMap, Succession};
use jam_proto::time::SharedTime;

/// The error bound above which a new leader starts a new epoch. Below it, listeners slew inaudibly
/// to the new leader's map: 10 ms takes 20 s at 500 ppm, and they all move together. Everybody
/// hears a new epoch, so that is reserved for maps that are really lost. On a machine whose cores
/// are all busy, the bound (three sigmas plus half a round trip) occasionally exceeds a millisecond
/// while the map is only microseconds off.
pub const CONTINUED_BOUND_NS_MAX: i64 = 10_000_000;

/// The same limit among voters that are `round_trip` apart. No measurement removes half a round
/// trip from the bound, and a young estimate or an unmeasured leader in between multiplies that. A
/// new epoch would be known no better.
pub fn continued_bound_ns_max(round_trip: Duration) -> i64 {
    CONTINUED_BOUND_NS_MAX + 4 * round_trip.as_nanos() as i64
}

/// How fast an undisciplined map may drift from its leader's even if the drift was known exactly,
/// in parts per billion. It allows for two machines that are warming up.
pub const HOLDOVER_PPB: i64 = 5_000;

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct State {
    pub map: SlewedMap,
    /// The raw clock when the map was last stepped or slewed quickly, ns. A resumed clock keeps it.
    pub set_raw_ns: i64,
    /// The committed epoch that the map belongs to. 0 means none, and then the map cannot be
    /// continued.
    pub epoch: u64,
    /// The last committed epoch that the map belonged to, even if it can no longer be continued. 0
    /// means none.
    pub last_epoch: u64,
    /// The error bound relative to the reference, as of `measured_raw_ns`.
    pub error_bound: ErrorBound,
    pub measured_raw_ns: i64,
    /// The term of the reference.
    pub term: u64,
    /// The succession up to the reference. If the reference's `ClockEpoch` has not been applied
    /// yet, it ends with an earlier leader, which can only widen the bound.
    pub reference: Succession,
    /// The succession up to the latest known leader.
    pub latest: Succession,
    pub role: Role,
    /// The last opening began a new epoch from a clock that never stopped, and was only too
    /// uncertain to be continued.
    pub has_run_on: bool,
    /// Time is continued below this bound, ns.
    pub bound_ns_max: i64,
}

/// The role of this node's map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The map follows another node's time.
    Following,
    /// This node was elected, and its `ClockEpoch` is not committed yet.
    Opening,
    /// This map is the reference, in this term.
    Leading(u64),
}

impl State {
    /// Returns the error bound relative to the reference.
    pub fn error_to_reference_at(&self, raw_ns: i64) -> ErrorBound {
        match self.role {
            Role::Leading(_) => ErrorBound { bound_ns: 0, drift_ppb: HOLDOVER_PPB },
            Role::Following | Role::Opening => {
                self.error_bound.after(raw_ns.saturating_sub(self.measured_raw_ns))
            }
        }
    }

    /// Returns the error bound relative to the latest known leader.
    pub fn error_to_latest_at(&self, raw_ns: i64) -> ErrorBound {
        let since_reference = self.latest.error_bound_from(&self.reference, self.map.at(raw_ns));
        self.error_to_reference_at(raw_ns).plus(since_reference)
    }

    /// Returns the error bound with which this map would continue the time as the leader after
    /// `succession`, or `None` if it cannot. `succession` must have been noted already.
    pub fn continues(
        &self,
        succession: &Succession,
        last_stamp: SharedTime,
        raw_ns: i64,
    ) -> Option<ErrorBound> {
        let here = self.map.at(raw_ns);
        let error_bound = self.error_to_latest_at(raw_ns);
        let can_continue = succession.epoch > 0
            && self.epoch == succession.epoch
            && error_bound.bound_ns < self.bound_ns_max
            && !is_behind(here, error_bound, last_stamp);
        can_continue.then_some(error_bound)
    }

    /// Returns the reading that this clock reports at `raw_ns`.
    pub fn reading(&self, raw_ns: i64) -> Reading {
        Reading {
            raw_ns,
            shared: self.map.at(raw_ns),
            epoch: self.last_epoch,
            continued: self.epoch > 0,
            error_bound: self.error_to_reference_at(raw_ns),
            reference: self.reference,
        }
    }

    /// Adopts another node's reading of the committed epoch, as if this node had measured it.
    pub fn adopt(&mut self, reading: &Reading, drift: f64) {
        let Reading { raw_ns, shared, epoch, error_bound, reference, .. } = *reading;
        self.set(SharedMap { raw_ns, shared, drift });
        self.epoch = epoch;
        self.last_epoch = epoch;
        self.error_bound = error_bound;
        self.measured_raw_ns = raw_ns;
        self.term = reference.term;
        self.reference = reference;
    }

    /// Steps to a map that need not be continuous with the old one. Anything that measured the old
    /// map must start over.
    pub fn set(&mut self, map: SharedMap) {
        self.map = SlewedMap::settled(map);
        self.set_raw_ns = map.raw_ns;
    }

    pub fn note_succession(&mut self, succession: &Succession) {
        // A restarted node applies entries again that it already knew when it stopped.
        if succession.term < self.latest.term {
            return;
        }
        self.latest = *succession;
        if (self.term, self.epoch) == (succession.term, succession.epoch) {
            self.reference = *succession;
        }
    }
}
