//! Estimates the minimum delay in each direction from several of the fastest exchanges, not only
//! from the fastest one.
//!
//! A real path has no hard floor. A probe that meets no queue still waits for a CPU to wake up,
//! which takes sometimes 50 µs and sometimes 300. The fastest exchange is then mostly luck, and
//! those just above it are equally informative.

use super::{LOWEST, Levels, STAMP_NS, Sample};

/// The limits on the number of points that are used: an absolute one, and a fraction of all points.
const COUNTED_MAX: usize = 48;
const COUNTED_ONE_IN: usize = 4;
/// The scale of the soft minimum. A point has e times less weight than one that is lower by
/// `SOFT_SPACINGS` spacings, or by the duration of a slow wake-up (`SOFT_NS_MAX`) if that is less.
const SOFT_SPACINGS: f64 = 6.0;
const SOFT_NS_MAX: f64 = 150_000.0;

/// The floor below the receipts, and that above the replies.
pub(super) struct Floors {
    out: Floor,
    /// The floor of the negated replies, so that it is also a lower bound.
    back: Floor,
    /// The scale of the soft minimum, ns.
    soft_ns: f64,
}

impl Floors {
    /// Selects the lowest points for `slope`, in ns/s. The result is valid for slopes near it.
    pub fn of(
        out: impl Iterator<Item = Sample>,
        back: impl Iterator<Item = Sample>,
        slope: f64,
    ) -> Self {
        let out = Floor::of(out.collect(), slope);
        let back = Floor::of(back.map(Sample::negated).collect(), -slope);
        let spacing_ns = (out.spacing_ns + back.spacing_ns) / 2.0;
        Self { out, back, soft_ns: (SOFT_SPACINGS * spacing_ns).clamp(STAMP_NS, SOFT_NS_MAX) }
    }

    /// Returns the intercepts of both floors at this slope, ns.
    pub fn levels(&self, slope: f64) -> Levels {
        Levels {
            out: self.out.level(slope, self.soft_ns),
            back: -self.back.level(-slope, self.soft_ns),
        }
    }
}

/// The lowest points of one direction.
struct Floor {
    lowest: Vec<Sample>,
    /// The mean vertical distance between successive points.
    spacing_ns: f64,
}

impl Floor {
    fn of(mut points: Vec<Sample>, slope: f64) -> Self {
        let level = |sample: &Sample| sample.intercept(slope);
        let last = (points.len() / COUNTED_ONE_IN).clamp(LOWEST, COUNTED_MAX).min(points.len() - 1);
        points.select_nth_unstable_by(last, |one, other| level(one).total_cmp(&level(other)));
        points.truncate(last + 1);

        let least = points.iter().map(level).fold(f64::INFINITY, f64::min);
        let spacing_ns = (level(&points[last]) - least) / last.max(1) as f64;
        Self { lowest: points, spacing_ns }
    }

    /// The level above which evenly spaced points would have the same soft minimum as these.
    fn level(&self, slope: f64, soft_ns: f64) -> f64 {
        let levels = self.lowest.iter().map(|sample| sample.intercept(slope));
        let even = (1..=self.lowest.len()).map(|rank| rank as f64 * self.spacing_ns);
        soft_minimum(levels, soft_ns) - soft_minimum(even, soft_ns)
    }
}

/// A smooth minimum (log-sum-exp), to which all values within about `soft` of the smallest one
/// contribute.
fn soft_minimum(values: impl Iterator<Item = f64> + Clone, soft: f64) -> f64 {
    let least = values.clone().fold(f64::INFINITY, f64::min);
    least - soft * values.map(|value| ((least - value) / soft).exp()).sum::<f64>().ln()
}
