//! The fault that cuts a node off from its peers, while clients can still reach it.

use std::ops::RangeInclusive;

use super::{Fault, FaultKind, Plan, Profile, QUIET_MS};
use crate::history::seed::Stream;

/// The cut lasts longer than a client that follows the node may stay behind.
const CUT_MS: RangeInclusive<i64> = 16_000..=20_000;

impl Plan {
    /// Adds the fault to one plan in four, if the plan is long enough for it.
    pub(super) fn add_peer_cut(&mut self) {
        let mut draws = Stream::new(self.seed, "cut from peers");
        let duration_ms = draws.within(CUT_MS) as u64;
        let latest_start_ms = self.liveness_ms.saturating_sub(duration_ms);
        if self.profile == Profile::Calm || latest_start_ms <= QUIET_MS || !draws.one_in(4) {
            return;
        }

        let at_ms = QUIET_MS + draws.below(latest_start_ms - QUIET_MS);
        let kind = FaultKind::CutFromPeers { node: self.draw_voter(&mut draws) };
        self.faults.push(Fault { at_ms, until_ms: at_ms + duration_ms, kind });
        self.sort_faults();
    }
}
