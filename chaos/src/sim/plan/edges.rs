//! Edges and their faults. A plan's edges are the nodes after the voters, up to the highest one
//! that a fault names.

use std::collections::BTreeSet;

use super::{Fault, FaultKind, Plan, QUIET_MS, node_name};
use crate::history::seed::Stream;

/// The most edges that a plan can have.
pub(crate) const EDGES_MAX: u64 = 4;
/// A fault can last longer than an edge's lease.
const FAULT_MS_MAX: i64 = 9_000;

impl Plan {
    /// The number of voters and edges.
    pub(crate) fn members(&self) -> u64 {
        let affected: Vec<String> =
            self.faults.iter().flat_map(|fault| fault.kind.named_hosts()).collect();
        let mut edges = self.nodes + 1..=self.nodes + EDGES_MAX;
        edges.rfind(|edge| affected.contains(&node_name(*edge))).unwrap_or(self.nodes)
    }

    /// Adds edges, each with a series of faults.
    pub(crate) fn add_edges(&mut self, count: u64) {
        let mut draws = Stream::new(self.seed, "edges");
        for node in self.nodes + 1..=self.nodes + count {
            let mut at_ms = 2 * QUIET_MS + draws.below(4_000);
            while at_ms < self.liveness_ms {
                let duration_ms = draws.within(200..=FAULT_MS_MAX) as u64;
                let until_ms = (at_ms + duration_ms).min(self.healed_ms);
                let kind = self.draw_edge_fault(node, &mut draws);
                self.faults.push(Fault { at_ms, until_ms, kind });
                at_ms = until_ms + draws.within(1_000..=5_000) as u64;
            }
            self.sort_faults();
        }
    }

    fn draw_edge_fault(&self, node: u64, draws: &mut Stream) -> FaultKind {
        let host = node_name(node);
        match draws.below(7) {
            0 => FaultKind::Kill { nodes: BTreeSet::from([node]) },
            1 => FaultKind::Power { nodes: BTreeSet::from([node]) },
            2 => FaultKind::Stop { hosts: BTreeSet::from([host]) },
            3 => FaultKind::Sleep { host },
            4 => FaultKind::Slow { node },
            5 => FaultKind::Hold { one: host, other: node_name(self.draw_voter(draws)) },
            _ => FaultKind::CutFromPeers { node },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Profile;
    use super::*;

    #[test]
    fn edges_leave_the_other_faults_of_a_seed_as_they_are() {
        for seed in 1..=20 {
            let plain = Plan::new(seed, Profile::Rough, 30_000);
            let mut with_edges = plain.clone();
            with_edges.add_edges(2);
            assert_eq!((plain.members(), with_edges.members()), (3, 5));
            assert!(plain.faults.iter().all(|fault| with_edges.faults.contains(fault)));
        }
    }
}
