//! Faults in which a node loses its disk.

use super::{Fault, FaultKind, Plan};
use crate::history::seed::Stream;

impl Plan {
    /// In half of the plans that wipe a disk, wipes the same node's disk again, often before the
    /// replacement votes. It is never another node's, because two disks would then be lost at once.
    pub(super) fn add_second_wipe(&mut self) {
        let first = self.faults.iter().find(|fault| matches!(fault.kind, FaultKind::Wipe { .. }));
        let Some(first) = first.cloned() else { return };
        let mut draws = Stream::new(self.seed, "second wipe");
        if !draws.one_in(2) {
            return;
        }

        let at_ms = first.until_ms + draws.within(50..=3_000) as u64;
        if at_ms < self.liveness_ms {
            let duration_ms = draws.within(50..=2_000) as u64;
            let until_ms = (at_ms + duration_ms).min(self.liveness_ms);
            self.faults.push(Fault { at_ms, until_ms, kind: first.kind });
            self.sort_faults();
        }
    }

    /// The node that loses its disk, if any does.
    pub(super) fn wiped_node(&self) -> Option<u64> {
        self.faults.iter().find_map(|fault| match fault.kind {
            FaultKind::Wipe { node } => Some(node),
            _ => None,
        })
    }
}
