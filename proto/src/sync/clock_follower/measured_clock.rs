//! One node's clock, as a listener measured it.

use super::burst::Burst;
use crate::sync::{ClockFilter, MapId, Probe};

/// Followers slew an offset out over `SLEWED_OVER_NS`, and change their rate by at most
/// `SLEWED_PPB_MAX` to do so.
const SLEWED_OVER_NS: i64 = 2_000_000_000;
const SLEWED_PPB_MAX: i64 = 300_000;
/// Converts a ratio to parts in 10^9.
const PPB_PER_UNIT: i64 = 1_000_000_000;

/// One node's clock.
#[derive(Clone, Debug)]
pub(super) struct MeasuredClock {
    filter: ClockFilter,
    map: MapId,
    /// The term of the node's last reply.
    term: u64,
    /// The error bound that the node last reported as a follower, ns, or 0 if its last reply was as
    /// the leader.
    followed_within_ns: i64,
}

impl MeasuredClock {
    pub fn new(map: MapId) -> Self {
        Self { filter: ClockFilter::with_envelopes(), map, term: 0, followed_within_ns: 0 }
    }

    /// The filter that estimates the node's clock.
    pub fn filter(&self) -> &ClockFilter {
        &self.filter
    }

    /// Adds a burst of probes to the node. If it `leads`, its clock runs at a constant rate from
    /// now on.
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

    /// How far the node's rate may have differed from its crystal's since its last reply, parts in
    /// 10^9. Followers slew towards the leader's time.
    fn slewed_ppb(&self, term: u64, leads: bool) -> i64 {
        // A term has one leader. If no other node can have led since the last reply, the node had
        // no more to slew than its bound.
        let highest_term = if leads { self.term.saturating_add(1) } else { self.term };
        let had_one_leader = term <= highest_term;

        match (had_one_leader, leads) {
            (false, _) => SLEWED_PPB_MAX,
            // It slews so little that its drift can still be learnt, which matters because it may
            // lead next.
            (true, false) => 0,
            (true, true) => {
                let slewed_ppb =
                    self.followed_within_ns.saturating_mul(PPB_PER_UNIT) / SLEWED_OVER_NS;
                slewed_ppb.min(SLEWED_PPB_MAX)
            }
        }
    }

    /// Whether the probes contradict the estimate. An exchange bounds the offset strictly, by half
    /// of its round trip. If the estimate's own bound does not reach that far, the node's clock was
    /// restarted, or its drift was learnt while it slewed. The filter would take the exchange for
    /// an outlier, and go on claiming its bound.
    fn is_refuted_by(&self, probes: &[Probe]) -> bool {
        let Some(best) = probes.iter().min_by_key(|probe| probe.rtt_ns()) else { return false };
        let Some(estimate) = self.filter.estimate(best.back_ns) else { return false };

        // Neither delay would be negative if the estimate were exact.
        let outbound_ns = best.received.since(estimate.map.at(best.sent_ns)).as_nanos();
        let return_ns = estimate.map.at(best.back_ns).since(best.replied).as_nanos();
        outbound_ns.min(return_ns) < -estimate.bound_ns()
    }
}
