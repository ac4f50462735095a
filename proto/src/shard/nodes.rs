//! Maps each node id, the `--id` that an operator gives a node, to the Raft id that holds it now.
//! Messages call a node id a *place*.

use super::{Outcome, Shard};
use crate::convert::Malformed;
use crate::wire::log::v1 as log;
use crate::{limits, node_id};

/// Who holds a node id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Holder {
    /// The node with this Raft id.
    Node(u64),
    /// Nobody, because its node was removed.
    Vacant,
}

impl Holder {
    /// Reads a Raft id as messages have it, where 0 is no node.
    pub fn from_wire(raft_id: u64) -> Self {
        if raft_id == 0 { Self::Vacant } else { Self::Node(raft_id) }
    }

    /// The inverse of [`Self::from_wire`].
    pub fn to_wire(self) -> u64 {
        self.raft_id().unwrap_or(0)
    }

    /// Returns `None` for a vacant node id.
    pub fn raft_id(self) -> Option<u64> {
        match self {
            Self::Node(raft_id) => Some(raft_id),
            Self::Vacant => None,
        }
    }
}

impl From<Holder> for Outcome {
    fn from(holder: Holder) -> Self {
        holder.raft_id().map_or(Self::Vacant, Self::Node)
    }
}

impl Shard {
    /// Gives a node id a Raft id that was never used, if the request names its current holder.
    /// Otherwise that holder was already replaced, and the answer is the current one, so a retry
    /// changes nothing.
    pub(super) fn replace_node(
        &mut self,
        replace: &log::ReplaceNode,
    ) -> Result<Outcome, Malformed> {
        let node_id = replace.node;
        if node_id == 0 {
            return Err(Malformed::Missing("the place"));
        }

        // The first holder of a node id has that same number as its Raft id.
        let holder = if replace.holder == 0 { node_id } else { replace.holder };
        let current = self.replacement(node_id).unwrap_or(Holder::Node(node_id));
        if current != Holder::Node(holder) {
            return Ok(current.into());
        }
        Ok(self.assign_raft_id(node_id, Some(holder), node_id::is_edge(holder)))
    }

    /// Gives a node id a new Raft id, unless it has one. The leader has checked that no founding
    /// member has the node id.
    pub(super) fn add_node(&mut self, add: &log::AddNode) -> Result<Outcome, Malformed> {
        if !(1..=limits::NODE_ID_MAX).contains(&add.node_id) {
            return Err(Malformed::Missing("the place"));
        }

        match self.replacement(add.node_id) {
            None | Some(Holder::Vacant) => Ok(self.assign_raft_id(add.node_id, None, add.is_edge)),
            Some(Holder::Node(assigned)) => Ok(Outcome::Node(assigned)),
        }
    }

    /// Vacates a node id. If two removals each rely on the node that the other removes, only the
    /// first succeeds.
    pub(super) fn remove_node(&mut self, remove: &log::RemoveNode) -> Outcome {
        let current = self.replacement(remove.node_id).unwrap_or(Holder::from_wire(remove.node_id));
        let is_outdated = remove.staying.iter().any(|node| self.is_superseded(*node));
        if current != Holder::from_wire(remove.holder) || is_outdated {
            return current.into();
        }

        self.replacements.insert(remove.node_id, Holder::Vacant);
        if current != Holder::Vacant {
            self.core.rules.storage.retire_keys(self);
        }
        Outcome::Vacant
    }

    /// Gives a node id a Raft id above all earlier ones, in place of `holder`.
    fn assign_raft_id(&mut self, node_id: u64, holder: Option<u64>, is_edge: bool) -> Outcome {
        let highest_taken = limits::NODE_ID_MAX.max(node_id).max(holder.unwrap_or_default());
        let lowest = self.next_node.max(highest_taken.saturating_add(1));
        let raft_id = self.core.rules.storage.id_for_role(node_id, lowest, is_edge);

        self.next_node = raft_id.saturating_add(1);
        self.replacements.insert(node_id, Holder::Node(raft_id));
        Outcome::Node(raft_id)
    }

    /// The node ids that were given to a later node or vacated, each with its holder.
    pub fn replacements(&self) -> impl Iterator<Item = (u64, Holder)> {
        self.replacements.iter().map(|(node_id, holder)| (*node_id, *holder))
    }

    /// Returns who holds a node id (the `--id` of a jamd), or `None` if that is still
    /// the Raft id with the same number.
    pub fn replacement(&self, node_id: u64) -> Option<Holder> {
        self.replacements.get(&node_id).copied()
    }

    /// Whether the log has given the node id of this Raft id to a later node, or vacated it. A
    /// superseded node that is not in the membership has left the cluster permanently, because Raft
    /// ids are never reused.
    pub fn is_superseded(&self, node: u64) -> bool {
        if node <= limits::NODE_ID_MAX {
            return self.replacements.contains_key(&node);
        }
        node < self.next_node
            && !self.replacements.values().any(|&holder| holder == Holder::Node(node))
    }

    /// The stamp of the last removal of a node, or 0. A key is used for new secrets only in the
    /// epoch in which it was made.
    pub fn key_epoch(&self) -> i64 {
        self.key_epoch
    }

