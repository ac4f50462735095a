//! Decides when a connection's next listen is sent, and which one. A new leader starts afresh.
//!
//! Some servers answer a listen that they cannot process as they answer during an outage. Such a
//! listen goes behind the others, and is given up only if it keeps failing while they get through.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::answer::Failure;

const FIRST_WAIT: Duration = Duration::from_secs(2);
const WAIT_MAX: Duration = Duration::from_secs(600);
/// The longest wait that a service can ask for.
const REQUESTED_WAIT_MAX: Duration = Duration::from_secs(24 * 3600);
/// Even if a server fails every second request at random, a good listen reaches this once in a
/// thousand times.
const STRIKES_MAX: u32 = 10;

#[derive(Default)]
pub(super) struct Pace {
    pub is_sending: bool,
    /// When the next listen may be sent, or `None` if nothing was sent yet.
    pub due: Option<Instant>,
    /// The failures since the last answer that accepted or rejected a listen.
    failures: u32,
    /// Whether the last attempt succeeded.
    has_just_sent: bool,
    /// The suspects by the ids of their listens.
    suspects: BTreeMap<u64, Suspect>,
}

/// A listen that was answered with an internal error.
struct Suspect {
    failed_at: Instant,
    /// How often that happened right after another listen was accepted.
    strikes: u32,
}

impl Pace {
    pub fn is_due(&self, now: Instant) -> bool {
        !self.is_sending && self.due.is_none_or(|due| due <= now)
    }

    /// The oldest listen that has not failed, or else the one that failed longest ago.
    pub fn choose(&self, waiting: impl Iterator<Item = u64>) -> Option<u64> {
        let mut failed = Vec::new();
        for id in waiting {
            let Some(suspect) = self.suspects.get(&id) else { return Some(id) };
            failed.push((suspect.failed_at, id));
        }
        failed.into_iter().min().map(|(_, id)| id)
    }

    /// Whether one more internal error shows that this listen is the cause.
    pub fn is_last_attempt(&self, listen: u64) -> bool {
        let strikes = self.suspects.get(&listen).map_or(0, |suspect| suspect.strikes);
        self.has_just_sent && strikes + 1 >= STRIKES_MAX
    }

    /// Records the result of an attempt, and sets when the next one is due.
    pub fn record(&mut self, listen: u64, result: &Result<(), Failure>, now: Instant) {
        let mut wait = FIRST_WAIT.saturating_mul(2_u32.saturating_pow(self.failures)).min(WAIT_MAX);
        self.failures = self.failures.saturating_add(1);

        match result {
            Ok(()) | Err(Failure::Rejected(_)) => {
                self.suspects.remove(&listen);
                self.failures = 0;
                wait = Duration::ZERO;
            }
            Err(Failure::Internal) => {
                let mut strikes = self.suspects.get(&listen).map_or(0, |suspect| suspect.strikes);
                if self.has_just_sent {
                    strikes += 1;
                }
                self.suspects.insert(listen, Suspect { failed_at: now, strikes });
            }
            Err(Failure::Limited(asked)) => wait = (*asked).clamp(wait, REQUESTED_WAIT_MAX),
            // Other failures only double the wait.
            Err(_) => {}
        }

        self.has_just_sent = result.is_ok();
        self.is_sending = false;
        self.due = Some(now + wait);
    }

    /// Forgets the listens that were dropped from a full queue, which are the oldest.
    pub fn forget_before(&mut self, oldest: u64) {
        self.suspects = self.suspects.split_off(&oldest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_double_up_to_a_limit_and_are_as_long_as_a_service_asks() {
        let now = Instant::now();
        let mut pace = Pace::default();
        let mut wait_after = |result: Result<(), Failure>| {
            pace.record(1, &result, now);
            (pace.due.expect("a time") - now).as_secs()
        };

        let waits = Vec::from_iter((0..50).map(|_| wait_after(Err(Failure::Internal))));
        assert_eq!([waits[0], waits[1], waits[2], waits[49]], [2, 4, 8, 600]);
        assert_eq!(wait_after(Ok(())), 0);
        assert_eq!(wait_after(Err(Failure::Limited(Duration::from_secs(90)))), 90);
        assert_eq!(wait_after(Err(Failure::Limited(Duration::MAX))), 24 * 3600);
    }

    #[test]
    fn internal_errors_alone_give_up_no_listen_and_each_gets_its_turn() {
        let mut now = Instant::now();
        let mut pace = Pace::default();
        for turn in 0..300 {
            let listen = pace.choose(0..3).expect("a listen");
            assert_eq!(listen, turn % 3);
            assert!(!pace.is_last_attempt(listen));
            now += WAIT_MAX;
            pace.record(listen, &Err(Failure::Internal), now);
        }
    }

    #[test]
    fn a_listen_that_fails_while_others_get_through_is_given_up() {
        let now = Instant::now();
        let mut pace = Pace::default();
        for other in 1..=STRIKES_MAX {
            pace.record(other.into(), &Ok(()), now);
            assert_eq!(pace.is_last_attempt(0), other == STRIKES_MAX);
            pace.record(0, &Err(Failure::Internal), now);
        }
    }
}
