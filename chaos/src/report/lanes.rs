//! Draws all events of a run along one time axis, as one SVG picture.
//!
//! Each row is a nested `<svg>` whose horizontal unit is the millisecond. To zoom, the page's
//! script only has to set their view boxes and move the labels. Without the script, the whole run
//! is shown.

mod behind;
mod clocks;
mod columns;
mod faults;
mod heard;
mod nodes;
mod operations;
mod scale;

use std::ops::Range;

use super::explain::First;
use super::requests::Operation;
use super::text::{escape, moment, number};
use crate::history::{History, Phase, What};
use crate::promises::replay::Replay;

/// The width of the picture, which is scaled to fit the page.
const WIDTH: f64 = 1200.0;
/// The width of the column with the rows' names.
const GUTTER: f64 = 132.0;
/// The width of a row.
const PLOT: f64 = WIDTH - GUTTER - 16.0;
/// The space above the first lane, for phases and times.
const TOP: f64 = 46.0;
/// The space above a lane's rows, for its title.
const TITLE: f64 = 30.0;
const BETWEEN_ROWS: f64 = 3.0;
const AXIS: f64 = 26.0;
/// The approximate width of a letter in a label.
const LETTER: f64 = 6.5;

/// Rows that belong together.
struct Lane {
    title: &'static str,
    legend: Vec<LegendEntry>,
    /// A remark that follows the legend.
    note: &'static str,
    rows: Vec<Row>,
}

/// The CSS class of a colour, and what it stands for.
struct LegendEntry {
    class: String,
    words: String,
}

impl LegendEntry {
    fn new(class: &str, words: &str) -> Self {
        Self { class: class.to_owned(), words: words.to_owned() }
    }
}

/// One row.
#[derive(Default)]
struct Row {
    name: String,
    height: f64,
    /// SVG: milliseconds across, pixels down.
    shapes: String,
    labels: Vec<Label>,
    ticks: Vec<Tick>,
}

/// A labelled height on a row's vertical scale.
#[derive(Clone)]
struct Tick {
    y: f64,
    text: String,
}

/// A text that is anchored at a time.
struct Label {
    from_ns: i64,
    /// The label is hidden unless it fits before this time. `None`: it is always shown.
    until_ns: Option<i64>,
    /// Whether the text ends at `from_ns` instead of starting there.
    before: bool,
    y: f64,
    text: String,
    class: &'static str,
}

/// The time axis, from the start of the run to its end.
#[derive(Clone, Copy)]
struct Axis {
    end_ns: i64,
}

impl Axis {
    fn of(history: &History) -> Self {
        Self { end_ns: history.end_ns().max(1_000_000) }
    }

    /// Converts a time to milliseconds, the horizontal unit of rows.
    fn ms(self, at_ns: i64) -> f64 {
        at_ns as f64 * 1e-6
    }

    /// Converts a time to pixels from the left edge of a row, before any zoom.
    fn px(self, at_ns: i64) -> f64 {
        at_ns as f64 / self.end_ns as f64 * PLOT
    }

    /// A box between two times, with its text on hover.
    fn bar(self, from_ns: i64, until_ns: i64, y: Range<f64>, class: &str, title: &str) -> String {
        let x = self.ms(from_ns);
        let width = self.ms(until_ns.max(from_ns) - from_ns);
        format!(
            "<rect x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\" class=\"{class}\"><title>{}</title></rect>",
            number(x),
            number(y.start),
            number(width),
            number(y.end - y.start),
            escape(title)
        )
    }

    /// A vertical line. Its class sets its width on the screen, at any zoom.
    fn tick(self, at_ns: i64, y: Range<f64>, class: &str, title: &str) -> String {
        format!(
            "<path d=\"M{} {}V{}\" class=\"{class}\"><title>{}</title></path>",
            number(self.ms(at_ns)),
            number(y.start),
            number(y.end),
            escape(title)
        )
    }
}

/// Draws the picture. `requests` and `firsts` must come from `history`.
pub(super) fn draw(history: &History, requests: &[Operation<'_>], firsts: &[First<'_>]) -> String {
    let axis = Axis::of(history);
    let replay = Replay::of(history);
    let lanes = [
        faults::lane(history, axis),
        nodes::lane(history, axis),
        operations::points(requests, axis),
        operations::served(requests, axis),
        behind::nodes(history, axis),
        behind::watchers(history, &replay, axis),
        clocks::lane(history, axis),
        heard::lane(history, &replay, axis),
    ];

    let mut picture =
        Picture { axis, y: TOP, overlay: String::new(), fixed: String::new(), rows: String::new() };
    let phases = phases(history, axis);
    picture.heading(&phases);
    for lane in lanes.iter().flatten() {
        picture.lane(lane);
    }
    picture.finish(&phases, firsts)
}

/// The period of one phase.
#[derive(Clone, Copy)]
struct PhaseSpan {
    from_ns: i64,
    until_ns: i64,
    phase: Phase,
}

