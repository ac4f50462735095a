//! Changes that operators make during the faults. A plan has one only if `--change` asks for it.

use clap::ValueEnum;
use jam_proto::level::FeatureLevel;

use super::{Fault, FaultKind, NODES, Plan, Profile, QUIET_MS};
use crate::history::seed::Stream;

/// The size of the cluster in half of the plans that change its members.
const LARGE_CLUSTER_NODES: u64 = 5;

/// What operators do during a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Change {
    /// Nodes are removed and added again: one of three, or two of five
    Members,
    /// One node after the other is restarted, and then allows every feature level
    Upgrade,
    /// Backups are taken all the time, and each one is restored into a new cluster
    Backups,
}

impl Plan {
    /// Draws a plan in which operators make this change.
    pub fn changing(change: Change, seed: u64, profile: Profile, for_ms: u64) -> Self {
        let mut draws = Stream::new(seed, "changes");
        let is_large = change == Change::Members && draws.one_in(2);
        let voters = if is_large { LARGE_CLUSTER_NODES } else { NODES };
        let mut plan = Self::with_voters(voters, seed, profile, for_ms);

        match change {
            Change::Members => plan.add_member_changes(&mut draws),
            Change::Upgrade => plan.add_rolling_upgrade(&mut draws),
            Change::Backups => {
                plan.backups = true;
                // A restore drops the logins, and with them the right to look at the rooms.
                plan.people = false;
            }
        }
        plan.sort_faults();
        plan
    }

    /// Repeatedly removes a minority of the nodes, and adds them again.
    ///
    /// The node that is down in the liveness phase is among them, so the others are a majority of
    /// every membership.
    fn add_member_changes(&mut self, draws: &mut Stream) {
        // The plan's last fault is that of the liveness phase.
        let Some(FaultKind::Kill { nodes: down } | FaultKind::Power { nodes: down }) =
            self.faults.last().map(|fault| fault.kind.clone())
        else {
            return;
        };
        let down_and_next = down.iter().flat_map(|node| [*node, node % self.nodes + 1]);
        let leaving: Vec<u64> = down_and_next.take(self.nodes as usize / 2).collect();

        for node in leaving {
            let mut at_ms = QUIET_MS + draws.below(3_000);
            while at_ms < self.liveness_ms {
                let until_ms = (at_ms + draws.within(500..=5_000) as u64).min(self.liveness_ms);
                self.faults.push(Fault { at_ms, until_ms, kind: FaultKind::Leave { node } });
                at_ms = until_ms + draws.within(4_000..=12_000) as u64;
            }
        }
    }

    /// Starts the cluster at any feature level that it serves, and upgrades one node after the
    /// other.
    fn add_rolling_upgrade(&mut self, draws: &mut Stream) {
        let levels = i64::from(FeatureLevel::FLOOR.0)..=i64::from(FeatureLevel::CURRENT.0);
        self.level = Some(draws.within(levels) as u32);

        let first = draws.below(self.nodes);
        let turn_ms = (self.liveness_ms - QUIET_MS) / (self.nodes + 1);
        for turn in 0..self.nodes {
            let at_ms = QUIET_MS + turn * turn_ms + draws.below(turn_ms / 2);
            let until_ms = at_ms + 1 + draws.below(turn_ms / 4);
            let kind = FaultKind::Upgrade { node: (first + turn) % self.nodes + 1 };
            self.faults.push(Fault { at_ms, until_ms, kind });
        }
    }
}
