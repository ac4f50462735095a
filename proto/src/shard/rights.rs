//! Authorization for rooms and tracks. This finds the person's role, and [`room::may`] checks a
//! command against it.
//!
//! Where a function takes an optional id, `None` stands for all unverified people: only a command
//! says which name they go by.

use std::borrow::Cow;

use super::Core;
use super::features::orders::RoomOrders;
use super::features::{Act, View};
use crate::author::{Author, FORGOTTEN_NAME, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::{PersonId, RoomCode, TrackId};
use crate::level::FeatureLevel;
use crate::people::{Kind, Person};
use crate::room::{self, Room};
use crate::rules::{Access, Role, Switch};
use crate::time::SharedTime;

impl View<'_> {
    /// Whether a user may send a command that would take effect at `at`. `person` is their record,
    /// or `None` if they are unverified.
    pub(super) fn may(
        self,
        orders: &RoomOrders,
        person: Option<&Person>,
        user: &Author,
        code: &RoomCode,
        command: &Command,
        at: SharedTime,
    ) -> Result<(), Denial> {
        let room = self.core.room(code).map(AsRef::as_ref);
        if !self.core.has_rules() {
            let is_allowed = person.is_none_or(|person| person.invite_allows(command, room));
            return if is_allowed { Ok(()) } else { Err(Denial::NotInInvite) };
        }

        match (command, person.map(|person| person.kind), room) {
            (Command::Create { .. }, Some(Kind::Guest), _) => Err(Denial::NeedsAccount),
            (Command::Create { .. }, ..) | (Command::Close, Some(Kind::Operator), Some(_)) => {
                Ok(())
            }
            (_, _, None) => self.core.may_enter(user.id(), code),
            (_, _, Some(room)) => {
                let role = person.map_or_else(|| room.role_of(user), |it| it.role_in(room))?;
                let mut settings = *room.settings();
                // With an order, the limit counts requests rather than queue entries.
                settings.waiting.take_if(|_| orders.stored_order(code).is_some());
                let at = at.max(room.last_effective());
                room::may(user, role, &settings, &*self.core.with_name(code, command)?, room, at)?;
                if let (Command::Enqueue { .. }, Some(_)) = (command, orders.stored_order(code)) {
                    let waiting =
                        || orders.order_at(self, code, at).map_or(0, |it| it.waiting_of(user));
                    room.settings().may_add(role, waiting)?;
                }
                Ok(())
            }
        }
    }

    /// Whether a person may fetch a track, and queue it by its hash: they uploaded it, or it is in
    /// the queue or the history of a room that they may enter, or they have an account and may use
    /// it in the library.
    pub(super) fn may_hear(self, person: PersonId, track: &TrackId) -> bool {
        let Some(person) = self.core.people.get(person) else { return false };
        let may_enter = |code| self.core.may_enter(Some(person.id), code).is_ok();
        let is_in_library = || {
            let viewer = self.viewer(Some(person.id), false, None);
            self.core.library.items_of(*track).any(|item| self.may_use(&viewer, item))
        };
        person.uploads.contains(track)
            || person
                .rooms
                .keys()
                .filter(|code| self.guest_access.shows_track(self.core, person.id, code, *track))
                .any(may_enter)
            || person.kind != Kind::Guest
                && (self.core.uses.rooms_with(*track).any(may_enter) || is_in_library())
    }

    /// Whether a person may queue a track by its hash: they may hear it, or they could queue it in
    /// this room as a song of the library. A guest hears such a song only once it is queued.
    pub(super) fn may_queue(self, person: PersonId, code: &RoomCode, track: &TrackId) -> bool {
        let is_offered = || {
            let viewer = self.viewer(Some(person), false, Some(code));
            self.core.library.items_of(*track).any(|item| self.may_use(&viewer, item))
        };
        self.may_hear(person, track) || self.core.level >= FeatureLevel::ALARMS && is_offered()
    }

    /// Checks a room's limit on waiting songs as if a user had `reserved` more of them. Returns
    /// whether that limit applies to them.
    pub(super) fn check_waiting(
        self,
        orders: &RoomOrders,
        user: &Author,
        code: &RoomCode,
        reserved: usize,
        at: SharedTime,
    ) -> Result<bool, Denial> {
        let room = self.core.room(code).ok_or(Denial::RoomUnknown)?;
        let waiting =
            || reserved + orders.order_at(self, code, at).map_or(0, |it| it.waiting_of(user));
        let left = room.settings().may_add(self.core.role(user, room)?, waiting)?;
        Ok(left != usize::MAX)
    }

    /// Whether a room's rules let a person add a song.
    pub(super) fn may_add(
        self,
        orders: &RoomOrders,
        next: bool,
        act: Act<'_>,
    ) -> Result<(), Denial> {
        // No rule looks at the track.
        let command = Command::Enqueue { track: TrackId([0; 32]), next, title: String::new() };
        let person = act.by.id().and_then(|id| self.core.people.get(id));
        self.may(orders, person, act.by, act.code, &command, act.times.audible)
    }
}

