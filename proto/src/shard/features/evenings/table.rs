//! The evenings of all rooms, and the limit on what they hold together.

use std::sync::Arc;

use imbl::OrdMap;

use crate::author::{FORGOTTEN_NAME, User};
use crate::convert::Malformed;
use crate::ids::RoomCode;
use crate::settings::Cap;
use crate::shard::Core;
use crate::wire::log::v1::{SetListSong, StoredEvening, StoredLastSong, StoredRecap};

/// What a song and a reader count against the budget: round numbers above their sizes in memory.
const SONG_BYTES: u64 = 1024;
const READER_BYTES: u64 = 128;
/// Set lists grow by themselves, so they must not use up the rooms' budget. They get this fraction
/// of it in addition.
const BUDGET_DIVISOR: u64 = 4;

/// The evening of each room.  Clones share all data.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Evenings {
    rooms: OrdMap<RoomCode, Arc<StoredEvening>>,
    /// What all evenings count against the budget.
    bytes: u64,
}

impl Evenings {
    /// Changes a room's evening, and then brings all evenings back within the budget.
    pub(super) fn edit_evening(
        &mut self,
        core: &Core,
        code: &RoomCode,
        edit: impl FnOnce(&mut StoredEvening),
    ) {
        let changed = core.last_stamp.0;
        self.edit(code, |evening| {
            evening.changed = changed;
            edit(evening);
        });

        let state_bytes = (core.settings.cap(Cap::StateMib) as u64) << 20;
        self.shrink_to(state_bytes / BUDGET_DIVISOR);
    }

    pub(super) fn get(&self, code: &RoomCode) -> Option<&StoredEvening> {
        self.rooms.get(code).map(AsRef::as_ref)
    }

    pub(super) fn last_song(&self, code: &RoomCode) -> Option<&StoredLastSong> {
        self.get(code)?.last_song.as_ref()
    }

    pub(super) fn recap(&self, code: &RoomCode) -> Option<&StoredRecap> {
        self.get(code)?.recap.as_ref()
    }

    /// The latest song of a room's set list.
    pub(super) fn last_listed(&self, code: &RoomCode) -> Option<&SetListSong> {
        self.get(code)?.songs.last()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&RoomCode, &StoredEvening)> {
        self.rooms.iter().map(|(code, evening)| (code, evening.as_ref()))
    }

    pub(in crate::shard) fn remove(&mut self, code: &RoomCode) -> Option<Arc<StoredEvening>> {
        let evening = self.rooms.remove(code)?;
        self.bytes -= bytes(&evening);
        Some(evening)
    }

    /// Changes or creates a room's evening. One that is empty afterwards is not stored.
    fn edit(&mut self, code: &RoomCode, edit: impl FnOnce(&mut StoredEvening)) {
        let new = || Arc::new(StoredEvening { room: code.to_string(), ..Default::default() });
        let mut evening = self.remove(code).unwrap_or_else(new);
        edit(Arc::make_mut(&mut evening));
        if bytes(&evening) > 0 || evening.last_song.is_some() {
            self.bytes += bytes(&evening);
            self.rooms.insert(code.clone(), evening);
        }
    }

    /// Drops the oldest set lists and recaps if they exceed the budget. It frees a quarter of the
    /// budget at once, so that it rarely has to look at all rooms.
    fn shrink_to(&mut self, budget: u64) {
        if self.bytes <= budget {
            return;
        }

        let mut oldest: Vec<_> =
            self.iter().map(|(code, evening)| (evening.changed, code.clone())).collect();
        oldest.sort_unstable();

        for (_, code) in oldest {
            if self.bytes <= budget / 4 * 3 {
                return;
            }
            self.edit(&code, |evening| {
                evening.songs = Vec::new();
                evening.recap = None;
                evening.earlier_recap = None;
            });
        }
    }

    /// Erases a person's name. Their requests remain, and are attributed to "someone". The recap of
    /// a closed room is deleted with its last reader.
    pub(super) fn forget(&mut self, user: &User) {
        let person = user.to_string();
        let someone = User::new(None, FORGOTTEN_NAME).to_string();

        for (code, _) in self.clone().iter().filter(|(_, evening)| mentions(evening, &person)) {
            self.edit(code, |evening| {
                evening
                    .recap
                    .take_if(|recap| recap.readers.len() == 1 && recap.readers[0].person == person);

                let mut lists = vec![&mut evening.songs];
                for recap in evening.recap.iter_mut().chain(&mut evening.earlier_recap) {
                    recap.readers.retain(|reader| reader.person != person);
                    lists.push(&mut recap.songs);
                }

                for song in lists.into_iter().flatten().filter(|song| song.by == person) {
                    song.by.clone_from(&someone);
                }
            });
        }
    }

    pub(super) fn to_wire(&self) -> Vec<StoredEvening> {
        self.iter().map(|(_, evening)| evening.clone()).collect()
    }

    pub(super) fn from_wire(wire: &[StoredEvening]) -> Result<Self, Malformed> {
        let mut evenings = Self::default();
        for stored in wire {
            evenings.edit(&RoomCode::parse(&stored.room)?, |evening| evening.clone_from(stored));
        }
        Ok(evenings)
    }
}

/// What an evening counts against the budget.
fn bytes(evening: &StoredEvening) -> u64 {
    let recaps = evening.recap.iter().chain(&evening.earlier_recap).map(|recap| {
        SONG_BYTES * (1 + recap.songs.len() as u64) + READER_BYTES * recap.readers.len() as u64
    });
    SONG_BYTES * evening.songs.len() as u64 + recaps.sum::<u64>()
}

fn mentions(evening: &StoredEvening, person: &str) -> bool {
    let recaps = || evening.recap.iter().chain(&evening.earlier_recap);
    recaps().flat_map(|recap| &recap.songs).chain(&evening.songs).any(|song| song.by == person)
        || recaps().flat_map(|recap| &recap.readers).any(|reader| reader.person == person)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_set_lists_are_evicted_and_their_requests_stay_closed() {
        let mut evenings = Evenings::default();
        let code = RoomCode::from_random;
        for room in 0..5 {
            evenings.edit(&code(room), |evening| {
                evening.changed = room as i64;
                evening.songs.push(Default::default());
                evening.last_song = (room == 0).then(Default::default);
            });
            evenings.shrink_to(4 * SONG_BYTES);
        }

        let songs =
            [0, 1, 2, 4].map(|room| evenings.get(&code(room)).map(|evening| evening.songs.len()));
        assert_eq!(songs, [Some(0), None, Some(1), Some(1)]);
        assert_eq!(Evenings::from_wire(&evenings.to_wire()), Ok(evenings));
    }
}
