//! One node's clock, as a listener measured it.

use super::burst::Burst;
use crate::sync::{ClockFilter, MapId, Probe};

/// Followers let an offset in over so long, and run no more than this much faster or slower meanwhile.
const SLEWED_OVER_NS: i64 = 2_000_000_000;
const SLEWED_PPB_MAX: i64 = 300_000;
/// What an honest bound and an honest exchange may still disagree by.
const DISAGREE_NS: i64 = 1_000_000;

/// One node's clock.
#[derive(Clone, Debug)]
pub(super) struct MeasuredClock {
    filter: ClockFilter,
    map: MapId,
    /// In which it was heard last.
    term: u64,
    /// How far off the leader's time it may have been when it was heard as a follower last, ns; 0: never since it led.
    followed_within_ns: i64,
}

impl MeasuredClock {
    pub fn new(map: MapId) -> Self {
        Self { filter: ClockFilter::with_envelopes(), map, term: 0, followed_within_ns: 0 }
    }

    /// What is known of it.
    pub fn filter(&self) -> &ClockFilter {
        &self.filter
    }

    /// Takes a burst to it. `leads`: it runs evenly from now on.
    pub fn observe(&mut self, burst: &Burst, leads: bool) {
        let last = &burst.last;
        let map = MapId::of(&burst.last);
        self.filter.loosen(self.slewed_ppb(last.term, leads));
        if map != self.map || self.is_refuted_by(&burst.probes) {
            *self = Self::new(map);
        }
        self.filter.observe(&burst.probes);
        self.term = last.term;
        self.followed_within_ns = if leads { 0 } else { last.error_bound_ns };
    }

    /// How much faster or slower than its crystal it may have run since it was heard last, parts in 10^9. Followers draw near the
    /// leader's time.
    fn slewed_ppb(&self, term: u64, leads: bool) -> i64 {
        // A term has one leader. If nobody else can have led since then, it had no more to let in than it said.
        let had_one_leader = term <= self.term.saturating_add(u64::from(leads));
        match (had_one_leader, leads) {
            (false, _) => SLEWED_PPB_MAX,
            // So little that its drift is still learnt: it may lead next.
            (true, false) => 0,
            (true, true) => {
                let within_ns = self.followed_within_ns.saturating_mul(1_000_000_000);
                (within_ns / SLEWED_OVER_NS).min(SLEWED_PPB_MAX)
            }
        }
    }

    /// An exchange bounds the offset strictly, by half its round trip. If what is believed lies outside of that, the
    /// node's clock was not continued: it was restarted, and is not what it was.
    fn is_refuted_by(&self, probes: &[Probe]) -> bool {
        let Some(best) = probes.iter().min_by_key(|probe| probe.rtt_ns()) else { return false };
        let Some(estimate) = self.filter.estimate(best.back_ns) else { return false };
        let from_ns = best.sent_ns;
        let to_ns = best.back_ns;
        let early_ns = best.received.since(estimate.map.at(from_ns)).as_nanos();
        let late_ns = estimate.map.at(to_ns).since(best.replied).as_nanos();
        // Each would be at least 0 if the estimate were exact.
        early_ns.min(late_ns) < -(estimate.bound_ns() + DISAGREE_NS)
    }
}
