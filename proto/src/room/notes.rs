//! Short notes on songs, written by the person who added them. A note lasts while its entry is in
//! the queue.

use super::Room;
use crate::denial::Denial;
use crate::event::EventKind;
use crate::ids::EntryId;
use crate::limits::NOTES_MAX;

impl Room {
    /// The note on an entry of the queue.
    pub fn note(&self, entry: EntryId) -> Option<&str> {
        self.rules.notes.get(&entry).map(AsRef::as_ref)
    }

    pub(super) fn validate_note(
        &self,
        entry: EntryId,
        text: &str,
    ) -> Result<Option<EventKind>, Denial> {
        match self.note(entry) {
            before if before.unwrap_or_default() == text => Ok(None),
            None if self.rules.notes.len() >= NOTES_MAX => {
                Err(Denial::Full("notes in a queue", NOTES_MAX))
            }
            _ => Ok(Some(EventKind::Noted { entry, text: text.to_owned() })),
        }
    }

    pub(super) fn set_note(&mut self, entry: EntryId, text: &str) {
        match text {
            "" => self.rules.notes.remove(&entry),
            _ => self.rules.notes.insert(entry, text.into()),
        };
    }

    pub(super) fn drop_past_notes(&mut self) {
        let past = self.rules.notes.keys().copied().filter(|entry| !self.is_queued(*entry));
        for entry in past.collect::<Vec<_>>() {
            self.rules.notes.remove(&entry);
        }
    }
}
