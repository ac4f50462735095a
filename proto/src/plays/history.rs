//! What one person has heard in one room.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{COUNTS_AFTER_MS, Month, Secrecy};
use crate::library::ItemId;
use crate::room::LeftOut;

/// The separate stretches of listening that are remembered. Beyond this number, the two oldest are
/// merged, and listening in the gap between them can no longer count.
const COVERED_MAX: usize = 64;

/// One queue entry as it was heard, or one song's count for a month. It takes 40 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Play {
    /// The queue entry, or 0 for a monthly count.
    pub entry: u64,
    /// The song.
    pub item: ItemId,
    /// When it was first heard, or when the month began.
    pub at_unix: u32,
    /// The number of plays that it stands for, or 0 if it was heard too briefly.
    pub listeners: u32,
    /// The longest time that one person heard it.
    pub longest_ms: u32,
    /// The time that all listeners heard it, added up.
    pub heard_ms: u64,
    /// When it reached the cluster, if that was long after `at_unix`, which is only a device's
    /// claim. Otherwise 0.
    pub reported_unix: u32,
    /// Who may learn of it.
    pub secrecy: Secrecy,
}

/// Plays and monthly counts in flat vectors, which snapshots share until the next change.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct History {
    /// The shared time that was counted, in order, in ms.
    pub(super) covered: Vec<Range<i64>>,
    /// The single plays, sorted by entry.
    pub(super) plays: Vec<Play>,
    /// The monthly counts, sorted by month and item.
    pub(super) months: Vec<Play>,
    /// The last batch of each sender, for plays outside any room.
    pub(super) batches: Vec<BatchId>,
}

/// Identifies a batch of plays that a device has reported from outside any room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchId {
    pub sender: u64,
    pub number: u64,
}

impl Play {
    pub(crate) fn new(entry: u64, item: ItemId, at_unix: u32) -> Self {
        Self {
            entry,
            item,
            at_unix,
            listeners: 0,
            longest_ms: 0,
            heard_ms: 0,
            reported_unix: 0,
            secrecy: Secrecy::default(),
        }
    }

    /// Whether it was heard for long enough.
    pub fn counts(&self) -> bool {
        self.listeners > 0
    }

    /// The month of a monthly count.
    pub fn month(&self) -> Option<Month> {
        (self.entry == 0).then(|| Month::of(self.at_unix.into()))
    }

    /// Whether it falls within a period of Unix time. A monthly count does if its month overlaps
    /// the period.
    pub fn is_within(&self, period: &Range<i64>) -> bool {
        let from = i64::from(self.at_unix);
        let until = self.month().map_or(from + 1, |month| Month(month.0 + 1).start_unix());
        from < period.end && period.start < until
    }

    /// Adds up the plays of one room: one for each entry, and one for each month and song. Months
    /// come first.
    pub fn merged(plays: impl Iterator<Item = Self>) -> Vec<Self> {
        Self::summed_by(plays, |play| {
            let month_and_item = (play.entry == 0).then_some((play.at_unix, play.item));
            (play.entry, month_and_item)
        })
    }

    /// Adds up monthly counts to store them. Those that different people may see stay apart.
    fn merged_months(counts: impl Iterator<Item = Self>) -> Vec<Self> {
        Self::summed_by(counts, |count| (count.at_unix, count.item, count.secrecy))
    }

    fn summed_by<Key: Ord>(plays: impl Iterator<Item = Self>, key: fn(&Self) -> Key) -> Vec<Self> {
        let mut sums = BTreeMap::<_, Self>::new();
        for play in plays.filter(Self::counts) {
            sums.entry(key(&play)).and_modify(|sum| sum.add(play)).or_insert(play);
        }
        sums.into_values().collect()
    }

    fn add(&mut self, other: Self) {
        self.at_unix = self.at_unix.min(other.at_unix);
        // 0 means on time, so a sum is late only if all its plays were.
        self.reported_unix = self.reported_unix.min(other.reported_unix);
        self.listeners = self.listeners.saturating_add(other.listeners);
        self.longest_ms = self.longest_ms.max(other.longest_ms);
        self.heard_ms = self.heard_ms.saturating_add(other.heard_ms);
        self.secrecy = self.secrecy.strictest(other.secrecy);
    }
}

