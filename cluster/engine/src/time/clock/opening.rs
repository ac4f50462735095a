//! Starts a leadership by continuing this node's time, adopting another node's time, or opening a
//! new epoch.

use std::time::Duration;

use jam_proto::sync::readings::{self, CRYSTALS_APART_PPB, Found, Reading};
use jam_proto::sync::{ErrorBound, SharedMap, SlewedMap, Succession, floor};
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::ClockEpoch;
use jam_proto::wire::peer::v1::ReadClockReply;

use super::NodeClock;
use super::state::{CONTINUED_BOUND_NS_MAX, Role, State, continued_bound_ns_max};

/// The error bound (52 days) that a leader declares if it cannot continue the time and no epoch
/// number is left to signal that. The log sums bounds up, and a sum of many of these still does not
/// reach the value for "unknown".
pub(super) const LOST_BOUND_NS: i64 = 1 << 52;

impl NodeClock {
    /// Sets the round trip to the farthest voter, which limits how well their time can be known.
    pub(crate) fn set_round_trip(&self, round_trip: Duration) {
        self.change(|state| state.bound_ns_max = continued_bound_ns_max(round_trip));
    }

    /// Whether this node would continue its own time if it became the leader after `succession`
    /// now. If not, the caller reads the voters' clocks before [`Self::open`].
    pub fn continues(&self, succession: &Succession, last_stamp: SharedTime) -> bool {
        self.notices_sleep();
        let mut state = **self.state.load();
        state.note_succession(succession);
        state.continues(succession, last_stamp, self.raw_ns()).is_some()
    }

    /// Whether [`Self::open`] began a new epoch from a clock that never stopped. Listeners are then
    /// still playing by that time.
    pub fn has_run_on(&self) -> bool {
        self.state.load().has_run_on
    }

    /// Returns the reply to another node that reads this clock. Checks for a suspend first.
    pub fn reported(&self) -> ReadClockReply {
        self.notices_sleep();
        self.state.load().reading(self.raw_ns()).to_wire()
    }

    /// Opens a leadership and returns its `ClockEpoch`. `succession` must cover all previous
    /// leaders, `last_stamp` is the last timestamp issued, and `others` holds the readings of the
    /// voters' clocks, if they were read.
    ///
    /// A slew in progress stops, because the map becomes the reference, which runs at a constant
    /// rate. If the map cannot be continued, the best of the other readings is adopted, or else the
    /// map restarts at the floor. Nothing may be timestamped until the entry is committed and
    /// [`Self::lead`] has been called. The map is not disciplined again until [`Self::step_down`].
    pub fn open(
        &self,
        succession: &Succession,
        last_stamp: SharedTime,
        leader: (u64, u64),
        others: &[Reading],
        raw_ns: i64,
    ) -> ClockEpoch {
        let (term, node) = leader;
        self.change(|state| {
            #[cfg(feature = "planted")]
            if jam_proto::planted::Bug::WallClockTime.is_planted() {
                state.map = SlewedMap::settled(self.wall_clock_map(raw_ns));
            }
            state.note_succession(succession);
            state.role = Role::Opening;
            state.has_run_on = false;
            let start = match state.continues(succession, last_stamp, raw_ns) {
                Some(error_bound) => Start::Continued(error_bound),
                // A leader that was suspended reopens the same term. All nodes identify its time by
                // term and epoch, so it must not adopt another node's time under that pair. It ends
                // the epoch instead.
                None => {
                    let may_adopt = succession.term < term;
                    begin_with_others(state, succession, last_stamp, others, raw_ns, may_adopt)
                }
            };
            let shared = state.map.at(raw_ns);
            let drift = state.map.drift();
            match start {
                Start::Continued(error_bound) => {
                    state.map = SlewedMap::settled(SharedMap { raw_ns, shared, drift });
                    ClockEpoch {
                        epoch: succession.epoch,
                        term,
                        node,
                        floor: last_stamp.0,
                        error_bound_ns: error_bound.bound_ns,
                        drift_bound_ppb: error_bound.drift_ppb,
                        since: shared.0,
                        stopped_at: None,
                    }
                }
                Start::NewEpoch(floor) => {
                    state.set(SharedMap { raw_ns, shared: floor, drift });
                    // The map belongs to no epoch until the entry is committed, because it is
                    // invalid if another node wins.
                    state.epoch = 0;
                    state.error_bound = ErrorBound::UNKNOWN;
                    let epoch = succession.epoch.saturating_add(1);
                    // The highest epoch number has no successor, and the log of an older build may
                    // contain it. Leaders then stay in that epoch, and declare a huge error bound
                    // relative to their predecessors.
                    let error_bound_ns = if epoch == succession.epoch { LOST_BOUND_NS } else { 0 };
                    ClockEpoch {
                        epoch,
                        term,
                        node,
                        floor: floor.0,
                        error_bound_ns,
                        drift_bound_ppb: 0,
                        since: floor.0,
                        stopped_at: None,
                    }
                }
            }
        })
    }

