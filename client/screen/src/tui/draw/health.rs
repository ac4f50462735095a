//! The Health view: the nodes, the clock and the output, a plot of the last minutes, and what the
//! cluster did.

use jam_listener::print::text;
use jam_proto::node_id;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::widgets::{Axis, Chart, Dataset, GraphType};

use super::canvas::{Canvas, joined, take_bottom, take_top};
use super::table::{Column, Table};
use crate::tui::health::{Health, Node, PLOTTED_NS};
use crate::tui::model::Model;

/// The minimum height of a view that shows table headings and the details of the clock.
const IN_DETAIL: u16 = 14;
/// A plot needs a heading, three labels and its axis.
const PLOT_ROWS_MIN: u16 = 5;
/// The log keeps at least this many rows. If the plot would leave it fewer, there is no plot.
const LOG_ROWS_MIN: u16 = 3;
/// The plot's scale reaches at least this far on each side of zero.
const SCALE_MIN_NS: i64 = 10_000;

/// In a wider table, it would be hard to follow a row from a node to its figures.
const NODES_WIDTH_MAX: u16 = 100;
const NODES: [Column; 6] = [
    Column::fixed("node", 4),
    Column::fixed("role", 9),
    Column::shares("address", 1),
    Column::fixed("", 16).from(76),
    Column::fixed("applied", 9).right().from(60),
    Column::fixed("round trip", 10).right(),
];

/// One line of the plot.
struct Series {
    points: Vec<(f64, f64)>,
    style: Style,
}

/// Draws the leader, the nodes, the state of synchronization and its log, and a plot if there is
/// space.
pub(super) fn draw(canvas: &mut Canvas, model: &Model, mut area: Rect) {
    let in_detail = area.height >= IN_DETAIL;
    let status = &model.snapshot.status;

    let clock = model.snapshot.clock.as_ref();
    let node = clock.and_then(|clock| clock.leader).map(node_id::of);
    let leader = match node.zip(clock) {
        Some((node, clock)) if in_detail => {
            format!("node {node} leads in term {}, epoch {}", clock.term, clock.epoch)
        }
        Some((node, _)) => format!("node {node} leads"),
        None => "no leader contact".to_owned(),
    };
    let buffer = format!("{} buffered", text::span(i64::from(status.buffer_ms) * 1_000_000));
    canvas.line(&mut area, &joined([leader, buffer]), Style::new().bold());
    nodes(canvas, model, &mut area, in_detail);

    if in_detail {
        for line in model.sync().in_detail() {
            canvas.paragraph(&mut area, line.trim_start(), Style::new());
        }
    } else {
        let off = format!("{} off", text::signed(status.error_ns));
        let drift = model.snapshot.clock.as_ref().map(|clock| text::ppm(clock.map.drift * 1e6));
        let underruns = text::count(status.underruns as usize, "underrun");
        canvas.line(&mut area, &joined([off, drift.unwrap_or_default(), underruns]), Style::new());
    }

    let has_space_for_plot = area.height >= PLOT_ROWS_MIN + LOG_ROWS_MIN;
    let log_rows =
        if has_space_for_plot { (area.height / 3).max(LOG_ROWS_MIN) } else { area.height };
    let mut log = take_bottom(&mut area, log_rows);
    plot(canvas, &model.health, model.snapshot.raw_ns, area);
    canvas.heading(&mut log, "Sync events");
    canvas.log(log, &model.health_log, model.snapshot.raw_ns);
}

/// Draws a row for each node, and takes those rows from `area`.
fn nodes(canvas: &mut Canvas, model: &Model, area: &mut Rect, has_headings: bool) {
    let table = Table::new(NODES, area.width.min(NODES_WIDTH_MAX));
    if has_headings {
        table.headings(canvas, area);
    }

    for Node { status: node, round_trip } in &model.health.nodes {
        let is_followed =
            model.snapshot.followed.is_some_and(|followed| followed.node == node_id::of(node.id));
        let role = if node_id::is_edge(node.id) { "edge" } else { node.role.as_str() };
        let cells = [
            node.place.to_string(),
            if node.alive { text::clean(role) } else { "down".to_owned() },
            text::clean(&node.address),
            if is_followed { "sends the room" } else { "" }.to_owned(),
            if node.alive { node.applied.to_string() } else { String::new() },
            round_trip.map_or("no answer".to_owned(), |time| text::span(time.as_nanos() as i64)),
        ];
        let style = match (node.alive && round_trip.is_some(), &*node.role) {
            (false, _) => model.theme.bad,
            (true, "leader") => model.theme.good,
            (true, _) => Style::new(),
        };
        table.row(canvas, area, &cells, style);
    }
}

/// Plots the output's error between the clock's bounds, with a vertical line at each failover.
fn plot(canvas: &mut Canvas, health: &Health, now_ns: i64, mut area: Rect) {
    let theme = canvas.theme;
    let samples = &health.samples;

    let mut legend = take_top(&mut area, 1);
    canvas.left(&mut legend, "Sync error ", theme.accent.bold());
    canvas.left(&mut legend, "with its ", theme.muted);
    canvas.left(&mut legend, "bounds", theme.good);
    canvas.left(&mut legend, " and ", theme.muted);
    canvas.left(&mut legend, "failovers", theme.warning);
    canvas.right(&mut legend, &format!(" last {}", text::span(PLOTTED_NS)), theme.muted);

    let magnitudes = samples
        .iter()
        .map(|sample| sample.bound_ns.max(sample.error_ns.unwrap_or(0).saturating_abs()));
    let scale_ns = magnitudes.max().unwrap_or(0).max(SCALE_MIN_NS);

    let point = |raw_ns: i64, value_ns: i64| ((raw_ns - now_ns) as f64, value_ns as f64);
    let bound = |sign: i64| {
        let points = samples.iter().map(|sample| point(sample.raw_ns, sign * sample.bound_ns));
        Series { points: points.collect(), style: theme.good }
    };
    let errors = samples.iter().filter_map(|sample| Some(point(sample.raw_ns, sample.error_ns?)));
    let mut lines =
        vec![bound(1), bound(-1), Series { points: errors.collect(), style: theme.accent }];
    for &at_ns in &health.failovers_ns {
        let points = vec![point(at_ns, -scale_ns), point(at_ns, scale_ns)];
        lines.push(Series { points, style: theme.warning });
    }

    let datasets = lines.iter().map(|line| {
        Dataset::default()
            .data(&line.points)
            .marker(Marker::Braille)
            .graph_type(GraphType::Line)
            .style(line.style)
    });
    let labels = [text::signed(-scale_ns), "0".to_owned(), text::signed(scale_ns)];
    let values = Axis::default().bounds([-scale_ns as f64, scale_ns as f64]).labels(labels);
    let time = Axis::default().bounds([-PLOTTED_NS as f64, 0.0]);
    let chart = Chart::new(datasets.collect()).x_axis(time).y_axis(values.style(theme.muted));
    canvas.widget(area, chart);
}