impl History {
    /// The monthly counts, and then the single plays, including those that do not count.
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
        let index = self.find(entry).ok()?;
        Some(self.plays[index])
    }

    /// Adds to an entry's play the part of `span` that has not been counted yet, and what
    /// fades have left out of the song in that part.
    pub(crate) fn hear(&mut self, new: Play, span: Range<i64>, left_out: &[LeftOut]) {
        #[cfg(feature = "planted")]
        if crate::planted::Bug::NoDeduplication.is_planted() {
            self.covered.clear();
        }

        let is_fresh = |part: &&LeftOut| {
            part.entry.0 == new.entry && span.contains(&part.at_ms) && !self.covers(part.at_ms)
        };
        let left_out_ms: u64 =
            left_out.iter().filter(is_fresh).map(|part| u64::from(part.length_ms)).sum();
        let fresh_ms = self.cover(span) + left_out_ms;
        if fresh_ms == 0 {
            return;
        }

        let index = match self.find(new.entry) {
            Ok(index) => index,
            Err(index) => {
                self.plays.insert(index, new);
                index
            }
        };

        let play = &mut self.plays[index];
        play.at_unix = play.at_unix.min(new.at_unix);
        play.reported_unix = play.reported_unix.max(new.reported_unix);
        play.secrecy = play.secrecy.strictest(new.secrecy);
        play.heard_ms = play.heard_ms.saturating_add(fresh_ms);
        play.longest_ms = play.heard_ms.try_into().unwrap_or(u32::MAX);
        play.listeners = if play.heard_ms >= COUNTS_AFTER_MS { 1 } else { 0 };
    }

    /// Turns the plays before an instant into monthly counts, and deletes the counts before a
    /// month.
    pub(super) fn roll_up(&mut self, before_unix: i64, first: Month) {
        let old = self.plays.extract_if(.., |play| i64::from(play.at_unix) < before_unix);
        let monthly = old.map(|play| {
            let at_unix = Month::of(play.at_unix.into()).start_unix() as u32;
            Play { entry: 0, at_unix, ..play }
        });

        let all = self.months.drain(..).chain(monthly);
        self.months = Play::merged_months(all.filter(|count| count.month() >= Some(first)));
        self.plays.shrink_to_fit();
    }

    /// Adds a forgotten person's history to the anonymous one. Plays that do not count are dropped.
    /// So are `covered` and `batches`, which only deduplicate that person's reports.
    pub(super) fn absorb(&mut self, other: &Self) {
        self.plays = Play::merged(self.plays.iter().chain(&other.plays).copied());
        self.months = Play::merged_months(self.months.iter().chain(&other.months).copied());
    }

    /// The index of an entry's play, or else the index at which it belongs. `plays` is sorted by
    /// entry.
    fn find(&self, entry: u64) -> Result<usize, usize> {
        self.plays.binary_search_by_key(&entry, |play| play.entry)
    }

    fn covers(&self, at_ms: i64) -> bool {
        self.covered.iter().any(|span| span.contains(&at_ms))
    }

    /// Marks `span` as counted. Returns how many ms of it were not covered before.
    fn cover(&mut self, span: Range<i64>) -> u64 {
        let mut merged = span.clone();
        let mut fresh_ms = span.end - span.start;
        let touches = |old: &mut Range<i64>| old.start <= span.end && span.start <= old.end;
        for old in self.covered.extract_if(.., touches) {
            fresh_ms -= old.end.min(span.end) - old.start.max(span.start);
            merged = merged.start.min(old.start)..merged.end.max(old.end);
        }

        let index = self.covered.partition_point(|old| old.start < merged.start);
        self.covered.insert(index, merged);

        if self.covered.len() > COVERED_MAX {
            // The two oldest spans are merged, so the gap between them counts as covered.
            let second_oldest = self.covered.remove(1);
            self.covered[0].end = second_oldest.end;
        }
        fresh_ms.unsigned_abs()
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
            let mut history = History::default();
            let mut instants = BTreeSet::new();
            for (from, length) in spans.iter().chain(&spans) {
                history.hear(Play::new(1, ItemId(1), 0), *from..from + length, &[]);
                instants.extend(*from..from + length);
            }

            let counted = history.plays[0].heard_ms;
            let heard = instants.len() as u64;
            prop_assert!(counted == heard || spans.len() > COVERED_MAX && counted < heard);
        }
    }
}
