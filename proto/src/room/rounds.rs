//! What a room plays again ([`Repeat`]).
//!
//! A song that comes again is an entry of its own, which is called the next *round* of the one that was played. It has an id
//! of its own, which is fixed as soon as the song before it is current. All this follows from the room's events and the
//! lengths of its songs. So nobody sends a message when a song comes again, and everybody knows in time what follows.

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
    /// What follows the current song if nothing happens.
    pub(super) fn following(&self) -> Following<'_> {
        Following {
            queue: &self.upcoming,
            current: self.current(),
            repeat: self.repeat,
            round: self.round,
            next_entry: self.next_entry,
        }
    }

    /// The room as it is at `time` if nothing happens before.
    pub(super) fn played_on(&self, time: SharedTime) -> Cow<'_, Self> {
        // No clock comes further.
        let time = time.min(SharedTime(INSTANT_MAX));
        if self.timeline.last().end().is_none_or(|end| end > time) {
            return Cow::Borrowed(self);
        }
        let mut room = self.clone();
        room.play_on(time, &mut Turnover::default());
        Cow::Owned(room)
    }

    /// Gives the next round of the current song its id, if it is to have one.
    pub(super) fn name_round(&mut self) {
        self.round = None;
        if self.repeat != Repeat::Off && self.current().is_some() {
            self.round = Some(EntryId(self.next_entry));
            self.next_entry = self.next_entry.saturating_add(1);
        }
    }

    /// Sets what is played again from now on.
    pub(super) fn set_repeat(&mut self, repeat: Repeat) {
        let before = std::mem::replace(&mut self.repeat, repeat);
        // Between the two ways to repeat, the next round stays who it is.
        if before == Repeat::Off || repeat == Repeat::Off {
            self.name_round();
        }
    }

    /// The current song ended at `at`, and begins anew as an entry of its own. It is no history yet.
    pub(super) fn begin_again(&mut self, id: EntryId, at: SharedTime) {
        let Some(current) = self.current().cloned() else { return };
        // If the history has an earlier round of it, that one is followed by this one now.
        let before = self.history.iter_mut().find(|played| played.again == Some(current.id));
        before.into_iter().for_each(|played| played.again = Some(id));
        self.continue_with(at, Some(Entry { id, ..current }));
    }

    /// The current song goes to the history. If the room repeats all songs, its next round is queued, at the gain that it had:
    /// songs keep theirs from round to round, since nobody could say in time that one changes.
    pub(super) fn retire_current(&mut self, turnover: &mut Turnover) {
        let Some(entry) = self.current().cloned() else { return };
        // Of all rounds of one entry, the history has the last.
        let before = self.history.iter().position(|played| played.again == Some(entry.id));
        turnover.gone.extend(
            before.and_then(|index| self.history.remove(index)).map(|played| played.entry.usage()),
        );
        let again = self.round.filter(|_| self.repeat == Repeat::All);
        if let Some(id) = again {
            self.upcoming.insert(Entry { id, ..entry.clone() }, None);
            turnover.came.push(entry.usage());
        }
        self.history.push_back(Played { entry, again });
        if self.history.len() > limits::HISTORY_ENTRIES_MAX {
            let forgotten = self.history.pop_front();
            turnover.gone.extend(forgotten.map(|played| played.entry.usage()));
        }
    }

    /// The last played song leaves the history, and with it its next round: a song that is played again is not queued besides.
    pub(super) fn take_back(&mut self, turnover: &mut Turnover) -> Option<Entry> {
        let Played { entry, again } = self.history.pop_back()?;
        if let Some((at, round)) = again.and_then(|round| self.upcoming.remove(round)) {
            turnover.gone.push(round.usage());
            self.level_around(at);
        }
        match self.current().cloned() {
            Some(current) if again == Some(current.id) => turnover.gone.push(current.usage()),
            Some(current) => self.upcoming.push_front(current),
            None => {}
        }
        Some(entry)
    }

    /// While a room plays on to `time`: lets whole rounds pass at once, save for the last ones. What is remembered of these is
    /// the same as if each song had been played on by itself. `first` is the first id that was given since the room plays on,
    /// and `ended` says how many songs have ended since.
    pub(super) fn pass_rounds(&mut self, first: u64, ended: u64, time: SharedTime) {
        if self.repeat == Repeat::Off {
            return;
        }
        let once = self.following().once();
        let songs = once as u64 + 1;
        // After two rounds and a song, all that is queued, and all rounds that are remembered, came about since.
        if ended <= 2 * songs {
            return;
        }
        let Piece { from, entry: Some(current), position, playing } = self.timeline.last().clone()
        else {
            return;
        };
        let others = if once == 0 { Flicks::ZERO } else { self.upcoming.length() };
        let length = current.length() + others;
        let kept = (limits::PIECES_MAX as u64 / songs + 1) as i64;
        let passed = time.since(from).0 / length.0 - kept;
        if passed <= 0 {
            return;
        }
        let ids = passed as u64 * songs;
        let later = |id: EntryId| if id.0 < first { id } else { EntryId(id.0.saturating_add(ids)) };
        let again = |entry: Entry| Entry { id: later(entry.id), ..entry };
        if once > 0 {
            self.upcoming = self.upcoming.iter().map(again).collect();
        }
        for played in &mut self.history {
            played.entry.id = later(played.entry.id);
            played.again = played.again.map(later);
        }
        self.round = self.round.map(later);
        self.next_entry = self.next_entry.saturating_add(ids);
        let from = from + Flicks(passed * length.0);
        self.timeline.push(Piece { from, entry: Some(again(current)), position, playing });
    }
}
