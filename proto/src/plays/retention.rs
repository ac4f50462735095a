//! Retention: the plays that the leader rolls up into monthly counts or deletes, to keep them
//! within their maximum age and their caps.
//!
//! Above a cap, the largest histories are trimmed first, so that one heavy listener does not cost
//! the others their history.

use std::cmp::Reverse;

use super::wire::{read_key, read_room, write_key};
use super::{History, Month, Plays};
use crate::author::Author;
use crate::convert::Malformed;
use crate::ids::RoomCode;
use crate::wire::log::v1::FoldPlays;

/// The number of whole months before the current one whose single plays are kept.
const MONTHS_KEPT: u32 = 13;
/// A history that is trimmed loses its number of rows divided by this.
const TRIMMED_PART: usize = 10;

/// Limits on the plays that a cluster keeps.
#[derive(Clone, Copy, Debug)]
pub struct Caps {
    /// Single plays, including those that do not count.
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

/// A history, with the room and the listener that it belongs to.
#[derive(Clone, Copy)]
struct KeyedHistory<'a> {
    room: &'a RoomCode,
    listener: &'a Author,
    history: &'a History,
}

impl Plays {
    /// The changes that are due. This visits all plays. Once they are applied, more may be due.
    pub fn due(&self, now_unix: i64, caps: Caps) -> Vec<FoldPlays> {
        let mut all = self.keyed_histories();
        let mut due = Vec::new();

        // Old plays come first. The caps are checked only when there are none.
        let before_unix = kept_from_unix(now_unix);
        for keyed in &all {
            if keyed.history.plays.iter().any(|play| i64::from(play.at_unix) < before_unix) {
                due.push(FoldPlays { before_unix, ..keyed.empty_change() });
            }
        }
        if !due.is_empty() {
            return due;
        }

        // Above the cap on single plays, roll up the oldest plays of the largest histories.
        for keyed in histories_to_trim(&mut all, caps.plays, |history| history.plays.len()) {
            let mut times: Vec<u32> = keyed.history.plays.iter().map(|play| play.at_unix).collect();
            times.sort_unstable();
            let before_unix = i64::from(times[times.len() / TRIMMED_PART]) + 1;
            due.push(FoldPlays { before_unix, ..keyed.empty_change() });
        }

        // Above the cap on monthly counts, delete the oldest month of the largest histories.
        for keyed in histories_to_trim(&mut all, caps.months, |history| history.months.len()) {
            // A history that needs trimming is not empty, and its months are sorted.
            let oldest_month = Month::of(keyed.history.months[0].at_unix.into());
            due.push(FoldPlays { first_month: oldest_month.0 + 1, ..keyed.empty_change() });
        }

        // Above the cap on histories, anonymize the least recently used ones. Names without a login
        // cost nothing to make up, so they go first.
        let forgotten = Author::default();
        all.retain(|keyed| *keyed.listener != forgotten);
        all.sort_by_key(|keyed| {
            let last_used = keyed.history.covered.last().map(|span| span.end);
            (keyed.listener.id().is_some(), last_used)
        });
        let excess = all.len().saturating_sub(caps.histories);
        for keyed in all.iter().take(excess) {
            due.push(FoldPlays { anonymize: true, ..keyed.empty_change() });
        }
        due
    }

    /// Whether some single play is past its maximum age on this date.
    pub fn has_old(&self, now_unix: i64) -> bool {
        let before_unix = kept_from_unix(now_unix);
        let histories = self.rooms.values().flat_map(|room| room.histories());
        let mut plays = histories.flat_map(|history| &history.plays);
        plays.any(|play| i64::from(play.at_unix) < before_unix)
    }

    /// Applies one of the changes that [`Self::due`] has returned.
    pub(crate) fn fold(&mut self, fold: &FoldPlays) -> Result<(), Malformed> {
        let code = read_room(&fold.room)?;
        let key = read_key(fold.listener.as_ref())?;

        self.edit(&code, &key, |history| {
            history.roll_up(fold.before_unix, Month(fold.first_month))
        });
        if fold.anonymize {
            self.anonymize(&code, &key);
        }
        Ok(())
    }

    fn keyed_histories(&self) -> Vec<KeyedHistory<'_>> {
        let mut all = Vec::new();
        for (room, plays) in &self.rooms {
            for (listener, history) in &plays.histories {
                all.push(KeyedHistory { room, listener, history });
            }
        }
        all
    }
}

impl KeyedHistory<'_> {
    /// A change that addresses this history, and does nothing to it yet.
    fn empty_change(&self) -> FoldPlays {
        FoldPlays {
            room: self.room.to_string(),
            listener: write_key(self.listener),
            ..FoldPlays::default()
        }
    }
}

/// The time from which single plays are kept.
fn kept_from_unix(now_unix: i64) -> i64 {
    Month(Month::of(now_unix).0.saturating_sub(MONTHS_KEPT)).start_unix()
}

/// The histories to trim so that the sum of their sizes gets down to `cap`, largest first. Those of
/// at most half the size of the largest wait for a later round. This sorts `all` by size.
fn histories_to_trim<'a>(
    all: &mut [KeyedHistory<'a>],
    cap: usize,
    row_count: fn(&History) -> usize,
) -> Vec<KeyedHistory<'a>> {
    let total: usize = all.iter().map(|keyed| row_count(keyed.history)).sum();
    let mut excess = total.saturating_sub(cap);

    all.sort_by_key(|keyed| Reverse(row_count(keyed.history)));
    let half_of_largest = all.first().map_or(0, |largest| row_count(largest.history) / 2);

    let mut to_trim = Vec::new();
    for keyed in all.iter() {
        let size = row_count(keyed.history);
        if excess == 0 || size <= half_of_largest {
            break;
        }
        excess = excess.saturating_sub(size / TRIMMED_PART + 1);
        to_trim.push(*keyed);
    }
    to_trim
}
