//! Deterministic shuffling: every node and listener derives the same order from the same seed.

use std::collections::BTreeSet;

use super::Room;
use crate::event::Entry;
use crate::ids::EntryId;

impl Room {
    /// Puts the upcoming entries into the order that `seed` determines. The cost grows with the
    /// length of the queue.
    pub(super) fn shuffle(&mut self, seed: u64) {
        let mut entries: Vec<Entry> = self.upcoming.iter().collect();
        entries.sort_by_cached_key(|entry| sort_key(seed, entry.id));
        self.reorder(entries);
    }

    /// Replaces the upcoming entries with a permutation of them. As after any other edit, adjacent
    /// songs from one album get the same gain, except for entries that have started playing.
    pub(super) fn reorder(&mut self, mut entries: Vec<Entry>) {
        let begun: BTreeSet<EntryId> = self.begun().collect();
        let mut current = self.current();
        for run in entries.chunk_by_mut(is_one_album) {
            // Only the first run directly follows the current song.
            let preceding = current.take().filter(|current| is_one_album(current, &run[0]));
            let current_gain = preceding.map(|current| current.gain);
            let own_gains = run.iter().filter_map(|entry| entry.own_gain);
            // The loudest song has the lowest gain.
            let gain = current_gain.into_iter().chain(own_gains).min().unwrap_or_default();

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

/// Returns an entry's sort key for `seed`. No two entries get the same key. This function must
/// never change, because every node and listener derives the order of queues from it.
///
/// This is SplitMix64 (Steele, Lea and Flood, "Fast splittable pseudorandom number generators",
/// OOPSLA 2014). The entry id selects which output of the sequence is used.
pub(super) fn sort_key(seed: u64, entry: EntryId) -> u64 {
    let mut mixed = seed.wrapping_add(entry.0.wrapping_mul(0x9E37_79B9_7F4A_7C15));
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    mixed ^ (mixed >> 31)
}
