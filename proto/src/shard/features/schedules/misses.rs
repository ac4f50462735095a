//! *Misses*: the occurrences of times that did not fire, or fired only in part.

use crate::phrase;
use crate::phrase::Phrased;
use crate::shard::Core;
use crate::wire::log::v1::StoredSchedule;
use crate::wire::v1::MissedTime;

const MISSES_MAX: usize = 20;
const REASON_CHARS_MAX: usize = 400;

impl StoredSchedule {
    /// Adds a miss, and returns the number that it got.
    pub(super) fn add_miss(&mut self, core: &Core, miss: MissedTime, reason: Phrased) -> u64 {
        self.last_miss += 1;
        let miss = MissedTime {
            number: self.last_miss,
            reason: reason.english.chars().take(REASON_CHARS_MAX).collect(),
            reason_phrase: core.rules.storage.stored_phrase(&reason.phrase),
            ..miss
        };
        push_bounded(&mut self.misses, miss, MISSES_MAX);
        self.last_miss
    }
}

/// Joins the problems of one occurrence to the reason of its miss.
pub(super) fn reason_of(problems: Vec<Phrased>) -> Option<Phrased> {
    problems
        .into_iter()
        .reduce(|first, next| phrase!(both, "{first}; {next}").after(first).because(next))
}

/// Appends an item, and drops the oldest one if the list then has more than `max`.
pub(super) fn push_bounded<T>(list: &mut Vec<T>, item: T, max: usize) {
    list.push(item);
    if list.len() > max {
        list.remove(0);
    }
}
