//! Counts plays listener by listener, so that one of them cannot outweigh the others.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use jam_proto::plays::split;
use jam_proto::wire::v1::PlayCounting;

/// The weight of one play. It is round, so that a percentage of a play has no remainder.
const PLAY_WEIGHT: u64 = 100_000_000;
/// The weight that one listener splits among their plays. Rounding to this is far below a cent, and
/// the weights of 18 million listeners still fit.
const LISTENER_WEIGHT: u64 = 1_000_000_000_000;
const DAY_SECS: i64 = 24 * 3600;

/// Plays of one song on one day, or in one month.
#[derive(Clone, Copy, Debug)]
pub(super) struct Listens {
    /// The song's index in the tally.
    pub song: usize,
    /// It is the same for all songs that are one recording, such as those of an album and a
    /// compilation.
    pub recording: usize,
    pub at_unix: i64,
    /// The length of the month of a monthly count.
    pub month_secs: Option<i64>,
    /// When they reached the cluster, if that was late.
    pub reported_unix: Option<i64>,
    pub count: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Total {
    pub plays: u64,
    pub left_out: u64,
    /// The part of `left_out` that only the day of its report excludes.
    pub left_out_late: u64,
    pub weight: u64,
}

pub(super) struct Tally<'a> {
    rules: &'a PlayCounting,
    /// The total of each song, by its index.
    pub totals: Vec<Total>,
}

impl Listens {
    /// The same plays, as if they were heard when they reached the cluster.
    fn as_reported(&self) -> Self {
        self.reported_unix.map_or(*self, |at_unix| Self { at_unix, month_secs: None, ..*self })
    }
}

impl<'a> Tally<'a> {
    pub fn new(rules: &'a PlayCounting, songs: usize) -> Self {
        Self { rules, totals: vec![Total::default(); songs] }
    }

    /// Adds all that one person has heard, in whichever rooms.
    ///
    /// The cap holds for the day on which plays were reported as well as for their date, so
    /// back-dating them gains nothing.
    pub fn add_listener(&mut self, heard: &[Listens]) {
        let mut unused_by_date = BTreeMap::new();
        let mut unused_by_report = BTreeMap::new();
        let mut by_song = BTreeMap::<usize, u64>::new();
        let mut on_time_first = Vec::from_iter(heard);
        on_time_first.sort_by_key(|listens| listens.reported_unix.is_some());

        for listens in on_time_first {
            let reported = listens.as_reported();
            let of_date = unused_by_date.entry(self.key(listens)).or_insert(self.cap(listens));
            let of_report =
                unused_by_report.entry(self.key(&reported)).or_insert(self.cap(&reported));
            let within_date = listens.count.min(*of_date);
            let counted = within_date.min(*of_report);

            *of_date -= counted;
            *of_report -= counted;
            *by_song.entry(listens.song).or_default() += counted;
            self.totals[listens.song].left_out += listens.count - counted;
            self.totals[listens.song].left_out_late += within_date - counted;
        }

        let plays: Vec<u64> = by_song.values().copied().collect();
        let weights = if self.rules.per_listener {
            split(LISTENER_WEIGHT, &plays)
        } else {
            plays.iter().map(|plays| plays.saturating_mul(PLAY_WEIGHT)).collect()
        };
        for ((song, plays), weight) in by_song.into_iter().zip(weights) {
            let total = &mut self.totals[song];
            total.plays += plays;
            total.weight = total.weight.saturating_add(weight);
        }
    }

    /// Adds the plays of deleted people, of whom only the number for each entry is known. They
    /// count as the fewest people who can have heard all that, so deleting an account lifts no cap.
    pub fn add_forgotten(&mut self, mut heard: Vec<Listens>) {
        while !heard.is_empty() {
            let one = Vec::from_iter(heard.iter_mut().map(take_one_listener));
            self.add_listener(&one);
            heard.retain(|listens| listens.count > 0);
        }
    }

    /// Plays with the same key share a cap.
    fn key(&self, listens: &Listens) -> (usize, i64, Option<i64>) {
        (listens.recording, self.day(listens.at_unix), listens.month_secs)
    }

    /// How many plays may count. A monthly count has no days, so it gets the caps of all its days.
    fn cap(&self, listens: &Listens) -> u64 {
        let days = listens.month_secs.map_or(1, |secs| (secs / DAY_SECS).unsigned_abs());
        match self.rules.daily_cap {
            0 => u64::MAX,
            cap => u64::from(cap) * days,
        }
    }

    /// The number of the local day, by the UTC offset in force at that time.
    fn day(&self, unix: i64) -> i64 {
        let offsets = &self.rules.utc_offsets;
        let begun = &offsets[..offsets.partition_point(|offset| offset.from_unix <= unix)];
        let offset_secs = begun.last().map_or(0, |offset| i64::from(offset.secs));
        (unix + offset_secs).div_euclid(DAY_SECS)
    }
}

/// One person hears an entry once, but may have all plays of a monthly count.
fn take_one_listener(listens: &mut Listens) -> Listens {
    let count = if listens.month_secs.is_some() { listens.count } else { listens.count.min(1) };
    listens.count -= count;
    Listens { count, ..*listens }
}
