//! Gain levelling. Adjacent songs from one album play at the same gain, which preserves their
//! relative loudness as mastered.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use super::Room;
use crate::event::Song;
use crate::ids::EntryId;
use crate::loudness::Gain;
use crate::time::SharedTime;

impl Room {
    /// Levels the album runs at and next to index `at`, after an entry was inserted or removed
    /// there. Entries that have started playing keep their gain, and the current song's gain counts
    /// for the run that follows it.
    pub(super) fn level_around(&mut self, at: usize) {
        let begun: BTreeSet<EntryId> =
            if self.upcoming.has_returned() { self.begun().collect() } else { BTreeSet::new() };
        let current = self.timeline.last().entry.clone();
        let mut levelled = 0..0;
        for at in at.saturating_sub(1)..=at + 1 {
            if !levelled.contains(&at) {
                levelled = self.upcoming.level(at, current.as_ref(), &begun);
            }
        }
    }

    /// The gain of the waiting songs that continue the current song's album at `time`, if `song`
    /// would join them behind one of them.
    pub(crate) fn gain_of_playing_run(
        &self,
        song: &Song,
        before: Option<EntryId>,
        time: SharedTime,
    ) -> Option<Gain> {
        let album = song.from_album()?;
        let room = self.advanced_to(time);
        let index = before.and_then(|id| room.upcoming.index_of(id)).unwrap_or(room.upcoming.len());
        let previous = room.upcoming.get(index.checked_sub(1)?)?;
        let is_playing = room.current()?.from_album() == Some(album);
        (is_playing && index <= room.upcoming.album_prefix_len(album)).then_some(previous.gain)
    }

    /// Returns the entries that are on the timeline.
    pub(super) fn begun(&self) -> impl Iterator<Item = EntryId> {
        self.timeline.pieces().filter_map(|piece| piece.entry.as_ref()).map(|entry| entry.id)
    }
}
