//! Maps each *place*, the `--id` that an operator gives a node, to the Raft id that holds it now.

use super::{Outcome, Shard};
use crate::convert::Malformed;
use crate::level::FeatureLevel;
use crate::wire::log::v1 as log;
use crate::{limits, place};

/// Stands for the holder of a place whose node was removed. No node has this id.
pub const VACANT: u64 = 0;

impl Shard {
    /// Gives a place a Raft id that was never used, if the request names its current holder.
    /// Otherwise that holder was already replaced, and the answer is the current one, so a retry
    /// changes nothing.
    pub(super) fn replace_node(
        &mut self,
        replace: &log::ReplaceNode,
    ) -> Result<Outcome, Malformed> {
        let place = replace.node;
        if place == 0 {
            return Err(Malformed::Missing("the place"));
        }
        let holder = if replace.holder == 0 { place } else { replace.holder };
        let current = self.replacements.get(&place).copied().unwrap_or(place);
        if current != holder {
            return Ok(Outcome::Node(current));
        }
        Ok(self.assign_node_id(place, holder, place::is_edge(holder)))
    }

    /// Gives a place a new Raft id, unless it has one. The leader has checked that no founding
    /// member has the place.
    pub(super) fn add_node(&mut self, add: &log::AddNode) -> Result<Outcome, Malformed> {
        if !(1..=limits::PLACE_MAX).contains(&add.place) {
            return Err(Malformed::Missing("the place"));
        }
        Ok(match self.replacement(add.place) {
            None | Some(VACANT) => self.assign_node_id(add.place, VACANT, add.is_edge),
            Some(waiting) => Outcome::Node(waiting),
        })
    }

    /// Vacates a place. If two removals each rely on the node that the other removes, only the
    /// first succeeds.
    pub(super) fn remove_node(&mut self, remove: &log::RemoveNode) -> Outcome {
        let current = self.replacement(remove.place).unwrap_or(remove.place);
        if current != remove.holder || remove.staying.iter().any(|node| self.is_superseded(*node)) {
            return Outcome::Node(current);
        }
        self.replacements.insert(remove.place, VACANT);
        Outcome::Node(VACANT)
    }

    fn assign_node_id(&mut self, place: u64, holder: u64, is_edge: bool) -> Outcome {
        let known = [limits::PLACE_MAX, place, holder];
        let least =
            known.into_iter().fold(self.next_node, |next, id| next.max(id.saturating_add(1)));
        let node = if self.core.level >= FeatureLevel::LIBRARY {
            place::id_for_role(place, least, is_edge)
        } else if self.core.level >= FeatureLevel::PLACED {
            place::id_for(place, least)
        } else {
            least
        };
        self.next_node = node.saturating_add(1);
        self.replacements.insert(place, node);
        Outcome::Node(node)
    }

    /// The places that were given to a later node or vacated, each with its holder.
    pub fn replacements(&self) -> impl Iterator<Item = (u64, u64)> {
        self.replacements.iter().map(|(place, node)| (*place, *node))
    }

    /// Which node holds a place (the `--id` of its jamd), if it is not the node of that number. It
    /// may be [`VACANT`].
    pub fn replacement(&self, place: u64) -> Option<u64> {
        self.replacements.get(&place).copied()
    }

    /// Whether the log has given this node's place to a later node, or vacated it. A superseded
    /// node that is not in the membership has left the cluster for good, because Raft ids are never
    /// reused.
    pub fn is_superseded(&self, node: u64) -> bool {
        if node <= limits::PLACE_MAX {
            return self.replacements.contains_key(&node);
        }
        node < self.next_node && !self.replacements.values().any(|&holder| holder == node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard::Outcome;
    use crate::wire::log::v1 as log;
    use log::log_entry::Op;

    #[test]
    fn places_are_added_and_vacated_once_and_never_all_of_them() {
        let mut shard = Shard::default();
        let level = crate::level::FeatureLevel::MEMBERS.0;
        let mut apply = |op| {
            shard.apply(1, &log::LogEntry { op: Some(op), level, ..Default::default() }).outcome
        };
        let add = |place| Op::AddNode(log::AddNode { place, is_edge: false });
        let remove = |place, holder, stays| {
            Op::RemoveNode(log::RemoveNode { place, holder, staying: vec![stays] })
        };
        assert_eq!(apply(add(2)), Outcome::Nothing, "not below its level");
        apply(Op::RaiseLevel(log::RaiseLevel { level }));
        for (op, holder) in [
            (add(2), 100),
            (add(2), 100),
            (remove(2, 100, 1), VACANT),
            // Another operator, at the same time.
            (remove(1, 1, 100), 1),
            (add(2), 101),
            // The first request again.
            (remove(2, 100, 1), 101),
            (remove(1, 1, 101), VACANT),
        ] {
            assert_eq!(apply(op.clone()), Outcome::Node(holder), "{op:?}");
        }
        assert_eq!([1, 100, 101].map(|node| shard.is_superseded(node)), [true, true, false]);
        assert_eq!(Shard::from_wire(&shard.to_wire()).expect("its own snapshot"), shard);
    }

    #[test]
    fn ids_rise_and_tell_their_places_from_their_level_on() {
        let mut shard = Shard::default();
        let mut add = |level: FeatureLevel, place| {
            let entry = |op| log::LogEntry { op: Some(op), level: level.0, ..Default::default() };
            shard.apply(1, &entry(Op::RaiseLevel(log::RaiseLevel { level: level.0 })));
            shard.apply(1, &entry(Op::AddNode(log::AddNode { place, is_edge: false })));
            shard.replacement(place).map(|id| (id, place::of(id)))
        };
        assert_eq!(add(FeatureLevel::MEMBERS, 4), Some((100, 100)));
        assert_eq!(add(FeatureLevel::PLACED, 99), Some((10_099, 99)));
        assert_eq!(add(FeatureLevel::PLACED, 5), Some((10_105, 5)));
        assert_eq!(add(FeatureLevel::PLACED, 6), Some((10_206, 6)));
    }

    #[test]
    fn an_id_tells_the_role_which_a_replacement_keeps() {
        let mut shard = Shard::default();
        let level = FeatureLevel::LIBRARY.0;
        let mut apply = |op| {
            shard.apply(1, &log::LogEntry { op: Some(op), level, ..Default::default() }).outcome
        };
        let add = |place, is_edge| Op::AddNode(log::AddNode { place, is_edge });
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
            assert_eq!((apply(op), place::is_edge(id)), (Outcome::Node(id), is_edge));
        }
    }

    #[test]
    fn only_the_latest_node_of_a_place_is_not_superseded() {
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
