//! The object store and its faults. A plan has a store if a fault names it.

use std::collections::BTreeSet;

use super::{Fault, FaultKind, Plan, QUIET_MS, node_name};
use crate::history::seed::Stream;

/// The store's name as a host.
pub(crate) const STORE: &str = "store";
/// A fault can last longer than a node waits for the store's marker.
const FAULT_MS_MAX: i64 = 7_000;

impl Plan {
    pub(crate) fn has_store(&self) -> bool {
        self.faults.iter().any(|fault| fault.kind.named_hosts().iter().any(|host| host == STORE))
    }

    /// Adds an object store, with a series of faults on the paths to it.
    pub(crate) fn add_store(&mut self) {
        let mut draws = Stream::new(self.seed, "store");
        let mut at_ms = QUIET_MS + draws.below(4_000);
        while at_ms < self.liveness_ms {
            let duration_ms = draws.within(200..=FAULT_MS_MAX) as u64;
            let until_ms = (at_ms + duration_ms).min(self.liveness_ms);

            let node = node_name(self.draw_voter(&mut draws));
            let store = STORE.to_owned();
            let kind = match draws.below(4) {
                0 => FaultKind::Cut { from: node, to: store, both: true },
                1 => FaultKind::Cut { from: store, to: node, both: false },
                2 => FaultKind::Hold { one: node, other: store },
                _ => FaultKind::Stop { hosts: BTreeSet::from([store]) },
            };

            self.faults.push(Fault { at_ms, until_ms, kind });
            at_ms += draws.within(2_000..=8_000) as u64;
        }
        self.sort_faults();
    }
}

#[cfg(test)]
mod tests {
    use super::super::Profile;
    use super::*;

    #[test]
    fn a_store_leaves_the_other_faults_of_a_seed_as_they_are() {
        for seed in 1..=20 {
            let plain = Plan::new(seed, Profile::Rough, 30_000);
            let mut with_store = plain.clone();
            with_store.add_store();
            assert_eq!((plain.has_store(), with_store.has_store()), (false, true));
            assert!(plain.faults.iter().all(|fault| with_store.faults.contains(fault)));
        }
    }
}
