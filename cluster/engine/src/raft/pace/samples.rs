//! The recent round trips to one node.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

const WINDOW: usize = 12;
/// One quick round trip among this many of the latest shows that the slow ones were stalls, and not
/// distance.
const LATEST: usize = 3;
/// The estimate is at most this multiple of that round trip.
const SPREAD_MAX: u32 = 3;
/// An overloaded machine is slow many times in a row, so a node counts as near until this many
/// consecutive round trips exceed [`NOISE`].
const NEAR_FOR: usize = 8;
const ROUND_TRIP_MAX: Duration = Duration::from_millis(600);
/// Differences below this change no timeout.
const NOISE: Duration = Duration::from_millis(10);
/// A node that is down still counts until well after the election that replaces it.
const VALID_FOR: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Samples {
    /// The newest first.
    round_trips: VecDeque<Duration>,
    estimate: Duration,
    expires: Option<Instant>,
}

impl Samples {
    /// Returns whether another sample is needed to confirm this one.
    pub fn add(&mut self, round_trip: Duration, now: Instant) -> bool {
        let round_trip = round_trip.min(ROUND_TRIP_MAX);
        self.round_trips.push_front(round_trip);
        self.round_trips.truncate(WINDOW);
        self.expires = Some(now + VALID_FOR);
        let mut sorted: Vec<Duration> = self.round_trips.iter().copied().collect();
        sorted.sort_unstable();
        // The slowest may have included opening the connection.
        let high = sorted.iter().nth_back(1).copied().unwrap_or_default();
        let low = self.round_trips.iter().take(LATEST).min().copied().unwrap_or_default();
        self.estimate = high.min(low * SPREAD_MAX);
        let is_near = self.round_trips.iter().take(NEAR_FOR).any(|took| *took < NOISE);
        if is_near {
            self.estimate = self.estimate.min(NOISE);
        }
        sorted.len() < NEAR_FOR || round_trip > self.estimate + NOISE
    }

    /// Returns a round trip that few samples exceed, or zero if it is not known.
    pub fn estimate(&self, now: Instant) -> Duration {
        if self.expires.is_some_and(|at| now < at) { self.estimate } else { Duration::ZERO }
    }
}
