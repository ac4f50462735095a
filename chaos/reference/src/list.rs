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
    /// The song at which the shuffle began.
    pub first: Option<Key>,
    /// The song that began last.
    pub at: Option<Key>,
    /// Played by this round of the shuffle, or turned into a request.
    pub used: BTreeSet<Key>,
    pub removed: BTreeSet<Key>,
    /// Each moved song, with the song that it was put before, or `None` for the end.
    pub moves: Vec<(Key, Option<Key>)>,
}

impl List {
    /// The songs that this round has passed, and those that it has left, in playing order.
    pub fn split(&self) -> (Vec<Key>, Vec<Key>) {
        let mut keys: Vec<Key> = self.songs.keys().copied().collect();
        if self.seed != 0 {
            keys.sort_by_cached_key(|&key| {
                (Some(key) != self.first, split_mix(self.seed, key.into()))
            });
        }

        for &(moved, before) in &self.moves {
            keys.retain(|key| *key != moved);
            let at = keys.iter().position(|key| Some(*key) == before).unwrap_or(keys.len());
            keys.insert(at, moved);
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
        self.at = Some(key);
        self.is_over = false;
        if self.seed != 0 {
            self.used.insert(key);
        }
    }

    pub fn shuffle(&mut self, seed: u64) {
        let is_toggled = (self.seed == 0) != (seed == 0);
        if is_toggled {
            self.first = self.at;
            self.used.clear();
            if seed != 0 {
                self.used.extend(self.at);
            }
        }

        self.seed = seed;
        self.moves.clear();
    }
}
