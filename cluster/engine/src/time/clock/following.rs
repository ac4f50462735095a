//! Disciplines a follower's clock to the leader's.

use jam_proto::sync::clock_follower::{Burst, LeaderClock};
use jam_proto::sync::slew::STEP_NS;
use jam_proto::sync::{ErrorBound, Estimate, Probe, SharedMap};

use super::NodeClock;
use super::state::{HOLDOVER_PPB, Role};

/// After this many bursts, the filter's estimate of the drift is better than the drift that the map
/// already has.
const DRIFT_BURSTS_MIN: u32 = 30;
/// The smallest offset that is corrected quickly. A gentle slew removes this much in three seconds.
const QUICK_OFFSET_NS_MIN: i64 = 1_000_000;

/// What a burst of probes showed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Learned {
    /// The estimate of the leader's time has improved.
    Time,
    /// The clocks of one of the two machines stood still. Measurement of the leader's clock starts
    /// over.
    StoodStill,
    /// This machine was suspended, perhaps during the burst. The burst is discarded, and
    /// measurement starts over.
    Slept,
}

impl NodeClock {
    /// Adds a burst of probes to what is `known` about the leader's clock, and disciplines this
    /// clock to the result.
    pub fn learn(&self, burst: &Burst, known: &mut LeaderClock) -> Learned {
        self.notices_sleep();
        if known.slept(self.suspend_count()) {
            return Learned::Slept;
        }
        let contradicting = self.contradictions(&burst.probes, burst.source().epoch);
        let stood_still = !contradicting.is_empty();
        if stood_still {
            known.forget();
            known.observe(&Burst { probes: contradicting, last: burst.last.clone() });
        } else {
            known.observe(burst);
        }
        let source = known.source();
        let now_ns = self.raw_ns();
        if let Some(estimate) = known.estimate(now_ns)
            && let Some(off_ns) =
                self.discipline(&estimate, known.bursts(), source.term, source.epoch, now_ns)
        {
            let sigma_ns = estimate.sigma_ns;
            let rtt_ns = estimate.rtt_min_ns;
            tracing::trace!(off_ns, sigma_ns, rtt_ns, "time");
        }
        if stood_still { Learned::StoodStill } else { Learned::Time }
    }

    /// Returns the probes, sent to a leader in `epoch`, which prove that this clock is outside its
    /// error bound. That happens when the clocks of one of the two machines stood still, as in a
    /// paused virtual machine. It invalidates all earlier measurements.
    pub(super) fn contradictions(&self, burst: &[Probe], epoch: u64) -> Vec<Probe> {
        let state = self.state.load();
        let contradicts = |probe: &&Probe| {
            let raw_ns = probe.raw_middle_ns();
            let off_ns = probe.shared_middle().since(state.map.at(raw_ns)).as_nanos();
            let bound_ns =
                state.error_to_latest_at(raw_ns).bound_ns.saturating_add(probe.rtt_ns() / 2);
            off_ns.saturating_abs() > bound_ns.saturating_add(STEP_NS)
        };
        let follows = state.role == Role::Following && state.epoch == epoch;
        if !follows {
            return Vec::new();
        }
        burst.iter().filter(contradicts).copied().collect()
    }

    /// Adjusts the map to the time of the leader in `term` and `epoch`, as estimated from `bursts`
    /// bursts. The map steps only into another epoch, or if it is so far off that it was never
    /// right. Otherwise it slews.
    ///
    /// Returns the offset before the adjustment, in ns. Returns `None` if this node leads, since
    /// the leader's map is never adjusted, or if the measured leader has been superseded.
    pub(super) fn discipline(
        &self,
        estimate: &Estimate,
        bursts: u32,
        term: u64,
        epoch: u64,
        raw_ns: i64,
    ) -> Option<i64> {
        self.change(|state| {
            if state.role != Role::Following || term < state.latest.term {
                return None;
            }
            let target = estimate.map.anchored(raw_ns);
            let off_ns = target.shared.since(state.map.at(raw_ns)).as_nanos();
            let learned = ErrorBound::new(
                estimate.bound_ns(),
                estimate.drift_bound_ppb().saturating_add(HOLDOVER_PPB),
            );
            if state.epoch != epoch || off_ns.saturating_abs() > STEP_NS {
                state.set(target);
                state.error_bound = learned;
            } else {
                let own = state.map.drift();
                let apart_ppb = ((own - target.drift).abs() * 1e9).ceil() as i64;
                // A drift outside the filter's bound is worse than the filter's own, however few
                // bursts there were.
                let keep = bursts < DRIFT_BURSTS_MIN && apart_ppb <= estimate.drift_bound_ppb();
                let (drift, apart_ppb) = if keep { (own, apart_ppb) } else { (target.drift, 0) };
                let target = SharedMap { drift, ..target };
                if is_clearly_wrong(off_ns, estimate) {
                    state.map = state.map.quickly_towards(&target, raw_ns);
                    // Listeners that measure this clock must start over.
                    state.set_raw_ns = raw_ns;
                } else {
                    state.map = state.map.towards(&target, raw_ns);
                }
                // The map converges from here on, but the bound includes the whole current offset.
                state.error_bound = learned.plus(ErrorBound::new(off_ns.abs(), apart_ppb));
            }
            state.epoch = epoch;
            state.last_epoch = epoch;
            state.measured_raw_ns = raw_ns;
            state.term = term;
            state.reference = state.latest;
            Some(off_ns)
        })
    }
}

/// Whether an offset is too large to be the estimate's own error, or to be slewed out gently.
///
/// A first burst that met a busy machine may leave the map 20 ms off. A gentle slew would take a
/// minute for that, in which this node could not take over without a new epoch.
fn is_clearly_wrong(off_ns: i64, estimate: &Estimate) -> bool {
    off_ns.abs() > QUICK_OFFSET_NS_MIN.max(estimate.bound_ns().saturating_mul(2))
}
