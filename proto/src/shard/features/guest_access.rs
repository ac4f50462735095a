//! What a room keeps from its guests: what it played before they came, and the sources that are not meant for them.

mod history;
mod sources;

use std::collections::{BTreeMap, BTreeSet};

use imbl::OrdMap;

use super::export::Field;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::convert::{Malformed, instant};
use crate::event::{Entry, Event, EventKind};
use crate::ids::{EntryId, PersonId, Revision, RoomCode};
use crate::level::FeatureLevel;
use crate::library::SourceId;
use crate::people::Kind;
use crate::room::Room;
use crate::rules::MemberChange;
use crate::shard::{Applied, Shard, Times};
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

/// What the guests of each room may see. It is empty below [`FeatureLevel::HOUSEHOLD`].
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::shard) struct GuestAccess(OrdMap<RoomCode, RoomGuests>);

#[derive(Clone, Debug, Default, PartialEq)]
struct RoomGuests {
    /// The restricted sources that the owner has opened.
    open: BTreeSet<SourceId>,
    /// The members who came as guests. Some may have registered since.
    arrivals: OrdMap<PersonId, Arrival>,
    /// The history as of the last arrival. Each entry has the revision of the first arrival that found it there, because entry
    /// ids are not in play order.
    played: BTreeMap<EntryId, Revision>,
}

/// Where a room was when a guest became a member.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Arrival {
    revision: Revision,
    next_entry: EntryId,
    at: SharedTime,
}

impl Feature for GuestAccess {
    type Change<'a> = &'a log::OpenSources;

    const STORED_SINCE: FeatureLevel = FeatureLevel::HOUSEHOLD;

