//! The records that machines publish about themselves, in a cluster that grows by join tokens,
//! and the rights that end when a machine is removed.

use super::{Applied, Holder, Outcome, Shard, Times};
use crate::author::Author;
use crate::convert::Malformed;
use crate::event::EventKind;
use crate::ids::PersonId;
use crate::people::Person;
use crate::rules::{MemberChange, Role};
use crate::wire::log::v1::{Machine, MachineKey};
use crate::{limits, node_id};

/// The node id of the machine that founds a cluster.
pub(crate) const FOUNDER: u64 = 1;
const NAME_CHARS_MAX: usize = 64;
/// The length of an uncompressed point of P-256.
const KEY_BYTES: usize = 65;

impl Machine {
    /// Whether a machine may have this name: at most 64 characters, none of which is a control
    /// character.
    pub fn is_valid_name(name: &str) -> bool {
        name.chars().count() <= NAME_CHARS_MAX && !name.contains(char::is_control)
    }
}

impl Shard {
    /// Keeps one record for each node id. A record that arrives after a later one is ignored.
    pub(super) fn set_machine(&mut self, machine: &Machine) -> Result<Outcome, Malformed> {
        let node_id = node_id::of(machine.node);
        if !(1..=limits::NODE_ID_MAX).contains(&node_id) || !Machine::is_valid_name(&machine.name) {
            return Err(Malformed::Contradiction("a machine's id or name"));
        }

        // Raft ids only increase, so a replacement's record is later than any of its predecessor.
        let version = |record: &Machine| (record.node, record.revision);
        if self.machines.get(&node_id).is_none_or(|known| version(known) < version(machine)) {
            self.machines.insert(node_id, machine.clone());
        }
        Ok(Outcome::Node(machine.node))
    }

    /// Keeps the first key of a node id, so that two machines can't both be admitted under it. The
    /// founder's key is in the certificate that every machine has.
    pub(super) fn set_machine_key(&mut self, set: &MachineKey) -> Result<Outcome, Malformed> {
        if !(FOUNDER + 1..=limits::NODE_ID_MAX).contains(&set.node) || set.key.len() != KEY_BYTES {
            return Err(Malformed::Contradiction("a machine's id or key"));
        }

        self.machine_keys.entry(set.node).or_insert_with(|| set.key.to_vec());
        Ok(Outcome::Node(set.node))
    }

    /// The public key of each machine's authority, with its node id.
    pub fn machine_keys(&self) -> impl Iterator<Item = (u64, &[u8])> {
        self.machine_keys.iter().map(|(node, key)| (*node, key.as_slice()))
    }

    /// The public key of the authority of the machine with this node id.
    pub fn machine_key(&self, node: u64) -> Option<&[u8]> {
        self.machine_keys.get(&node).map(Vec::as_slice)
    }

    pub(super) fn machine_keys_to_wire(&self) -> Vec<MachineKey> {
        self.machine_keys().map(|(node, key)| MachineKey { node, key: key.to_vec() }).collect()
    }

    /// Whether an operator has removed the machine with this node id.
    pub fn is_removed(&self, node: u64) -> bool {
        self.replacement(node) == Some(Holder::Vacant)
    }

    /// The record of the node with this Raft id.
    pub fn machine(&self, node: u64) -> Option<&Machine> {
        self.machines.get(&node_id::of(node)).filter(|machine| machine.node == node)
    }

    /// Whether any node was set up by `--found` or `--join`, and has said so.
    pub fn grows_by_tokens(&self) -> bool {
        !self.machines.is_empty()
    }

    /// Whether this node should have no vote now: it is a personal machine that has quit, or whose
    /// party the host has ended.
    pub fn is_off_duty(&self, node: u64) -> bool {
        let Some(machine) = self.machine(node) else { return false };
        let has_ended_party = |other: &Machine| {
            other.ends_party && other.node != node && !self.is_superseded(other.node)
        };
        machine.is_personal && (machine.is_away || self.machines.values().any(has_ended_party))
    }
}

impl Shard {
    /// If this node was removed, ends what `jam host --join` gave it, including its host's role as
    /// a DJ.
    pub(super) fn end_rights_of_node(&mut self, node: u64, times: Times, applied: &mut Applied) {
        if node == 0 || !self.is_removed(node) {
            return;
        }

        self.end_hosting(node);
        let locked = self.core.people.end_rights_of(node, times.aged);
        self.end_roles_of(&locked, times, applied);
    }

    /// Takes from locked accounts the DJ roles that their machines gave them, and ends their
    /// invitations.
    pub(super) fn end_roles_of(
        &mut self,
        locked: &[PersonId],
        times: Times,
        applied: &mut Applied,
    ) {
        for &id in locked {
            self.core.rules.playlists.end_invitations_of(&mut self.features.playlists, id);
            let Some(Person { author, rooms, .. }) = self.core.people.get(id).cloned() else {
                continue;
            };

            let dj_rooms = rooms.into_iter().filter(|(_, membership)| membership.role == Role::Dj);
            for (code, _) in dj_rooms {
                let is_still_dj = self
                    .room(&code)
                    .is_some_and(|room| room.member_role(&author) == Some(Role::Dj));
                if is_still_dj {
                    let kick = EventKind::MemberChanged {
                        person: author.clone(),
                        change: MemberChange::Kick,
                    };
                    let event = self.append(&code, kick, &Author::default(), times.without_lead());
                    applied.events.push((code, vec![event]));
                }
            }
        }

        self.room_editor().settle_picks(applied, times);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::level::FeatureLevel;
    use crate::wire::log::v1::log_entry::Op;
    use crate::wire::log::v1::{LogEntry, RaiseLevel};

    #[test]
    fn the_latest_record_wins_and_a_restored_cluster_does_not_inherit_it() {
        let mut shard = Shard::default();
        let level = FeatureLevel::HOUSEHOLD.0;
        let mut apply =
            |op| shard.apply(1, &LogEntry { op: Some(op), level, ..Default::default() }).outcome;
        let laptop = Machine { node: 10_002, is_personal: true, ..Default::default() };
        assert_eq!(apply(Op::SetMachine(laptop.clone())), Outcome::Nothing, "below its level");

        apply(Op::RaiseLevel(RaiseLevel { level }));
        let misnamed = Machine { name: "a\nb".to_owned(), ..laptop.clone() };
        assert_eq!(apply(Op::SetMachine(misnamed)), Outcome::Nothing);

        apply(Op::SetMachine(Machine { revision: 1, is_away: true, ..laptop.clone() }));
        apply(Op::SetMachine(laptop));
        assert!(shard.is_off_duty(10_002));

        assert_eq!(Shard::from_wire(&shard.to_wire()).expect("its own snapshot"), shard);
        assert!(!shard.refounded().expect("a state").grows_by_tokens());
    }
}
