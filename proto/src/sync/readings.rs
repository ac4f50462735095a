//! How a new leader that cannot continue its own clock recovers the time from the other nodes'
//! clocks.

use crate::convert::{self, Malformed};
use crate::time::{Flicks, SharedTime};
use crate::wire::peer::v1::ReadClockReply;

use super::succession::{ErrorBound, Succession};

/// The largest drift between two crystals, parts in 10^9. Each is within ±100 ppm of true time.
pub const CRYSTALS_APART_PPB: i64 = 200_000;

/// One node's clock, read by another node.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Reading {
    /// The reader's raw clock in the middle of the exchange, ns.
    pub raw_ns: i64,
    /// Shared time at that instant.
    pub shared: SharedTime,
    /// The committed clock epoch to which the clock last belonged, or 0 if there is none.
    pub epoch: u64,
    /// Whether the clock has run without a break since then. If not, the reading is only a lower
    /// bound on the time.
    pub continued: bool,
    /// The error bound relative to the last leader in `reference`, including the error of the
    /// exchange.
    pub error_bound: ErrorBound,
    /// The succession up to the leader with which the clock was last compared.
    pub reference: Succession,
}

impl Reading {
    /// Builds a reading from an exchange. `sent_ns` and `back_ns` are readings of the reader's raw
    /// clock. The error bound includes half of the round trip, and the drift between the two
    /// crystals.
    ///
    /// # Errors
    /// Fails if the reply has an out-of-range timestamp.
    pub fn answered(sent_ns: i64, reply: &ReadClockReply, back_ns: i64) -> Result<Self, Malformed> {
        let rtt_ns = back_ns.saturating_sub(sent_ns).max(0);
        let exchange = ErrorBound::new(rtt_ns / 2 + 1, CRYSTALS_APART_PPB);
        let reference = reply.reference.as_ref().map(Succession::from_wire).unwrap_or_default();
        Ok(Self {
            raw_ns: sent_ns.saturating_add(rtt_ns / 2),
            shared: convert::instant("the time of another node", reply.shared)?,
            epoch: reply.epoch,
            continued: reply.continued && reply.epoch > 0,
            error_bound: ErrorBound::new(reply.error_bound_ns, reply.drift_bound_ppb)
                .plus(exchange),
            reference,
        })
    }

    /// Extrapolates the reading to a later value of the reader's raw clock, assuming that both
    /// crystals run at the same rate.
    fn later(&self, raw_ns: i64) -> Self {
        let span_ns = raw_ns.saturating_sub(self.raw_ns);
        let shared = self.shared + Flicks::from_nanos(span_ns);
        let error_bound = self.error_bound.after(span_ns);
        Self { raw_ns, shared, error_bound, ..*self }
    }

    /// Encodes a node's reading of its own clock as a reply.
    pub fn to_wire(&self) -> ReadClockReply {
        ReadClockReply {
            shared: self.shared.0,
            epoch: self.epoch,
            continued: self.continued,
            error_bound_ns: self.error_bound.bound_ns,
            drift_bound_ppb: self.error_bound.drift_ppb,
            reference: Some(self.reference.to_wire()),
        }
    }
}

/// What a new leader concludes from its own clock and those of the other nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Found {
    /// A running clock of the committed epoch, and its error bound relative to the epoch's last
    /// leader.
    Now(Reading, ErrorBound),
    /// A lower bound on the time, from clocks that stopped.
    AtLeast(SharedTime),
    /// No node knows more than the log.
    Nothing,
}

/// Chooses the best of the readings, as of an instant of the reader's raw clock. It ignores
/// readings from any epoch but the committed one, and running clocks that are provably behind the
/// last stamp.
///
/// Among the clocks that kept running, it takes the one with the smallest bound. If there is none,
/// it takes the upper median of the stopped clocks, so that one corrupt file among three moves the
/// time neither forwards nor backwards.
pub fn choose(
    readings: &[Reading],
    committed: &Succession,
    last_stamp: SharedTime,
    raw_ns: i64,
) -> Found {
    let in_epoch = || readings.iter().filter(|reading| reading.epoch == committed.epoch);

    let running = in_epoch().filter(|reading| reading.continued).map(|reading| {
        let now = reading.later(raw_ns);
        // Add the error between the leader that the clock last followed and the epoch's last one.
        let bound = now.error_bound.plus(committed.error_bound_from(&now.reference, now.shared));
        (now, bound)
    });
    let plausible = running.filter(|(now, bound)| !is_behind(now.shared, *bound, last_stamp));
    if let Some((now, bound)) = plausible.min_by_key(|(_, bound)| bound.bound_ns) {
        return Found::Now(now, bound);
    }

    let mut stopped: Vec<SharedTime> =
        in_epoch().filter(|reading| !reading.continued).map(|reading| reading.shared).collect();
    stopped.sort_unstable();
    stopped.get(stopped.len() / 2).map_or(Found::Nothing, |shared| Found::AtLeast(*shared))
}

