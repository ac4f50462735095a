//! New tags for an entry that is playing or waiting.

use std::sync::Arc;

use super::Room;
use crate::event::{Entry, Song};

impl Room {
    /// Takes only the tags, so that no event can change the timeline in this way.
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
        self.timeline.entries_mut().filter(|entry| entry.id == new.id).for_each(retag);
        self.upcoming.change(new.id, retag);
    }
}
