//! For a guest, a room's history begins with their arrival. In a room that is or was
//! [personal](super::personal), the same holds for accounts.

use std::sync::Arc;

use super::GuestAccess;
use super::personal::{is_creator, is_personal};
use crate::author::Author;
use crate::ids::{EntryId, PersonId, Revision, RoomCode, TrackId};
use crate::plays::{Place, Play, Plays, key_of};
use crate::room::Room;
use crate::shard::{Core, Times};

impl GuestAccess {
    /// Whether an entry of a room had ended when this person arrived.
    pub fn is_before_arrival(
        &self,
        core: &Core,
        person: Option<PersonId>,
        code: &RoomCode,
        entry: EntryId,
    ) -> bool {
        self.arrival(core, person, code).is_some_and(|(guests, arrival)| {
            guests.played.get(&entry).is_some_and(|since| *since <= arrival.revision)
        })
    }

    /// The room's revision when a person arrived, or `None` if they see its whole history.
    pub(in crate::shard) fn arrival_revision(
        &self,
        core: &Core,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Option<Revision> {
        self.arrival(core, person, code).map(|(_, arrival)| arrival.revision)
    }

    /// The revision after which a person is sent a room's events, or `None` if they may get all.
    pub fn first_revision_seen_by(
        &self,
        core: &Core,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Option<Revision> {
        let room = core.room(code)?;
        if self.sees_no_past(core, person, room) {
            return Some(room.revision());
        }
        self.arrival_revision(core, person, code)
    }

    /// Whether somebody looks into another's personal room without having arrived there, as the
    /// owner of a borrowed speaker does.
    fn sees_no_past(&self, core: &Core, person: Option<PersonId>, room: &Room) -> bool {
        is_personal(room)
            && !is_creator(room, person)
            && self.arrival(core, person, room.code()).is_none()
    }

    /// A room as it is shown to somebody who may enter it. A guest's copy follows all later events,
    /// except one that returns to an entry from before their arrival.
    pub fn room_seen_by(
        &self,
        core: &Core,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Option<Arc<Room>> {
        let room = core.room(code)?;
        let shortened = if self.sees_no_past(core, person, room) {
            room.without_past(core.last_stamp.min(room.last_effective()), |_| true)
        } else {
            let is_hidden = |entry| self.is_before_arrival(core, person, code, entry);
            let arrived = self.arrival_time(core, person, code);
            arrived.and_then(|at| room.without_past(at, is_hidden))
        };
        Some(shortened.map_or_else(|| room.clone(), Arc::new))
    }

    /// The plays of a room that a person is shown, summed over its listeners.
    pub fn plays_seen_by(
        &self,
        core: &Core,
        plays: &Plays,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Vec<Play> {
        let all = plays.listened_in(core, code).map(|listened| listened.play);
        Play::merged(all.filter(self.play_filter(core, plays, person, code)))
    }

    /// Says which plays of a room a person is shown, if they may enter it or have owned it.
    pub(in crate::shard) fn play_filter<'a>(
        &self,
        core: &Core,
        plays: &'a Plays,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> impl Fn(&Play) -> bool + use<'a> {
        let sees_all = core.room(code).is_some_and(|room| is_creator(room, person));
        let is_guest = person.is_some_and(|id| core.is_guest(id));
        let own = person.and_then(|id| plays.history(code, &key_of(&Author::new(Some(id), ""))));
        let arrival = self.arrival(core, person, code).map(|(_, arrival)| arrival);
        let room = arrival.and_then(|_| self.room_seen_by(core, person, code));

        move |play| {
            let is_for_witnesses = is_guest || play.secrecy.place == Place::Personal;
            if sees_all || !is_for_witnesses {
                return true;
            }

            // A person has witnessed the entries that they have heard themselves, those that were
            // added since their arrival, and those that their copy of the room has.
            if own.is_some_and(|own| own.item_of(play.entry).is_some()) {
                return true;
            }
            let Some((arrival, room)) = arrival.zip(room.as_ref()) else { return false };
            let entry = EntryId(play.entry);
            entry >= arrival.next_entry || room.entry(entry).is_some()
        }
    }

    /// Whether a track is in a room's queue, or in the part of its history that a person sees.
    pub(in crate::shard) fn shows_track(
        &self,
        core: &Core,
        person: PersonId,
        code: &RoomCode,
        track: TrackId,
    ) -> bool {
        let played = core.room(code).into_iter().flat_map(|room| room.history());
        let hidden = played.filter(|entry| {
            entry.track == track && self.is_before_arrival(core, Some(person), code, entry.id)
        });
        core.uses.entries_in(track, code) > hidden.count()
    }

    /// Whether *Previous* would take a person to the time before their arrival.
    pub(in crate::shard) fn is_previous_hidden(
        &self,
        core: &Core,
        person: Option<PersonId>,
        room: &Room,
        times: Times,
    ) -> bool {
        if self.arrival(core, person, room.code()).is_none() {
            return false;
        }
        let last = room.history_at(times.effective_in(room)).pop();
        last.is_some_and(|entry| self.is_before_arrival(core, person, room.code(), entry.id))
    }
}