    /// The ids of the keys that decrypt the addresses of feeds and stations.
    pub fn address_keys(&self) -> impl Iterator<Item = u64> {
        let features = &self.features;
        let stations = features.stations.sealing_keys().chain(features.live.sealing_keys());
        features.subscriptions.sealing_keys().chain(stations)
    }

    /// Retires the keys that nodes share outside the log, since a removed machine may keep them.
    /// The app passwords and the links that they reveal end, and a new epoch begins. The old keys
    /// still decrypt what was stored before.
    pub(super) fn retire_keys(&mut self) {
        let now = self.core.aged(self.core.last_stamp);
        self.key_epoch = self.core.last_stamp.0;
        self.core.people.app_passwords.end_passwords();
        self.core.people.end_stored_links(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::level::FeatureLevel;
    use crate::shard::Outcome;
    use crate::wire::log::v1 as log;
    use log::log_entry::Op;

    #[test]
    fn node_changes_are_idempotent_and_concurrent_removals_leave_a_node() {
        let mut shard = Shard::default();
        let level = crate::level::FeatureLevel::MEMBERS.0;
        let mut apply = |op| {
            shard.apply(1, &log::LogEntry { op: Some(op), level, ..Default::default() }).outcome
        };
        let add = |node_id| Op::AddNode(log::AddNode { node_id, is_edge: false });
        let remove = |node_id, holder, stays| {
            Op::RemoveNode(log::RemoveNode { node_id, holder, staying: vec![stays] })
        };

        assert_eq!(apply(add(2)), Outcome::Nothing, "not below its level");
        apply(Op::RaiseLevel(log::RaiseLevel { level }));
        for (op, holder) in [
            (add(2), 100),
            (add(2), 100),
            (remove(2, 100, 1), 0),
            // Another operator removes the other node at the same time.
            (remove(1, 1, 100), 1),
            (add(2), 101),
            // The first request arrives again.
            (remove(2, 100, 1), 101),
            (remove(1, 1, 101), 0),
        ] {
            assert_eq!(apply(op.clone()), Holder::from_wire(holder).into(), "{op:?}");
        }

        assert_eq!([1, 100, 101].map(|node| shard.is_superseded(node)), [true, true, false]);
        assert_eq!(Shard::from_wire(&shard.to_wire()).expect("its own snapshot"), shard);
    }

    #[test]
    fn raft_ids_increase_and_contain_the_node_id_from_their_level_on() {
        let mut shard = Shard::default();
        let mut add = |level: FeatureLevel, node_id| {
            let entry = |op| log::LogEntry { op: Some(op), level: level.0, ..Default::default() };
            shard.apply(1, &entry(Op::RaiseLevel(log::RaiseLevel { level: level.0 })));
            shard.apply(1, &entry(Op::AddNode(log::AddNode { node_id, is_edge: false })));
            shard.replacement(node_id).and_then(Holder::raft_id).map(|id| (id, node_id::of(id)))
        };
        assert_eq!(add(FeatureLevel::MEMBERS, 4), Some((100, 100)));
        assert_eq!(add(FeatureLevel::ENCODED_IDS, 99), Some((10_099, 99)));
        assert_eq!(add(FeatureLevel::ENCODED_IDS, 5), Some((10_105, 5)));
        assert_eq!(add(FeatureLevel::ENCODED_IDS, 6), Some((10_206, 6)));
    }

    #[test]
    fn a_raft_id_encodes_the_role_and_a_replacement_keeps_it() {
        let mut shard = Shard::default();
        let level = FeatureLevel::LIBRARY.0;
        let mut apply = |op| {
            shard.apply(1, &log::LogEntry { op: Some(op), level, ..Default::default() }).outcome
        };
        let add = |node_id, is_edge| Op::AddNode(log::AddNode { node_id, is_edge });
        let replace = |node, holder| Op::ReplaceNode(log::ReplaceNode { node, holder });

        apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::GUESTS.0 }));
        assert_eq!(apply(add(4, true)), Outcome::Nothing, "not below its level");
        apply(Op::RaiseLevel(log::RaiseLevel { level }));

        for (op, id, is_edge) in [
            (add(2, false), 10_002, false),
            (add(3, false), 10_103, false),
            (add(4, true), 100_000_104, true),
            (add(4, false), 100_000_104, true),
            (add(5, true), 100_000_305, true),
            (add(6, false), 100_000_406, false),
            (replace(1, 1), 100_000_601, false),
            (replace(4, 100_000_104), 100_000_704, true),
        ] {
            assert_eq!((apply(op), node_id::is_edge(id)), (Outcome::Node(id), is_edge));
        }
    }

    #[test]
    fn only_the_latest_holder_of_a_node_id_is_not_superseded() {
        let mut shard = Shard::default();
        let mut replace = |holder| {
            let op = Some(Op::ReplaceNode(log::ReplaceNode { node: 3, holder }));
            let applied = shard.apply(1, &log::LogEntry { op, ..Default::default() });
            assert!(matches!(applied.outcome, Outcome::Node(_)), "{:?}", applied.outcome);
            [1, 3, 99, 100, 101, 102, u64::MAX].map(|node| shard.is_superseded(node))
        };
        assert_eq!(replace(3), [false, true, false, false, false, false, false]);
        assert_eq!(replace(100), [false, true, false, true, false, false, false]);
    }
}
