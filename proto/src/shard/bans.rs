//! A ban ends the invite by which the person joined, because they could otherwise return under
//! another name. It also ends every guest link of the room, since they may have seen any of them.

use super::{Core, Shard, Times};
use crate::author::Author;
use crate::command::{Command, RoomCommand};
use crate::ids::{InviteId, PersonId, RoomCode};
use crate::people::{Actor, Change, Kind, Purpose, Request};
use crate::rules::{MemberChange, Role};
use crate::wire::v1::ClosedLink;

impl Core {
    /// Ends the invites by which a person who is being banned could return to the room.
    pub(super) fn end_invite_of_banned(&mut self, person: &Author, code: &RoomCode, times: Times) {
        let mut ended = Vec::from_iter(self.invite_ended_by_ban(person, code));
        let for_guests = Purpose::Room(code.clone(), Role::Guest);
        let is_guest_link = |id: &InviteId| {
            self.people.invite(*id).is_some_and(|invite| invite.purpose == for_guests)
        };
        ended.extend(self.people.invites_to(code).into_iter().filter(is_guest_link));

        for invite in &ended {
            self.people.note_ban(*invite, times.aged);
        }
        for invite in ended {
            self.people.end_invite(invite, times.aged);
        }
    }

    /// The invite that a ban of this person ends. They could use it to come back as a new guest.
    pub(super) fn invite_ended_by_ban(&self, person: &Author, code: &RoomCode) -> Option<InviteId> {
        let person = self.people.get(person.id()?)?;
        person.rooms.get(code).map(|membership| membership.invite)
    }
}

impl Shard {
    /// The guest whom a request logs out, if they have added songs and so may yet have to be
    /// banned. An owner is not kept, because their room needs a successor.
    pub(super) fn guest_kept_at_logout(&self, request: &Request) -> Option<PersonId> {
        let is_logout = match &request.change {
            Change::EndDevice(device) => request.actor == Actor::Device(*device),
            Change::EndAllDevices => true,
            _ => false,
        };
        if !is_logout {
            return None;
        }

        let person = self.core.people.person_of(request.actor);
        let guest = person.filter(|person| person.kind == Kind::Guest)?;
        let author = &guest.author;
        let mut has_songs = false;
        for code in guest.rooms.keys() {
            let Some(room) = self.room(code) else { continue };
            if room.owner() == Some(author) {
                return None;
            }

            let order = self.features.orders.stored_order(code);
            has_songs |= room.added_by(author).next().is_some()
                || order.is_some_and(|order| order.requests.iter().any(|row| row.by == *author));
        }
        has_songs.then_some(guest.id)
    }

    /// Returns the open invite that an applied command has ended, if the command was a ban. A retry
    /// of the command gets the same answer. Guest links take precedence over the person's own
    /// invite, and are reported as one link with the most uses and the latest expiry among them.
    pub fn link_closed_by(&self, sent: &RoomCommand) -> Option<ClosedLink> {
        let Command::Member { person, change: MemberChange::Ban } = &sent.command else {
            return None;
        };
        let stamp = self.sessions.settled_at(sent)?;

        // An invite keeps the stamp of the log entry that ended it, and stamps are unique.
        let role_if_ended = |id: InviteId| {
            let invite = self.core.people.invite(id).filter(|invite| invite.expires == stamp)?;
            let Purpose::Room(_, role) = &invite.purpose else { return None };
            Some(*role)
        };

        let mut ended = self.core.people.invites_to(&sent.room);
        ended.retain(|id| role_if_ended(*id) == Some(Role::Guest));
        if ended.is_empty() {
            ended.push(self.core.invite_ended_by_ban(person, &sent.room)?);
        }

        let role = role_if_ended(*ended.first()?)?;
        let uses = ended.iter().map(|id| self.core.people.invite_uses_at_ban(*id)).max()?;
        let expiries = ended.iter().filter_map(|id| self.core.people.invite_expires_unix(*id));
        let expires_unix = expiries.max().unwrap_or(0);
        Some(ClosedLink { role: role.as_str().to_owned(), uses, expires_unix })
    }
}
