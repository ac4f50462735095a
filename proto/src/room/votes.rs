//! Votes to skip the current song. They are reset when another entry becomes current.

use imbl::OrdSet;

use super::Room;
use crate::author::Author;
use crate::event::EventKind;
use crate::ids::EntryId;
use crate::rules::votes_needed;

/// The votes to skip one entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Votes {
    /// Who has voted.
    pub voters: OrdSet<Author>,
    /// How many votes were needed when the last one was cast, or 0 if none was.
    pub needed: u32,
}

impl Room {
    /// Returns the votes to skip an entry. Only the current entry has any, or the live sound in its
    /// place.
    pub fn votes(&self, entry: EntryId) -> Votes {
        if self.skippable_id() == Some(entry) { self.rules.votes.clone() } else { Votes::default() }
    }

    /// Validates a vote. A person's second vote is not counted, but it causes the skip if the
    /// existing votes are now enough.
    pub(super) fn validate_vote(
        &self,
        entry: EntryId,
        by: &Author,
        present: u32,
    ) -> Option<EventKind> {
        let before = self.votes(entry);
        let is_new = !before.voters.contains(by);
        let mut votes = before.voters.len() as u32;
        if is_new {
            votes += 1;
        }

        let needed = match present {
            // A new leader does not know yet who is present. One vote must not skip the song of a
            // full room because of that.
            0 => before.needed.max(votes + 1).min(votes_needed(u32::MAX)),
            // If two people are present, both must vote.
            2 => 2,
            _ => votes_needed(present),
        };
        (is_new || votes >= needed).then_some(EventKind::Voted { entry, votes, needed })
    }

    pub(super) fn withdraw_vote(&mut self, entry: EntryId, by: &Author) {
        if self.skippable_id() == Some(entry) {
            self.rules.votes.voters.remove(by);
        }
    }

    pub(super) fn add_vote(&mut self, entry: EntryId, by: &Author, needed: u32) {
        if self.skippable_id() == Some(entry) {
            self.rules.votes.voters.insert(by.clone());
            self.rules.votes.needed = needed;
        }
    }
}
