//! Offset and drift from the quickest ways there and back, each by itself.
//!
//! On a path whose delays scatter by milliseconds the fastest of a few round trips is still off by much: both of its ways have to
//! be quick at once. But no way is quicker than the path: seen from here, each receipt lies above the line of the other clock by the
//! delay there, and each reply below it by the delay back. The line that both envelopes touch, with one slope, is known ever better
//! by the number of exchanges, not by its root (Moon, Skelly and Towsley, "Estimation and Removal of Clock Skew from Network Delay
//! Measurements", INFOCOM 1999, for one way). What it can't tell is by how much the quickest way there is longer than the quickest
//! way back.

mod floors;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use self::floors::Floors;
use super::filter::Probe;
use super::map::SharedMap;
use crate::time::Flicks;

/// How long exchanges count, and how many at most.
const WINDOW_NS: i64 = 90_000_000_000;
const POINTS_MAX: usize = 4096;
/// The line is found anew when one in so many exchanges is new: fewer hardly move it, and finding it looks at all.
const NEW_ONE_IN: usize = 32;
/// Before so many, and so long, there is no line.
const POINTS_MIN: usize = 16;
const SPAN_NS_MIN: i64 = 500_000_000;
/// Two crystals run apart by no more than this: ns/s.
const SLOPE_MAX: f64 = 200_000.0;
/// Most are much closer to each other. A slope that is steeper by this much is taken for e times less likely: ns/s.
const SLOPE_USUAL: f64 = 25_000.0;
/// Slopes that are weighed against each other. They reach as far as the envelopes come closer by so many times what the floors are known to.
const SLOPES_WEIGHED: u32 = 64;
const WEIGHED_SLACK: f64 = 8.0;
/// Golden sections of the range of slopes: down to a hundredth of a ns/s.
const SECTIONS: u32 = 36;
/// From so many of the lowest points it is taken how densely they lie there.
const LOWEST: usize = 8;
/// Stamps are no better than this: ns.
const STAMP_NS: f64 = 2_000.0;
/// How fast a crystal wanders with temperature: as the filter has it.
const WALK_NS_PER_S: f64 = 10.0;
/// Delays that seldom come near their floor look denser there than they are.
const CAUTION: f64 = 2.0;
/// Slopes are as good as the best one if their envelopes come closer by no more than so many times what the floors are known to.
const SLACK: f64 = 2.0;
const HALVINGS: u32 = 20;

/// Exchanges with one clock that runs at one rate.
#[derive(Clone, Debug, Default)]
pub(super) struct Envelope {
    points: VecDeque<Point>,
    base: Option<SharedMap>,
    fit: Option<Fit>,
    /// Exchanges since then.
    new: usize,
}

/// One exchange, as seconds and nanoseconds from the base line.
#[derive(Clone, Copy, Debug)]
struct Point {
    raw_ns: i64,
    out_s: f64,
    out_ns: f64,
    back_s: f64,
    back_ns: f64,
}

/// What the envelopes say.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fit {
    /// The line, anchored at the last exchange.
    pub map: SharedMap,
    /// One standard deviation of the offset there, ns.
    pub sigma_ns: f64,
    /// One of the drift, ns/s.
    pub drift_sigma: f64,
    /// How far the envelopes lie apart: the quickest round trip, ns.
    pub floor_ns: f64,
}

impl Fit {
    /// One standard deviation of the offset at a later reading of the raw clock, ns.
    pub fn sigma_at(&self, raw_ns: i64) -> f64 {
        let secs = (raw_ns - self.map.raw_ns).max(0) as f64 * 1e-9;
        let walk = WALK_NS_PER_S.powi(2) * secs.powi(3) / 3.0;
        (self.sigma_ns.powi(2) + (self.drift_sigma * secs).powi(2) + walk).sqrt()
    }
}

impl Envelope {
    /// The other clock may run at another rate from now on.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// What the envelopes said last.
    pub fn fit(&self) -> Option<&Fit> {
        self.fit.as_ref()
    }

