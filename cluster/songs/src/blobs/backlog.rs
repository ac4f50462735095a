//! The order in which missing songs are fetched: queued ones first, and then a sweep by hash that
//! continues where it left off.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;

use jam_proto::ids::ContentHash;

#[derive(Default)]
pub(super) struct Backlog {
    /// Essential files, the most urgent first.
    pub essential: VecDeque<ContentHash>,
    /// The other files of queued songs.
    pub queued: VecDeque<ContentHash>,
    /// Files that are being fetched.
    pub in_flight: BTreeSet<ContentHash>,
    /// Files whose fetch failed. They wait for the next round of retries.
    pub failed: BTreeSet<ContentHash>,
    /// Where the running sweep continues.
    position: Option<Bound<ContentHash>>,
    /// No new work has appeared since the last sweep began.
    is_swept: bool,
}

impl Backlog {
    /// Schedules another sweep, because a file that the current one has passed may be due.
    pub fn sweep_again(&mut self) {
        self.is_swept = false;
    }

    /// Returns the next file to fetch, and marks it as in flight.
    pub fn next<T>(&mut self, wanted: &BTreeMap<ContentHash, T>) -> Option<ContentHash> {
        loop {
            let id = self.queued.pop_front().or_else(|| self.sweep(wanted))?;
            if self.try_start(id, wanted) {
                return Some(id);
            }
        }
    }

    /// As [`Backlog::next`], for the essential files.
    pub fn next_essential<T>(&mut self, wanted: &BTreeMap<ContentHash, T>) -> Option<ContentHash> {
        loop {
            let id = self.essential.pop_front()?;
            if self.try_start(id, wanted) {
                return Some(id);
            }
        }
    }

    /// Marks a file as in flight if it is due, and returns whether it was.
    fn try_start<T>(&mut self, id: ContentHash, wanted: &BTreeMap<ContentHash, T>) -> bool {
        wanted.contains_key(&id) && !self.failed.contains(&id) && self.in_flight.insert(id)
    }

    /// Advances the sweep by one file. At the end, it starts over if another sweep is scheduled.
    fn sweep<T>(&mut self, wanted: &BTreeMap<ContentHash, T>) -> Option<ContentHash> {
        let mut next = self.position.and_then(|from| wanted.range((from, Bound::Unbounded)).next());
        if next.is_none() && !self.is_swept {
            self.is_swept = true;
            next = wanted.first_key_value();
        }

        self.position = next.map(|(id, _)| Bound::Excluded(*id));
        next.map(|(id, _)| *id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash(number: u8) -> ContentHash {
        ContentHash([number; 32])
    }

    #[test]
    fn queued_songs_come_first_and_a_sweep_ends_before_the_next_begins() {
        let mut wanted = BTreeMap::from([2, 3, 4, 5, 6].map(|number| (hash(number), ())));
        let mut backlog = Backlog { queued: [6, 9, 4].map(hash).into(), ..Backlog::default() };
        backlog.failed.insert(hash(3));
        assert_eq!([(); 3].map(|()| backlog.next(&wanted)), [6, 4, 2].map(hash).map(Some));

        wanted.insert(hash(1), ());
        backlog.sweep_again();
        assert_eq!([(); 3].map(|()| backlog.next(&wanted)), [Some(hash(5)), Some(hash(1)), None]);
    }
}
