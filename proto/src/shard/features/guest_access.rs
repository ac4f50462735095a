//! Limits what the guests of a room can see. A room hides the songs that it played before they
//! came, and the sources that are not meant for them. A personal room hides its past from accounts
//! too.

mod context;
mod history;
mod personal;
mod sources;

use std::collections::{BTreeMap, BTreeSet};

use imbl::OrdMap;

pub(in crate::shard) use self::context::Context;
use super::export::{Field, Value};
use super::{Feature, Upkeep};
use crate::author::{Author, User};
use crate::convert::{Malformed, instant};
use crate::event::{Entry, Event, EventKind};
use crate::ids::{EntryId, PersonId, Revision, RoomCode};
use crate::library::SourceId;
use crate::room::Room;
use crate::rules::MemberChange;
use crate::shard::Core;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

/// The rooms whose automatic songs are checked again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::shard) enum Recheck {
    /// Those whose members have changed.
    Joined,
    All,
}

/// What the guests of each room may see.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GuestAccess(OrdMap<RoomCode, RoomGuests>);

#[derive(Clone, Debug, Default, PartialEq)]
struct RoomGuests {
    /// The restricted sources that the owner has opened.
    open: BTreeSet<SourceId>,
    /// The members who came as guests, or into a personal room. Some guests may have registered
    /// since.
    arrivals: OrdMap<PersonId, Arrival>,
    /// When the room was opened, if it is or was personal. It stands for the arrival of all who
    /// have none.
    opening: Option<Arrival>,
    /// The history as of the last arrival. Each entry has the revision of the first arrival that
    /// found it there, because entry ids are not in play order.
    played: BTreeMap<EntryId, Revision>,
}

/// The state of a room at the time when somebody became a member.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Arrival {
    revision: Revision,
    next_entry: EntryId,
    at: SharedTime,
    /// Such an arrival also holds for an account.
    is_in_personal_room: bool,
}

impl Feature for GuestAccess {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        // The wire format calls the record of a room's guests a party.
        snapshot.parties = self.to_wire();
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        *self = Self::from_wire(&snapshot.parties)?;
        Ok(())
    }

    /// A guest's arrival is erased with the room's event about them: see [`Self::follow_arrivals`].
    fn rename_or_forget(&mut self, _: &Author, _: &Author, _: &mut Upkeep<'_>) {}

    fn remove_room(&mut self, code: &RoomCode, _: &mut Upkeep<'_>) {
        self.0.remove(code);
    }

    /// When the person came into each room as a guest, or into a personal room, in shared time.
    fn export(&self, _: &Core, user: &User) -> Vec<Field> {
        let User::Person(id) = user else { return Vec::new() };
        let arrivals = self.0.iter().filter_map(|(code, guests)| {
            let at_ms = guests.arrivals.get(id)?.at.as_millis();
            Some(Value::record([("room", Value::text(code)), ("at_ms", Value::Signed(at_ms))]))
        });
        vec![("arrivals", Value::list(arrivals))]
    }
}

impl GuestAccess {
    /// Records or erases a guest's arrival after an event that the room has just applied.
    pub(in crate::shard) fn follow_arrivals(
        &mut self,
        core: &Core,
        code: &RoomCode,
        event: &Event,
    ) {
        match &event.kind {
            EventKind::MemberChanged { person, change: MemberChange::Role(_) } => {
                self.record_arrival(core, code, person, event.effective_at);
            }
            // After any other change, the person is not a member.
            EventKind::MemberChanged { person, .. } => self.erase_arrival(code, person),
            EventKind::AuthorChanged { was, now } if now.is_forgotten() => {
                self.erase_arrival(code, was)
            }
            // The entry plays again, so it is no longer hidden.
            EventKind::WentBack { entry } => self.edit(code, |guests| guests.played.remove(entry)),
            _ => {}
        }
    }

