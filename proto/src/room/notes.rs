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

    /// Sets the note on an entry. An empty text removes it.
    pub(super) fn set_note(&mut self, entry: EntryId, text: &str) {
        if text.is_empty() {
            self.rules.notes.remove(&entry);
        } else {
            self.rules.notes.insert(entry, text.into());
        }
    }

    pub(crate) fn has_note(&self, text: &str) -> bool {
        self.rules.notes.values().any(|note| **note == *text)
    }

    /// Drops the notes of entries that have left the queue.
    pub(super) fn drop_past_notes(&mut self) {
        let noted = self.rules.notes.keys().copied();
        let past: Vec<EntryId> = noted.filter(|entry| !self.is_queued(*entry)).collect();
        for entry in past {
            self.rules.notes.remove(&entry);
        }
    }
}
