//! The lanes of operations: the time, latency and outcome of each, and the rate of answers.

use std::collections::BTreeMap;

use super::scale::Log;
use super::{Axis, Lane, LegendEntry, PLOT, Row, Tick};
use crate::report::requests::{Operation, RequestOutcome};
use crate::report::text::{escape, moment, number, span};

const HEIGHT: f64 = 120.0;
/// The height of the strip at the top for operations without an answer.
const NO_ANSWER: f64 = 20.0;
/// With more operations than this, the served ones are shown as a density.
const POINTS_MAX: usize = 3000;
/// The width and height of a cell of that density, pixels.
const CELL: f64 = 4.0;
const SERVED_HEIGHT: f64 = 40.0;
/// Each bar of answers covers whole seconds, enough to keep to about this many bars.
const BARS_MAX: i64 = 240;
const SECOND_NS: i64 = 1_000_000_000;

/// Counts of served operations.
#[derive(Clone, Copy, Default)]
struct Served {
    acknowledged: usize,
    rejected: usize,
}

impl Served {
    fn total(&self) -> usize {
        self.acknowledged + self.rejected
    }
}

/// One point per operation, with time across and latency up.
pub(super) fn points(operations: &[Operation<'_>], axis: Axis) -> Option<Lane> {
    if operations.is_empty() {
        return None;
    }

    let mut took: Vec<f64> = operations
        .iter()
        .filter_map(|operation| operation.took_ns)
        .map(|ns| ns as f64 * 1e-6)
        .collect();
    took.sort_by(f64::total_cmp);
    // The scale ignores the fastest 2 %, so a few immediate refusals sit at its bottom.
    let least = took.get(took.len() / 50).copied().unwrap_or(1.0).max(0.001);
    let log = Log::over(took.iter().copied(), least, HEIGHT - NO_ANSWER);
    let y = |operation: &Operation<'_>| {
        operation.took_ns.map_or(NO_ANSWER / 2.0 - 4.0, |ns| NO_ANSWER + log.y(ns as f64 * 1e-6))
    };

    let dense = operations.len() > POINTS_MAX;
    let is_rare = |outcome: RequestOutcome| {
        matches!(outcome, RequestOutcome::Refused | RequestOutcome::Unknown)
    };
    let mut shapes = String::new();
    if dense {
        shapes.push_str(&density(
            operations.iter().filter(|operation| !is_rare(operation.outcome)),
            y,
            axis,
        ));
    }
    // The rare outcomes come last, so that they are drawn on top.
    for outcome in RequestOutcome::ALL {
        let shown = operations
            .iter()
            .filter(|operation| operation.outcome == outcome && (!dense || is_rare(outcome)));
        shapes.push_str(&format!("<g class=\"dots {}\">", outcome.name()));
        for operation in shown.take(POINTS_MAX) {
            let took = operation.took_ns.map_or_else(
                || "never answered".to_owned(),
                |took_ns| format!("after {}", span(took_ns)),
            );
            shapes.push_str(&format!(
                "<path d=\"M{} {}h0\"><title>{}, {}: {} {took}, asked at {}</title></path>",
                number(axis.ms(operation.at_ns)),
                number(y(operation)),
                escape(operation.client),
                escape(&operation.kind),
                outcome.name(),
                moment(operation.at_ns)
            ));
        }
        shapes.push_str("</g>");
    }

    let mut ticks: Vec<Tick> = log
        .ticks()
        .map(|(y, ms)| Tick { y: NO_ANSWER + y, text: span((ms * 1e6).round() as i64) })
        .collect();
    ticks.push(Tick { y: NO_ANSWER / 2.0 - 4.0, text: "no answer".to_owned() });
    let rows =
        vec![Row { name: "latency".to_owned(), height: HEIGHT, shapes, ticks, ..Row::default() }];
    let legend =
        RequestOutcome::ALL.map(|outcome| LegendEntry::new(outcome.name(), outcome.name())).into();
    let note = if dense {
        "the fuller the colour, the more; unknown and refused one by one"
    } else {
        "a point each"
    };
    Some(Lane { title: "Operations", legend, note, rows })
}

