//! Invites to rooms: who may make one, and what it gives.

use super::Applying;
use super::change::{Actor, Purpose};
use super::person::{Kind, Membership, Person};
use crate::author::Author;
use crate::denial::Denial;
use crate::ids::{InviteId, RoomCode};
use crate::limits;
use crate::room::Room;
use crate::rules::Role;
use crate::settings::Cap;

impl Applying<'_> {
    pub(super) fn expect_may_invite_to(&self, code: &RoomCode, role: Role) -> Result<(), Denial> {
        let room = self.room(code).ok_or(Denial::RoomUnknown)?;
        let caller = self.caller().ok();
        // Each guest could invite further ones, and fill the table of invites.
        if caller.is_some_and(|caller| caller.kind == Kind::Guest)
            && self.state.invites_to(code).len() >= limits::ROOM_INVITES_MAX
        {
            return Err(Denial::Full("invites to a room", limits::ROOM_INVITES_MAX));
        }
        if self.actor == Actor::Admin { Ok(()) } else { may_invite(caller, room, role) }
    }

    /// Somebody who has a login follows an invite.
    pub(super) fn accept(&mut self, invite: InviteId) -> Result<(), Denial> {
        let caller = self.caller()?;
        let is_in = |code: &RoomCode| self.given_role(caller, code).is_some();
        // Without rules an account may enter every room. Everybody may follow their own link again.
        if self.rooms.is_none() && caller.kind != Kind::Guest
            || caller.rooms.iter().any(|(code, came)| came.invite == invite && is_in(code))
        {
            return Ok(());
        }
        let Purpose::Room(code, role) = self.purpose_of(invite)? else {
            return Err(Denial::InviteVoid);
        };
        if self.given_role(caller, &code) >= Some(role) {
            return Ok(());
        }
        let joined = self.judge_joining(caller, invite, &code, role)?;
        let (mut rooms, is_guest) = (caller.rooms.clone(), caller.kind == Kind::Guest);
        // A room may still name a guest who has left it.
        rooms.retain(|code, _| is_in(code) || is_guest && self.room(code).is_some());
        rooms.insert(code, Membership { role, invite });
        match rooms.len() {
            count if is_guest && count > limits::GUEST_ROOMS_MAX => {
                return Err(Denial::Full("rooms of one guest", limits::GUEST_ROOMS_MAX));
            }
            count if count > limits::ACCOUNT_ROOMS_MAX => {
                return Err(Denial::Full("rooms of one account", limits::ACCOUNT_ROOMS_MAX));
            }
            _ => self.state.edit(caller.id, |person| person.rooms = rooms),
        }
        self.use_invite(invite);
        self.effects.joined = joined;
        Ok(())
    }

    /// What a room with rules makes of a person who comes by an open invite.
    pub(super) fn judge_joining(
        &self,
        person: &Person,
        invite: InviteId,
        code: &RoomCode,
        role: Role,
    ) -> Result<Option<(RoomCode, Author, Role)>, Denial> {
        let Some(room) = self.room(code) else { return Ok(None) };
        // An invite counts for as long as its maker could make it.
        if let Some(maker) = self.state.invite(invite).and_then(|invite| invite.by)
            && self
                .state
                .get(maker)
                .is_none_or(|maker| may_invite(Some(maker), room, role).is_err())
        {
            return Err(Denial::InviteVoid);
        }
        if self.state.terms(invite).by_unverified && may_invite(None, room, role).is_err() {
            return Err(Denial::InviteVoid);
        }
        room.expect_capacity_for(&person.author, self.settings.cap(Cap::Members))?;
        let role = match room.role_of(&person.author) {
            Err(Denial::Banned) => return Err(Denial::Banned),
            // A visitor loses nothing by following a link.
            Ok(has) if person.kind != Kind::Guest => has.max(role),
            _ => role,
        };
        Ok(Some((code.clone(), person.author.clone(), role)))
    }

    fn given_role(&self, person: &Person, code: &RoomCode) -> Option<Role> {
        match self.rooms {
            Some(rooms) => rooms.get(code)?.member_role(&person.author),
            None => Some(person.rooms.get(code)?.role),
        }
    }

    fn room(&self, code: &RoomCode) -> Option<&Room> {
        self.rooms?.get(code).map(AsRef::as_ref)
    }
}

/// Nobody gives a higher role than their own. `None`: an unverified person, who could be any owner
/// without a login.
pub(crate) fn may_invite(person: Option<&Person>, room: &Room, role: Role) -> Result<(), Denial> {
    let own = match person {
        Some(person) => person.role_in(room)?,
        None if room.owner().is_some_and(|owner| owner.id().is_none()) => Role::Owner,
        None => room.role_of(&Author::default())?,
    };
    let needed = room.settings().invite.max(role);
    if own >= needed { Ok(()) } else { Err(Denial::NeedsRole(needed)) }
}
