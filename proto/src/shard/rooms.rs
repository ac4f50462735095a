//! Creates rooms and appends their events.
//!
//! Orders, evenings and guest access follow every event, so a [`RoomEditor`] borrows them along
//! with the rooms. Features never get the editor itself, but a context that is built from it.

mod edit;

use std::ops::Deref;
use std::sync::Arc;

use super::features::deferred::DeferredTracks;
use super::features::evenings::Evenings;
use super::features::guest_access::GuestAccess;
use super::features::orders::RoomOrders;
use super::features::{Rooms, View, radio};
use super::{Applied, Core, Times, weight};
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind};
use crate::ids::{PersonId, Revision, RoomCode};
use crate::playlists::Playlists;
use crate::plays::Plays;
use crate::room::{Room, Turnover};
use crate::rules::{MemberChange, Role, Setting};
use crate::settings::Cap;
use crate::time::SharedTime;

/// The parts of the state that an event in a room can change, and those that applying it reads.
pub(super) struct RoomEditor<'a> {
    pub core: &'a mut Core,
    pub orders: &'a mut RoomOrders,
    pub evenings: &'a mut Evenings,
    pub guest_access: &'a mut GuestAccess,
    pub playlists: &'a Playlists,
    pub deferred: &'a DeferredTracks,
    pub plays: &'a Plays,
}

impl Deref for RoomEditor<'_> {
    type Target = Core;

    fn deref(&self) -> &Core {
        self.core
    }
}

impl Rooms for RoomEditor<'_> {
    fn view(&self) -> View<'_> {
        View {
            core: self.core,
            guest_access: self.guest_access,
            playlists: self.playlists,
            deferred: self.deferred,
        }
    }

    fn orders(&self) -> &RoomOrders {
        self.orders
    }

    fn evenings(&self) -> &Evenings {
        self.evenings
    }

    /// Appends an event to a room, and lets the features follow it. An event that closes the room
    /// also removes it.
    fn append(&mut self, code: &RoomCode, mut kind: EventKind, by: &Author, times: Times) -> Event {
        self.rules.rooms.join_playing_album(self.core, code, &mut kind, times);

        // Evenings and orders see the room as it is before the event.
        let view = View {
            core: self.core,
            guest_access: self.guest_access,
            playlists: self.playlists,
            deferred: self.deferred,
        };
        self.evenings.follow_evening(view, self.orders, code, &kind, times);
        self.orders.follow_order(view, code, &kind, times);

        let event = self.core.append_event(code, kind, by, times);

        self.core.rules.people.follow_arrivals(self.guest_access, self.core, code, &event);
        if event.kind == EventKind::Closed {
            self.core.remove_room(code, times.aged);
        }
        event
    }

    fn edit(
        &mut self,
        code: &RoomCode,
        command: &Command,
        by: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        self.edit_at_gain(code, command, None, by, times)
    }

    fn mark_used(&mut self, code: &RoomCode, times: Times) {
        self.core.mark_used(code, times);
    }
}

impl RoomEditor<'_> {
    /// Creates a room with these settings, and returns its first events.
    pub(super) fn create(
        &mut self,
        code: &RoomCode,
        name: &str,
        settings: &[Setting],
        user: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        if self.core.rooms.contains_key(code) || self.core.is_closed(code) {
            return Err(Rejection::RoomExists(code.clone()));
        }
        let limit = self.core.settings.cap(Cap::Rooms);
        if self.core.rooms.len() >= limit {
            return Err(Rejection::RoomsFull { limit });
        }

        let kind = EventKind::Created { code: code.clone(), name: name.to_owned() };
        self.core.expect_within_limits(code, &kind, user)?;
        let created = Event {
            revision: Revision(1),
            stamp: times.stamp,
            effective_at: times.audible,
            by: user.clone(),
            kind,
        };

        // The code may be that of a room that was closed long ago.
        self.evenings.remove(code);
        self.core.insert_room(Room::begin(&created).expect("a Created event begins a room"));

        let mut events = vec![created];
        for setting in settings {
            events.push(self.append(code, EventKind::Configured(*setting), user, times));
        }
        Ok(events)
    }

    pub(super) fn give_role(
        &mut self,
        code: &RoomCode,
        person: &Author,
        role: Role,
        by: &Author,
        times: Times,
    ) -> Event {
        let kind =
            EventKind::MemberChanged { person: person.clone(), change: MemberChange::Role(role) };
        self.append(code, kind, by, times)
    }

    /// Restores the rules for automatic songs in the rooms that an operation has changed.
    pub(super) fn settle_picks(&mut self, applied: &mut Applied, times: Times) {
        radio::settle_all_picks(self, applied, times);
    }
}

impl Core {
    /// A room. Cloning the `Arc` shares it.
    pub(super) fn room(&self, code: &RoomCode) -> Option<&Arc<Room>> {
        self.rooms.get(code)
    }

    /// All rooms, by code.
    pub(super) fn rooms(&self) -> impl Iterator<Item = (&RoomCode, &Room)> {
        self.rooms.iter().map(|(code, room)| (code, room.as_ref()))
    }

    /// An account's personal room, if it has one.
    pub(super) fn personal_room(&self, person: PersonId) -> Option<&Room> {
        let author = &self.people.get(person)?.author;
        let code = self.holdings.rooms_of(author).find(|code| self.is_personal(code))?;
        self.room(code).map(AsRef::as_ref)
    }

    /// Appends an event, and updates the counts and indexes that depend on rooms.
    fn append_event(
        &mut self,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Event {
        // When a weekly time fires, the schedule is the author of the playback changes. Its owner
        // remains the author of entries and notes.
        let is_control = !matches!(kind, EventKind::Enqueued { .. } | EventKind::Noted { .. });
        let is_scheduled = times.is_scheduled && !by.is_upkeep() && !by.is_automatic();
        let schedule = (is_scheduled && is_control).then(Author::schedule);
        let by = schedule.as_ref().unwrap_or(by);

        let room = Arc::make_mut(self.rooms.get_mut(code).expect("the caller has found the room"));
        let weight_before = weight::of(room);
        let mut turnover = Turnover::default();
        let effective_at = room.effective_for(&kind, times.audible);
        let event = room.append(kind, by, times.stamp, effective_at, &mut turnover);

        self.rooms_weight = self.rooms_weight - weight_before + weight::of(room);
        self.count_turnover(code, &turnover, times.aged);
        event
    }

    /// Inserts a room. The caller counts its entries.
    pub(super) fn insert_room(&mut self, room: Room) {
        self.rooms_weight += weight::of(&room);
        self.holdings.add_room(&room);
        self.rooms.insert(room.code().clone(), Arc::new(room));
    }

    /// Checks that what an event adds fits into the user's quota and into the limit on the weight
    /// of all rooms.
    pub(super) fn expect_within_limits(
        &self,
        code: &RoomCode,
        kind: &EventKind,
        user: &Author,
    ) -> Result<(), Rejection> {
        self.expect_within_quota(code, kind, user)?;
        let refusal =
            weight::added_by(kind).and_then(|more| self.rules.rooms.refusal_to_grow(self, more));
        refusal.map_or(Ok(()), Err)
    }

    /// Updates the reference counts of tracks, and each person's count of entries.
    pub(super) fn count_turnover(
        &mut self,
        code: &RoomCode,
        turnover: &Turnover,
        aged: SharedTime,
    ) {
        self.uses.count_turnover(code, turnover, aged);
        self.holdings.count_turnover(turnover);
    }
}
