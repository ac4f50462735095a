//! Finds and replaces the references to a person in a room. The functions here scan the whole queue
//! unless they say otherwise.

use std::sync::Arc;

use super::Room;
use super::rules::Rules;
use crate::author::Author;
use crate::event::Entry;

impl Room {
    /// Whether the room refers to a person anywhere.
    pub fn mentions(&self, author: &Author) -> bool {
        self.mentions_outside_queue(author) || self.added_by(author).next().is_some()
    }

    /// Like [`Self::mentions`], but ignores the entries of [`Self::added_by`], and so does not scan
    /// the queue.
    pub(crate) fn mentions_outside_queue(&self, author: &Author) -> bool {
        let Rules { banned, votes, had_turn, .. } = &self.rules;
        self.created_by == *author
            || self.member_role(author).is_some()
            || [banned, &votes.voters, had_turn].iter().any(|people| people.contains(author))
            || self.last_action.iter().chain(&self.stopped).any(|action| action.by == *author)
            || self.live().is_some_and(|live| live.by == *author)
            || self.leaving().any(|entry| entry.added_by == *author)
    }

    /// A person's entries in the history and the queue.
    pub fn added_by(&self, author: &Author) -> impl Iterator<Item = Entry> {
        let entries = self.history().chain(self.current()).cloned().chain(self.upcoming.iter());
        entries.filter(move |entry| entry.added_by == *author)
    }

    /// Replaces `was` with `now` wherever the room refers to them.
    pub(super) fn change_author(&mut self, was: &Author, now: &Author) {
        let change = |author: &mut Author| {
            if author == was {
                author.clone_from(now);
            }
        };

        self.change_author_in_rules(was, now);
        change(&mut self.created_by);
        if let Some(owner) = &mut self.rules.owner {
            change(owner);
        }
        if let Some(live) = &mut self.live {
            change(&mut Arc::make_mut(live).by);
        }
        for action in self.last_action.iter_mut().chain(&mut self.stopped) {
            change(&mut action.by);
        }

        let played = self.history.iter_mut().map(|played| &mut played.entry);
        for entry in played.chain(self.timeline.entries_mut()) {
            change(&mut entry.added_by);
        }
        self.upcoming.change_authors(change);
    }

    /// Replaces a person in all lists. A forgotten person is removed from them instead, and their
    /// notes are deleted.
    fn change_author_in_rules(&mut self, was: &Author, now: &Author) {
        let is_forgotten = now.is_forgotten();
        if is_forgotten {
            let own_entries: Vec<Entry> = self.added_by(was).collect();
            for entry in own_entries {
                self.set_note(entry.id, "");
            }
        }

        let Rules { members, banned, votes, had_turn, .. } = &mut self.rules;
        for people in [banned, &mut votes.voters, had_turn] {
            let was_listed = people.remove(was).is_some();
            if was_listed && !is_forgotten {
                people.insert(now.clone());
            }
        }
        if let Some(member) = members.remove(was)
            && !is_forgotten
        {
            members.insert(now.clone(), member);
        }
    }
}