/// Each phase lasts until the next one starts, or until the run ends.
fn phases(history: &History, axis: Axis) -> Vec<PhaseSpan> {
    let mut spans: Vec<PhaseSpan> = Vec::new();
    for record in &history.records {
        let What::Phase(phase) = record.what else { continue };
        if let Some(previous) = spans.last_mut() {
            previous.until_ns = record.at_ns;
        }
        spans.push(PhaseSpan { from_ns: record.at_ns, until_ns: axis.end_ns, phase });
    }
    spans
}

/// A phase's name, which is also part of its CSS class, and its description.
fn phase_words(phase: Phase) -> (&'static str, &'static str) {
    match phase {
        Phase::Safety => ("safety", "safety: anything may break"),
        Phase::Liveness => ("liveness", "liveness: a majority is healthy"),
        Phase::Healed => ("healed", "healed: nothing is broken"),
    }
}

/// The picture under construction, from the top down.
struct Picture {
    axis: Axis,
    /// Where the next lane or row goes.
    y: f64,
    /// Texts that are drawn over the rows.
    overlay: String,
    /// Elements that do not move with the zoom: titles, legends and the rows' names.
    fixed: String,
    rows: String,
}

impl Picture {
    fn heading(&mut self, phases: &[PhaseSpan]) {
        for &PhaseSpan { from_ns, until_ns, phase } in phases {
            let (class, words) = phase_words(phase);
            let fits = self.axis.px(until_ns - from_ns) > words.len() as f64 * LETTER + 8.0;
            let text = if fits { words } else { class }.to_owned();
            let until_ns = Some(until_ns);
            self.label(
                &Label { from_ns, until_ns, before: false, y: 15.0, text, class: "phase" },
                0.0,
            );
        }
    }

    /// Draws a lane's title, legend, note and rows at `y`, and moves `y` below them. The numbers
    /// are pixels, and the widths of texts are estimated from their letters.
    fn lane(&mut self, lane: &Lane) {
        let baseline = self.y + 21.0;
        self.fixed.push_str(&format!(
            "<text class=\"title\" x=\"0\" y=\"{baseline}\">{}</text>",
            lane.title
        ));

        let mut x = (lane.title.chars().count() as f64 * 8.8 + 14.0).max(GUTTER);
        for LegendEntry { class, words } in &lane.legend {
            self.fixed.push_str(&format!(
                "<rect class=\"sw {class}\" x=\"{x}\" y=\"{}\" width=\"10\" height=\"10\"/><text class=\"soft\" x=\"{}\" y=\"{baseline}\">{}</text>",
                baseline - 9.0,
                x + 14.0,
                escape(words)
            ));
            x += 14.0 + words.chars().count() as f64 * LETTER + 16.0;
        }
        self.fixed.push_str(&format!(
            "<text class=\"soft\" x=\"{x}\" y=\"{baseline}\">{}</text>",
            lane.note
        ));

        self.y += TITLE;
        for row in &lane.rows {
            self.row(row);
        }
        self.y += 8.0;
    }

    /// Draws a row's shapes, name, ticks and labels, and moves `y` below it. The shapes are in a
    /// nested SVG whose horizontal unit is a millisecond.
    fn row(&mut self, row: &Row) {
        let y = self.y;
        let height = row.height;
        let end = number(self.axis.ms(self.axis.end_ns));

        self.rows.push_str(&format!(
            "<svg class=\"p\" x=\"{GUTTER}\" y=\"{y}\" width=\"{PLOT}\" height=\"{height}\" viewBox=\"0 0 {end} {height}\" preserveAspectRatio=\"none\">\
             <rect class=\"row\" x=\"0\" y=\"0\" width=\"{end}\" height=\"{height}\"/>",
        ));
        for tick in &row.ticks {
            self.rows
                .push_str(&format!("<path class=\"grid\" d=\"M0 {0}H{end}\"/>", number(tick.y)));
        }
        self.rows.push_str(&format!("{}</svg>", row.shapes));

        self.fixed.push_str(&format!(
            "<text class=\"name\" x=\"0\" y=\"{}\">{}</text>",
            number(y + (height / 2.0).min(14.0) + 4.0),
            escape(&super::explain::cut(&row.name, 20))
        ));
        for tick in &row.ticks {
            self.overlay.push_str(&format!(
                "<text class=\"tick\" x=\"{}\" y=\"{}\">{}</text>",
                GUTTER - 6.0,
                number(y + (tick.y + 3.5).clamp(8.0, height.max(8.0))),
                escape(&tick.text)
            ));
        }

        for label in &row.labels {
            self.label(label, y);
        }
        self.y += height + BETWEEN_ROWS;
    }

    /// Draws a label beside its time, in the row whose top is at `y`. It starts hidden if it is
    /// wider than its span.
    fn label(&mut self, label: &Label, y: f64) {
        let px = self.axis.px(label.from_ns);
        let width = label.text.chars().count() as f64 * LETTER + 6.0;
        let fits = label.until_ns.is_none_or(|until_ns| self.axis.px(until_ns) - px >= width);
        let until = label.until_ns.map_or_else(String::new, |until_ns| {
            format!(" data-until=\"{}\"", number(self.axis.ms(until_ns)))
        });

        let side = if label.before { -4.0 } else { 4.0 };
        self.overlay.push_str(&format!(
            "<text class=\"t {}{}\" data-t=\"{}\"{until} x=\"{}\" y=\"{}\"{}>{}</text>",
            label.class,
            if label.before { " before" } else { "" },
            number(self.axis.ms(label.from_ns)),
            number(GUTTER + px + side),
            number(y + label.y),
            if fits { "" } else { " visibility=\"hidden\"" },
            escape(&label.text)
        ));
    }