    /// Takes exchanges, in order.
    pub fn observe(&mut self, probes: &[Probe]) {
        let Some(last) = probes.last() else { return };
        let first = SharedMap { raw_ns: last.sent_ns, shared: last.received, drift: 0.0 };
        let base = *self.base.get_or_insert(first);
        let seconds = |raw_ns: i64| (raw_ns - base.raw_ns) as f64 * 1e-9;
        self.points.extend(probes.iter().map(|probe| Point {
            raw_ns: probe.back_ns,
            out_s: seconds(probe.sent_ns),
            out_ns: probe.received.since(base.at(probe.sent_ns)).as_nanos() as f64,
            back_s: seconds(probe.back_ns),
            back_ns: probe.replied.since(base.at(probe.back_ns)).as_nanos() as f64,
        }));
        self.new += probes.len();
        let from_ns = last.back_ns - WINDOW_NS;
        let surplus = self.points.len().saturating_sub(POINTS_MAX);
        let old = self.points.iter().take_while(|point| point.raw_ns < from_ns).count();
        self.points.drain(..surplus.max(old));
    }

    /// Finds the line anew, if enough is new.
    pub fn draw(&mut self) {
        if self.new >= self.points.len() / NEW_ONE_IN {
            (self.fit, self.new) = (self.line(), 0);
        }
    }

    fn line(&self) -> Option<Fit> {
        let first = self.points.front()?;
        let last = self.points.back()?;
        let span_ns = last.raw_ns - first.raw_ns;
        if self.points.len() < POINTS_MIN || span_ns < SPAN_NS_MIN {
            return None;
        }
        let base = self.base?;
        let hulls = Hulls::of(&self.points);
        let best = hulls.furthest_apart();
        let (_, gap) = self.settled(hulls.levels(best), best);
        let (least, most) = hulls.as_good_as(best, SLACK * gap);
        let floors = Floors::of(
            self.points.iter().map(|point| (point.out_s, point.out_ns)),
            self.points.iter().map(|point| (point.back_s, point.back_ns)),
            best,
        );
        let slope = likely_slope(&floors, hulls.as_good_as(best, WEIGHED_SLACK * gap), gap);
        let ((out, back), gap) = self.settled(hulls.levels(slope), slope);
        let (out_floor, back_floor) = floors.levels(slope);
        let level_ns = (out_floor + back_floor) / 2.0;
        // The truth lies between the envelopes, so the bound must reach from this line to both.
        let gap = gap.hypot(level_ns - (out + back) / 2.0);
        let span_s = span_ns as f64 * 1e-9;
        // What is usual may choose the slope, but only the exchanges say how well it is known.
        let drift_sigma = ((most - least) / 2.0).hypot(slope - (least + most) / 2.0);
        let walk = WALK_NS_PER_S * (span_s.powi(3) / 12.0).sqrt();
        let at_s = (last.raw_ns - base.raw_ns) as f64 * 1e-9;
        let offset_ns = level_ns + slope * at_s;
        Some(Fit {
            map: SharedMap {
                raw_ns: last.raw_ns,
                shared: base.at(last.raw_ns) + Flicks::from_nanos(offset_ns.round() as i64),
                drift: slope * 1e-9,
            },
            sigma_ns: gap.hypot(drift_sigma * span_s / 2.0).hypot(walk),
            drift_sigma: drift_sigma.hypot(WALK_NS_PER_S * span_s.sqrt()),
            floor_ns: (out - back).max(0.0),
        })
    }

    /// Where the floors of both ways probably lie for a slope whose envelopes lie at these levels, and how well that is known: ns.
    /// The lowest point lies above its floor by about as much as the next one lies above it.
    fn settled(&self, (out, back): (f64, f64), slope: f64) -> ((f64, f64), f64) {
        let out_gap =
            spacing(self.points.iter().map(|point| point.out_ns - slope * point.out_s - out));
        let back_gap =
            spacing(self.points.iter().map(|point| back - (point.back_ns - slope * point.back_s)));
        ((out - out_gap, back + back_gap), CAUTION * out_gap.hypot(back_gap) / 2.0 + STAMP_NS)
    }
}

/// The points that a straight envelope can touch, of thousands a dozen: below the receipts, and above the replies. Each is seconds
/// and nanoseconds from the base line.
struct Hulls {
    out: Vec<(f64, f64)>,
    back: Vec<(f64, f64)>,
}

impl Hulls {
    fn of(points: &VecDeque<Point>) -> Self {
        let out = points.iter().map(|point| (point.out_s, point.out_ns));
        let back = points.iter().map(|point| (point.back_s, -point.back_ns));
        let mut back = lower_hull(back.collect());
        back.iter_mut().for_each(|(_, ns)| *ns = -*ns);
        Self { out: lower_hull(out.collect()), back }
    }

