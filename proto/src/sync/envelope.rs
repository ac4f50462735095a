//! Estimates offset and drift from the minimum delay in each direction separately.
//!
//! On a path with milliseconds of jitter, even the fastest of a few round trips has a large error,
//! because both directions must be fast at once. But no packet is faster than the path's minimum
//! delay, its *floor*. Plotted against our clock, each receipt lies above the other clock's line by
//! the outbound delay, and each reply lies below it by the return delay. Two parallel lines, the
//! *envelopes*, are fitted below the receipts and above the replies. Their error falls with the
//! number of exchanges rather than with its square root (Moon, Skelly and Towsley, "Estimation and
//! Removal of Clock Skew from Network Delay Measurements", INFOCOM 1999, for one direction). The
//! method cannot detect a difference between the floors of the two directions.

mod floors;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use self::floors::Floors;
use super::filter::Probe;
use super::map::SharedMap;
use crate::time::{Flicks, SharedTime};

/// The maximum age and number of the exchanges that are kept.
const WINDOW_NS: i64 = 90_000_000_000;
const POINTS_MAX: usize = 4096;
/// The line is refitted when one in this many exchanges is new. Fewer would hardly move it, and a
/// fit visits every exchange.
const NEW_ONE_IN: usize = 32;
/// A fit needs at least this many exchanges, over at least this time span.
const POINTS_MIN: usize = 16;
const SPAN_NS_MIN: i64 = 500_000_000;
/// The largest drift between two crystals, ns/s.
const SLOPE_MAX: f64 = 200_000.0;
/// The scale of the prior on the slope, ns/s. Most crystals are much closer than the maximum, and a
/// slope that is steeper by this much is considered e times less likely.
const SLOPE_PRIOR_SCALE: f64 = 25_000.0;
/// The number of steps in the range of slopes that is averaged. The range ends where the separation
/// of the envelopes has shrunk by `WEIGHED_SLACK` times the uncertainty of the floors.
const SLOPES_WEIGHED: u32 = 64;
const WEIGHED_SLACK: f64 = 8.0;
/// The iterations of the golden-section search, which narrow the slope to a hundredth of a ns/s.
const GOLDEN_SECTIONS: u32 = 36;
/// The density of points near a floor is estimated from this many of the lowest points.
const LOWEST: usize = 8;
/// The best accuracy that timestamps are assumed to have, ns.
const STAMP_NS: f64 = 2_000.0;
/// How fast a crystal wanders with temperature. The Kalman filter uses the same value.
const WALK_NS_PER_S: f64 = 10.0;
/// A safety factor on the uncertainty of the floors. Delays that are rarely near their floor look
/// denser there than they are.
const SAFETY_FACTOR: f64 = 2.0;
/// A slope is as good as the best one if the separation of its envelopes is smaller by at most this
/// many times the uncertainty of the floors.
const SLACK: f64 = 2.0;
/// The iterations of the bisection that finds each end of a range of slopes.
const BISECTIONS: u32 = 20;

/// The recent exchanges with one clock that runs at a constant rate.
#[derive(Clone, Debug, Default)]
pub(super) struct Envelope {
    points: VecDeque<Point>,
    /// The line from which the offsets of the points are measured.
    base: Option<SharedMap>,
    fit: Option<Fit>,
    /// The number of exchanges since the last fit.
    new: usize,
}

/// One exchange.
#[derive(Clone, Copy, Debug)]
struct Point {
    /// The raw clock when the reply arrived, ns.
    raw_ns: i64,
    /// The receipt of the probe.
    out: Sample,
    /// The reply.
    back: Sample,
}

/// One timestamp of the other clock, plotted against our clock.
#[derive(Clone, Copy, Debug)]
struct Sample {
    /// The time since the base, in seconds.
    secs: f64,
    /// The offset from the base line, ns.
    ns: f64,
}

impl Sample {
    /// The offset at the base of a line with this slope through the sample, ns.
    fn intercept(self, slope: f64) -> f64 {
        self.ns - slope * self.secs
    }

    /// Mirrors the sample at the base line, which turns an upper bound into a lower one.
    fn negated(self) -> Self {
        Self { secs: self.secs, ns: -self.ns }
    }
}

/// The intercepts of two parallel lines, ns: one below the receipts, and one above the replies.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Levels {
    out: f64,
    back: f64,
}

impl Levels {
    fn separation(self) -> f64 {
        self.out - self.back
    }

    fn middle(self) -> f64 {
        (self.out + self.back) / 2.0
    }
}

/// A range of slopes, ns/s.
#[derive(Clone, Copy)]
struct SlopeRange {
    least: f64,
    most: f64,
}

/// The result of fitting the envelopes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fit {
    /// The line, anchored at the last exchange.
    pub map: SharedMap,
    /// One standard deviation of the offset there, ns.
    pub sigma_ns: f64,
    /// One standard deviation of the drift, ns/s.
    pub drift_sigma: f64,
    /// The separation of the envelopes, which is the minimum round trip, ns.
    pub floor_ns: f64,
}

