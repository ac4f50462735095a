//! The offset of each listener's shared time from the leader's, and the error bound that it
//! reports.

use std::collections::BTreeMap;

use jam_proto::time::Flicks;

use super::scale::Symmetric;
use super::{Axis, Lane, LegendEntry, PLOT, Row, Tick};
use crate::history::{History, TimeSample, What};
use crate::report::text::{moment, number, span};

const HEIGHT: f64 = 64.0;
/// The scale is linear up to this offset, which is about the smallest audible one.
const LINEAR_NS: f64 = 10_000.0;
/// Larger values do not stretch the scale. A bound of seconds only means that nothing is known, and
/// would leave no room for the rest.
const SCALE_NS_MAX: u64 = 100_000_000;
/// The largest gap between two leader samples to interpolate over, or between two points of one
/// line.
const APART_NS: i64 = 400_000_000;
/// The least distance between two labels, pixels.
const LABEL: f64 = 11.0;
/// The most points in a row: one per pixel.
const POINTS_MAX: usize = PLOT as usize;

/// One sample of a listener's clock, compared with the leader's.
#[derive(Clone, Copy)]
struct Point {
    at_ns: i64,
    off_ns: i64,
    bound_ns: i64,
    epoch: u64,
}

/// A row for each listener.
pub(super) fn lane(history: &History, axis: Axis) -> Option<Lane> {
    let listeners = points(history);
    let all = listeners.values().flatten();
    let high = all.flat_map(|point| [point.off_ns.unsigned_abs(), point.bound_ns.unsigned_abs()]);
    let high = high.filter(|ns| *ns <= SCALE_NS_MAX).max()? as f64;
    let high = 10_f64.powf(high.max(1.0).log10().ceil());
    let scale = Symmetric::new(LINEAR_NS, high, HEIGHT);

    let mut ticks = vec![Tick { y: scale.y(0.0), text: "0".to_owned() }];
    for value in [high, high / 100.0] {
        if scale.y(0.0) - scale.y(value) >= LABEL {
            ticks.push(Tick { y: scale.y(value), text: format!("+{}", span(value as i64)) });
            ticks.push(Tick { y: scale.y(-value), text: format!("−{}", span(value as i64)) });
        }
    }

    let rows = listeners.iter().map(|(name, points)| {
        let largest = points.iter().max_by_key(|point| point.off_ns.unsigned_abs());
        let title = largest.map_or_else(String::new, |largest| {
            let at = moment(largest.at_ns);
            format!("{name}: at most {} off, at {at}", span(largest.off_ns.abs()))
        });
        Row {
            name: name.clone(),
            height: HEIGHT,
            shapes: shapes(points, scale, axis, &title),
            ticks: ticks.clone(),
            ..Row::default()
        }
    });
    let rows = rows.collect();

    let legend = vec![
        LegendEntry::new("off", "off the leader’s time, as it was"),
        LegendEntry::new("bound", "at most this, by its own account"),
    ];
    let note = "even to 10 µs, then logarithmic; nothing where no leader’s time is known";
    Some(Lane { title: "Clocks of listeners", legend, note, rows })
}

/// A leader's time, dated halfway between the request and the answer.
struct LeaderTime<'a> {
    at_ns: i64,
    sample: &'a TimeSample,
}

/// All time samples of leaders, in order.
fn leader_times(history: &History) -> Vec<LeaderTime<'_>> {
    let mut times = Vec::new();
    for record in &history.records {
        if let What::Time(sample) = &record.what
            && sample.leads
        {
            let at_ns = sample.asked_ns + (record.at_ns - sample.asked_ns) / 2;
            times.push(LeaderTime { at_ns, sample });
        }
    }

    times.sort_by_key(|time| time.at_ns);
    times
}

/// Each listener's offsets from the leader's time, which is interpolated between two samples.
fn points(history: &History) -> BTreeMap<String, Vec<Point>> {
    let times = leader_times(history);
    let mut points: BTreeMap<String, Vec<Point>> = BTreeMap::new();
    for record in &history.records {
        let What::Listens(listened) = &record.what else { continue };
        let Some(shared) = listened.shared else { continue };
        let next = times.partition_point(|time| time.at_ns <= listened.at_ns);
        let Some(before) = next.checked_sub(1).and_then(|at| times.get(at)) else { continue };
        let Some(after) = times.get(next) else { continue };

        let source = |sample: &TimeSample| (sample.node, sample.life, sample.term, sample.epoch);
        let apart_ns = after.at_ns - before.at_ns;
        if source(before.sample) != source(after.sample)
            || apart_ns > APART_NS
            || before.sample.epoch != listened.epoch
        {
            continue;
        }

        let share = (listened.at_ns - before.at_ns) as f64 / apart_ns.max(1) as f64;
        let passed = (after.sample.shared - before.sample.shared) as f64 * share;
        let off_ns = Flicks(shared - before.sample.shared - passed as i64).as_nanos();
        let point = Point {
            at_ns: listened.at_ns,
            off_ns,
            bound_ns: listened.bound_ns,
            epoch: listened.epoch,
        };
        points.entry(listened.listener.clone()).or_default().push(point);
    }

    for points in points.values_mut() {
        points.sort_by_key(|point| point.at_ns);
        let each = points.len().div_ceil(POINTS_MAX).max(1);
        // Of the points that share a pixel, keeps the one with the largest offset.
        *points = points
            .chunks(each)
            .filter_map(|chunk| chunk.iter().max_by_key(|point| point.off_ns.unsigned_abs()))
            .copied()
            .collect();
    }
    points
}

/// Draws the offset as a line and the bound as a band. Symmetric break at a gap or a new epoch.
fn shapes(points: &[Point], scale: Symmetric, axis: Axis, title: &str) -> String {
    let mut shapes = format!("<title>{}</title>", crate::report::text::escape(title));
    let apart_ns = APART_NS.max(axis.end_ns / 200);
    let is_continuous = |a: &Point, b: &Point| a.epoch == b.epoch && b.at_ns - a.at_ns <= apart_ns;

    for piece in points.chunk_by(is_continuous) {
        let mut line = String::new();
        let mut above = String::new();
        let mut below = String::new();
        for (at, point) in piece.iter().enumerate() {
            let x = number(axis.ms(point.at_ns));
            let step = if at == 0 { "M" } else { "L" };
            line.push_str(&format!("{step}{x} {}", number(scale.y(point.off_ns as f64))));
            above.push_str(&format!("{step}{x} {}", number(scale.y(point.bound_ns as f64))));
        }
        for point in piece.iter().rev() {
            let x = number(axis.ms(point.at_ns));
            below.push_str(&format!("L{x} {}", number(scale.y(-(point.bound_ns as f64)))));
        }
        shapes.push_str(&format!(
            "<path class=\"bound\" d=\"{above}{below}Z\"/><path class=\"off\" d=\"{line}\"/>"
        ));
    }
    shapes
}
