//! The least delays of both ways, from several of the quickest exchanges and not from the quickest one alone.
//!
//! A real path has no hard floor. A probe that met no queue still waits until a processor wakes for it, now 50 µs and now 300. Then
//! the quickest one was mostly lucky, and those just above it say as much as it does.

use super::{LOWEST, STAMP_NS};

/// So many points count at most, and no more than one in so many.
const COUNTED_MAX: usize = 48;
const COUNTED_ONE_IN: usize = 4;
/// A point counts e times less than one that lies lower by so many spacings, or by a slow wake-up if that is less: ns.
const SOFT_SPACINGS: f64 = 6.0;
const SOFT_NS_MAX: f64 = 150_000.0;

/// Seconds and nanoseconds from the base line.
type Point = (f64, f64);

/// The floor below the receipts, and that above the replies.
pub(super) struct Floors {
    out: Floor,
    /// Upside down.
    back: Floor,
    soft_ns: f64,
}

impl Floors {
    /// Good for slopes near this one, ns/s.
    pub fn of(
        out: impl Iterator<Item = Point>,
        back: impl Iterator<Item = Point>,
        slope: f64,
    ) -> Self {
        let out = Floor::of(out.collect(), slope);
        let back = Floor::of(back.map(|(secs, ns)| (secs, -ns)).collect(), -slope);
        let spacing_ns = (out.spacing_ns + back.spacing_ns) / 2.0;
        Self { out, back, soft_ns: (SOFT_SPACINGS * spacing_ns).clamp(STAMP_NS, SOFT_NS_MAX) }
    }

    /// Where both floors lie at the base if they have that slope: ns.
    pub fn levels(&self, slope: f64) -> (f64, f64) {
        (self.out.level(slope, self.soft_ns), -self.back.level(-slope, self.soft_ns))
    }
}

/// The lowest points of one way.
struct Floor {
    lowest: Vec<Point>,
    /// How far one lies above the next lower one, on average.
    spacing_ns: f64,
}

impl Floor {
    fn of(mut points: Vec<Point>, slope: f64) -> Self {
        let level = |(secs, ns): &Point| ns - slope * secs;
        let last = (points.len() / COUNTED_ONE_IN).clamp(LOWEST, COUNTED_MAX).min(points.len() - 1);
        points.select_nth_unstable_by(last, |one, other| level(one).total_cmp(&level(other)));
        points.truncate(last + 1);
        let least = points.iter().map(level).fold(f64::INFINITY, f64::min);
        Self { spacing_ns: (level(&points[last]) - least) / last.max(1) as f64, lowest: points }
    }

    /// The level above which evenly spaced points would have the same soft minimum as these.
    fn level(&self, slope: f64, soft_ns: f64) -> f64 {
        let levels = self.lowest.iter().map(|(secs, ns)| ns - slope * secs);
        let even = (1..=self.lowest.len()).map(|place| place as f64 * self.spacing_ns);
        soft_minimum(levels, soft_ns) - soft_minimum(even, soft_ns)
    }
}

/// A minimum to which values within about `soft` of the least one add their share (log-sum-exp).
fn soft_minimum(values: impl Iterator<Item = f64> + Clone, soft: f64) -> f64 {
    let least = values.clone().fold(f64::INFINITY, f64::min);
    least - soft * values.map(|value| ((least - value) / soft).exp()).sum::<f64>().ln()
}
