//! A view of the queue at an instant, computed without advancing the room.
//!
//! Commands are validated against this view. A rejected command leaves the room unchanged, so
//! validation must be cheaper than advancing the room. Otherwise, a stream of invalid commands
//! would make every node repeat that work for each of them.

use super::following::Following;
use super::{Played, Room};
use crate::author::Author;
use crate::event::{Entry, Repeat};
use crate::ids::EntryId;
use crate::time::SharedTime;

/// The queue at an instant by which all events have taken effect.
pub(super) struct QueueView<'a> {
    pub room: &'a Room,
    following: Following<'a>,
    /// How many songs have played to their end since the last event.
    ended: usize,
    pub current: Option<Entry>,
}

impl Room {
    /// Returns the queue at `time`, or at the time when the last event takes effect if that is
    /// later.
    pub(super) fn view(&self, time: SharedTime) -> QueueView<'_> {
        let following = self.following();
        let ended = self.spans(time.max(self.timeline.last().from)).begun();
        let current = match ended.checked_sub(1) {
            None => self.current().cloned(),
            Some(index) => following.get(index),
        };
        QueueView { room: self, following, ended, current }
    }

    /// How many songs play to their end between the last event and `time`.
    pub(crate) fn ended_by(&self, time: SharedTime) -> usize {
        self.view(time).ended
    }

    /// The id that an entry would get if it were added at `time`.
    pub(crate) fn next_entry_at(&self, time: SharedTime) -> EntryId {
        self.view(time).next_entry()
    }
}

impl QueueView<'_> {
    pub fn current_id(&self) -> Option<EntryId> {
        self.current.as_ref().map(|entry| entry.id)
    }

    /// The number of upcoming entries.
    pub fn waiting(&self) -> usize {
        let upcoming = self.room.upcoming.len();
        match self.room.repeat {
            Repeat::Off => upcoming.saturating_sub(self.ended),
            // Each song that ended has its next round in the queue, or is still current.
            Repeat::All | Repeat::One => upcoming,
        }
    }

    /// How many entries there are, the current one included.
    pub fn entries(&self) -> usize {
        if self.current.is_some() { self.waiting() + 1 } else { self.waiting() }
    }

    /// The entry that comes next.
    pub fn first(&self) -> Option<Entry> {
        if self.waiting() == 0 {
            return None;
        }
        match self.room.repeat {
            Repeat::One => self.room.upcoming.get(0),
            Repeat::Off | Repeat::All => self.following.get(self.ended),
        }
    }

    /// The entry that starts when the current one ends. It may be that one's next round.
    pub fn successor(&self) -> Option<Entry> {
        self.following.get(self.ended)
    }

    /// The index of an entry among the upcoming ones.
    pub fn index_of(&self, id: EntryId) -> Option<usize> {
        let index = match self.room.repeat {
            Repeat::One => self.room.upcoming.index_of(id)?,
            Repeat::Off | Repeat::All => self.following.index_of(id)?.checked_sub(self.ended)?,
        };
        (index < self.waiting()).then_some(index)
    }

    /// All upcoming entries. This is only valid while repeat is off.
    pub fn upcoming(&self) -> impl Iterator<Item = Entry> {
        self.room.upcoming.iter().skip(self.ended)
    }

    /// Counts a person's upcoming entries. This scans the whole queue.
    pub fn waiting_of(&self, person: &Author) -> usize {
        let is_own = |entry: &Entry| entry.added_by == *person;
        if self.room.repeat == Repeat::Off {
            return self.upcoming().filter(is_own).count();
        }

        // With repeat on, the set of songs stays the same, and one of them is current.
        let all = self.room.current().cloned().into_iter().chain(self.room.upcoming.iter());
        let own_count = all.filter(is_own).count();
        if self.current.as_ref().is_some_and(is_own) { own_count - 1 } else { own_count }
    }

    /// The id that an entry would get if it were added at the view's instant.
    pub fn next_entry(&self) -> EntryId {
        let rounds = if self.room.repeat == Repeat::Off { 0 } else { self.ended as u64 };
        EntryId(self.room.next_entry.saturating_add(rounds))
    }

    /// The song that was played last, and whether it is queued again.
    pub fn last_played(&self) -> Option<(Entry, bool)> {
        let room = self.room;
        // With `Repeat::One`, finished rounds do not enter the history.
        if self.ended == 0 || room.repeat == Repeat::One {
            let Played { entry, next_round } = room.history.back()?;
            return Some((entry.clone(), next_round.is_some_and(|id| room.is_queued(id))));
        }

        // The first song to end was the room's current one, and the following songs come after it.
        let played = match self.ended.checked_sub(2) {
            None => room.current().cloned(),
            Some(index) => self.following.get(index),
        };
        Some((played?, room.repeat == Repeat::All))
    }
}
