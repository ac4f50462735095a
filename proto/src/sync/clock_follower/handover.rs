//! Measures a change of leader: how long there was none, and how far shared time moved.

use super::{LeaderChange, Moved};
use crate::sync::ClockFilter;

/// The record of a lost leader, which is kept until the next leader's time is used.
#[derive(Clone, Copy, Debug)]
pub(super) struct Handover {
    /// The node that led before.
    from: u64,
    /// The raw clock at the old leader's last reply, ns.
    heard_raw_ns: i64,
    /// The raw clock at the first reply of another leader, ns.
    new_leader_raw_ns: Option<i64>,
}

impl Handover {
    /// Starts a handover from a node that last replied at `heard_raw_ns`.
    pub fn new(from: u64, heard_raw_ns: i64) -> Self {
        Self { from, heard_raw_ns, new_leader_raw_ns: None }
    }

    /// Records when a new leader first replied.
    pub fn note_new_leader(&mut self, raw_ns: i64) {
        self.new_leader_raw_ns.get_or_insert(raw_ns);
    }

    /// Completes the handover to `to`, and returns the change to report, or `None` if the same node
    /// leads again. `clocks` holds the old and the new reference, unless their times are unrelated.
    pub fn finish(
        self,
        to: u64,
        raw_now_ns: i64,
        clocks: Option<(&ClockFilter, &ClockFilter)>,
    ) -> Option<LeaderChange> {
        if to == self.from {
            return None;
        }

        let moved = clocks.and_then(|(old, new)| {
            let old = old.estimate(raw_now_ns)?;
            let new = new.estimate(raw_now_ns)?;
            Some(Moved {
                phase_ns: new.map.at(raw_now_ns).since(old.map.at(raw_now_ns)).as_nanos(),
                bound_ns: old.bound_ns() + new.bound_ns(),
            })
        });

        let new_leader_raw_ns = self.new_leader_raw_ns.unwrap_or(raw_now_ns);
        let silent_ns = new_leader_raw_ns - self.heard_raw_ns;
        Some(LeaderChange::HandedOver { from: self.from, to, silent_ns, moved })
    }
}
