//! What operators change while all else breaks. It has draws of its own, and is drawn only where it
//! is asked for.

use clap::ValueEnum;
use jam_proto::level::FeatureLevel;

use super::{Fault, FaultKind, NODES, Plan, Profile, QUIET_MS};
use crate::history::seed::Stream;

/// What operators do during a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Change {
    /// Nodes are removed and added again: one of three, or two of five
    Members,
    /// One node after the other is upgraded from an earlier feature level
    Upgrade,
    /// Backups are taken all the time, and each one is restored into a new cluster
    Backups,
}

impl Plan {
    /// Draws a plan with a change.
    pub fn changing(change: Change, seed: u64, profile: Profile, for_ms: u64) -> Self {
        let mut draws = Stream::new(seed, "changes");
        let nodes = if change == Change::Members && draws.one_in(2) { 5 } else { NODES };
        let mut plan = Self::of_nodes(nodes, seed, profile, for_ms);
        match change {
            Change::Members => plan.change_members(&mut draws),
            Change::Upgrade => plan.upgrade(&mut draws),
            // A restore drops the logins, and with them the right to look at the rooms.
            Change::Backups => (plan.backups, plan.people) = (true, false),
        }
        plan.faults.sort_by_key(|fault| fault.at_ms);
        plan
    }

    /// The node that stays down in the end is among those that leave. So the others are a majority
    /// of every membership.
    fn change_members(&mut self, draws: &mut Stream) {
        let Some(FaultKind::Kill { nodes: down } | FaultKind::Power { nodes: down }) =
            self.faults.last().map(|fault| fault.kind.clone())
        else {
            return;
        };
        let leaving = down.iter().flat_map(|node| [*node, node % self.nodes + 1]);
        for node in Vec::from_iter(leaving.take(self.nodes as usize / 2)) {
            let mut at_ms = QUIET_MS + draws.below(3_000);
            while at_ms < self.liveness_ms {
                let until_ms = (at_ms + draws.within(500..=5_000) as u64).min(self.liveness_ms);
                self.faults.push(Fault { at_ms, until_ms, kind: FaultKind::Leave { node } });
                at_ms = until_ms + draws.within(4_000..=12_000) as u64;
            }
        }
    }

    fn upgrade(&mut self, draws: &mut Stream) {
        let levels = i64::from(FeatureLevel::ORDERED.0)..=i64::from(FeatureLevel::CURRENT.0) - 1;
        let level = draws.within(levels) as u32;
        self.level = Some(level);
        self.people &= level >= FeatureLevel::RULES.0;
        let (first, turn_ms) =
            (draws.below(self.nodes), (self.liveness_ms - QUIET_MS) / (self.nodes + 1));
        for turn in 0..self.nodes {
            let at_ms = QUIET_MS + turn * turn_ms + draws.below(turn_ms / 2);
            let kind = FaultKind::Upgrade { node: (first + turn) % self.nodes + 1 };
            self.faults.push(Fault { at_ms, until_ms: at_ms + 1 + draws.below(turn_ms / 4), kind });
        }
    }
}