/// Whether a clock is certainly wrong, because it is behind an issued stamp by more than its error
/// bound.
pub fn is_behind(shared: SharedTime, error_bound: ErrorBound, last_stamp: SharedTime) -> bool {
    last_stamp.since(shared).as_nanos() > error_bound.bound_ns
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_NS: i64 = 1_000_000_000;

    fn at(secs: i64) -> SharedTime {
        SharedTime(Flicks::from_secs(secs).0)
    }

    fn committed() -> Succession {
        Succession { epoch: 3, term: 7, since: at(100), error_bound: ErrorBound::default() }
    }

    /// A reading at raw time 0, from a node that followed the last leader.
    fn running(secs: i64, bound_ns: i64) -> Reading {
        let error_bound = ErrorBound::new(bound_ns, 1_000);
        let reference = committed();
        Reading { raw_ns: 0, shared: at(secs), epoch: 3, continued: true, error_bound, reference }
    }

    fn stopped(secs: i64) -> Reading {
        Reading { continued: false, error_bound: ErrorBound::UNKNOWN, ..running(secs, 0) }
    }

    fn at_least(secs: i64) -> Found {
        Found::AtLeast(at(secs))
    }

    #[test]
    fn the_running_clock_with_the_smallest_bound_is_chosen() {
        let readings =
            [stopped(900), running(500, 9_000), running(501, 4_000), running(502, 6_000)];
        let Found::Now(best, error_bound) = choose(&readings, &committed(), at(400), 2 * SECOND_NS)
        else {
            panic!("three clocks run")
        };
        assert_eq!(best.shared, at(503), "two seconds later");
        assert_eq!(error_bound, ErrorBound::new(6_000, 1_000), "4 µs, and 2 s at 1 ppm");
    }

    #[test]
    fn the_bound_includes_leaders_that_the_other_node_has_not_followed() {
        let later = Succession { term: 8, error_bound: ErrorBound::new(50_000, 0), ..committed() };
        let found = choose(&[running(500, 4_000)], &later, at(400), 0);
        assert_eq!(found, Found::Now(running(500, 4_000), ErrorBound::new(54_000, 1_000)));
    }

    #[test]
    fn a_clock_behind_the_last_stamp_is_ignored() {
        let readings = [running(399, 1_000), running(401, 2_000)];
        let found = choose(&readings, &committed(), at(400), 0);
        assert_eq!(found, Found::Now(readings[1], ErrorBound::new(2_000, 1_000)));
        assert_eq!(choose(&readings[..1], &committed(), at(400), 0), Found::Nothing);

        // A clock that is behind by no more than its bound may be right.
        let imprecise = running(399, 2 * SECOND_NS);
        assert!(matches!(choose(&[imprecise], &committed(), at(400), 0), Found::Now(..)));
    }

    #[test]
    fn the_median_of_the_stopped_clocks_is_chosen() {
        let choose = |readings: &[Reading]| choose(readings, &committed(), at(0), SECOND_NS);
        assert_eq!(choose(&[stopped(500)]), at_least(500), "it doesn't run");
        assert_eq!(choose(&[stopped(480), stopped(500)]), at_least(500));
        assert_eq!(choose(&[stopped(9_000_000), stopped(499), stopped(500)]), at_least(500));
        assert_eq!(choose(&[stopped(3), stopped(500), stopped(499)]), at_least(499));
        assert_eq!(choose(&[]), Found::Nothing);
    }

    #[test]
    fn clocks_of_other_epochs_are_ignored() {
        for epoch in [0, 2, 4] {
            let running = Reading { epoch, ..running(500, 1) };
            let stopped = Reading { epoch, ..stopped(500) };
            assert_eq!(choose(&[running, stopped], &committed(), at(0), 0), Found::Nothing);
        }
    }

    #[test]
    fn an_exchange_adds_half_its_round_trip_to_the_bound() {
        let reply = running(500, 4_000).to_wire();
        let reading =
            Reading::answered(SECOND_NS, &reply, SECOND_NS + 600).expect("the reply is valid");
        assert_eq!((reading.raw_ns, reading.shared), (SECOND_NS + 300, at(500)));
        assert_eq!(reading.error_bound, ErrorBound::new(4_301, 1_000 + CRYSTALS_APART_PPB));
        assert_eq!(reading.reference, committed());

        let out_of_range = ReadClockReply { shared: i64::MIN, ..reply };
        assert!(Reading::answered(0, &out_of_range, 1).is_err());
        let without_epoch = ReadClockReply { shared: 1, epoch: 0, ..reply };
        assert!(!Reading::answered(0, &without_epoch, 1).expect("the reply is valid").continued);
    }
}
