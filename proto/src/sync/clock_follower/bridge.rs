//! Keeps using the previous reference while the estimate of a new one is still coarse.
//!
//! A listener has usually not measured the next leader. On a noisy path, its first estimates are
//! off by far more than two leaders differ, and steering towards them would move listeners apart.

use crate::sync::{ClockFilter, Estimate};

/// An estimate with this standard deviation is always good enough, ns.
const GOOD_SIGMA_NS: i64 = 50_000;
const LASTS_NS_MAX: i64 = 20_000_000_000;

/// The previous reference of the same epoch.
#[derive(Clone, Debug)]
pub(super) struct Bridge {
    pub filter: ClockFilter,
    pub since_raw_ns: i64,
}

impl Bridge {
    /// Returns the estimate for playback, with a bound that holds against the `new` reference.
    /// Returns `None` once `new` is good enough or shows that the time has moved, and after
    /// `LASTS_NS_MAX`.
    pub fn estimate(&self, new: &Estimate, raw_now_ns: i64) -> Option<Estimate> {
        let old = self.filter.estimate(raw_now_ns)?;
        let apart_ns = new.map.at(raw_now_ns).since(old.map.at(raw_now_ns)).as_nanos().abs();
        let holds = raw_now_ns - self.since_raw_ns < LASTS_NS_MAX
            && new.sigma_ns > GOOD_SIGMA_NS.max(2 * old.sigma_ns)
            && apart_ns <= 3 * new.sigma_ns;
        let skew_ns = new.skew_ns.max(new.rtt_min_ns / 2) + apart_ns;
        holds.then_some(Estimate { map: old.map, skew_ns, ..*new })
    }
}
