//! Ends the rights and the roles that came with a machine, when that machine is removed.

use crate::author::Author;
use crate::event::EventKind;
use crate::ids::PersonId;
use crate::people::Person;
use crate::rules::{MemberChange, Role};
use crate::shard::{Applied, Shard, Times};

impl Shard {
    /// If this node was removed, ends what `jam host --join` gave it, including its host's role as
    /// a DJ.
    pub(in crate::shard) fn end_rights_of_node(
        &mut self,
        node: u64,
        times: Times,
        applied: &mut Applied,
    ) {
        if node == 0 || !self.is_removed(node) {
            return;
        }

        self.end_hosting(node);
        let locked = self.core.people.end_rights_of(node, times.aged);
        self.end_roles_of(&locked, times, applied);
    }

    /// Takes from locked accounts the DJ roles that their machines gave them, and ends their
    /// invitations.
    pub(in crate::shard) fn end_roles_of(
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
