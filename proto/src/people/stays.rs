//! How long a guest may stay in a room: until a day after its last song, or a day after their last
//! visit. A valid link begins a new stay for the same guest.
//!
//! A stay runs by the calendar, which also passes while every node is off. `apply` only stores the
//! proposers' dates, and a node compares them with its own clock at each request. So a node whose
//! date is wrong refuses guests only until it is corrected.

use std::sync::Arc;

use imbl::OrdMap;

use super::People;
use super::change::{Actor, Change, Request};
use super::person::{Kind, Person};
use super::stay::{DAY_SECS, Stay};
use crate::ids::{InviteId, PersonId, RoomCode};
use crate::limits::DEVICE_IDLE_SECS_MAX;
use crate::room::Room;
use crate::time::SharedTime;

/// The time that guests have who came before there were stays.
const GRACE_SECS: i64 = 30 * DAY_SECS;

pub(crate) type Rooms = OrdMap<RoomCode, Arc<Room>>;

/// A link that a request follows, and that admits people now.
pub(crate) struct ValidLink {
    pub invite: InviteId,
    pub room: RoomCode,
}

/// A successful request, with its dates.
#[derive(Clone, Copy)]
pub(crate) struct Dated<'a> {
    pub request: &'a Request,
    pub link: Option<&'a ValidLink>,
    pub rooms: &'a Rooms,
    pub now: SharedTime,
    pub now_unix: i64,
}

impl People {
    /// Whether a guest's stay in a room has ended.
    pub(crate) fn has_stay_ended(
        &self,
        guest: &Person,
        code: &RoomCode,
        rooms: &Rooms,
        now_unix: i64,
    ) -> bool {
        let stay = guest.stay_in(code);
        stay.is_some_and(|stay| stay.has_ended(now_unix)) && !self.stays_on(guest, code, rooms)
    }

    /// A wall stays, and so does an owner, without whom nobody could run the room.
    pub(crate) fn stays_on(&self, guest: &Person, code: &RoomCode, rooms: &Rooms) -> bool {
        let owner = rooms.get(code).and_then(|room| room.owner());
        owner == Some(&guest.author) || self.is_wall(guest.id, code)
    }

    /// The guest who makes a request, or who has got a login or a token by it.
    pub(crate) fn guest_of(&self, request: &Request) -> Option<&Person> {
        let device = match (&request.change, request.actor) {
            (Change::Refresh { device, .. }, _) => *device,
            (Change::Enter { device, .. }, _) => device.id,
            (_, Actor::Device(device)) => device,
            _ => return None,
        };
        self.of_device(device).filter(|person| person.kind == Kind::Guest)
    }

    /// Counts a request of a guest as a visit to their rooms. A link begins a new stay in its room.
    pub(super) fn record_date(&mut self, dated: Dated<'_>) {
        let Dated { request, link, rooms, now, now_unix } = dated;
        let Some(guest) = self.guest_of(request) else { return };
        let id = guest.id;

        let mut memberships = guest.rooms.clone();
        let mut spent_link = None;
        for (code, membership) in &mut memberships {
            let has_ended = self.has_stay_ended(guest, code, rooms, now_unix);
            let stay = membership.stay.get_or_insert(Stay::beginning(now_unix));
            // A date never moves back, so a clock that is behind locks nobody out.
            let seen_unix = stay.seen_unix.max(now_unix);

            match link.filter(|link| link.room == *code) {
                Some(link) => {
                    let kept_until_unix = stay.kept_until_unix;
                    *stay = Stay { kept_until_unix, ..Stay::beginning(seen_unix) };
                    if has_ended && membership.invite != link.invite {
                        membership.invite = link.invite;
                        spent_link = Some(link.invite);
                    }
                }
                None if has_ended => stay.is_closed = true,
                None => stay.seen_unix = seen_unix,
            }
        }

        self.edit(id, |guest| guest.rooms = memberships);
        if let Some(invite) = spent_link {
            self.invites.use_once(invite, now);
        }
    }

    /// Gives each guest who came before there were stays a month, once. The entry that raises the
    /// level has no date, so this waits for the first request that has one.
    pub(super) fn begin_stays(&mut self, now_unix: i64) {
        if self.has_stays {
            return;
        }
        self.has_stays = true;

        let dates = std::mem::take(&mut self.guest_dates);
        for guest in self.clone().iter().filter(|person| person.kind == Kind::Guest) {
            let seen_unix = dates.get(&guest.id).copied().unwrap_or(now_unix);
            // Nobody gets more time than they had left.
            let earlier_end = seen_unix.saturating_add(DEVICE_IDLE_SECS_MAX);
            let end = now_unix.max(seen_unix).saturating_add(GRACE_SECS).min(earlier_end);

            let stay = Stay { seen_unix, kept_until_unix: end, ..Stay::default() };
            self.edit(guest.id, |guest| {
                for membership in guest.rooms.values_mut() {
                    membership.stay = Some(stay);
                }
            });
        }
    }

    /// Whether there are guests whom [`Self::begin_stays`] has not seen yet.
    pub(crate) fn has_guests_without_stays(&self) -> bool {
        !self.has_stays && self.guests > 0
    }

    /// Lets a guest's stay end a day after this last song, unless an earlier one ends it.
    pub(crate) fn note_last_song(&mut self, guest: PersonId, code: &RoomCode, called_unix: i64) {
        self.edit_stay(guest, code, |stay| {
            stay.last_song_unix.get_or_insert(called_unix.max(stay.seen_unix));
        });
    }

    /// Undoes [`Self::note_last_song`], if its date is not before `since_unix`.
    pub(crate) fn cancel_last_song(&mut self, guest: PersonId, code: &RoomCode, since_unix: i64) {
        self.edit_stay(guest, code, |stay| {
            stay.last_song_unix.take_if(|called_unix| *called_unix >= since_unix);
        });
    }

    fn edit_stay(&mut self, id: PersonId, code: &RoomCode, edit: impl FnOnce(&mut Stay)) {
        let Some(mut stay) = self.get(id).and_then(|guest| guest.stay_in(code)) else { return };
        edit(&mut stay);
        self.edit(id, |guest| {
            if let Some(membership) = guest.rooms.get_mut(code) {
                membership.stay = Some(stay);
            }
        });
    }
}

impl Person {
    /// `None` for an account, and for a guest below the feature level that has stays.
    pub(crate) fn stay_in(&self, code: &RoomCode) -> Option<Stay> {
        self.rooms.get(code)?.stay
    }
}
