//! Checks that everyone hears the same instant, by measuring the skew between two listeners.

use serde::Serialize;

use super::quantile;
use crate::Heard;

/// The limit for the p99 of the skew between two listeners on one LAN.
pub const P99_MAX_NS: i64 = 200_000;
/// The limit for the skew during a leader change.
pub const CHANGE_MAX_NS: i64 = 1_000_000;
/// How long a listener that has just joined may take to converge.
pub const SETTLE_SECS: f64 = 2.0;

/// The interval at which the skew is sampled.
const STEP_NS: i64 = 50_000_000;

/// Statistics of the skew between two listeners.
#[derive(Clone, Debug, Serialize)]
pub struct Skew {
    /// The number of samples at which both played the same song.
    pub looks: usize,
    /// The number of samples at which they played different songs.
    pub apart: usize,
    /// The median.
    pub p50_ns: i64,
    /// The 99th percentile.
    pub p99_ns: i64,
    /// The maximum.
    pub max_ns: i64,
    /// When the largest was seen.
    pub max_at_ns: i64,
}

/// Skew of `a` against `b` between two CLOCK_MONOTONIC nanoseconds; none if they never played
/// together.
pub fn skew(a: &Heard, b: &Heard, from_ns: i64, to_ns: i64) -> Option<Skew> {
    skew_where(a, b, from_ns, to_ns, |_| true)
}

/// Like [`skew()`], but only at the instants for which `counts` is true.
pub fn skew_where(
    a: &Heard,
    b: &Heard,
    from_ns: i64,
    to_ns: i64,
    counts: impl Fn(i64) -> bool,
) -> Option<Skew> {
    let mut apart = 0;
    let mut largest = (0, from_ns);
    let mut skews = Vec::new();
    for at in (from_ns..to_ns).step_by(STEP_NS as usize).filter(|at| counts(*at)) {
        let (Some((song_a, a)), Some((song_b, b))) = (a.position_at(at), b.position_at(at)) else {
            continue;
        };
        if song_a != song_b {
            // At a song boundary one may be a moment ahead, so these are only counted.
            apart += 1;
            continue;
        }

        let skew = ((b - a) * 1e9).abs() as i64;
        largest = largest.max((skew, at));
        skews.push(skew);
    }
    if skews.is_empty() {
        return None;
    }

    skews.sort_unstable();
    let (max_ns, max_at_ns) = largest;
    Some(Skew {
        looks: skews.len(),
        apart,
        p50_ns: quantile(&skews, 0.5),
        p99_ns: quantile(&skews, 0.99),
        max_ns,
        max_at_ns,
    })
}

/// The span in which all were heard and had time to settle.
pub fn common_span(all: &[&Heard]) -> Option<(i64, i64)> {
    let mut from_ns = i64::MIN;
    let mut to_ns = i64::MAX;
    for heard in all {
        let (from, to) = heard.span_ns()?;
        from_ns = from_ns.max(from + (SETTLE_SECS * 1e9) as i64);
        to_ns = to_ns.min(to);
    }
    (from_ns < to_ns).then_some((from_ns, to_ns))
}
