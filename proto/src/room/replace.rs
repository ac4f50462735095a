//! Gives the entries of a provisional track their song's copy.

use std::sync::Arc;

use super::{Room, Turnover};
use crate::event::{Entry, Replacement, Song};
use crate::time::SharedTime;

impl Room {
    /// The room must have advanced to `at`. A current entry that is past the end of the copy keeps
    /// its provisional track.
    pub(super) fn replace_track(
        &mut self,
        replacement: Replacement,
        at: SharedTime,
        turnover: &mut Turnover,
    ) {
        let is_provisional = |entry: &Entry| entry.track == replacement.provisional;
        let current = self.current().filter(|entry| is_provisional(entry)).cloned();
        let current =
            current.filter(|entry| self.timeline.last_fits(&replacement.applied_to(entry), at));

        let mut replace = |entry: &mut Entry| {
            let new = replacement.applied_to(entry);
            turnover.dropped.push(entry.usage());
            turnover.added.push(new.usage());
            self.timeline.replace_entry(&new);
            *entry = new;
        };

        if let Some(mut current) = current {
            replace(&mut current);
        }
        for played in self.history.iter_mut().filter(|played| is_provisional(&played.entry)) {
            replace(&mut played.entry);
        }
        let waiting: Vec<Entry> = self.upcoming.iter().filter(is_provisional).collect();
        for entry in waiting {
            self.upcoming.change(entry.id, &mut replace);
        }
    }
}

impl Replacement {
    /// The entry keeps its estimated gain, so that the volume does not change in mid-song.
    fn applied_to(self, entry: &Entry) -> Entry {
        let Self { track, frames, sample_rate, .. } = self;
        let song = Song { track, frames, sample_rate, titled: true, ..Song::clone(&entry.song) };
        Entry { song: Arc::new(song), ..entry.clone() }
    }
}
