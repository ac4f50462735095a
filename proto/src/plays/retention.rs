//! What the leader folds or deletes so that plays stay within their age and their caps.
//!
//! Above a cap, the largest histories give way first, so one heavy listener does not cost the
//! others theirs.

use std::cmp::Reverse;

use super::wire::{read_key, read_room, write_key};
use super::{History, Month, Plays};
use crate::author::Author;
use crate::convert::Malformed;
use crate::ids::RoomCode;
use crate::wire::log::v1::FoldPlays;

/// Whole months before the current one whose single plays stay.
const MONTHS_KEPT: u32 = 13;
/// A history above a cap loses one in so many of its rows at a time.
const TRIMMED_PART: usize = 10;

/// The most that a cluster keeps.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Caps {
    /// Single plays, also those that do not count.
    pub plays: usize,
    /// Monthly counts.
    pub months: usize,
    /// Pairs of a person and a room.
    pub histories: usize,
}

impl Default for Caps {
    fn default() -> Self {
        Self { plays: 500_000, months: 1_000_000, histories: 100_000 }
    }
}

type Named<'a> = (&'a RoomCode, &'a Author, &'a History);

impl Plays {
    /// The changes that are due. Looks at all plays. Once they are applied, more may be due.
    pub fn due(&self, now_unix: i64, caps: Caps) -> Vec<FoldPlays> {
        let rooms = self.rooms.iter();
        let mut all: Vec<Named<'_>> = rooms
            .flat_map(|(code, room)| room.histories.iter().map(move |(key, it)| (code, key, &**it)))
            .collect();
        let before_unix = kept_from_unix(now_unix);
        let is_old = |it: &&Named<'_>| it.2.plays.iter().any(|it| before_unix > it.at_unix.into());
        let mut due: Vec<_> =
            all.iter().filter(is_old).map(|it| FoldPlays { before_unix, ..fold_of(it) }).collect();
        if !due.is_empty() {
            return due;
        }
        for named in largest(&mut all, caps.plays, |history| history.plays.len()) {
            let mut times: Vec<u32> = named.2.plays.iter().map(|play| play.at_unix).collect();
            times.sort_unstable();
            let before_unix = i64::from(times[times.len() / TRIMMED_PART]) + 1;
            due.push(FoldPlays { before_unix, ..fold_of(&named) });
        }
        for named in largest(&mut all, caps.months, |history| history.months.len()) {
            let first_month = Month::of(named.2.months[0].at_unix.into()).0 + 1;
            due.push(FoldPlays { first_month, ..fold_of(&named) });
        }
        let forgotten = Author::default();
        all.retain(|(_, key, _)| **key != forgotten);
        // Names without a login cost nothing to make up, so they go first.
        all.sort_by_key(|(_, key, it)| {
            (key.id().is_some(), it.covered.last().map(|span| span.end))
        });
        let idle = all.iter().take(all.len().saturating_sub(caps.histories));
        due.extend(idle.map(|named| FoldPlays { anonymize: true, ..fold_of(named) }));
        due
    }

    /// Whether some play is past its age on this date.
    pub fn has_old(&self, now_unix: i64) -> bool {
        let (before_unix, rooms) = (kept_from_unix(now_unix), self.rooms.values());
        let mut plays = rooms.flat_map(|room| room.histories()).flat_map(|history| &history.plays);
        plays.any(|play| before_unix > play.at_unix.into())
    }

    pub(crate) fn fold(&mut self, fold: &FoldPlays) -> Result<(), Malformed> {
        let (code, key) = (read_room(&fold.room)?, read_key(fold.listener.as_ref())?);
        self.edit(&code, &key, |history| history.fold(fold.before_unix, Month(fold.first_month)));
        if fold.anonymize {
            self.anonymize(&code, &key);
        }
        Ok(())
    }
}

fn kept_from_unix(now_unix: i64) -> i64 {
    Month(Month::of(now_unix).0.saturating_sub(MONTHS_KEPT)).start_unix()
}

/// The histories to trim for a cap. Those below half the size of the largest wait for a later
/// round.
fn largest<'a>(all: &mut [Named<'a>], cap: usize, size: fn(&History) -> usize) -> Vec<Named<'a>> {
    let mut excess = all.iter().map(|named| size(named.2)).sum::<usize>().saturating_sub(cap);
    all.sort_by_key(|named| Reverse(size(named.2)));
    let half = all.first().map_or(0, |named| size(named.2) / 2);
    let is_needed = |named: &Named<'_>| {
        let left = excess.saturating_sub(size(named.2) / TRIMMED_PART + 1);
        std::mem::replace(&mut excess, left) > 0 && size(named.2) > half
    };
    all.iter().copied().take_while(is_needed).collect()
}

fn fold_of((code, key, _): &Named<'_>) -> FoldPlays {
    FoldPlays { room: code.to_string(), listener: write_key(key), ..FoldPlays::default() }
}
