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
    pub fn once(&self) -> usize {
        if self.repeat == Repeat::One { 0 } else { self.queue.len() }
    }

    /// Returns the entry at `index`, where 0 is the one right after the current song.
    pub fn get(&self, index: usize) -> Option<Entry> {
        let once = self.once();
        let Some(rounds) = index.checked_sub(once) else { return self.queue.get(index) };
        // Without repeat, the sequence ends here.
        let next = self.round?;
        let song = match rounds % (once + 1) {
            0 => self.current?.clone(),
            index => self.queue.get(index - 1)?,
        };
        let id = match (rounds as u64).checked_sub(1) {
            None => next,
            Some(later) => EntryId(self.next_entry.saturating_add(later)),
        };
        Some(Entry { id, ..song })
    }

    /// Returns the index of an entry, or `None` if it will not start without a further event.
    pub fn index_of(&self, id: EntryId) -> Option<usize> {
        let queued = self.queue.index_of(id).filter(|_| self.repeat != Repeat::One);
        queued.or_else(|| self.once().checked_add(self.rounds_before(id)?))
    }

    fn rounds_before(&self, id: EntryId) -> Option<usize> {
        if self.round? == id {
            return Some(0);
        }
        usize::try_from(id.0.checked_sub(self.next_entry)?).ok()?.checked_add(1)
    }

    /// Returns the index and start offset of the entry that plays `offset` after the first one
    /// started. Past the end, it returns the number of entries in the queue and their total
    /// duration.
    pub fn sounding(&self, offset: Flicks) -> (usize, Flicks) {
        let once = self.once();
        let queue_length = if once == 0 { Flicks::ZERO } else { self.queue.length() };
        let Some(current) = self.current.filter(|_| self.round.is_some() && offset >= queue_length)
        else {
            return self.queue.sounding(offset);
        };
        let first = current.length();
        let round = current.length() + queue_length;
        let beyond = (offset - queue_length).0;
        let rounds = beyond / round.0;
        let rest = Flicks(beyond % round.0);
        let (index, begin) = match rest < first {
            true => (0, Flicks::ZERO),
            false => {
                let (index, begin) = self.queue.sounding(rest - first);
                (index + 1, first + begin)
            }
        };
        (
            once + rounds as usize * (once + 1) + index,
            queue_length + Flicks(rounds * round.0) + begin,
        )
    }
}
