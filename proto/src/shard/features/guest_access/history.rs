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

    /// A guest is sent only the events after this revision. `None`: the person is not a guest of
    /// the room.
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
        let cut = self
            .arrival(core, person, code)
            .and_then(|(_, it)| room.without_past(it.at, is_hidden));
        Some(cut.map_or_else(|| room.clone(), Arc::new))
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
        if core.has_household_rules() && person.is_some_and(|id| core.is_guest(id)) {
            let own = plays.history(code, &key_of(&Author::new(person, "")));
            let visit = self.arrival(core, person, code).zip(self.room_seen_by(core, person, code));
            merged.retain(|play| {
                let entry = EntryId(play.entry);
                own.is_some_and(|own| own.item_of(play.entry).is_some())
                    || visit.as_ref().is_some_and(|((_, arrival), room)| {
                        entry >= arrival.next_entry || room.entry(entry).is_some()
                    })
            });
        }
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
        let hidden = played.filter(|it| {
            it.track == track && self.is_before_arrival(core, Some(person), code, it.id)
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
        let last = self
            .arrival(core, person, room.code())
            .and_then(|_| room.history_at(times.effective_in(room)).pop());
        last.is_some_and(|entry| self.is_before_arrival(core, person, room.code(), entry.id))
    }
}
