//! Fair turns: in each *lap* of the queue, every person has one song.
//!
//! The room stores only who has played a song in this lap. A new lap begins when one of them plays
//! another song. So a newcomer joins the current lap, and is at most one song ahead of the others.
//!
//! The queue is sorted when an event is applied. The end of a song never changes the order, so
//! listeners still know what follows without a message.

use std::collections::BTreeMap;

use imbl::OrdSet;

use super::Room;
use crate::author::Author;
use crate::event::{Entry, EventKind, Repeat};
use crate::ids::EntryId;
use crate::limits::COUNTED_ENTRIES_MAX;
use crate::rules::Switch;
use crate::time::{Flicks, SharedTime};

/// A song that is cut short before this position does not use up a turn.
const TURN_FROM: Flicks = Flicks::from_secs(30);

/// The reason for an entry's position in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Turn {
    /// Somebody has placed the entry manually. It stays there, and does not use up a turn.
    Pinned,
    /// The entry plays in the turn of the person who added it.
    InLap {
        /// Whether the person has played in this lap, or plays now.
        had_turn: bool,
        /// How many of the person's songs are queued before it.
        behind_own: usize,
    },
}

impl Turn {
    /// The lap in which the entry plays, where 0 is the current lap. `None` for a pinned entry.
    pub fn lap(self) -> Option<usize> {
        match self {
            Self::Pinned => None,
            Self::InLap { had_turn: false, behind_own } => Some(behind_own),
            Self::InLap { had_turn: true, behind_own } => Some(behind_own + 1),
        }
    }
}

impl Room {
    /// Returns the turn of each entry that is upcoming at `time`. The map is empty without fair
    /// turns, and omits automatically added songs.
    pub fn turns_at(&self, time: SharedTime) -> BTreeMap<EntryId, Turn> {
        if !self.is_fair() {
            return BTreeMap::new();
        }
        let turns = self.advanced_to(time).turns();
        let chosen = turns.into_iter().filter(|(entry, _)| !entry.added_by.is_automatic());
        chosen.map(|(entry, turn)| (entry.id, turn)).collect()
    }

    pub(crate) fn is_pinned(&self, entry: EntryId) -> bool {
        self.rules.pinned.contains(&entry)
    }

    /// Who has had a turn in the lap that is current at `time`, counting the current song.
    pub(crate) fn had_turn_at(&self, time: SharedTime) -> OrdSet<Author> {
        if self.is_fair() { self.advanced_to(time).had_turn_after_current() } else { OrdSet::new() }
    }

    /// Whether fair turns apply. They do not while repeat is on, so that the queue keeps its order.
    fn is_fair(&self) -> bool {
        self.settings().is_on(Switch::FairTurns) && self.repeat == Repeat::Off
    }

    /// Returns the upcoming entries in order, each with its turn.
    fn turns(&self) -> Vec<(Entry, Turn)> {
        let had_turn = self.had_turn_after_current();
        let mut counts_by_author = BTreeMap::<Author, usize>::new();

        let mut turns = Vec::new();
        for entry in self.upcoming.iter() {
            if self.is_pinned(entry.id) {
                turns.push((entry, Turn::Pinned));
                continue;
            }
            let own_count = counts_by_author.entry(entry.added_by.clone()).or_default();
            let turn = Turn::InLap {
                had_turn: had_turn.contains(&entry.added_by),
                behind_own: *own_count,
            };
            *own_count += 1;
            turns.push((entry, turn));
        }
        turns
    }

    /// Who has had a turn in this lap once the current song counts as one.
    fn had_turn_after_current(&self) -> OrdSet<Author> {
        let mut had_turn = self.rules.had_turn.clone();
        if let Some(current) = self.current()
            && !self.is_pinned(current.id)
        {
            let begins_lap =
                had_turn.contains(&current.added_by) || had_turn.len() >= COUNTED_ENTRIES_MAX;
            if begins_lap {
                had_turn.clear();
            }
            had_turn.insert(current.added_by.clone());
        }
        had_turn
    }

    /// Counts the current song, which stops at `at`, as a turn if it has ended or has played long
    /// enough.
    pub(super) fn count_turn(&mut self, at: SharedTime) {
        let has_ended = || self.timeline.end().is_some_and(|end| end <= at);
        if self.is_fair() && (has_ended() || self.at(at).position >= TURN_FROM) {
            self.rules.had_turn = self.had_turn_after_current();
        }
    }

    /// Sorts the queue into the fair order after an event of this kind.
    pub(super) fn take_turns(&mut self, kind: &EventKind) {
        if !self.is_fair() {
            self.rules.had_turn.clear();
            self.rules.pinned.clear();
            return;
        }

        self.update_pins(kind);
        self.sort_by_lap();
    }

    /// Pins the entry that an event has placed manually, and unpins those that have left the queue.
    fn update_pins(&mut self, kind: &EventKind) {
        let placed = match *kind {
            EventKind::Enqueued { ref entry, before: Some(_) } => Some(entry.id),
            EventKind::Moved { entry, .. }
            | EventKind::Jumped { entry }
            | EventKind::WentBack { entry } => Some(entry),
            _ => None,
        };
        let pinned = self.rules.pinned.iter().copied().chain(placed);
        self.rules.pinned = pinned.filter(|entry| self.is_queued(*entry)).collect();
    }

    /// Sorts the entries that are not pinned by their laps. Pinned entries keep their indexes.
    fn sort_by_lap(&mut self) {
        let turns = self.turns();
        let mut unpinned: Vec<_> =
            turns.iter().filter_map(|(entry, turn)| Some((turn.lap()?, entry))).collect();
        if unpinned.is_sorted_by_key(|(lap, _)| *lap) {
            return;
        }
        // The sort is stable, so entries keep their order within a lap.
        unpinned.sort_by_key(|(lap, _)| *lap);

        let mut unpinned = unpinned.into_iter().map(|(_, entry)| entry);
        let mut sorted: Vec<Entry> = Vec::with_capacity(turns.len());
        for (entry, turn) in &turns {
            let next = if *turn == Turn::Pinned { Some(entry) } else { unpinned.next() };
            sorted.extend(next.cloned());
        }
        self.reorder(sorted);
    }
}
