//! *Misses*: the occurrences of times that did not fire, or fired only in part.

use crate::wire::log::v1::StoredSchedule;
use crate::wire::v1::MissedTime;

const MISSES_MAX: usize = 20;
const REASON_CHARS_MAX: usize = 400;

impl StoredSchedule {
    /// Adds a miss, and returns the number that it got.
    pub(super) fn add_miss(&mut self, miss: MissedTime) -> u64 {
        self.last_miss += 1;
        let reason = miss.reason.chars().take(REASON_CHARS_MAX).collect();
        let miss = MissedTime { number: self.last_miss, reason, ..miss };
        push_bounded(&mut self.misses, miss, MISSES_MAX);
        self.last_miss
    }
}

/// Appends an item, and drops the oldest one if the list then has more than `max`.
pub(super) fn push_bounded<T>(list: &mut Vec<T>, item: T, max: usize) {
    list.push(item);
    if list.len() > max {
        list.remove(0);
    }
}