impl Fit {
    /// One standard deviation of the offset at a later reading of the raw clock, ns.
    pub fn sigma_at(&self, raw_ns: i64) -> f64 {
        let secs = (raw_ns - self.map.raw_ns).max(0) as f64 * 1e-9;
        // A random walk of the drift adds this variance to the offset, which is its integral.
        let walk = WALK_NS_PER_S.powi(2) * secs.powi(3) / 3.0;
        (self.sigma_ns.powi(2) + (self.drift_sigma * secs).powi(2) + walk).sqrt()
    }
}

impl Envelope {
    /// Discards all exchanges, for when the other clock's rate may have changed.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Returns the latest fit.
    pub fn fit(&self) -> Option<&Fit> {
        self.fit.as_ref()
    }

    /// Adds exchanges, which must be in order.
    pub fn observe(&mut self, probes: &[Probe]) {
        let Some(last) = probes.last() else { return };
        let first = SharedMap { raw_ns: last.sent_ns, shared: last.received, drift: 0.0 };
        let base = *self.base.get_or_insert(first);

        let sample = |raw_ns: i64, shared: SharedTime| Sample {
            secs: (raw_ns - base.raw_ns) as f64 * 1e-9,
            ns: shared.since(base.at(raw_ns)).as_nanos() as f64,
        };
        self.points.extend(probes.iter().map(|probe| Point {
            raw_ns: probe.back_ns,
            out: sample(probe.sent_ns, probe.received),
            back: sample(probe.back_ns, probe.replied),
        }));
        self.new += probes.len();

        let from_ns = last.back_ns - WINDOW_NS;
        let surplus = self.points.len().saturating_sub(POINTS_MAX);
        let old = self.points.iter().take_while(|point| point.raw_ns < from_ns).count();
        self.points.drain(..surplus.max(old));
    }

    /// Refits the line if enough exchanges are new.
    pub fn refit(&mut self) {
        if self.new >= self.points.len() / NEW_ONE_IN {
            self.fit = self.fit_line();
            self.new = 0;
        }
    }

    /// Fits the line between the envelopes. Returns `None` if the exchanges are too few or too
    /// close in time.
    fn fit_line(&self) -> Option<Fit> {
        let first = self.points.front()?;
        let last = self.points.back()?;
        let span_ns = last.raw_ns - first.raw_ns;
        if self.points.len() < POINTS_MIN || span_ns < SPAN_NS_MIN {
            return None;
        }
        let base = self.base?;

        // Find the slope, starting from the one at which the envelopes are farthest apart.
        let hulls = Hulls::of(&self.points);
        let best = hulls.best_slope();
        let (_, gap_at_best) = self.estimate_floors(hulls.levels(best), best);
        let floors = Floors::of(
            self.points.iter().map(|point| point.out),
            self.points.iter().map(|point| point.back),
            best,
        );
        let weighed = hulls.slopes_near(best, WEIGHED_SLACK * gap_at_best);
        let slope = likely_slope(&floors, weighed, gap_at_best);

        // Find the offset, midway between the floors.
        let level_ns = floors.levels(slope).middle();
        let last_s = (last.raw_ns - base.raw_ns) as f64 * 1e-9;
        let offset_ns = level_ns + slope * last_s;

        // The true offset lies between the envelopes, so the bound must reach from this line to
        // both.
        let (envelopes, gap) = self.estimate_floors(hulls.levels(slope), slope);
        let level_sigma_ns = gap.hypot(level_ns - envelopes.middle());
        // The prior may influence the slope, but its uncertainty comes from the data alone.
        let SlopeRange { least, most } = hulls.slopes_near(best, SLACK * gap_at_best);
        let drift_sigma = ((most - least) / 2.0).hypot(slope - (least + most) / 2.0);
        let span_s = span_ns as f64 * 1e-9;
        let walk = WALK_NS_PER_S * (span_s.powi(3) / 12.0).sqrt();

        Some(Fit {
            map: SharedMap {
                raw_ns: last.raw_ns,
                shared: base.at(last.raw_ns) + Flicks::from_nanos(offset_ns.round() as i64),
                drift: slope * 1e-9,
            },
            sigma_ns: level_sigma_ns.hypot(drift_sigma * span_s / 2.0).hypot(walk),
            drift_sigma: drift_sigma.hypot(WALK_NS_PER_S * span_s.sqrt()),
            floor_ns: envelopes.separation().max(0.0),
        })
    }

    /// Estimates the floors of both directions and their uncertainty, ns, from the levels of the
    /// envelopes at this slope. The lowest point lies above its floor by about the spacing between
    /// the lowest points.
    fn estimate_floors(&self, levels: Levels, slope: f64) -> (Levels, f64) {
        let out_gap =
            spacing(self.points.iter().map(|point| point.out.intercept(slope) - levels.out));
        let back_gap =
            spacing(self.points.iter().map(|point| levels.back - point.back.intercept(slope)));

        let floors = Levels { out: levels.out - out_gap, back: levels.back + back_gap };
        let uncertainty_ns = SAFETY_FACTOR * out_gap.hypot(back_gap) / 2.0 + STAMP_NS;
        (floors, uncertainty_ns)
    }
}

