//! Which nodes ran, and which one led.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{Axis, Label, Lane, LegendEntry, Row};
use crate::history::{History, Stop, What};
use crate::report::text::{moment, span};

const HEIGHT: f64 = 24.0;
/// Samples of a leader that are closer than this are drawn as one lease.
const SAMPLES_APART_NS: i64 = 600_000_000;
/// The vertical extent of a bar within a row, in pixels.
const BAR_Y: Range<f64> = 3.0..21.0;

/// One row per node.
pub(super) fn lane(history: &History, axis: Axis) -> Option<Lane> {
    let mut rows: BTreeMap<u64, Row> = BTreeMap::new();
    for (node, runs) in runs(history) {
        let row = rows.entry(node).or_insert_with(|| row(node));
        draw_runs(node, &runs, axis, row);
    }
    for leadership in leaderships(history, axis) {
        let row = rows.entry(leadership.node).or_insert_with(|| row(leadership.node));
        draw_leadership(&leadership, axis, row);
    }

    let legend = vec![
        LegendEntry::new("leads", "leads"),
        LegendEntry::new("elected", "elected, no live lease seen"),
        LegendEntry::new("up", "runs"),
        LegendEntry::new("down", "does not run"),
    ];
    let rows: Vec<Row> = rows.into_values().collect();
    (!rows.is_empty()).then_some(Lane { title: "Nodes", legend, note: "", rows })
}

/// Draws when a node was up and down, and how each of its processes ended.
fn draw_runs(node: u64, runs: &[Run], axis: Axis, row: &mut Row) {
    let is_wiped = runs.iter().any(|run| matches!(run.ended, Some(End { how: Stop::Wiped, .. })));
    for (at, run) in runs.iter().enumerate() {
        let until_ns = run.ended.as_ref().map_or(axis.end_ns, |end| end.at_ns);
        let lasted = span(until_ns - run.from_ns);
        let title = format!("node {node} runs for {lasted} from {}", moment(run.from_ns));
        row.shapes.push_str(&axis.bar(run.from_ns, until_ns, BAR_Y, "up", &title));

        let Some(end) = &run.ended else { continue };
        let next_ns = runs.get(at + 1).map(|next| next.from_ns);
        let down_until_ns = next_ns.unwrap_or(axis.end_ns);
        let is_gone = is_wiped && next_ns.is_none();
        let (word, title) = words(&end.how);
        let title = format!("node {node}: {title} at {}", moment(end.at_ns));

        if !is_gone {
            row.shapes.push_str(&axis.bar(end.at_ns, down_until_ns, BAR_Y, "down", &title));
        }
        row.shapes.push_str(&axis.tick(end.at_ns, 2.0..22.0, "ends", &title));
        row.labels.push(Label {
            from_ns: end.at_ns,
            until_ns: Some(down_until_ns),
            before: false,
            y: 16.0,
            text: if is_gone { "disk lost" } else { word }.to_owned(),
            class: "in soft",
        });
    }
}

/// Draws a labelled bar for a leader's term, and over it the spans in which its lease was live.
fn draw_leadership(leadership: &Leadership, axis: Axis, row: &mut Row) {
    let Leadership { node, term, from_ns, until_ns, .. } = *leadership;
    let title = format!("node {node} leads in term {term} from {}", moment(from_ns));
    row.shapes.push_str(&axis.bar(from_ns, until_ns, BAR_Y, "elected", &title));

    for lease in &leadership.leases_ns {
        let title = format!("{title}, with a live lease");
        row.shapes.push_str(&axis.bar(lease.start, lease.end, BAR_Y, "leads", &title));
    }

    row.labels.push(Label {
        from_ns,
        until_ns: Some(until_ns),
        before: false,
        y: 16.0,
        text: format!("leads, term {term}"),
        class: "on",
    });
}

fn row(node: u64) -> Row {
    Row { name: format!("node {node}"), height: HEIGHT, ..Row::default() }
}

/// A process, from its start to its end.
struct Run {
    from_ns: i64,
    ended: Option<End>,
}

/// When and how a process ended.
struct End {
    at_ns: i64,
    how: Stop,
}

/// The start and the end of each process, by node.
fn runs(history: &History) -> BTreeMap<u64, Vec<Run>> {
    let mut runs: BTreeMap<u64, Vec<Run>> = BTreeMap::new();
    for record in &history.records {
        match &record.what {
            What::Started { node, .. } => {
                runs.entry(*node).or_default().push(Run { from_ns: record.at_ns, ended: None });
            }
            What::Stopped { node, how, .. } => {
                let runs = runs.entry(*node).or_default();
                let ended = Some(End { at_ns: record.at_ns, how: how.clone() });
                match runs.last_mut().filter(|run| run.ended.is_none()) {
                    Some(run) => run.ended = ended,
                    // It failed before it could record its start.
                    None => runs.push(Run { from_ns: record.at_ns, ended }),
                }
            }
            _ => {}
        }
    }
    runs
}

/// A short label and a description of how a process ended.
fn words(how: &Stop) -> (&'static str, String) {
    match how {
        Stop::Stop => ("stopped", "was told to stop".to_owned()),
        Stop::Failed { why } => ("failed", format!("could not go on: {why}")),
        Stop::Crash => ("killed", "was killed".to_owned()),
        Stop::Power => ("no power", "lost its power".to_owned()),
        Stop::Wiped => ("disk lost", "lost its disk and never comes back".to_owned()),
    }
}

/// The period in which a node was the last known leader.
struct Leadership {
    node: u64,
    term: u64,
    from_ns: i64,
    /// [`ONGOING`] until its end is found.
    until_ns: i64,
    /// The periods in which the node itself reported that it leads.
    leases_ns: Vec<Range<i64>>,
}

const ONGOING: i64 = i64::MAX;

/// Who led when. A leadership ends with a later term, the node's stop, or the history. Samples in
/// close succession form one span of its lease.
fn leaderships(history: &History, axis: Axis) -> Vec<Leadership> {
    let mut all: Vec<Leadership> = Vec::new();
    for record in &history.records {
        let at_ns = record.at_ns;
        match &record.what {
            What::Leads { node, term, .. } => {
                end_ongoing(&mut all, |leadership| leadership.term < *term, at_ns);
                all.push(Leadership {
                    node: *node,
                    term: *term,
                    from_ns: at_ns,
                    until_ns: ONGOING,
                    leases_ns: Vec::new(),
                });
            }
            What::Stopped { node, .. } => {
                end_ongoing(&mut all, |leadership| leadership.node == *node, at_ns)
            }
            What::Time(sample) if sample.leads => {
                let is_sampled = |leadership: &&mut Leadership| {
                    leadership.node == sample.node
                        && leadership.term == sample.term
                        && leadership.until_ns == ONGOING
                };
                let Some(leadership) = all.iter_mut().rev().find(is_sampled) else { continue };

                match leadership
                    .leases_ns
                    .last_mut()
                    .filter(|lease| at_ns - lease.end < SAMPLES_APART_NS)
                {
                    Some(lease) => lease.end = at_ns,
                    None => leadership.leases_ns.push(at_ns..at_ns),
                }
            }
            _ => {}
        }
    }

    end_ongoing(&mut all, |_| true, axis.end_ns);
    all
}

fn end_ongoing(all: &mut [Leadership], which: impl Fn(&Leadership) -> bool, at_ns: i64) {
    for leadership in all {
        if leadership.until_ns == ONGOING && which(leadership) {
            leadership.until_ns = at_ns;
        }
    }
}