    fn level(_: Self::Change<'_>) -> FeatureLevel {
        FeatureLevel::HOUSEHOLD
    }

    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        let times = proposal.times;
        proposal.answer_once(shard, |shard, sender, applied| {
            sources::open_sources(shard, change, sender, times, applied)
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        snapshot.parties = shard.features.guest_access.to_wire();
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        shard.features.guest_access = Self::from_wire(&snapshot.parties)?;
        Ok(())
    }

    /// A guest's arrival is erased with the room's event about them: see [`Shard::follow_arrivals`].
    fn rename_or_forget(_: &mut Shard, _: &Author, _: &Author) {}

    fn remove_room(shard: &mut Shard, code: &RoomCode) {
        shard.features.guest_access.0.remove(code);
    }

    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl Shard {
    pub(in crate::shard) fn has_household_rules(&self) -> bool {
        self.level >= FeatureLevel::HOUSEHOLD
    }

    /// Runs when the level reaches [`FeatureLevel::HOUSEHOLD`]. It is not known when earlier guests came, so they count as
    /// arriving now.
    pub(in crate::shard) fn begin_household_rules(&mut self, times: Times, applied: &mut Applied) {
        for (code, room) in self.rooms.clone() {
            for id in room.members().into_iter().filter_map(|(member, _)| member.id()) {
                record_arrival(self, &code, id, times.without_lead().effective_in(&room));
            }
            // Earlier levels gave such a room to the operators, and one of them may be using it.
            if room.owner().is_none() && !is_used_by_operator(self, &room) {
                applied.events.extend(self.close_if_abandoned(&code, times.without_lead()));
            }
        }
        self.settle_guest_access(true, times, applied);
    }

    /// Follows an event that the room has just applied.
    pub(in crate::shard) fn follow_arrivals(&mut self, code: &RoomCode, event: &Event) {
        let left = match &event.kind {
            _ if !self.has_household_rules() => None,
            EventKind::MemberChanged { person, change: MemberChange::Role(_) } => {
                if let Some(id) = person.id() {
                    record_arrival(self, code, id, event.effective_at);
                }
                None
            }
            EventKind::MemberChanged { person, .. } => person.id(),
            EventKind::AuthorChanged { was, now } => was.id().filter(|_| now.is_forgotten()),
            EventKind::WentBack { entry } => {
                self.features.guest_access.edit(code, |guests| guests.played.remove(entry));
                None
            }
            _ => None,
        };
        if let Some(id) = left {
            self.features.guest_access.edit(code, |guests| guests.arrivals.remove(&id));
        }
    }

    /// When a guest of the room came.
    pub(super) fn arrival_time(
        &self,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Option<SharedTime> {
        self.arrival(person, code).map(|(_, arrival)| arrival.at)
    }

    /// The song that an invite may reveal: the one that plays, unless it is from a source that is not meant for guests.
    pub fn song_for_invite(&self, code: &RoomCode, now: SharedTime) -> Option<Entry> {
        let sounding =
            Some(self.room(code)?.at(now)).filter(|it| it.playing && self.has_household_rules())?;
        let scope = self.for_guests(self.own_scope(None, true), code);
        sounding.entry.filter(|entry| !self.is_track_outside(&scope, entry.track))
    }

    /// A guest's arrival in a room, or `None` if this person is not a guest there.
    fn arrival(&self, person: Option<PersonId>, code: &RoomCode) -> Option<(&RoomGuests, Arrival)> {
        let id = person?;
        let guests = self.features.guest_access.0.get(code)?;
        Some((guests, *guests.arrivals.get(&id).filter(|_| self.is_guest(id))?))
    }
}

fn record_arrival(shard: &mut Shard, code: &RoomCode, id: PersonId, at: SharedTime) {
    if !shard.is_guest(id) || shard.arrival(Some(id), code).is_some() {
        return;
    }
    let room = &shard.rooms[code];
    let revision = room.revision();
    let next_entry = room.next_entry_at(at);
    shard.features.guest_access.edit(code, |guests| {
        let since = |entry| (entry, guests.played.get(&entry).copied().unwrap_or(revision));
        guests.played = room.history_at(at).iter().map(|entry| since(entry.id)).collect();
        guests.arrivals.insert(id, Arrival { revision, next_entry, at })
    });
}

fn is_used_by_operator(shard: &Shard, room: &Room) -> bool {
    let mut operators = shard.people.iter().filter(|person| person.kind == Kind::Operator);
    operators.any(|operator| {
        room.mentions(&operator.author) && room.banned().all(|it| *it != operator.author)
    })
}

impl GuestAccess {
    fn edit<T>(&mut self, code: &RoomCode, edit: impl FnOnce(&mut RoomGuests) -> T) {
        let mut guests = self.0.remove(code).unwrap_or_default();
        edit(&mut guests);
        if !guests.open.is_empty() || !guests.arrivals.is_empty() {
            self.0.insert(code.clone(), guests);
        }
    }

    fn to_wire(&self) -> Vec<log::StoredParty> {
        let arrival = |(guest, it): (&PersonId, &Arrival)| log::StoredArrival {
            guest: guest.to_wire(),
            revision: it.revision.0,
            next_entry: it.next_entry.0,
            at: it.at.0,
        };
        let played = |(entry, revision): (&EntryId, &Revision)| log::PlayedBefore {
            entry: entry.0,
            revision: revision.0,
        };
        let rooms = self.0.iter().map(|(code, guests)| log::StoredParty {
            room: code.to_string(),
            open_sources: guests.open.iter().map(|id| id.0).collect(),
            arrivals: guests.arrivals.iter().map(arrival).collect(),
            played: guests.played.iter().map(played).collect(),
        });
        rooms.collect()
    }

    fn from_wire(wire: &[log::StoredParty]) -> Result<Self, Malformed> {
        let mut rooms = Self::default();
        for stored in wire {
            let mut guests = RoomGuests::default();
            guests.open.extend(stored.open_sources.iter().copied().map(SourceId));
            guests
                .played
                .extend(stored.played.iter().map(|it| (EntryId(it.entry), Revision(it.revision))));
            for it in &stored.arrivals {
                let revision = Revision(it.revision);
                let next_entry = EntryId(it.next_entry);
                let arrival =
                    Arrival { revision, next_entry, at: instant("a guest's arrival", it.at)? };
                guests.arrivals.insert(PersonId::from_wire(&it.guest)?, arrival);
            }
            rooms.0.insert(RoomCode::parse(&stored.room)?, guests);
        }
        Ok(rooms)
    }
}
