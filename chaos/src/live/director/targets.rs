//! Chooses the nodes that a fault targets.

use super::Director;
use crate::live::fault::{FaultKind, Who};
use crate::live::schedule::Fault;

impl Director {
    /// Whether the disk of `target` may be damaged or lost, which requires every node to be
    /// healthy. A node that is still recovering from a lost disk may lose the new one too, because
    /// the others have all the data.
    pub(super) fn may_destroy_data(&self, kind: &FaultKind, target: u64) -> bool {
        let is_repeated_wipe =
            matches!(kind, FaultKind::Wipe { .. }) && self.spoilt == Some(target);
        let status = self.standing.borrow();

        self.managed_nodes.iter().all(|(node_id, managed)| {
            let is_exempt = is_repeated_wipe && *node_id == target;
            let is_answering = status.there.contains(node_id);
            (is_answering || is_exempt) && managed.down.is_empty() && !managed.is_powered_off
        })
    }

    /// The fault during which the cluster must make progress. A node that has not recovered from
    /// the damage to its disk is the one that stays down, or a majority would be missing.
    pub(in crate::live) fn final_fault(&self, planned: &Fault) -> Fault {
        let status = self.standing.borrow();
        let has_recovered =
            |node_id: u64| status.there.contains(&node_id) && status.voters.contains(&node_id);

        let mut fault = planned.clone();
        if let Some(node_id) = self.spoilt
            && !has_recovered(node_id)
        {
            fault.what = FaultKind::Kill { who: Who::Node(node_id) };
        }
        fault
    }

    /// The ids of all nodes except this one.
    pub(super) fn others(&self, node_id: u64) -> Vec<u64> {
        self.managed_nodes.keys().copied().filter(|other| *other != node_id).collect()
    }

    /// The ids of the nodes that a fault targets now. `pick` chooses among equal candidates.
    pub(super) fn targets(&self, kind: &FaultKind, pick: u64) -> Vec<u64> {
        let Some(who) = kind.who() else { return Vec::new() };
        let leader = self.standing.borrow().leader;
        let all: Vec<u64> = self.managed_nodes.keys().copied().collect();
        let choose = |candidates: &[u64], count: usize| -> Vec<u64> {
            let first = pick as usize % candidates.len();
            candidates.iter().cycle().skip(first).take(count).copied().collect()
        };

        match who {
            Who::Leader => leader.map_or_else(|| choose(&all, 1), |leader| vec![leader]),
            Who::Follower => {
                let followers: Vec<u64> =
                    all.iter().copied().filter(|node_id| Some(*node_id) != leader).collect();
                choose(&followers, 1)
            }
            Who::Majority => choose(&all, all.len() / 2 + 1),
            Who::All => all,
            Who::Node(wanted) => all.into_iter().filter(|node_id| *node_id == wanted).collect(),
        }
    }

    /// The names of the participants that a fault affects, for the history.
    pub(super) fn affected(&self, kind: &FaultKind, targets: &[u64]) -> Vec<String> {
        let name = |node_id: &u64| format!("n{node_id}");
        match kind {
            FaultKind::Bridge => vec![name(&targets[0]), name(&self.others(targets[0])[0])],
            FaultKind::Ring | FaultKind::RollingRestart => {
                self.managed_nodes.keys().map(name).collect()
            }
            FaultKind::ListenerCrash | FaultKind::CacheRot { .. } => vec!["listeners".to_owned()],
            FaultKind::StuckWatcher => vec!["a watcher".to_owned()],
            FaultKind::Attack { .. } => vec!["all who use the cluster".to_owned()],
            _ => targets.iter().map(name).collect(),
        }
    }
}
