//! Another order for a queue, which follows from a number: everybody who knows the number has the same order.

use std::collections::BTreeSet;

use super::Room;
use crate::event::Entry;
use crate::ids::EntryId;

impl Room {
    /// Puts the upcoming entries into the order that `seed` gives them. Takes steps in proportion to the queue's length.
    pub(super) fn shuffle(&mut self, seed: u64) {
        let mut entries: Vec<Entry> = self.upcoming.iter().collect();
        entries.sort_by_cached_key(|entry| drawn(seed, entry.id));
        self.reorder(entries);
    }

    /// Takes the upcoming entries in another order. Neighbours of one album come to one gain, as where a queue is edited; what has
    /// begun keeps its own.
    pub(super) fn reorder(&mut self, mut entries: Vec<Entry>) {
        let begun: BTreeSet<EntryId> = self.begun().collect();
        let mut current = self.current();
        for run in entries.chunk_by_mut(is_one_album) {
            // Only the first ones follow the current song.
            let followed = current.take().filter(|current| is_one_album(current, &run[0]));
            let own = run.iter().filter_map(|entry| entry.own_gain);
            let known = followed.map(|current| current.gain).into_iter().chain(own);
            let gain = known.min().unwrap_or_default();
            for entry in run.iter_mut().filter(|entry| !begun.contains(&entry.id)) {
                entry.gain = gain;
            }
        }
        self.upcoming = entries.into_iter().collect();
        self.upcoming.set_returned(begun.into_iter());
    }
}

fn is_one_album(one: &Entry, next: &Entry) -> bool {
    one.from_album().is_some() && one.from_album() == next.from_album()
}

/// The number that `seed` draws for an entry; no two entries get the same. It may never change: the order of queues follows
/// from it on every node and listener.
///
/// This is SplitMix64 (Steele, Lea and Flood, "Fast splittable pseudorandom number generators", OOPSLA 2014), whose output
/// of the entry's number is taken.
pub(super) fn drawn(seed: u64, entry: EntryId) -> u64 {
    let mut mixed = seed.wrapping_add(entry.0.wrapping_mul(0x9E37_79B9_7F4A_7C15));
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    mixed ^ (mixed >> 31)
}
