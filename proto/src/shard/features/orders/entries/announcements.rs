//! Keeps a room from repeating an announcement. Listeners repeat entries by themselves, and take it
//! for a song.

use super::Update;
use crate::author::Author;
use crate::event::{EventKind, Repeat};

impl Update<'_> {
    /// A room that repeats one song would stay with an announcement for good.
    pub(super) fn drop_endless_announcements(&mut self) {
        if self.room().repeat() == Repeat::One {
            self.order.requests.retain(|row| !row.by.is_announcement());
            self.order.current.take_if(|row| row.by.is_announcement());
        }
    }

    /// With nothing else to play, a room that repeats begins an announcement again after its row
    /// has ended.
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