/// The convex hulls below the receipts and above the replies. A straight envelope can only touch
/// these points, which are about a dozen out of thousands.
struct Hulls {
    out: Vec<Sample>,
    back: Vec<Sample>,
}

impl Hulls {
    fn of(points: &VecDeque<Point>) -> Self {
        let out = lower_hull(points.iter().map(|point| point.out).collect());

        // An upper hull is the mirror image of the lower hull of the mirrored samples.
        let mut back = lower_hull(points.iter().map(|point| point.back.negated()).collect());
        for sample in &mut back {
            *sample = sample.negated();
        }
        Self { out, back }
    }

    /// The separation of the envelopes at a slope. It is a concave function, and is larger the
    /// better the slope fits the points.
    fn separation(&self, slope: f64) -> f64 {
        self.levels(slope).separation()
    }

    /// Finds the slope that maximizes the separation, by golden-section search.
    fn best_slope(&self) -> f64 {
        let golden = (5.0f64.sqrt() - 1.0) / 2.0;
        let mut low = -SLOPE_MAX;
        let mut high = SLOPE_MAX;
        let mut left = high - golden * (high - low);
        let mut right = low + golden * (high - low);
        let mut at_left = self.separation(left);
        let mut at_right = self.separation(right);

        for _ in 0..GOLDEN_SECTIONS {
            if at_left > at_right {
                high = right;
                right = left;
                at_right = at_left;
                left = high - golden * (high - low);
                at_left = self.separation(left);
            } else {
                low = left;
                left = right;
                at_left = at_right;
                right = low + golden * (high - low);
                at_right = self.separation(right);
            }
        }
        (low + high) / 2.0
    }

    /// Finds the range of slopes whose separation is within `less_by` of that at the best slope, by
    /// bisection.
    fn slopes_near(&self, best: f64, less_by: f64) -> SlopeRange {
        let enough = self.separation(best) - less_by;
        let edge = |mut good: f64, mut bad: f64| {
            for _ in 0..BISECTIONS {
                let middle = (good + bad) / 2.0;
                if self.separation(middle) >= enough {
                    good = middle;
                } else {
                    bad = middle;
                }
            }
            good
        };

        SlopeRange { least: edge(best, -SLOPE_MAX), most: edge(best, SLOPE_MAX) }
    }

    /// Returns the intercepts of the envelopes with this slope: one below all receipts, and one
    /// above all replies.
    fn levels(&self, slope: f64) -> Levels {
        let intercept = |sample: &Sample| sample.intercept(slope);
        let out = self.out.iter().map(intercept).fold(f64::INFINITY, f64::min);
        let back = self.back.iter().map(intercept).fold(f64::NEG_INFINITY, f64::max);
        Levels { out, back }
    }
}

/// Returns the posterior mean of the slope over a range. If points lie `gap` apart, a slope that
/// leaves an empty strip of that width is e times less likely. In the first seconds all slopes fit,
/// so the prior dominates.
fn likely_slope(floors: &Floors, range: SlopeRange, gap: f64) -> f64 {
    let step = (range.most - range.least) / f64::from(SLOPES_WEIGHED);
    let with_log_weight = |number: u32| {
        let slope = range.least + f64::from(number) * step;
        let log_weight = floors.levels(slope).separation() / gap - slope.abs() / SLOPE_PRIOR_SCALE;
        (slope, log_weight)
    };
    let slopes: Vec<(f64, f64)> = (0..=SLOPES_WEIGHED).map(with_log_weight).collect();

    // The weights are taken relative to the highest one, so that `exp` cannot overflow.
    let highest =
        slopes.iter().map(|(_, log_weight)| *log_weight).fold(f64::NEG_INFINITY, f64::max);
    let mut sum = 0.0;
    let mut weights = 0.0;
    for (slope, log_weight) in slopes {
        let weight = (log_weight - highest).exp();
        sum += weight * slope;
        weights += weight;
    }
    sum / weights
}

/// The lower convex hull, from left to right (Andrew's monotone chain, 1979).
fn lower_hull(mut samples: Vec<Sample>) -> Vec<Sample> {
    samples.sort_unstable_by(|one, other| {
        one.secs.total_cmp(&other.secs).then(one.ns.total_cmp(&other.ns))
    });

    let mut hull: Vec<Sample> = Vec::new();
    for sample in samples {
        // Drop the last sample while it is not below the line from its predecessor to the new one.
        while let [.., before, last] = hull[..]
            && (last.secs - before.secs) * (sample.ns - before.ns)
                <= (last.ns - before.ns) * (sample.secs - before.secs)
        {
            hull.pop();
        }
        hull.push(sample);
    }
    hull
}

/// Returns the mean spacing of the lowest of these heights above an envelope.
fn spacing(above: impl Iterator<Item = f64>) -> f64 {
    let mut above: Vec<f64> = above.collect();
    let rank = LOWEST.min(above.len() - 1);
    let (_, value, _) = above.select_nth_unstable_by(rank, f64::total_cmp);
    *value / rank.max(1) as f64
}
