//! The people that a room names. Each function here looks at the whole queue.

use super::Room;
use crate::author::Author;
use crate::event::Entry;

impl Room {
    /// Whether it names a person anywhere.
    pub fn mentions(&self, author: &Author) -> bool {
        self.created_by == *author
            || self.last_action.iter().chain(&self.stopped).any(|action| action.by == *author)
            || self.leaving().any(|entry| entry.added_by == *author)
            || self.added_by(author).next().is_some()
    }

    /// A person's entries in the history and the queue.
    pub fn added_by(&self, author: &Author) -> impl Iterator<Item = Entry> {
        let entries = self.history().chain(self.current()).cloned().chain(self.upcoming.iter());
        entries.filter(move |entry| entry.added_by == *author)
    }

    pub(super) fn change_author(&mut self, was: &Author, now: &Author) {
        let change = |author: &mut Author| {
            if author == was {
                author.clone_from(now);
            }
        };
        change(&mut self.created_by);
        for action in self.last_action.iter_mut().chain(&mut self.stopped) {
            change(&mut action.by);
        }
        let played = self.history.iter_mut().map(|played| &mut played.entry);
        played.chain(self.timeline.entries_mut()).for_each(|entry| change(&mut entry.added_by));
        self.upcoming.change_authors(change);
    }
}