/// Draws a grid of cells whose opacity grows with the number of operations in them.
fn density<'a>(
    operations: impl Iterator<Item = &'a Operation<'a>>,
    y: impl Fn(&Operation<'_>) -> f64,
    axis: Axis,
) -> String {
    let mut cells: BTreeMap<(i64, i64), Served> = BTreeMap::new();
    for operation in operations {
        let position = ((axis.px(operation.at_ns) / CELL) as i64, (y(operation) / CELL) as i64);
        let cell = cells.entry(position).or_default();
        if operation.outcome == RequestOutcome::Rejected {
            cell.rejected += 1;
        } else {
            cell.acknowledged += 1;
        }
    }

    let most = cells.values().map(Served::total).max().unwrap_or(1);
    let full = (1.0 + most as f64).ln();
    let ms = axis.ms(axis.end_ns) / PLOT;
    let mut shapes = String::new();
    for ((x, y), Served { acknowledged, rejected }) in cells {
        let all = (acknowledged + rejected) as f64;
        let outcome = if rejected > acknowledged {
            RequestOutcome::Rejected
        } else {
            RequestOutcome::Acknowledged
        };
        shapes.push_str(&format!(
            "<rect x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\" class=\"{}\" opacity=\"{:.2}\"><title>{acknowledged} acknowledged, {rejected} rejected</title></rect>",
            number(x as f64 * CELL * ms),
            number(y as f64 * CELL),
            number(CELL * ms),
            number(CELL),
            outcome.name(),
            0.25 + 0.75 * (1.0 + all).ln() / full,
        ));
    }
    shapes
}

/// How many were served, by the time of their answer.
pub(super) fn served(operations: &[Operation<'_>], axis: Axis) -> Option<Lane> {
    let step_ns = (axis.end_ns / BARS_MAX / SECOND_NS + 1) * SECOND_NS;
    let mut counts = vec![Served::default(); (axis.end_ns / step_ns) as usize + 1];
    for operation in operations {
        let Some(took_ns) = operation.took_ns else { continue };
        let at = ((operation.at_ns + took_ns) / step_ns).max(0) as usize;
        match (operation.outcome, counts.get_mut(at)) {
            (RequestOutcome::Acknowledged, Some(count)) => count.acknowledged += 1,
            (RequestOutcome::Rejected, Some(count)) => count.rejected += 1,
            _ => {}
        }
    }

    let most = counts.iter().map(Served::total).max().filter(|most| *most > 0)?;
    let secs = step_ns as f64 * 1e-9;
    let up = |count: usize| count as f64 / most as f64 * (SERVED_HEIGHT - 2.0);
    let mut shapes = String::new();
    for (at, Served { acknowledged, rejected }) in counts.into_iter().enumerate() {
        let from_ns = at as i64 * step_ns;
        let until_ns = (from_ns + step_ns).min(axis.end_ns);
        let title = format!(
            "{acknowledged} acknowledged and {rejected} rejected in {secs} s from {}",
            moment(from_ns)
        );
        let middle = SERVED_HEIGHT - up(acknowledged);
        let top = middle - up(rejected);
        for (y, class) in [(middle..SERVED_HEIGHT, "acknowledged"), (top..middle, "rejected")] {
            if !y.is_empty() {
                shapes.push_str(&axis.bar(from_ns, until_ns, y, class, &title));
            }
        }
    }

    let ticks = vec![
        Tick { y: SERVED_HEIGHT, text: "0".to_owned() },
        Tick { y: 2.0, text: format!("{}/s", number(most as f64 / secs)) },
    ];
    let rows = vec![Row {
        name: "served".to_owned(),
        height: SERVED_HEIGHT,
        shapes,
        ticks,
        ..Row::default()
    }];
    let legend = [RequestOutcome::Acknowledged, RequestOutcome::Rejected];
    let legend = legend.map(|outcome| LegendEntry::new(outcome.name(), outcome.name())).into();
    Some(Lane { title: "Answers", legend, note: "by the time of the answer", rows })
}
