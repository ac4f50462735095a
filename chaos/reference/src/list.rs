//! A whole list, by the keys of its songs.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Person, Song, split_mix};

pub type Key = u32;

#[derive(Clone, Debug, Default)]
pub struct List {
    pub songs: BTreeMap<Key, Song>,
    pub by: Person,
    pub is_endless: bool,
    pub is_over: bool,
    pub seed: u64,
    /// Where the shuffle began.
    pub first: Option<Key>,
    /// The song that began last.
    pub at: Option<Key>,
    /// Played by this round of the shuffle, or turned into a request.
    pub used: BTreeSet<Key>,
    pub removed: BTreeSet<Key>,
    pub moves: Vec<(Key, Option<Key>)>,
}

impl List {
    /// The songs that this round has behind it, and those that it has left.
    pub fn split(&self) -> (Vec<Key>, Vec<Key>) {
        let mut keys: Vec<Key> = self.songs.keys().copied().collect();
        if self.seed != 0 {
            keys.sort_by_cached_key(|&key| {
                (Some(key) != self.first, split_mix(self.seed, key.into()))
            });
        }
        for &(moved, before) in &self.moves {
            keys.retain(|key| *key != moved);
            keys.insert(
                keys.iter().position(|key| Some(*key) == before).unwrap_or(keys.len()),
                moved,
            );
        }
        let cut = keys.iter().position(|key| Some(*key) == self.at).map_or(0, |at| at + 1);
        let (mut behind, mut left): (Vec<Key>, Vec<Key>) = match self.seed {
            0 => (keys[..cut].into(), keys[cut..].into()),
            _ => keys.iter().partition(|key| self.used.contains(key)),
        };
        behind.retain(|key| !self.removed.contains(key));
        left.retain(|key| !self.removed.contains(key) && !self.used.contains(key));
        (behind, left)
    }

    pub fn go_to(&mut self, key: Key) {
        (self.at, self.is_over) = (Some(key), false);
        self.used.extend(self.at.filter(|_| self.seed != 0));
    }

    pub fn shuffle(&mut self, seed: u64) {
        if (self.seed == 0) != (seed == 0) {
            self.first = self.at;
            self.used = self.at.into_iter().filter(|_| seed != 0).collect();
        }
        (self.seed, self.moves) = (seed, Vec::new());
    }
}
