//! What the machines of a cluster that grows by join tokens have said about themselves.

use super::{Outcome, Shard};
use crate::convert::Malformed;
use crate::wire::log::v1::Machine;
use crate::{limits, place};

impl Machine {
    /// Whether a machine may have this name: at most 64 characters, none of which is a control
    /// character.
    pub fn is_valid_name(name: &str) -> bool {
        name.chars().count() <= 64 && !name.contains(char::is_control)
    }
}

impl Shard {
    /// Keeps one record for each node id. A record that arrives after a later one is ignored.
    pub(super) fn set_machine(&mut self, machine: &Machine) -> Result<Outcome, Malformed> {
        let place = place::of(machine.node);
        if !(1..=limits::PLACE_MAX).contains(&place) || !Machine::is_valid_name(&machine.name) {
            return Err(Malformed::Contradiction("a machine's id or name"));
        }
        let order = |it: &Machine| (it.node, it.revision);
        if self.machines.get(&place).is_none_or(|known| order(known) < order(machine)) {
            self.machines.insert(place, machine.clone());
        }
        Ok(Outcome::Node(machine.node))
    }

    /// The record of the node with this Raft id.
    pub fn machine(&self, node: u64) -> Option<&Machine> {
        self.machines.get(&place::of(node)).filter(|it| it.node == node)
    }

    /// Whether any node was set up by `--found` or `--join`, and has said so.
    pub fn grows_by_tokens(&self) -> bool {
        !self.machines.is_empty()
    }

    /// Whether this node should have no vote now: it is a personal machine that has quit, or whose
    /// party the founder has ended.
    pub fn is_off_duty(&self, node: u64) -> bool {
        let has_ended =
            |it: &Machine| it.ends_party && it.node != node && !self.is_superseded(it.node);
        self.machine(node).is_some_and(|it| {
            it.is_personal && (it.is_away || self.machines.values().any(has_ended))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::level::FeatureLevel;
    use crate::wire::log::v1::log_entry::Op;
    use crate::wire::log::v1::{LogEntry, RaiseLevel};

    #[test]
    fn the_latest_record_holds_and_no_restored_cluster_inherits_it() {
        let mut shard = Shard::default();
        let level = FeatureLevel::HOUSEHOLD.0;
        let mut apply =
            |op| shard.apply(1, &LogEntry { op: Some(op), level, ..Default::default() }).outcome;
        let here = Machine { node: 10_002, is_personal: true, ..Default::default() };
        assert_eq!(apply(Op::SetMachine(here.clone())), Outcome::Nothing, "below its level");
        apply(Op::RaiseLevel(RaiseLevel { level }));
        let misnamed = Machine { name: "a\nb".to_owned(), ..here.clone() };
        assert_eq!(apply(Op::SetMachine(misnamed)), Outcome::Nothing);
        apply(Op::SetMachine(Machine { revision: 1, is_away: true, ..here.clone() }));
        apply(Op::SetMachine(here));
        assert!(shard.is_off_duty(10_002));
        assert_eq!(Shard::from_wire(&shard.to_wire()).expect("its own snapshot"), shard);
        assert!(!shard.refounded().expect("a state").grows_by_tokens());
    }
}
