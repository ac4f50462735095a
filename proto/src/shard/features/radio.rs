//! Recommendations: radios, autoplay, mixes and audio features.
//!
//! A *station* here is the radio that runs in a room, which picks songs of the library from a seed.
//! It is not a live station.

mod context;
mod mixes;
mod picks;

pub(in crate::shard) use self::context::Context;
pub(in crate::shard) use self::mixes::set_audio_features;
pub(in crate::shard) use self::picks::{
    change_room_and_radio, end_station, pick_song, record_feedback, settle_all_picks,
};
use super::export::Field;
use super::{Feature, Upkeep};
use crate::author::{Author, User};
use crate::convert::Malformed;
use crate::ids::{EntryId, RoomCode};
use crate::library::Selection;
use crate::library::radio::{Radio, Station};
use crate::phrase::titles;
use crate::room::Room;
use crate::shard::Core;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

impl Feature for Radio {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            library.radio = self.to_wire();
        }
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        if let Some(library) = &snapshot.library {
            *self = Self::from_wire(library.radio.as_ref())?;
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, _: &mut Upkeep<'_>) {
        self.rename(was, now);
    }

    fn remove_room(&mut self, code: &RoomCode, _: &mut Upkeep<'_>) {
        self.rooms.remove(code);
    }

    /// The node exports mixes and skips as its API shows them.
    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl Radio {
    pub(in crate::shard) fn station(&self, code: &RoomCode) -> Option<&Station> {
        self.room(code)?.station.as_ref()
    }

    pub(in crate::shard) fn set_station(&mut self, code: &RoomCode, station: Station) {
        self.room_mut(code).station = Some(station);
    }

    /// Drops the radio of a room whose queue was cleared.
    fn clear_station(&mut self, code: &RoomCode) {
        self.room_mut(code).station = None;
    }

    /// Ends a room's radio.
    fn stop_station(&mut self, code: &RoomCode) {
        let radio = self.room_mut(code);
        radio.station = None;
        // A pick that is in flight has the old count, and so is refused.
        radio.picks += 1;
    }

    fn set_autoplay(&mut self, code: &RoomCode, is_on: bool) {
        self.room_mut(code).autoplay = is_on;
    }

    /// Counts a new pick, and forgets those that have left the queue by `at`.
    fn add_pick(&mut self, room: &Room, entry: EntryId, at: SharedTime) {
        let radio = self.room_mut(room.code());
        radio.entries.retain(|id| room.position_at(*id, at).is_some());
        radio.entries.push(entry);
        radio.picks += 1;
    }

    /// Keeps the phrase of a new note, and forgets those of the notes that are gone.
    pub(in crate::shard) fn add_reason(&mut self, room: &Room, reason: log::StoredReason) {
        let reasons = &mut self.room_mut(room.code()).reasons;
        reasons.retain(|old| old.note != reason.note && room.has_note(&old.note));
        reasons.push(reason);
    }

    /// Stops treating an entry as a pick.
    fn release_pick(&mut self, code: &RoomCode, entry: EntryId) {
        self.room_mut(code).entries.retain(|id| *id != entry);
    }

    /// Turns a room's radio into a radio of the whole library.
    pub(in crate::shard) fn widen_station(&mut self, code: &RoomCode) {
        if let Some(station) = &mut self.room_mut(code).station {
            station.seed = Selection::Library.to_string();
            station.title = titles::all_songs().english;
            station.title_phrase.clear();
        }
    }

    /// Notes which entries a room's picks have now, if it has automatic songs.
    pub(in crate::shard) fn set_picks(&mut self, code: &RoomCode, entries: Vec<EntryId>) {
        if let Some(radio) = self.rooms.get_mut(code) {
            radio.entries = entries;
        }
    }
}