    /// Changes what [`Self::open`] has returned, so that the epoch after `committed` begins at
    /// `floor`.
    pub(crate) fn open_at(
        &self,
        opened: ClockEpoch,
        committed: u64,
        floor: SharedTime,
    ) -> ClockEpoch {
        self.change(|state| {
            state.set(SharedMap { raw_ns: self.raw_ns(), shared: floor, drift: state.map.drift() });
            state.epoch = 0;
            state.error_bound = ErrorBound::UNKNOWN;
            state.has_run_on = false;
        });
        ClockEpoch {
            epoch: committed.saturating_add(1),
            term: opened.term,
            node: opened.node,
            floor: floor.0,
            since: floor.0,
            ..ClockEpoch::default()
        }
    }

    #[cfg(feature = "planted")]
    fn wall_clock_map(&self, raw_ns: i64) -> SharedMap {
        let wall = self.machine.wall().duration_since(std::time::UNIX_EPOCH);
        let wall_ns = wall.map_or(0, |wall| wall.as_nanos() as i64);
        let shared = SharedTime(jam_proto::time::Flicks::from_nanos(wall_ns).0);
        SharedMap { raw_ns, shared, drift: 0.0 }
    }
}

/// How a leadership begins.
enum Start {
    /// The time of the current epoch continues, with this error bound.
    Continued(ErrorBound),
    /// A new epoch starts at this floor.
    NewEpoch(SharedTime),
}

/// Handles a node that cannot continue its own time. It adopts another node's time if `may_adopt`
/// is set and a reading is good enough. Otherwise it starts a new epoch at the best known time.
fn begin_with_others(
    state: &mut State,
    succession: &Succession,
    last_stamp: SharedTime,
    others: &[Reading],
    raw_ns: i64,
    may_adopt: bool,
) -> Start {
    let mut all = others.to_vec();
    all.push(state.reading(raw_ns));
    let known = match readings::choose(&all, succession, last_stamp, raw_ns) {
        // Distance does not raise this limit: on a jittery path, a few quick readings really are
        // off by much of their bound.
        Found::Now(reading, error_bound)
            if may_adopt && error_bound.bound_ns < CONTINUED_BOUND_NS_MAX =>
        {
            // The relative rate of the crystals is known if this map followed the current epoch.
            let followed = state.epoch == succession.epoch
                && state.error_to_latest_at(raw_ns).drift_ppb <= CRYSTALS_APART_PPB;
            let drift = if followed { state.map.drift() } else { 0.0 };
            state.adopt(&reading, drift);
            return Start::Continued(error_bound);
        }
        Found::Now(reading, _) => {
            state.has_run_on = true;
            reading.shared
        }
        Found::AtLeast(shared) => shared,
        Found::Nothing => last_stamp,
    };
    Start::NewEpoch(floor::cut(known.max(last_stamp), last_stamp))
}
