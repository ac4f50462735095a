//! Keeps a room from repeating an announcement. Listeners repeat entries by themselves, and treat
//! an announcement like any song.

use super::Update;
use crate::author::Author;
use crate::event::{Entry, EventKind, Repeat};
use crate::room::Room;

impl Update<'_> {
    /// Drops the announcements of a room that repeats one song, which would otherwise play one
    /// forever.
    pub(super) fn drop_endless_announcements(&mut self) {
        if self.room().repeat() == Repeat::One {
            self.order.requests.retain(|row| !row.by.is_announcement());
            self.order.current.take_if(|row| row.by.is_announcement());
        }
    }

    /// Removes an announcement that is playing although its row has ended. That happens in a room
    /// that repeats and has nothing else to play.
    pub(super) fn end_repeated_announcement(&mut self) {
        if self.order.current.is_some() {
            return;
        }
        while let Some(heard) = self.room().at(self.at()).entry
            && heard.added_by.is_announcement()
        {
            self.append(EventKind::Removed { entry: heard.id }, &Author::upkeep());
        }
    }
}

/// Whether [`Update::drop_endless_announcements`] has dropped the row of this entry.
pub(in crate::shard) fn is_dropped_announcement(room: &Room, heard: &Entry) -> bool {
    room.repeat() == Repeat::One && heard.added_by.is_announcement()
}
