//! What one person has heard in one room.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{COUNTS_AFTER_MS, Month};
use crate::library::ItemId;

/// Separate stretches of listening that are remembered. Beyond that the oldest gap closes, and
/// nothing in it can count any more.
const COVERED_MAX: usize = 64;

/// One queue entry as it was heard, or one song's count for a month. 40 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Play {
    /// 0 for a monthly count.
    pub entry: u64,
    /// The song.
    pub item: ItemId,
    /// When it was first heard, or when the month began.
    pub at_unix: u32,
    /// The plays that it stands for; 0: it was heard too briefly.
    pub listeners: u32,
    /// The most that one person heard.
    pub longest_ms: u32,
    /// What all of them heard together.
    pub heard_ms: u64,
    /// When it reached the cluster, if that was long after `at_unix`, which is only a device's
    /// claim. Otherwise 0.
    pub reported_unix: u32,
}

/// Plays and monthly counts in flat vectors, which snapshots share until the next change.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct History {
    /// The shared time that was counted, in order, in ms.
    pub(super) covered: Vec<Range<i64>>,
    /// By entry.
    pub(super) plays: Vec<Play>,
    /// By month and item.
    pub(super) months: Vec<Play>,
    /// Outside any room: each sender and its last batch number.
    pub(super) batches: Vec<(u64, u64)>,
}

impl Play {
    pub(crate) fn new(entry: u64, item: ItemId, at_unix: u32) -> Self {
        Self { entry, item, at_unix, listeners: 0, longest_ms: 0, heard_ms: 0, reported_unix: 0 }
    }

    /// Whether it was heard for long enough.
    pub fn counts(&self) -> bool {
        self.listeners > 0
    }

    /// The month of a monthly count.
    pub fn month(&self) -> Option<Month> {
        (self.entry == 0).then(|| Month::of(self.at_unix.into()))
    }

    /// Whether it lies in a period of Unix time. A month does if it overlaps.
    pub fn is_within(&self, period: &Range<i64>) -> bool {
        let from = i64::from(self.at_unix);
        let until = self.month().map_or(from + 1, |month| Month(month.0 + 1).start_unix());
        from < period.end && period.start < until
    }

    /// Adds up the plays of one room: one for each entry, and one for each month and song. Months
    /// come first.
    pub fn merged(plays: impl Iterator<Item = Self>) -> Vec<Self> {
        let mut sums = BTreeMap::<_, Self>::new();
        for play in plays.filter(Self::counts) {
            let key = (play.entry, (play.entry == 0).then_some((play.at_unix, play.item)));
            sums.entry(key).and_modify(|sum| sum.add(play)).or_insert(play);
        }
        sums.into_values().collect()
    }

    fn add(&mut self, other: Self) {
        self.at_unix = self.at_unix.min(other.at_unix);
        self.reported_unix = self.reported_unix.min(other.reported_unix);
        self.listeners = self.listeners.saturating_add(other.listeners);
        self.longest_ms = self.longest_ms.max(other.longest_ms);
        self.heard_ms = self.heard_ms.saturating_add(other.heard_ms);
    }
}

impl History {
    /// The monthly counts, and then the single plays, also those that do not count.
    pub fn iter(&self) -> impl Iterator<Item = Play> {
        self.months.iter().chain(&self.plays).copied()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.plays.is_empty() && self.months.is_empty()
    }

    pub(crate) fn item_of(&self, entry: u64) -> Option<ItemId> {
        Some(self.play_of(entry)?.item)
    }

    pub(crate) fn play_of(&self, entry: u64) -> Option<Play> {
        Some(self.plays[self.find(entry).ok()?])
    }

    /// Adds to an entry's play the part of `span` that has not been counted yet.
    pub(crate) fn hear(&mut self, new: Play, span: Range<i64>) {
        #[cfg(feature = "planted")]
        if crate::planted::Bug::NoDeduplication.is_planted() {
            self.covered.clear();
        }
        let fresh_ms = self.cover(span);
        if fresh_ms == 0 {
            return;
        }
        let index = self.find(new.entry).unwrap_or_else(|index| {
            self.plays.insert(index, new);
            index
        });
        let play = &mut self.plays[index];
        play.at_unix = play.at_unix.min(new.at_unix);
        play.reported_unix = play.reported_unix.max(new.reported_unix);
        play.heard_ms = play.heard_ms.saturating_add(fresh_ms);
        play.longest_ms = play.heard_ms.try_into().unwrap_or(u32::MAX);
        play.listeners = (play.heard_ms >= COUNTS_AFTER_MS).into();
    }

    /// Turns the plays before an instant into monthly counts, and deletes the counts before a
    /// month.
    pub(super) fn fold(&mut self, before_unix: i64, first: Month) {
        let old = self.plays.extract_if(.., |play| i64::from(play.at_unix) < before_unix);
        let monthly = old.map(|play| {
            let at_unix = Month::of(play.at_unix.into()).start_unix() as u32;
            Play { entry: 0, at_unix, ..play }
        });
        let all = self.months.drain(..).chain(monthly);
        self.months = Play::merged(all.filter(|count| count.month() >= Some(first)));
        self.plays.shrink_to_fit();
    }

    pub(super) fn absorb(&mut self, other: &Self) {
        self.plays = Play::merged(self.plays.iter().chain(&other.plays).copied());
        self.months = Play::merged(self.months.iter().chain(&other.months).copied());
    }

    fn find(&self, entry: u64) -> Result<usize, usize> {
        self.plays.binary_search_by_key(&entry, |play| play.entry)
    }

    /// Returns how much of `span` was not covered before.
    fn cover(&mut self, span: Range<i64>) -> u64 {
        let (mut whole, mut fresh) = (span.clone(), span.end - span.start);
        let touches = |it: &mut Range<i64>| it.start <= span.end && span.start <= it.end;
        for old in self.covered.extract_if(.., touches) {
            fresh -= old.end.min(span.end) - old.start.max(span.start);
            whole = whole.start.min(old.start)..whole.end.max(old.end);
        }
        let index = self.covered.partition_point(|it| it.start < whole.start);
        self.covered.insert(index, whole);
        if self.covered.len() > COVERED_MAX {
            self.covered[0].end = self.covered.remove(1).end;
        }
        fresh.unsigned_abs()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn each_instant_counts_once(spans in vec((0..2_000i64, 1..20i64), 1..200)) {
            let (mut history, mut instants) = (History::default(), BTreeSet::new());
            for (from, length) in spans.iter().chain(&spans) {
                history.hear(Play::new(1, ItemId(1), 0), *from..from + length);
                instants.extend(*from..from + length);
            }
            let (counted, heard) = (history.plays[0].heard_ms, instants.len() as u64);
            prop_assert!(counted == heard || spans.len() > COVERED_MAX && counted < heard);
        }
    }
}
