//! Fair turns: in each *lap* of the queue, every person has one song.
//!
//! A room remembers who has played a song in this lap, and nothing else. A new lap begins when one of them plays another song.
//! So a newcomer joins the lap that is running, and is one song ahead of the others at most.
//!
//! The queue is sorted when an event is folded. A song that ends by itself changes nobody's place, so listeners still know
//! what follows without a message.

use std::collections::BTreeMap;

use imbl::OrdSet;

use super::Room;
use crate::author::Author;
use crate::event::{Entry, EventKind, Repeat};
use crate::ids::EntryId;
use crate::limits::COUNTED_ENTRIES_MAX;
use crate::rules::Switch;
use crate::time::{Flicks, SharedTime};

/// A song that is left before this position costs no turn.
const TURN_FROM: Flicks = Flicks::from_secs(30);

/// Why an entry stands where it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Turn {
    /// Somebody has placed it by hand. It stays there, and costs no turn.
    Pinned,
    /// It comes in the turn of the person who added it.
    InLap {
        /// Whether the person has played in this lap, or plays now.
        had_turn: bool,
        /// How many songs of the person wait before it.
        behind_own: usize,
    },
}

impl Turn {
    /// In which lap the entry comes; 0: in this one.
    pub fn lap(self) -> Option<usize> {
        match self {
            Self::Pinned => None,
            Self::InLap { had_turn, behind_own } => Some(usize::from(had_turn) + behind_own),
        }
    }
}

impl Room {
    /// The turn of each entry that waits at `time`. Empty without fair turns. Automatic songs have none.
    pub fn turns_at(&self, time: SharedTime) -> BTreeMap<EntryId, Turn> {
        let turns = if self.is_fair() { self.played_on(time).turns() } else { Vec::new() };
        let chosen = turns.into_iter().filter(|(entry, _)| !entry.added_by.is_automatic());
        chosen.map(|(entry, turn)| (entry.id, turn)).collect()
    }

    pub(crate) fn is_pinned(&self, entry: EntryId) -> bool {
        self.rules.pinned.contains(&entry)
    }

    /// Who has a song in the lap that runs at `time`, the current one included.
    pub(crate) fn had_turn_at(&self, time: SharedTime) -> OrdSet<Author> {
        if self.is_fair() { self.played_on(time).had_turn_after_current() } else { OrdSet::new() }
    }

    /// A room that repeats keeps its order.
    fn is_fair(&self) -> bool {
        self.settings().is_on(Switch::FairTurns) && self.repeat == Repeat::Off
    }

    fn turns(&self) -> Vec<(Entry, Turn)> {
        let had_turn = self.had_turn_after_current();
        let mut waiting = BTreeMap::<Author, usize>::new();
        let turn = |entry: Entry| {
            if self.rules.pinned.contains(&entry.id) {
                return (entry, Turn::Pinned);
            }
            let own = waiting.entry(entry.added_by.clone()).or_default();
            let turn =
                Turn::InLap { had_turn: had_turn.contains(&entry.added_by), behind_own: *own };
            *own += 1;
            (entry, turn)
        };
        self.upcoming.iter().map(turn).collect()
    }

    fn had_turn_after_current(&self) -> OrdSet<Author> {
        let mut had_turn = self.rules.had_turn.clone();
        if let Some(current) = self.current().filter(|entry| !self.rules.pinned.contains(&entry.id))
        {
            if had_turn.contains(&current.added_by) || had_turn.len() >= COUNTED_ENTRIES_MAX {
                had_turn.clear();
            }
            had_turn.insert(current.added_by.clone());
        }
        had_turn
    }

    /// The current song is left at `at`.
    pub(super) fn count_turn(&mut self, at: SharedTime) {
        let has_ended = || self.timeline.last().end().is_some_and(|end| end <= at);
        if self.is_fair() && (has_ended() || self.at(at).position >= TURN_FROM) {
            self.rules.had_turn = self.had_turn_after_current();
        }
    }

    /// Brings the queue into the fair order, after an event of this kind.
    pub(super) fn take_turns(&mut self, kind: &EventKind) {
        if !self.is_fair() {
            self.rules.had_turn.clear();
            self.rules.pinned.clear();
            return;
        }
        let placed = match *kind {
            EventKind::Enqueued { ref entry, before: Some(_) } => Some(entry.id),
            EventKind::Moved { entry, .. }
            | EventKind::Jumped { entry }
            | EventKind::WentBack { entry } => Some(entry),
            _ => None,
        };
        let pinned = self.rules.pinned.iter().copied().chain(placed);
        self.rules.pinned = pinned.filter(|entry| self.is_queued(*entry)).collect();

        let turns = self.turns();
        let mut free: Vec<_> =
            turns.iter().filter_map(|(entry, turn)| Some((turn.lap()?, entry))).collect();
        if free.is_sorted_by_key(|(lap, _)| *lap) {
            return;
        }
        // The sort is stable: within a lap, whoever stood first stays first.
        free.sort_by_key(|(lap, _)| *lap);
        let mut free = free.into_iter().map(|(_, entry)| entry);
        let sorted =
            turns.iter().filter_map(
                |(entry, turn)| if *turn == Turn::Pinned { Some(entry) } else { free.next() },
            );
        self.reorder(sorted.cloned().collect());
    }
}
