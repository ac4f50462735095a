//! A node's estimate of the leader's clock. A node needs one because it may lead next. Raft tells
//! it who leads, so it probes only the leader.

use std::time::Duration;

use super::TimeSource;
use super::burst::{Burst, PROBES};
use crate::sync::{ClockFilter, Estimate, Probe};
use crate::wire::v1::TimeReply;

/// The first bursts follow each other quickly, so that a node that has just started is soon able to
/// lead.
const QUICK_BURSTS: u32 = 4;
const QUICK_PAUSE: Duration = Duration::from_millis(150);
const PAUSE: Duration = Duration::from_secs(1);

/// The estimate of one leader's clock in one term. It survives a lost connection but not a new
/// term, because a node that leads again may have followed another leader in between.
#[derive(Clone, Debug, Default)]
pub struct LeaderClock {
    source: TimeSource,
    filter: ClockFilter,
    bursts: u32,
    /// How often this machine has slept. A sleep invalidates all earlier measurements.
    sleeps: u64,
}

impl LeaderClock {
    /// The retry interval while the leader has not yet opened its term, which it does right after
    /// its election.
    pub const OPENING_PAUSE: Duration = Duration::from_millis(20);
    /// The delay before reconnecting after a missed reply.
    pub const RETRY_PAUSE: Duration = QUICK_PAUSE;
    /// The timeout for a reply. A slower reply is useless, and so is its connection.
    pub const REPLY_TIMEOUT: Duration = Duration::from_secs(1);

    /// The leader whose clock is estimated.
    pub fn source(&self) -> TimeSource {
        self.source
    }

    /// The number of bursts so far.
    pub fn bursts(&self) -> u32 {
        self.bursts
    }

    /// Adds a burst of probes to a leader.
    pub fn observe(&mut self, burst: &Burst) {
        if self.source != burst.source() {
            self.forget();
            self.source = burst.source();
        }
        self.filter.observe(&burst.probes);
        self.bursts = self.bursts.saturating_add(1);
    }

    /// Discards all measurements.
    pub fn forget(&mut self) {
        *self = Self { sleeps: self.sleeps, ..Self::default() };
    }

    /// Reports how often this machine has slept. If that has changed since the last call, it
    /// discards all measurements and returns true.
    pub fn slept(&mut self, sleeps: u64) -> bool {
        if sleeps == self.sleeps {
            return false;
        }

        self.sleeps = sleeps;
        self.forget();
        true
    }

    /// Returns the estimate at a raw reading, or `None` before the first burst.
    pub fn estimate(&self, raw_now_ns: i64) -> Option<Estimate> {
        self.filter.estimate(raw_now_ns)
    }

    /// The delay from the end of one burst to the start of the next.
    pub fn pause(&self) -> Duration {
        match self.bursts {
            0 => Duration::ZERO,
            1..QUICK_BURSTS => QUICK_PAUSE,
            _ => PAUSE,
        }
    }
}

/// A node's burst of probes to the leader. It ends at the first reply in which the other node does
/// not claim to lead. The earlier replies, made while that node held its lease, still count.
#[derive(Debug, Default)]
pub struct LeaderBurst {
    burst: Burst,
    /// The number of exchanges so far, including any that a new term or map has discarded.
    exchanges: usize,
}

impl LeaderBurst {
    /// Adds an exchange, and returns whether to send another probe.
    pub fn take(&mut self, probe: Probe, reply: TimeReply) -> bool {
        if !reply.leads {
            return false;
        }
        self.burst.take(probe, reply);
        self.exchanges += 1;
        self.exchanges < PROBES
    }

    /// Returns the burst, or `None` if the other node did not lead at any of its replies.
    pub fn measured(self) -> Option<Burst> {
        (self.exchanges > 0).then_some(self.burst)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::SharedTime;

    fn probe(sent_ns: i64) -> Probe {
        Probe { sent_ns, received: SharedTime(0), replied: SharedTime(0), back_ns: sent_ns + 1 }
    }

    fn reply(term: u64, leads: bool) -> TimeReply {
        TimeReply { term, epoch: 1, leads, ..TimeReply::default() }
    }

    fn measured(burst: LeaderBurst) -> Option<(Vec<Probe>, u64)> {
        burst.measured().map(|burst| (burst.probes, burst.last.term))
    }

    #[test]
    fn a_reply_without_the_lease_ends_a_burst_and_keeps_its_earlier_probes() {
        let mut burst = LeaderBurst::default();
        assert!(burst.take(probe(1), reply(3, true)));
        assert!(burst.take(probe(2), reply(3, true)));
        assert!(!burst.take(probe(3), reply(3, false)));
        assert_eq!(measured(burst), Some((vec![probe(1), probe(2)], 3)));

        let mut burst = LeaderBurst::default();
        assert!(!burst.take(probe(1), reply(3, false)));
        assert_eq!(measured(burst), None);
    }

    #[test]
    fn probes_from_an_earlier_term_are_discarded() {
        let mut burst = LeaderBurst::default();
        burst.take(probe(1), reply(3, true));
        burst.take(probe(2), reply(5, true));
        assert_eq!(measured(burst), Some((vec![probe(2)], 5)));
    }

    #[test]
    fn a_burst_has_eight_probes() {
        let mut burst = LeaderBurst::default();
        let sent = (1..).take_while(|sent_ns| burst.take(probe(*sent_ns), reply(3, true))).count();
        assert_eq!(sent + 1, PROBES);
        assert_eq!(measured(burst).map(|(probes, _)| probes.len()), Some(PROBES));
    }

    #[test]
    fn a_new_term_and_a_sleep_reset_the_estimate() {
        let mut clock = LeaderClock::default();
        let burst = |term| Burst { probes: vec![probe(1)], last: reply(term, true) };
        clock.observe(&burst(3));
        clock.observe(&burst(3));
        assert_eq!((clock.bursts(), clock.pause()), (2, QUICK_PAUSE));

        clock.observe(&burst(4));
        assert_eq!((clock.bursts(), clock.source().term), (1, 4));

        assert!(clock.slept(1));
        assert_eq!((clock.bursts(), clock.pause()), (0, Duration::ZERO), "it is asked at once");
        assert!(clock.estimate(5).is_none());
        assert!(!clock.slept(1));
    }
}
