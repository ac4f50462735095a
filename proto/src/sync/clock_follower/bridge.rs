//! Keeps using the previous reference while the estimate of a new one is still coarse.
//!
//! A listener has usually not measured the next leader. On a noisy path, its first estimates are
//! off by far more than two leaders differ, and steering towards them would move listeners apart.

use crate::sync::{ClockFilter, Estimate};

/// An estimate with this standard deviation is always good enough, ns.
const GOOD_SIGMA_NS: i64 = 50_000;
/// The new estimate is also good enough if its standard deviation is at most this many times that
/// of the old one.
const GOOD_SIGMA_RATIO: i64 = 2;
/// The time has moved if the estimates differ by more than this many standard deviations of the new
/// one.
const MOVED_SIGMAS: i64 = 3;
/// The longest that the previous reference is used, ns.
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

        let has_expired = raw_now_ns - self.since_raw_ns >= LASTS_NS_MAX;
        let is_new_good = new.sigma_ns <= GOOD_SIGMA_NS.max(GOOD_SIGMA_RATIO * old.sigma_ns);
        if has_expired || is_new_good || apart_ns > MOVED_SIGMAS * new.sigma_ns {
            return None;
        }

        let skew_ns = new.skew_ns.max(new.rtt_min_ns / 2) + apart_ns;
        Some(Estimate { map: old.map, skew_ns, ..*new })
    }
}