    /// How far the envelopes of a slope lie apart: a concave function. The closer they come to their points, the further.
    fn apart(&self, slope: f64) -> f64 {
        let (out, back) = self.levels(slope);
        out - back
    }

    /// The slope at which they lie furthest apart.
    fn furthest_apart(&self) -> f64 {
        let golden = (5.0f64.sqrt() - 1.0) / 2.0;
        let mut low = -SLOPE_MAX;
        let mut high = SLOPE_MAX;
        let mut left = high - golden * (high - low);
        let mut right = low + golden * (high - low);
        let mut at_left = self.apart(left);
        let mut at_right = self.apart(right);
        for _ in 0..SECTIONS {
            if at_left > at_right {
                (high, right, at_right) = (right, left, at_left);
                left = high - golden * (high - low);
                at_left = self.apart(left);
            } else {
                (low, left, at_left) = (left, right, at_right);
                right = low + golden * (high - low);
                at_right = self.apart(right);
            }
        }
        (low + high) / 2.0
    }

    /// From which to which slope the envelopes lie nearly as far apart as at the best one.
    fn as_good_as(&self, best: f64, less_by: f64) -> (f64, f64) {
        let enough = self.apart(best) - less_by;
        let edge = |mut good: f64, mut bad: f64| {
            for _ in 0..HALVINGS {
                let middle = (good + bad) / 2.0;
                if self.apart(middle) >= enough {
                    good = middle;
                } else {
                    bad = middle;
                }
            }
            good
        };
        (edge(best, -SLOPE_MAX), edge(best, SLOPE_MAX))
    }

    /// Where the envelopes of that slope lie at the base: below all receipts, and above all replies.
    fn levels(&self, slope: f64) -> (f64, f64) {
        let at_base = |(secs, ns): &(f64, f64)| ns - slope * secs;
        let out = self.out.iter().map(at_base).fold(f64::INFINITY, f64::min);
        let back = self.back.iter().map(at_base).fold(f64::NEG_INFINITY, f64::max);
        (out, back)
    }
}

/// The mean of the slopes in a range, each weighed by how likely it is (the posterior mean). Where points lie `gap` apart, a slope that
/// leaves a strip of that width empty is e times less likely. In the first seconds all slopes fit, and the usual ones count most.
fn likely_slope(floors: &Floors, (least, most): (f64, f64), gap: f64) -> f64 {
    let step = (most - least) / f64::from(SLOPES_WEIGHED);
    let weighed = |number| {
        let slope = least + f64::from(number) * step;
        let (out, back) = floors.levels(slope);
        (slope, (out - back) / gap - slope.abs() / SLOPE_USUAL)
    };
    let slopes: Vec<(f64, f64)> = (0..=SLOPES_WEIGHED).map(weighed).collect();
    let highest = slopes.iter().map(|(_, log)| *log).fold(f64::NEG_INFINITY, f64::max);
    let mut sum = 0.0;
    let mut weights = 0.0;
    for (slope, log) in slopes {
        let weight = (log - highest).exp();
        sum += weight * slope;
        weights += weight;
    }
    sum / weights
}

/// The lower convex hull, from left to right (Andrew's monotone chain, 1979).
fn lower_hull(mut points: Vec<(f64, f64)>) -> Vec<(f64, f64)> {
    points.sort_unstable_by(|one, other| one.0.total_cmp(&other.0).then(one.1.total_cmp(&other.1)));
    let mut hull: Vec<(f64, f64)> = Vec::new();
    for point in points {
        while let [.., before, last] = hull[..]
            && (last.0 - before.0) * (point.1 - before.1)
                <= (last.1 - before.1) * (point.0 - before.0)
        {
            hull.pop();
        }
        hull.push(point);
    }
    hull
}

/// How far the lowest of these lie apart from each other.
fn spacing(above: impl Iterator<Item = f64>) -> f64 {
    let mut above: Vec<f64> = above.collect();
    let place = LOWEST.min(above.len() - 1);
    let (_, value, _) = above.select_nth_unstable_by(place, f64::total_cmp);
    *value / place.max(1) as f64
}
