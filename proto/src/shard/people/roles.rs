//! Ends the rights and the roles that came with a machine, when that machine is removed.

use crate::author::Author;
use crate::command::{Rejection, RoomCommand};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::event::{Event, EventKind};
use crate::ids::{DeviceId, InviteId, PersonId, PublicKey, RoomCode, TrackId};
use crate::level::FeatureLevel;
use crate::people::{
    Change, Context, IdentityRequest, Kind, NameChange, NewMember, People, Person, Purpose, Request,
};
use crate::rules::{Access, MemberChange, Role};
use crate::settings::Cap;
use crate::shard::library::Catalog;
use crate::shard::sessions::Admission;
use crate::shard::{Applied, Outcome, Shard, Times, VACANT, weight};
use crate::time::SharedTime;
use crate::wire::log::v1 as log;
use crate::wire::v1::LinkKind;

impl Shard {
    /// If this node was removed, ends what `jam host --join` gave it, including its host's role as
    /// a DJ.
    pub(in crate::shard) fn end_rights_of_node(
        &mut self,
        node: u64,
        times: Times,
        applied: &mut Applied,
    ) {
        if !self.core.has_household_rules() || node == 0 || self.replacement(node) != Some(VACANT) {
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
            self.features.playlists.end_invitations_of(&self.core, id);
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
