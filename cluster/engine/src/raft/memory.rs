//! The in-memory part of the log: its newest entries and its bounds.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard};

use openraft::entry::RaftEntry;

use super::types::{Entry, LogId, Vote, after};

/// The most entries that stay in memory once they are on disk.
const TAIL_ENTRIES_MAX: usize = 4096;
/// The limit of their approximate encoded size.
const TAIL_BYTES_MAX: usize = 2 << 20;

/// The state of the log that is available without reading the disk.
#[derive(Debug, Default)]
pub struct Memory {
    /// The last vote.
    pub vote: Option<Vote>,
    /// The last log id known to be committed.
    pub committed: Option<LogId>,
    /// The last log id that was purged.
    pub purged: Option<LogId>,
    /// The last log id; the purged one if the log is empty.
    pub last: Option<LogId>,
    /// Index of the first entry; `None` if there is no entry.
    pub first: Option<u64>,
    /// The newest entries, without gaps, up to `last`.
    tail: VecDeque<Entry>,
    tail_bytes: usize,
}

impl Memory {
    /// Returns the first and the last index in the log, or `None` if it is empty.
    pub fn bounds(&self) -> Option<(u64, u64)> {
        Some((self.first?, self.last?.index))
    }

    /// Adds an entry at the end.
    pub fn push(&mut self, entry: Entry) {
        self.first.get_or_insert(entry.log_id.index);
        self.last = Some(entry.log_id());
        self.tail_bytes += size(&entry);
        self.tail.push_back(entry);
    }

    /// Evicts the oldest entries while the tail exceeds its limits, but only those below `written`,
    /// which sled has.
    pub fn trim(&mut self, written: u64) {
        while self.tail.len() > TAIL_ENTRIES_MAX || self.tail_bytes > TAIL_BYTES_MAX {
            if self.tail.front().is_none_or(|oldest| oldest.log_id.index >= written) {
                return;
            }
            let oldest = self.tail.pop_front();
            self.tail_bytes -= oldest.as_ref().map_or(0, size);
        }
    }

    /// Removes the entries from `from` on. `last` becomes the last log id.
    pub fn truncate(&mut self, from: u64, last: Option<LogId>) {
        while self.tail.back().is_some_and(|newest| newest.log_id.index >= from) {
            let newest = self.tail.pop_back();
            self.tail_bytes -= newest.as_ref().map_or(0, size);
        }
        self.first = self.first.filter(|first| *first < from);
        self.last = last;
    }

    /// Removes the entries up to and including `upto`.
    pub fn purge(&mut self, upto: LogId) {
        while self.tail.front().is_some_and(|oldest| oldest.log_id.index <= upto.index) {
            let oldest = self.tail.pop_front();
            self.tail_bytes -= oldest.as_ref().map_or(0, size);
        }
        let end = self.last.map_or(0, |last| last.index);
        self.first =
            self.first.map(|first| first.max(after(Some(upto)))).filter(|first| *first <= end);
        self.purged = self.purged.max(Some(upto));
        self.last = self.last.max(Some(upto));
    }

    /// The index of the oldest entry that is in memory.
    pub fn oldest(&self) -> Option<u64> {
        self.tail.front().map(|oldest| oldest.log_id.index)
    }

    /// The entries of `first..=last`, if all are in the tail.
    pub fn read(&self, first: u64, last: u64) -> Option<Vec<Entry>> {
        let start = self.tail.front()?.log_id.index;
        let skip = first.checked_sub(start)? as usize;
        let end = usize::try_from(last.checked_sub(start)?).ok()?.checked_add(1)?;
        (skip < end && end <= self.tail.len())
            .then(|| self.tail.range(skip..end).cloned().collect())
    }
}

/// Returns the approximate size of an entry in bytes.
pub fn size(entry: &Entry) -> usize {
    // The fixed sizes are rough allowances for an entry's id, and for a membership.
    match &entry.payload {
        openraft::EntryPayload::Normal(proposal) => 64 + proposal.encoded_len(),
        _ => 256,
    }
}

/// Locks the memory. Poisoning is ignored, because nothing here panics halfway through a change.
pub fn lock(memory: &Mutex<Memory>) -> MutexGuard<'_, Memory> {
    memory.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}
