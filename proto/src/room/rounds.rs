//! Repeated songs ([`Repeat`]).
//!
//! Each repetition of a song is a new entry, called the next *round* of the entry that was played.
//! Its id is reserved as soon as the previous round becomes current. Rounds follow
//! deterministically from the room's events and the lengths of its songs, so a repetition needs no
//! message, and every listener knows in advance what comes next.

use std::borrow::Cow;

use super::following::Following;
use super::timeline::Piece;
use super::{Played, Room, Turnover};
use crate::convert::INSTANT_MAX;
use crate::event::{Entry, Repeat};
use crate::ids::EntryId;
use crate::limits;
use crate::time::{Flicks, SharedTime};

impl Room {
    /// Returns the songs that follow the current one if no further event occurs.
    pub(super) fn following(&self) -> Following<'_> {
        Following {
            queue: &self.upcoming,
            current: self.current(),
            repeat: self.repeat,
            round: self.round,
            next_entry: self.next_entry,
        }
    }

    /// Returns the room as it will be at `time` if no event occurs before then.
    pub(super) fn advanced_to(&self, time: SharedTime) -> Cow<'_, Self> {
        // No valid clock reading is later than this.
        let time = time.min(SharedTime(INSTANT_MAX));
        if self.timeline.end().is_none_or(|end| end > time) {
            return Cow::Borrowed(self);
        }

        let mut room = self.clone();
        room.advance_to(time, &mut Turnover::default());
        Cow::Owned(room)
    }

    /// Reserves an id for the next round of the current song if repeat is on.
    pub(super) fn reserve_round_id(&mut self) {
        self.round = None;
        if self.repeat != Repeat::Off && self.current().is_some() {
            self.round = Some(EntryId(self.next_entry));
            self.next_entry = self.next_entry.saturating_add(1);
        }
    }

    /// Sets the repeat mode.
    pub(super) fn set_repeat(&mut self, repeat: Repeat) {
        let before = std::mem::replace(&mut self.repeat, repeat);
        // A switch between `All` and `One` keeps the id of the next round.
        if before == Repeat::Off || repeat == Repeat::Off {
            self.reserve_round_id();
        }
    }

    /// Restarts the current song, which ended at `at`, as the new entry `id`. The finished round
    /// does not enter the history.
    pub(super) fn restart_current(&mut self, id: EntryId, at: SharedTime) {
        let Some(current) = self.current().cloned() else { return };
        // If the history has an earlier round of this song, link it to the new entry.
        let earlier = self.history.iter_mut().find(|played| played.next_round == Some(current.id));
        if let Some(earlier) = earlier {
            earlier.next_round = Some(id);
        }
        self.continue_with(at, Some(Entry { id, ..current }));
    }

    /// Moves the current song to the history. With `Repeat::All`, its next round is queued with the
    /// same gain, because listeners could not be told of a new gain in time.
    pub(super) fn retire_current(&mut self, turnover: &mut Turnover) {
        let Some(entry) = self.current().cloned() else { return };

        // The history keeps only the last round of an entry.
        let earlier = self.history.iter().position(|played| played.next_round == Some(entry.id));
        if let Some(index) = earlier
            && let Some(removed) = self.history.remove(index)
        {
            turnover.dropped.push(removed.entry.usage());
        }

        let next_round = if self.repeat == Repeat::All { self.round } else { None };
        if let Some(id) = next_round {
            self.upcoming.push(Entry { id, ..entry.clone() });
            turnover.added.push(entry.usage());
        }

        self.history.push_back(Played { entry, next_round });
        if self.history.len() > limits::HISTORY_ENTRIES_MAX
            && let Some(oldest) = self.history.pop_front()
        {
            turnover.dropped.push(oldest.entry.usage());
        }
    }

    /// Takes the last played song out of the history, and makes way for it by moving the current
    /// song back to the queue. The played song's next round is dropped, so that the song is not
    /// queued twice.
    pub(super) fn take_back(&mut self, turnover: &mut Turnover) -> Option<Entry> {
        let Played { entry, next_round } = self.history.pop_back()?;
        if let Some(id) = next_round
            && let Some((index, round)) = self.upcoming.remove(id)
        {
            turnover.dropped.push(round.usage());
            self.level_around(index);
        }

        match self.current().cloned() {
            Some(current) if next_round == Some(current.id) => {
                turnover.dropped.push(current.usage())
            }
            Some(current) => self.upcoming.push_front(current),
            None => {}
        }
        Some(entry)
    }

    /// Skips whole rounds in one step while the room advances to `time`. The last rounds are left
    /// to be played song by song, so the resulting state is the same as without this shortcut.
    /// `first_new_id` is the first id issued during this advance, and `ended` is the number of
    /// songs that have ended during it.
    pub(super) fn skip_rounds(&mut self, first_new_id: u64, ended: u64, time: SharedTime) {
        if self.repeat == Repeat::Off {
            return;
        }
        let queued = self.following().before_first_round();
        let songs_per_round = queued as u64 + 1;
        // After two rounds and one song, all queued entries and all rounds in the history were
        // created during this advance.
        if ended <= 2 * songs_per_round {
            return;
        }
        let Piece { from, entry: Some(current), position, playing, .. } =
            self.timeline.last().clone()
        else {
            return;
        };

        // Enough rounds are left over to fill the timeline with pieces.
        let queue_length = if queued == 0 { Flicks::ZERO } else { self.upcoming.length() };
        let round_length = current.length() + queue_length;
        let kept_rounds = (limits::PIECES_MAX as u64 / songs_per_round + 1) as i64;
        let skipped_rounds = time.since(from).0 / round_length.0 - kept_rounds;
        if skipped_rounds <= 0 {
            return;
        }

        // The skipped rounds would have used up ids, so all ids of this advance move up by that
        // many.
        let skipped_ids = skipped_rounds as u64 * songs_per_round;
        let shift_id = |id: EntryId| {
            if id.0 < first_new_id { id } else { EntryId(id.0.saturating_add(skipped_ids)) }
        };
        let shift_entry = |entry: Entry| Entry { id: shift_id(entry.id), ..entry };
        if queued > 0 {
            self.upcoming = self.upcoming.iter().map(shift_entry).collect();
        }
        for played in &mut self.history {
            played.entry.id = shift_id(played.entry.id);
            played.next_round = played.next_round.map(shift_id);
        }
        self.round = self.round.map(shift_id);
        self.next_entry = self.next_entry.saturating_add(skipped_ids);

        let from = from + Flicks(skipped_rounds * round_length.0);
        let entry = Some(shift_entry(current));
        self.timeline.push(Piece::new(from, entry, position, playing));
    }
}
