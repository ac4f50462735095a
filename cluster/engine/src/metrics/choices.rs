//! The time from a person's choice of a song or a list to its sound.
//!
//! A request that waits for a copy is sent many times, so the time runs from the first arrival of
//! its id. A choice that is given up counts too, or a source that hangs would leave no trace.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_proto::ids::EntryId;
use jam_proto::room::Room;
use jam_proto::time::SharedTime;
use prometheus::{HistogramOpts, HistogramVec};
use tokio::time::Instant;

use crate::metrics::Page;

const BUCKETS: [f64; 11] = [0.1, 0.25, 0.5, 1.0, 2.0, 3.0, 5.0, 10.0, 30.0, 60.0, 300.0];
const SOUNDED: &str = "sounded";
const ABANDONED: &str = "abandoned";
/// A request that is not sent again within this time was given up.
const KEPT: Duration = Duration::from_secs(60);
/// A request that has failed sooner was refused, and nobody has waited for it.
const WAIT_MIN: Duration = Duration::from_secs(1);
const PENDING_MAX: usize = 4_096;

/// The choices that this node has received.
#[derive(Debug)]
pub struct Choices {
    seconds: HistogramVec,
    /// Those that may be sent again, by the id of the request.
    pending: Mutex<BTreeMap<Vec<u8>, Pending>>,
}

#[derive(Debug)]
struct Pending {
    first: Instant,
    last: Instant,
    plays_now: bool,
}

/// One sending of a choice. Unless it is ended, the next sending continues it.
pub struct Choice<'a> {
    choices: &'a Choices,
    /// `None` once it has ended.
    request: Option<Vec<u8>>,
    first: Instant,
    plays_now: bool,
}

impl Default for Choices {
    fn default() -> Self {
        let help =
            "From a person's choice of a song or a list until it is due to sound, or was given up.";
        let opts = HistogramOpts::new("jam_choice_to_sound_seconds", help);
        let seconds = HistogramVec::new(opts.buckets(BUCKETS.to_vec()), &["outcome"])
            .expect("the names are valid, and the bounds rise");
        // Export the series from the first scrape on, so that their first increase is visible.
        for outcome in [SOUNDED, ABANDONED] {
            seconds.with_label_values(&[outcome]);
        }
        Self { seconds, pending: Mutex::default() }
    }
}

/// When a chosen song is to play.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// It replaces the current song.
    Now,
    Later,
}

impl Choices {
    /// Begins a sending.
    pub fn begin(&self, request: &[u8], when: When) -> Choice<'_> {
        let first = self.lock().remove(request).map_or_else(Instant::now, |it| it.first);
        Choice {
            choices: self,
            request: Some(request.to_vec()),
            first,
            plays_now: when == When::Now,
        }
    }

    pub(super) fn write(&self, page: &mut Page) {
        self.count_abandoned(&mut self.lock());
        page.add(&self.seconds);
    }

    fn count_abandoned(&self, pending: &mut BTreeMap<Vec<u8>, Pending>) {
        pending.retain(|_, it| {
            let is_kept = it.last.elapsed() < KEPT;
            let waited = it.last - it.first;
            if !is_kept && it.plays_now && waited >= WAIT_MIN {
                self.seconds.with_label_values(&[ABANDONED]).observe(waited.as_secs_f64());
            }
            is_kept
        });
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, Pending>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Choice<'_> {
    /// Ends a choice that was just applied to `room`. Unless it plays now, it counts only if the
    /// room plays `entry`, since a song that waits for its turn is not late.
    pub fn applied(mut self, room: &Room, entry: Option<EntryId>, now: SharedTime) {
        self.request = None;
        let start = room.last_effective();
        let due = room.at(start);
        if due.playing && due.entry.is_some_and(|it| self.plays_now || entry == Some(it.id)) {
            let secs = self.first.elapsed().as_secs_f64() + start.since(now).as_secs_f64();
            self.choices.seconds.with_label_values(&[SOUNDED]).observe(secs.max(0.0));
        }
    }

    /// Ends a choice that an earlier sending has applied.
    pub fn repeated(mut self) {
        self.request = None;
    }
}

impl Drop for Choice<'_> {
    fn drop(&mut self) {
        let Some(request) = self.request.take() else { return };
        let mut pending = self.choices.lock();
        if pending.len() >= PENDING_MAX {
            self.choices.count_abandoned(&mut pending);
        }
        if pending.len() < PENDING_MAX {
            let last = Instant::now();
            pending.insert(request, Pending { first: self.first, last, plays_now: self.plays_now });
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_choice_that_is_given_up_counts_with_all_its_sendings() {
        let choices = Choices::default();
        drop(choices.begin(b"refused", When::Now));
        for _ in 0..4 {
            let _sendings =
                [choices.begin(b"slow", When::Now), choices.begin(b"for later", When::Later)];
            advance(Duration::from_secs(1)).await;
        }
        advance(KEPT).await;
        let mut page = Page::default();
        choices.write(&mut page);
        for line in [
            "jam_choice_to_sound_seconds_sum{outcome=\"abandoned\"} 4",
            "jam_choice_to_sound_seconds_count{outcome=\"abandoned\"} 1",
            "jam_choice_to_sound_seconds_count{outcome=\"sounded\"} 0",
        ] {
            let text = page.text();
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
    }
}
