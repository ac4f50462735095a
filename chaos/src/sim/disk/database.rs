//! The simulated database: an ordered map that can undo its last batches.
//!
//! A power cut loses only whole batches, and only the most recent ones, because sled's log is
//! written in order.

use std::collections::{BTreeMap, VecDeque};
use std::ops::{Bound, RangeInclusive};

use crate::history::seed::Stream;

/// How many durable batches can be undone, to simulate a database that has lost the end of its log.
const HISTORY_BATCHES: usize = 512;

type Key = Vec<u8>;
type Value = Vec<u8>;
/// The argument of `BTreeMap::range`.
type Bounds<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// The end of a range from which an iterator takes its next entry.
#[derive(Clone, Copy)]
pub(super) enum End {
    Front,
    Back,
}

/// The entries of a database, and the undo log of its last batches.
#[derive(Debug, Default)]
pub(super) struct Store {
    entries: BTreeMap<Key, Value>,
    /// For each of the last batches, the values that its keys had before it.
    undo_log: VecDeque<Vec<(Key, Option<Value>)>>,
    /// How many batches at the end of the undo log are not durable.
    unsynced_batches: usize,
    /// The total size of all keys and values.
    bytes: u64,
}

impl Store {
    pub(super) fn get(&self, key: &[u8]) -> Option<&Value> {
        self.entries.get(key)
    }

    /// The first or the last entry within the bounds.
    pub(super) fn entry_at(&self, keys: Bounds<'_>, end: End) -> Option<(Key, Value)> {
        let mut range = self.entries.range::<[u8], _>(keys);
        let entry = match end {
            End::Front => range.next(),
            End::Back => range.next_back(),
        };
        entry.map(|(key, value)| (key.clone(), value.clone()))
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn unsynced_batches(&self) -> usize {
        self.unsynced_batches
    }

    /// Applies one batch. A value of `None` removes its key.
    pub(super) fn apply(&mut self, changes: Vec<(Key, Option<Value>)>) {
        let mut old_values = Vec::with_capacity(changes.len());
        for (key, value) in changes {
            let old = self.set(key.clone(), value);
            old_values.push((key, old));
        }

        self.undo_log.push_back(old_values);
        self.unsynced_batches += 1;
    }

    pub(super) fn sync(&mut self) {
        self.unsynced_batches = 0;
        let excess = self.undo_log.len().saturating_sub(HISTORY_BATCHES);
        self.undo_log.drain(..excess);
    }

    /// Keeps a random prefix of the unsynced batches, and returns how many were lost.
    pub(super) fn cut_power(&mut self, draws: &mut Stream) -> u64 {
        let kept = draws.below(self.unsynced_batches as u64 + 1) as usize;
        let lost = self.unsynced_batches - kept;
        self.undo(lost);
        self.unsynced_batches = 0;
        lost as u64
    }

    /// Undoes up to `batches` of the last batches, even durable ones, and returns their number.
    pub(super) fn roll_back(&mut self, batches: u64) -> u64 {
        let batches = self.undo_log.len().min(usize::try_from(batches).unwrap_or(usize::MAX));
        self.undo(batches);
        self.unsynced_batches = self.unsynced_batches.saturating_sub(batches);
        batches as u64
    }

    fn undo(&mut self, batches: usize) {
        let undone = self.undo_log.split_off(self.undo_log.len() - batches);
        for old_values in undone.into_iter().rev() {
            for (key, value) in old_values.into_iter().rev() {
                self.set(key, value);
            }
        }
    }

    /// Sets or removes a key, and returns its old value.
    fn set(&mut self, key: Key, value: Option<Value>) -> Option<Value> {
        let key_bytes = key.len() as u64;
        let entry_bytes = |value: &Option<Value>| {
            value.as_ref().map_or(0, |value| key_bytes + value.len() as u64)
        };

        let added_bytes = entry_bytes(&value);
        let old = match value {
            Some(value) => self.entries.insert(key, value),
            None => self.entries.remove(&key),
        };
        self.bytes = self.bytes + added_bytes - entry_bytes(&old);
        old
    }
}

/// The part of a range that an iterator has not returned yet. The iterator has no snapshot, so it
/// sees concurrent changes, as sled's may.
#[derive(Debug)]
pub(super) struct Cursor {
    from: Bound<Key>,
    to: Bound<Key>,
}

impl Cursor {
    pub(super) fn new(keys: RangeInclusive<Key>) -> Self {
        let (from, to) = keys.into_inner();
        Self { from: Bound::Included(from), to: Bound::Included(to) }
    }

    /// The remaining range, or `None` if its ends have crossed.
    pub(super) fn bounds(&self) -> Option<Bounds<'_>> {
        let from = self.from.as_ref().map(Vec::as_slice);
        let to = self.to.as_ref().map(Vec::as_slice);

        // `BTreeMap::range` panics on these bounds.
        let is_empty = match (from, to) {
            (Bound::Excluded(from), Bound::Excluded(to)) => from >= to,
            (
                Bound::Included(from) | Bound::Excluded(from),
                Bound::Included(to) | Bound::Excluded(to),
            ) => from > to,
            _ => false,
        };
        (!is_empty).then_some((from, to))
    }

    /// Moves one end of the range past the key that was found there.
    pub(super) fn advance_past(&mut self, key: Key, end: End) {
        match end {
            End::Front => self.from = Bound::Excluded(key),
            End::Back => self.to = Bound::Excluded(key),
        }
    }
}
