//! Turns the estimate of the reference into the published time. It decides when to publish first,
//! and when the time may step.

use crate::sync::slew::{Holdover, STEP_NS, Steered};
use crate::sync::{Estimate, SharedMap};

/// Nothing is published until the error bound is this small, or a new leader's quick bursts are
/// over.
const FIRST_BOUND_NS_MAX: i64 = 1_000_000;
const FIRST_BURSTS_MAX: u32 = 4;
/// For this long after the first publication, a coarse first estimate is corrected by a step. One
/// small jump at the start is better than half a minute of echo.
const SETTLING_NS: i64 = 5_000_000_000;
const SETTLING_STEP_NS: i64 = 1_000_000;
/// The published time counts as wrong only if it is off by more than this many standard deviations
/// of the estimate.
const WRONG_SIGMAS: i64 = 3;

/// Publishes successive references as one continuous time.
#[derive(Clone, Debug, Default)]
pub(super) struct Publisher {
    holdover: Holdover,
    epoch: u64,
    /// The raw clock at the first publication, ns.
    first_ns: Option<i64>,
}

impl Publisher {
    /// Steers the published time towards the estimate of the reference, which belongs to `epoch`
    /// and has had `bursts` bursts. Returns `None` while the first estimate is too coarse. The time
    /// may step unless audio is `sounding`.
    pub fn publish(
        &mut self,
        raw_now_ns: i64,
        estimate: &Estimate,
        epoch: u64,
        bursts: u32,
        sounding: bool,
    ) -> Option<Steered> {
        let is_coarse = estimate.bound_ns() > FIRST_BOUND_NS_MAX && bursts < FIRST_BURSTS_MAX;
        if self.first_ns.is_none() && is_coarse {
            return None;
        }

        let first_ns = *self.first_ns.get_or_insert(raw_now_ns);
        let is_settling = raw_now_ns - first_ns < SETTLING_NS;
        let off_ns = self.off_ns(raw_now_ns, &estimate.map);
        let was_coarse = is_settling && off_ns > SETTLING_STEP_NS.max(estimate.bound_ns());
        // An estimate from a few delayed probes may itself be that far off.
        let is_wrong = off_ns > STEP_NS.max(estimate.sigma_ns.saturating_mul(WRONG_SIGMAS));
        let may_step = epoch != self.epoch || !sounding || was_coarse || is_wrong;

        self.epoch = epoch;
        Some(self.holdover.steer(raw_now_ns, &estimate.map, may_step))
    }

    /// Whether a time has been published.
    pub fn has_begun(&self) -> bool {
        self.first_ns.is_some()
    }

    /// The absolute difference between the published time and an estimate, ns.
    fn off_ns(&self, raw_now_ns: i64, estimate: &SharedMap) -> i64 {
        self.holdover.published().map_or(0, |published| {
            estimate.at(raw_now_ns).since(published.at(raw_now_ns)).as_nanos().saturating_abs()
        })
    }
}
