//! How a follower's clock is brought to the leader's.

use jam_proto::sync::clock_follower::{Burst, LeaderClock};
use jam_proto::sync::slew::STEP_NS;
use jam_proto::sync::{Doubt, Estimate, Probe, SharedMap};

use super::NodeClock;
use super::state::{HOLDOVER_PPB, Lead};

/// Bursts after which a filter's own drift is better than the one that the map has.
const DRIFT_BURSTS_MIN: u32 = 30;

/// What a burst of probes showed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Learned {
    /// The leader's time, a little better than before.
    Time,
    /// The clocks of one of the two machines stood still. The leader's is measured anew.
    StoodStill,
    /// This machine slept, maybe in the middle of the burst: nothing. The leader's clock is measured anew.
    Slept,
}

impl NodeClock {
    /// Takes a burst to a leader: adds it to what is `known` of the leader's clock, and brings this clock to that.
    pub fn learn(&self, burst: &Burst, known: &mut LeaderClock) -> Learned {
        self.notices_sleep();
        if known.slept(self.sleeps()) {
            return Learned::Slept;
        }
        let against = self.contradictions(&burst.probes, burst.source().epoch);
        let stood_still = !against.is_empty();
        if stood_still {
            known.forget();
            known.observe(&Burst { probes: against, last: burst.last.clone() });
        } else {
            known.observe(burst);
        }
        let source = known.source();
        let now_ns = self.raw_ns();
        if let Some(estimate) = known.estimate(now_ns)
            && let Some(off_ns) =
                self.discipline(&estimate, known.bursts(), (source.term, source.epoch), now_ns)
        {
            let sigma_ns = estimate.sigma_ns;
            let rtt_ns = estimate.rtt_min_ns;
            tracing::trace!(off_ns, sigma_ns, rtt_ns, "time");
        }
        if stood_still { Learned::StoodStill } else { Learned::Time }
    }

    /// Those of a burst of probes, to a leader in `epoch`, that show for certain that this clock is not where it says: the
    /// clocks of one of the two machines stood still, as those of a virtual machine that is paused. What was measured before
    /// is worth nothing then.
    pub(super) fn contradictions(&self, burst: &[Probe], epoch: u64) -> Vec<Probe> {
        let state = self.state.load();
        let contradicts = |probe: &&Probe| {
            let raw_ns = probe.raw_middle_ns();
            let off_ns = probe.shared_middle().since(state.map.at(raw_ns)).as_nanos();
            let bound_ns = state.doubt_at(raw_ns).bound_ns.saturating_add(probe.rtt_ns() / 2);
            off_ns.saturating_abs() > bound_ns.saturating_add(STEP_NS)
        };
        let follows = state.lead == Lead::Following && state.epoch == epoch;
        burst.iter().filter(|_| follows).filter(contradicts).copied().collect()
    }

    /// Brings the map to the time of the leader in `term` and `epoch`, after so many `bursts` to it. It
    /// steps only into another epoch, or when it is so far off that it was never right. Returns
    /// the offset that it had, ns; `None` on the leader, whose map nobody changes, and for one who leads no more.
    pub(super) fn discipline(
        &self,
        estimate: &Estimate,
        bursts: u32,
        (term, epoch): (u64, u64),
        raw_ns: i64,
    ) -> Option<i64> {
        self.change(|state| {
            if state.lead != Lead::Following || term < state.heard.term {
                return None;
            }
            let target = estimate.map.anchored(raw_ns);
            let off_ns = target.shared.since(state.map.at(raw_ns)).as_nanos();
            let learned = Doubt::new(
                estimate.bound_ns(),
                estimate.drift_bound_ppb().saturating_add(HOLDOVER_PPB),
            );
            if state.epoch != epoch || off_ns.saturating_abs() > STEP_NS {
                state.set(target);
                state.doubt = learned;
            } else {
                let own = state.map.drift();
                let apart_ppb = ((own - target.drift).abs() * 1e9).ceil() as i64;
                // One that the filter can't believe is worse than the filter's, however early.
                let keep = bursts < DRIFT_BURSTS_MIN && apart_ppb <= estimate.drift_bound_ppb();
                let (drift, apart_ppb) = if keep { (own, apart_ppb) } else { (target.drift, 0) };
                state.map = state.map.towards(&SharedMap { drift, ..target }, raw_ns);
                // It comes closer from here on, and counts as being where it is.
                state.doubt = learned.plus(Doubt::new(off_ns.abs(), apart_ppb));
            }
            (state.epoch, state.last_epoch) = (epoch, epoch);
            state.sure_raw_ns = raw_ns;
            (state.term, state.reference) = (term, state.heard);
            Some(off_ns)
        })
    }
}