    /// Assembles the legend, the zoom buttons and the layers of the picture.
    fn finish(self, phases: &[PhaseSpan], firsts: &[First<'_>]) -> String {
        let axis = self.axis;
        let bottom = self.y;
        let height = bottom + AXIS;
        let end = number(axis.ms(axis.end_ns));

        let mut html = String::from("<p class=\"soft\">The bands behind the rows: ");
        for phase in [Phase::Safety, Phase::Liveness, Phase::Healed] {
            let (class, words) = phase_words(phase);
            html.push_str(&format!("<i class=\"sw ph-{class}\"></i>{words}. "));
        }
        html.push_str("</p>");

        html.push_str(&format!(
            "<div class=\"tools\" hidden=\"hidden\"><button type=\"button\" data-zoom=\"in\">Zoom in</button>\
             <button type=\"button\" data-zoom=\"out\">Zoom out</button><button type=\"button\" data-zoom=\"all\">All</button>\
             <span class=\"soft\">Drag across the picture to zoom in; hover for details.</span></div>\
             <div class=\"lanes\"><svg id=\"lanes\" role=\"img\" aria-label=\"What happened, along one time axis\" viewBox=\"0 0 {WIDTH} {height}\" \
             data-end=\"{end}\" data-gutter=\"{GUTTER}\" data-plot=\"{PLOT}\" data-bottom=\"{bottom}\" xmlns=\"http://www.w3.org/2000/svg\">",
        ));

        let layer = format!(
            "<svg class=\"p\" x=\"{GUTTER}\" y=\"0\" width=\"{PLOT}\" height=\"{bottom}\" viewBox=\"0 0 {end} {bottom}\" preserveAspectRatio=\"none\""
        );
        html.push_str(&format!("{layer}>"));
        for &PhaseSpan { from_ns, until_ns, phase } in phases {
            let (class, words) = phase_words(phase);
            html.push_str(&axis.bar(from_ns, until_ns, 0.0..bottom, &format!("ph-{class}"), words));
        }
        html.push_str("</svg>");

        html.push_str(&self.rows);
        self.times(&mut html);
        html.push_str(&self.overlay);
        html.push_str(&format!("{layer} pointer-events=\"none\">"));
        for first in firsts {
            if let Some(at_ns) = first.at_ns {
                html.push_str(&axis.tick(at_ns, 18.0..bottom, "evident", &first.finding.what));
            }
        }
        html.push_str("</svg>");

        self.flags(firsts, &mut html);
        html.push_str(&format!("<g id=\"stays\">{}</g>", self.fixed));
        html.push_str(
            "<g id=\"cursor\" visibility=\"hidden\"><path d=\"\"/><rect rx=\"3\" width=\"74\" height=\"16\"/><text></text></g></svg></div>",
        );
        html
    }

    /// Draws grid lines and labels at round times.
    fn times(&self, html: &mut String) {
        let axis = self.axis;
        let bottom = self.y;

        html.push_str("<g id=\"ticks\">");
        for at_ns in scale::times(axis.end_ns) {
            let x = number(GUTTER + axis.px(at_ns));
            let text = scale::time_text(at_ns, axis.end_ns);
            html.push_str(&format!(
                "<path d=\"M{x} {TOP}V{bottom}\"/><text x=\"{x}\" y=\"{}\">{text}</text><text x=\"{x}\" y=\"{}\">{text}</text>",
                TOP - 8.0,
                bottom + 16.0,
            ));
        }
        html.push_str("</g>");
    }

    /// A flag where each finding became evident.
    fn flags(&self, firsts: &[First<'_>], html: &mut String) {
        let axis = self.axis;
        for first in firsts {
            let Some(at_ns) = first.at_ns else { continue };
            let x = number(GUTTER + axis.px(at_ns));

            // Several may be evident at once: their flags stand beside each other.
            let before = firsts.iter().take_while(|other| other.number != first.number);
            let near = before
                .filter_map(|other| other.at_ns)
                .filter(|other_ns| (axis.px(*other_ns) - axis.px(at_ns)).abs() < 16.0);
            let shift = 17.0 * near.count() as f64;

            html.push_str(&format!(
                "<a href=\"#finding-{0}\" class=\"t flag\" data-t=\"{1}\" data-shift=\"{shift}\" transform=\"translate({2} 0)\"><title>{3}: {4}</title>\
                 <circle cx=\"{shift}\" cy=\"26\" r=\"8\"/><text x=\"{shift}\" y=\"30\">{0}</text></a>",
                first.number,
                number(axis.ms(at_ns)),
                x,
                moment(at_ns),
                escape(&first.finding.what)
            ));
        }
    }
}