    /// When the room's history begins for a person, unless they see all of it.
    pub(super) fn arrival_time(
        &self,
        core: &Core,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Option<SharedTime> {
        self.arrival(core, person, code).map(|(_, arrival)| arrival.at)
    }

    /// The song that an invite may reveal: the one that plays, unless it is from a source that is
    /// not meant for guests.
    pub fn song_for_invite(&self, core: &Core, code: &RoomCode, now: SharedTime) -> Option<Entry> {
        let sounding = core.room(code)?.at(now);
        if !sounding.playing {
            return None;
        }

        let scope = self.for_guests(core, core.operator_scope(), code);
        sounding.entry.filter(|entry| !core.is_track_outside(&scope, entry.track))
    }

    /// The arrival with which a room's history begins for a person, or `None` if they see all of
    /// it.
    fn arrival(
        &self,
        core: &Core,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Option<(&RoomGuests, Arrival)> {
        let guests = self.0.get(code)?;
        if let Some(id) = person
            && let Some(own) = guests.arrivals.get(&id)
            && (own.is_in_personal_room || core.is_guest(id))
        {
            return Some((guests, *own));
        }

        let opening = guests.opening?;
        if personal::is_creator(core.room(code)?, person) { None } else { Some((guests, opening)) }
    }

    /// Does nothing unless the person is a guest who has no arrival in this room yet.
    pub(in crate::shard) fn record_arrival(
        &mut self,
        core: &Core,
        code: &RoomCode,
        person: &Author,
        at: SharedTime,
    ) {
        let Some(id) = person.id() else { return };
        let has_arrived = self.0.get(code).is_some_and(|guests| guests.arrivals.contains_key(&id));
        if !core.is_guest(id) || has_arrived {
            return;
        }

        self.edit(code, |guests| {
            let arrival = guests.arrive(&core.rooms[code], at);
            guests.arrivals.insert(id, arrival)
        });
    }

    /// Moves a guest's arrival to now.
    pub(in crate::shard) fn renew_arrival(&mut self, room: &Room, guest: &Author, at: SharedTime) {
        let Some(id) = guest.id() else { return };
        self.edit(room.code(), |guests| {
            let is_in_personal_room = personal::is_personal(room);
            let arrival = Arrival { is_in_personal_room, ..guests.arrive(room, at) };
            guests.arrivals.insert(id, arrival)
        });
    }

    fn erase_arrival(&mut self, code: &RoomCode, person: &Author) {
        if let Some(id) = person.id() {
            self.edit(code, |guests| guests.arrivals.remove(&id));
        }
    }

    /// Changes a room's record, and ignores the result of `edit`. A record without open sources and
    /// arrivals is not stored.
    fn edit<T>(&mut self, code: &RoomCode, edit: impl FnOnce(&mut RoomGuests) -> T) {
        let mut guests = self.0.remove(code).unwrap_or_default();
        edit(&mut guests);
        if !guests.open.is_empty() || !guests.arrivals.is_empty() || guests.opening.is_some() {
            self.0.insert(code.clone(), guests);
        }
    }

    fn to_wire(&self) -> Vec<log::StoredGuestAccess> {
        let arrival = |(guest, arrival): (&PersonId, &Arrival)| log::StoredArrival {
            guest: guest.to_wire(),
            ..arrival.to_wire()
        };
        let played = |(entry, revision): (&EntryId, &Revision)| log::PlayedBefore {
            entry: entry.0,
            revision: revision.0,
        };

        let rooms = self.0.iter().map(|(code, guests)| log::StoredGuestAccess {
            room: code.to_string(),
            open_sources: guests.open.iter().map(|id| id.0).collect(),
            arrivals: guests.arrivals.iter().map(arrival).collect(),
            played: guests.played.iter().map(played).collect(),
            opening: guests.opening.map(Arrival::to_wire),
        });
        rooms.collect()
    }

    fn from_wire(wire: &[log::StoredGuestAccess]) -> Result<Self, Malformed> {
        let mut rooms = Self::default();
        for stored in wire {
            let mut guests = RoomGuests::default();
            guests.open.extend(stored.open_sources.iter().copied().map(SourceId));
            for played in &stored.played {
                guests.played.insert(EntryId(played.entry), Revision(played.revision));
            }

            for arrival in &stored.arrivals {
                let guest = PersonId::from_wire(&arrival.guest)?;
                guests.arrivals.insert(guest, Arrival::from_wire(arrival)?);
            }
            guests.opening = stored.opening.as_ref().map(Arrival::from_wire).transpose()?;

            rooms.0.insert(RoomCode::parse(&stored.room)?, guests);
        }
        Ok(rooms)
    }
}

impl RoomGuests {
    /// Notes what the room has played by now, and returns the arrival from which that is hidden.
    fn arrive(&mut self, room: &Room, at: SharedTime) -> Arrival {
        let revision = room.revision();
        let since = |entry| (entry, self.played.get(&entry).copied().unwrap_or(revision));
        self.played = room.history_at(at).iter().map(|entry| since(entry.id)).collect();
        Arrival { revision, next_entry: room.next_entry_at(at), at, is_in_personal_room: false }
    }
}

impl Arrival {
    fn to_wire(self) -> log::StoredArrival {
        log::StoredArrival {
            guest: Vec::new(),
            revision: self.revision.0,
            next_entry: self.next_entry.0,
            at: self.at.0,
            is_in_personal_room: self.is_in_personal_room,
        }
    }

    fn from_wire(stored: &log::StoredArrival) -> Result<Self, Malformed> {
        Ok(Self {
            revision: Revision(stored.revision),
            next_entry: EntryId(stored.next_entry),
            at: instant("a guest's arrival", stored.at)?,
            is_in_personal_room: stored.is_in_personal_room,
        })
    }
}
