//! Faults that corrupt the songs on a node's disk.

use super::{Fault, FaultKind, Plan, Profile};
use crate::history::seed::Stream;

impl Plan {
    /// Corrupts up to two files of songs, all on one node, so that the other nodes can repair them.
    /// A plan that wipes a disk gets no such fault, because the good copy could be lost.
    pub(super) fn add_song_corruption(&mut self) {
        if self.profile == Profile::Calm || self.wiped_node().is_some() {
            return;
        }

        let mut draws = Stream::new(self.seed, "rot of songs");
        let node = self.draw_voter(&mut draws);
        for _ in 0..draws.below(3) {
            let at_ms = self.draw_fault_start_ms(&mut draws);
            let kind = FaultKind::Rot { node, pick: draws.below(1 << 32) };
            self.faults.push(Fault { at_ms, until_ms: at_ms + 1, kind });
        }
        self.sort_faults();
    }
}
