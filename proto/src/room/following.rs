//! Computes which songs follow the current one without stepping through them, even if the queue has
//! repeated for months.

use super::queue::Queue;
use crate::event::{Entry, Repeat};
use crate::ids::EntryId;
use crate::time::Flicks;

/// The songs that follow the current one if no further event occurs: the queue, and then its
/// repeated rounds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Following<'a> {
    pub queue: &'a Queue,
    pub current: Option<&'a Entry>,
    pub repeat: Repeat,
    /// The id of the current song's next round, if repeat is on.
    pub round: Option<EntryId>,
    /// The id of the round after that one.
    pub next_entry: u64,
}

impl Following<'_> {
    /// How many of the queue's entries come before the first round.
    pub fn before_first_round(&self) -> usize {
        if self.repeat == Repeat::One { 0 } else { self.queue.len() }
    }

    /// Returns the entry at `index`, where 0 is the one right after the current song.
    pub fn get(&self, index: usize) -> Option<Entry> {
        let queued = self.before_first_round();
        let Some(repetition) = index.checked_sub(queued) else { return self.queue.get(index) };
        // Without repeat, the sequence ends here.
        let first_round = self.round?;

        // Each cycle is the current song, followed by the queue.
        let song = match repetition % (queued + 1) {
            0 => self.current?.clone(),
            index => self.queue.get(index - 1)?,
        };
        let id = match (repetition as u64).checked_sub(1) {
            None => first_round,
            Some(later) => EntryId(self.next_entry.saturating_add(later)),
        };
        Some(Entry { id, ..song })
    }

    /// Returns the index of an entry, or `None` if it will not start without a further event.
    pub fn index_of(&self, id: EntryId) -> Option<usize> {
        if self.repeat != Repeat::One
            && let Some(index) = self.queue.index_of(id)
        {
            return Some(index);
        }
        self.before_first_round().checked_add(self.rounds_before(id)?)
    }

    /// How many rounds come before the one with this id, or `None` if no future round has it.
    fn rounds_before(&self, id: EntryId) -> Option<usize> {
        if self.round? == id {
            return Some(0);
        }
        let later = usize::try_from(id.0.checked_sub(self.next_entry)?).ok()?;
        later.checked_add(1)
    }

    /// Returns the index and start offset of the entry that plays `offset` after the first one
    /// started. Past the end, it returns the number of entries in the queue and their total
    /// duration.
    pub fn locate(&self, offset: Flicks) -> (usize, Flicks) {
        let queued = self.before_first_round();
        let queue_length = if queued == 0 { Flicks::ZERO } else { self.queue.length() };
        let is_in_rounds = self.round.is_some() && offset >= queue_length;
        let current_length = match self.current {
            Some(current) if is_in_rounds => current.length(),
            _ => return self.queue.locate(offset),
        };

        // Each cycle is the current song, followed by the queue.
        let cycle_length = current_length + queue_length;
        let past_queue = (offset - queue_length).0;
        let cycles = past_queue / cycle_length.0;
        let cycle_index = queued + cycles as usize * (queued + 1);
        let cycle_start = queue_length + Flicks(cycles * cycle_length.0);

        let within_cycle = Flicks(past_queue % cycle_length.0);
        if within_cycle < current_length {
            return (cycle_index, cycle_start);
        }
        let (index, start) = self.queue.locate(within_cycle - current_length);
        (cycle_index + 1 + index, cycle_start + (current_length + start))
    }
}
