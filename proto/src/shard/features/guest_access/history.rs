//! For a guest, a room's history begins with their arrival.

use std::sync::Arc;

use super::GuestAccess;
use crate::author::Author;
use crate::ids::{EntryId, PersonId, Revision, RoomCode, TrackId};
use crate::plays::{History, Play, Plays, key_of};
use crate::room::Room;
use crate::shard::{Core, Times};

impl GuestAccess {
    /// Whether an entry of a room had ended when this person arrived as a guest.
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

    /// The room's revision when a guest arrived. They are sent only the events after it. Returns
    /// `None` if the person is not a guest of the room.
    pub fn arrival_revision(
        &self,
        core: &Core,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Option<Revision> {
        self.arrival(core, person, code).map(|(_, arrival)| arrival.revision)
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
        let is_hidden = |entry| self.is_before_arrival(core, person, code, entry);
        let arrival = self.arrival(core, person, code);
        let shortened = arrival.and_then(|(_, arrival)| room.without_past(arrival.at, is_hidden));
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
        let histories = plays.room(code).into_iter().flat_map(|room| room.histories());
        let mut merged = Play::merged(histories.flat_map(History::iter));
        let is_guest = person.is_some_and(|id| core.is_guest(id));
        if !is_guest {
            return merged;
        }

        // A guest sees the entries that they have heard themselves, those that were added since
        // their arrival, and those that their copy of the room has.
        let own = plays.history(code, &key_of(&Author::new(person, "")));
        let arrival = self.arrival(core, person, code).map(|(_, arrival)| arrival);
        let room = self.room_seen_by(core, person, code);
        merged.retain(|play| {
            if own.is_some_and(|own| own.item_of(play.entry).is_some()) {
                return true;
            }
            let Some((arrival, room)) = arrival.zip(room.as_ref()) else { return false };
            let entry = EntryId(play.entry);
            entry >= arrival.next_entry || room.entry(entry).is_some()
        });
        merged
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

    /// Whether *Previous* would take a guest to the time before their arrival.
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
