//! Limits the rate at which each session may send commands to this node.
//!
//! A person sends a few commands per second, a script that queues a library some hundreds, and a
//! client that waits for each response as many as the log commits in sequence. Only a client that
//! sends without waiting exceeds the limit. A command that is refused here never reaches the log.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use jam_proto::ids::SessionId;
use jam_proto::rate::Rate;
use tokio::time::Instant;

use crate::error::api_error::ApiError;

/// A thousand commands per second, with a burst of two thousand.
const COMMANDS: Rate = Rate { every_ns: 1_000_000, burst: 2000 };
/// Up to this many sessions are kept without sweeping.
const SESSIONS_MIN: usize = 1024;

/// The rate limiter. It stores when each session's bucket will be full again, so a full bucket
/// needs no entry.
#[derive(Debug)]
pub struct CommandRateLimiter {
    began: Instant,
    inner: Mutex<Inner>,
}

#[derive(Debug)]
struct Inner {
    full_ns: BTreeMap<SessionId, i64>,
    /// When the map reaches this size, the sessions with full buckets are dropped.
    sweep_at: usize,
}

impl Default for CommandRateLimiter {
    fn default() -> Self {
        let inner = Inner { full_ns: BTreeMap::new(), sweep_at: SESSIONS_MIN };
        Self { began: Instant::now(), inner: Mutex::new(inner) }
    }
}

impl CommandRateLimiter {
    /// Counts a command of a session, which weighs as much as `count` ordinary ones.
    ///
    /// # Errors
    /// [`ApiError::TooFast`] if there were too many.
    pub fn take(&self, session: SessionId, count: usize, now: Instant) -> Result<(), ApiError> {
        let count = i64::try_from(count).unwrap_or(i64::MAX);
        let now_ns = i64::try_from(now.saturating_duration_since(self.began).as_nanos());
        let now_ns = now_ns.unwrap_or(i64::MAX);
        let mut inner = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
        if inner.full_ns.len() >= inner.sweep_at {
            inner.full_ns.retain(|_, full_ns| *full_ns > now_ns);
            inner.sweep_at = SESSIONS_MIN.max(2 * inner.full_ns.len());
        }
        let full_ns = inner.full_ns.entry(session).or_insert(now_ns);
        match COMMANDS.take_many(count, *full_ns, now_ns) {
            Ok(full) => *full_ns = full,
            Err(wait_ns) => {
                // Round up to whole milliseconds, so that the retry does not come too early.
                let wait = Duration::from_nanos(wait_ns.unsigned_abs()).as_millis() as u64 + 1;
                return Err(ApiError::TooFast { wait_ms: wait });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn session(number: u128) -> SessionId {
        SessionId(number.to_be_bytes())
    }

    #[test]
    fn only_the_session_that_exceeds_its_burst_has_to_wait() {
        let rates = CommandRateLimiter::default();
        let now = Instant::now();
        for _ in 0..COMMANDS.burst {
            assert_eq!(rates.take(session(1), 1, now), Ok(()));
        }
        let refused = rates.take(session(1), 1, now);
        let Err(ApiError::TooFast { wait_ms }) = refused else { panic!("{refused:?}") };
        assert_eq!(rates.take(session(2), 1, now), Ok(()));
        assert_eq!(rates.take(session(1), 1, now + Duration::from_millis(wait_ms)), Ok(()));
    }

    #[test]
    fn many_in_flight_from_many_sessions_are_not_refused() {
        let rates = CommandRateLimiter::default();
        let begin = Instant::now();
        // 256 sessions that wait for each response send 20,000 commands per second for a minute.
        for number in 0..1_200_000_u32 {
            let now = begin + number * Duration::from_micros(50);
            assert_eq!(rates.take(session(u128::from(number % 256)), 1, now), Ok(()));
        }
    }

    #[test]
    fn made_up_sessions_are_not_kept() {
        let rates = CommandRateLimiter::default();
        let begin = Instant::now();
        for number in 0..100_000_u32 {
            let now = begin + number * Duration::from_micros(10);
            assert_eq!(rates.take(session(u128::from(number)), 1, now), Ok(()));
        }
        let kept = rates.inner.lock().expect("no panic").full_ns.len();
        assert!(kept <= 2 * SESSIONS_MIN, "{kept}");
    }
}
