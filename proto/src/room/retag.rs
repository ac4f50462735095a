//! Updates the tags of an entry that is playing or waiting.

use std::sync::Arc;

use super::Room;
use crate::event::{Entry, Song};

impl Room {
    /// Copies the tags of `new` to the entry with its id. Nothing else is copied, so that no event
    /// can change the timeline in this way.
    pub(super) fn retag(&mut self, new: &Entry) {
        let retag = |entry: &mut Entry| {
            entry.song = Arc::new(Song {
                title: new.title.clone(),
                artist: new.artist.clone(),
                album: new.album.clone(),
                album_artist: new.album_artist.clone(),
                titled: true,
                ..Song::clone(&entry.song)
            });
        };

        for entry in self.timeline.entries_mut().filter(|entry| entry.id == new.id) {
            retag(entry);
        }
        self.upcoming.change(new.id, retag);
    }
}
