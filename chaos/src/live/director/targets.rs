//! Which nodes a fault is about.

use super::Director;
use crate::live::fault::{FaultKind, Who};
use crate::live::schedule::Fault;

impl Director {
    /// Whether a disk may be damaged or lost. The one whose disk was lost may lose the next one
    /// while it still comes back: the others have all.
    pub(super) fn all_there(&self, kind: &FaultKind, place: u64) -> bool {
        let again = matches!(kind, FaultKind::Wipe { .. }) && self.spoilt == Some(place);
        let standing = self.standing.borrow();
        self.managed_nodes.iter().all(|(at, managed)| {
            let is_there = standing.there.contains(at) || (again && *at == place);
            is_there && managed.down.is_empty() && !managed.is_dark
        })
    }

    /// The fault during which the cluster must make progress. A node that has not recovered from
    /// the damage to its disk is the one that stays down, or a majority would be missing.
    pub(in crate::live) fn final_fault(&self, planned: &Fault) -> Fault {
        let standing = self.standing.borrow();
        let is_back = |place| standing.there.contains(&place) && standing.voters.contains(&place);
        let missing = self.spoilt.filter(|place| !is_back(*place));
        let kill = missing.map(|place| FaultKind::Kill { who: Who::Node(place) });
        Fault { what: kill.unwrap_or_else(|| planned.what.clone()), ..planned.clone() }
    }

    pub(super) fn others(&self, place: u64) -> Vec<u64> {
        self.managed_nodes.keys().copied().filter(|other| *other != place).collect()
    }

    pub(super) fn places(&self, kind: &FaultKind, pick: u64) -> Vec<u64> {
        let Some(who) = kind.who() else { return Vec::new() };
        let leader = self.standing.borrow().leader;
        let all: Vec<u64> = self.managed_nodes.keys().copied().collect();
        let turned = |of: &[u64], count: usize| -> Vec<u64> {
            let by = pick as usize % of.len();
            of.iter().cycle().skip(by).take(count).copied().collect()
        };
        match who {
            Who::Leader => leader.map_or_else(|| turned(&all, 1), |leader| vec![leader]),
            Who::Follower => {
                let others: Vec<u64> =
                    all.iter().copied().filter(|place| Some(*place) != leader).collect();
                turned(&others, 1)
            }
            Who::Majority => turned(&all, all.len() / 2 + 1),
            Who::All => all,
            Who::Node(place) => all.into_iter().filter(|one| *one == place).collect(),
        }
    }

    pub(super) fn affected(&self, kind: &FaultKind, places: &[u64]) -> Vec<String> {
        let node = |place: &u64| format!("n{place}");
        match kind {
            FaultKind::Bridge => vec![node(&places[0]), node(&self.others(places[0])[0])],
            FaultKind::Ring | FaultKind::RollingRestart => {
                self.managed_nodes.keys().map(node).collect()
            }
            FaultKind::ListenerCrash | FaultKind::CacheRot { .. } => vec!["listeners".to_owned()],
            FaultKind::StuckWatcher => vec!["a watcher".to_owned()],
            FaultKind::Attack { .. } => vec!["all who use the cluster".to_owned()],
            _ => places.iter().map(node).collect(),
        }
    }
}
