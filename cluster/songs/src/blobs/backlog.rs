//! The order in which missing songs are fetched: queued ones first, and then a sweep by hash that
//! continues where it was.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;

use jam_proto::ids::ContentHash;

#[derive(Default)]
pub(super) struct Backlog {
    /// Essential files.
    pub first: VecDeque<ContentHash>,
    /// Other files of queued songs.
    pub urgent: VecDeque<ContentHash>,
    /// Being fetched.
    pub busy: BTreeSet<ContentHash>,
    /// Tried in vain: they wait for the next round.
    pub later: BTreeSet<ContentHash>,
    /// Where the running sweep continues.
    position: Option<Bound<ContentHash>>,
    /// Nothing has come up since the last sweep began.
    is_swept: bool,
}

impl Backlog {
    /// Something may be due that the sweep has passed.
    pub fn sweep_again(&mut self) {
        self.is_swept = false;
    }

    /// The next song to fetch, which is busy from now on.
    pub fn next<T>(&mut self, wanted: &BTreeMap<ContentHash, T>) -> Option<ContentHash> {
        loop {
            let id = self.urgent.pop_front().or_else(|| self.sweep(wanted))?;
            if self.take(id, wanted) {
                return Some(id);
            }
        }
    }

    /// As [`Backlog::next`], of the essential files.
    pub fn next_first<T>(&mut self, wanted: &BTreeMap<ContentHash, T>) -> Option<ContentHash> {
        loop {
            let id = self.first.pop_front()?;
            if self.take(id, wanted) {
                return Some(id);
            }
        }
    }

    fn take<T>(&mut self, id: ContentHash, wanted: &BTreeMap<ContentHash, T>) -> bool {
        wanted.contains_key(&id) && !self.later.contains(&id) && self.busy.insert(id)
    }

    fn sweep<T>(&mut self, wanted: &BTreeMap<ContentHash, T>) -> Option<ContentHash> {
        let mut next = self.position.and_then(|from| wanted.range((from, Bound::Unbounded)).next());
        if next.is_none() && !std::mem::replace(&mut self.is_swept, true) {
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
        let mut backlog = Backlog { urgent: [6, 9, 4].map(hash).into(), ..Backlog::default() };
        backlog.later.insert(hash(3));
        assert_eq!([(); 3].map(|()| backlog.next(&wanted)), [6, 4, 2].map(hash).map(Some));
        wanted.insert(hash(1), ());
        backlog.sweep_again();
        assert_eq!([(); 3].map(|()| backlog.next(&wanted)), [Some(hash(5)), Some(hash(1)), None]);
    }
}