impl Core {
    /// A user's role in a room, or why they may not enter.
    pub(super) fn role(&self, user: &Author, room: &Room) -> Result<Role, Denial> {
        match self.person(user.id())? {
            Some(guest) if guest.kind == Kind::Guest && !self.has_rules() => {
                Ok(guest.rooms.get(room.code()).ok_or(Denial::NotInvited)?.role)
            }
            Some(person) => person.role_in(room),
            None => room.role_of(user),
        }
    }

    /// Whether a person may see and hear a room. Whoever may enter by a code may also learn that no
    /// room has it.
    pub(super) fn may_enter(
        &self,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Result<(), Denial> {
        match (self.room(code), self.person(person)?) {
            (Some(room), Some(person)) => self.role(&person.author, room).map(drop),
            (Some(room), None) if room.settings().access == Access::Private => {
                Err(Denial::NotInvited)
            }
            (None, _) if self.is_closed(code) => Err(Denial::RoomClosed),
            (None, Some(person)) if person.kind == Kind::Guest => Err(Denial::NotInvited),
            _ => Ok(()),
        }
    }

    /// A person's own rooms, and the listed ones that they may enter. Looks at all rooms.
    pub(super) fn rooms_shown_to(
        &self,
        id: Option<PersonId>,
    ) -> impl Iterator<Item = (&RoomCode, &Room)> {
        let person = id.and_then(|id| self.people.get(id));
        let is_own = move |room: &Room| match person {
            Some(person) => {
                room.member_role(&person.author).is_some()
                    || person.role_in(room) == Ok(Role::Owner)
            }
            None => !room.has_verified_owner(),
        };
        self.rooms().filter(move |(code, room)| {
            (!self.has_rules() || room.settings().access == Access::Listed || is_own(room))
                && self.may_enter(id, code).is_ok()
        })
    }

    /// Whether a person may upload one more song of this size.
    pub(super) fn may_upload(&self, person: PersonId, bytes: u64) -> Result<(), Denial> {
        let person = self.people.get(person).ok_or(Denial::LoggedOut)?;
        let adds = |room: &Room| match self.role(&person.author, room) {
            Ok(Role::Guest) => room.settings().is_on(Switch::GuestsAdd),
            role => role.is_ok_and(|role| role > Role::Guest),
        };
        if person.kind == Kind::Guest
            && !person.rooms.keys().filter_map(|code| self.room(code)).any(|room| adds(room))
        {
            return Err(Denial::ListensOnly);
        }
        self.expect_upload_within_quota(person, bytes)
    }

    /// The command, with the present name of the person that it is about.
    pub(super) fn with_name<'a>(
        &self,
        code: &RoomCode,
        command: &'a Command,
    ) -> Result<Cow<'a, Command>, Denial> {
        let Command::Member { person, change } = command else { return Ok(Cow::Borrowed(command)) };
        let person = match self.person(person.id()) {
            Ok(None) if !person.is_forgotten() => person,
            Ok(Some(known)) if known.kind != Kind::Guest || known.rooms.contains_key(code) => {
                &known.author
            }
            _ => return Err(Denial::PersonUnknown),
        };
        Ok(Cow::Owned(Command::Member { person: person.clone(), change: *change }))
    }

    fn person(&self, id: Option<PersonId>) -> Result<Option<&Person>, Denial> {
        id.map(|id| self.people.get(id).ok_or(Denial::LoggedOut)).transpose()
    }

    pub(super) fn expect_role(
        &self,
        code: &RoomCode,
        by: &Author,
        needed: Role,
    ) -> Result<(), Rejection> {
        self.may_enter(by.id(), code)?;
        let room = self.room(code).ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
        if self.role(by, room)? < needed { Err(Denial::NeedsRole(needed).into()) } else { Ok(()) }
    }

    pub(super) fn is_guest(&self, id: PersonId) -> bool {
        self.people.get(id).is_some_and(|person| person.kind == Kind::Guest)
    }

    /// What a person is called now.
    pub(super) fn name_of<'a>(&'a self, user: &'a User) -> &'a str {
        match user {
            User::Unverified(name) => name,
            User::Person(id) => self.people.get(*id).map_or(FORGOTTEN_NAME, |it| it.author.name()),
        }
    }

    /// The code of a room that exists, and that a person may enter.
    pub(super) fn entered_room(
        &self,
        person: Option<PersonId>,
        code: &str,
    ) -> Result<RoomCode, Rejection> {
        let code = RoomCode::parse(code).map_err(Malformed::from)?;
        self.may_enter(person, &code)?;
        self.room(&code).ok_or(Denial::RoomUnknown)?;
        Ok(code)
    }
}
