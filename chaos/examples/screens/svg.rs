//! A terminal's screens as an SVG: a still picture of one, or a loop of several that plays without
//! a script.

use std::time::Duration;

use vt100::{Cell, Color, Screen};

/// The size of a cell and the margin around all cells, in pixels.
const WIDTH: u32 = 9;
const HEIGHT: u32 = 18;
const MARGIN: u32 = 12;
const PAPER: &str = "#1b1e24";
const INK: &str = "#d5d9e0";
/// The terminal's eight colours. The bright ones look the same.
const PALETTE: [&str; 8] =
    [PAPER, "#e5737d", "#98c379", "#e5c07b", "#61afef", "#c678dd", "#56b6c2", INK];

/// Each row is written once for as long as it stays the same.
pub fn draw(frames: &[(Screen, Duration)]) -> String {
    let (rows, columns) = frames.first().map_or((0, 0), |(screen, _)| {
        let (rows, columns) = screen.size();
        (rows.get(), columns.get())
    });
    let (width, height) =
        (u32::from(columns) * WIDTH + 2 * MARGIN, u32::from(rows) * HEIGHT + 2 * MARGIN);
    let total: f64 = frames.iter().map(|(_, lasts)| lasts.as_secs_f64()).sum();
    let mut svg = format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" width="{width}" height="{height}" font-family="DejaVu Sans Mono,Menlo,Consolas,monospace" font-size="15">
<rect width="{width}" height="{height}" rx="8" fill="{PAPER}"/>
"#
    );
    for row in 0..rows {
        let drawn: Vec<_> =
            frames.iter().map(|(screen, lasts)| (line(screen, row), lasts)).collect();
        let mut from = 0.0;
        for same in drawn.chunk_by(|one, next| one.0 == next.0) {
            let to = from + same.iter().map(|(_, lasts)| lasts.as_secs_f64()).sum::<f64>() / total;
            // A viewer that does not animate shows the first frame.
            let shown = if from == 0.0 { "visible" } else { "hidden" };
            let animation = match same.len() == frames.len() {
                true => String::new(),
                false => format!(
                    r#"<animate attributeName="visibility" values="hidden;visible;hidden" keyTimes="0;{from:.4};{to:.4}" calcMode="discrete" dur="{total}s" repeatCount="indefinite"/>"#
                ),
            };
            if !same[0].0.is_empty() {
                let (y, line) = (MARGIN + u32::from(row) * HEIGHT, &same[0].0);
                svg += &format!(
                    "<g transform=\"translate({MARGIN} {y})\" visibility=\"{shown}\">{animation}{line}</g>\n"
                );
            }
            from = to;
        }
    }
    svg + "</svg>\n"
}

/// How a cell is painted.
#[derive(PartialEq)]
struct Paint {
    ink: String,
    paper: String,
    is_bold: bool,
    is_dim: bool,
    /// The eighths of its height from which and up to which a block fills it. Fonts leave gaps
    /// between blocks.
    block: Option<(u32, u32)>,
}

impl Paint {
    fn of(cell: &Cell) -> Self {
        let (ink, paper) = (colour(cell.fgcolor(), INK), colour(cell.bgcolor(), PAPER));
        let (ink, paper) = if cell.inverse() { (paper, ink) } else { (ink, paper) };
        let block = match cell.contents().chars().next() {
            Some('▀') => Some((0, 4)),
            Some(lower @ '▁'..='█') => Some((u32::from('█') - u32::from(lower), 8)),
            _ => None,
        };
        Self { ink, paper, is_bold: cell.bold(), is_dim: cell.dim(), block }
    }
}

fn line(screen: &Screen, row: u16) -> String {
    let cells = (0..screen.size().1.get()).filter_map(|column| screen.cell(row, column));
    let cells: Vec<(u32, Paint, &str)> = (0..)
        .zip(cells)
        .map(|(column, cell)| (column * WIDTH, Paint::of(cell), cell.contents()))
        .collect();
    cells.chunk_by(|one, next| one.1 == next.1).map(run).collect()
}

/// Draws cells that share one paint, each with its column and its character.
fn run(cells: &[(u32, Paint, &str)]) -> String {
    let (x, Paint { ink, paper, is_bold, is_dim, block }, _) = &cells[0];
    let dim = if *is_dim { r#" opacity=".55""# } else { "" };
    let rectangle = |(from, to): (u32, u32), fill: &str, more: &str| {
        let (width, top) = (cells.len() as u32 * WIDTH, from * HEIGHT / 8);
        let height = to * HEIGHT / 8 - top;
        format!(
            r#"<rect x="{x}" y="{top}" width="{width}" height="{height}" fill="{fill}"{more} shape-rendering="crispEdges"/>"#
        )
    };
    let behind = if paper == PAPER { String::new() } else { rectangle((0, 8), paper, "") };
    if let Some(block) = block {
        return behind + &rectangle(*block, ink, dim);
    }
    // Each character is positioned explicitly, so the picture is the same in any font.
    let written = cells.iter().filter(|(_, _, text)| !text.trim().is_empty());
    let (places, text): (Vec<String>, String) =
        written.map(|(x, _, text)| (x.to_string(), *text)).unzip();
    if text.is_empty() {
        return behind;
    }
    let (places, text) = (places.join(" "), text.replace('&', "&amp;").replace('<', "&lt;"));
    let bold = if *is_bold { r#" font-weight="bold""# } else { "" };
    format!(r#"{behind}<text x="{places}" y="14" fill="{ink}"{bold}{dim}>{text}</text>"#)
}

fn colour(colour: Color, default: &str) -> String {
    match colour {
        Color::Default => default.to_owned(),
        Color::Idx(index) => PALETTE[usize::from(index) % PALETTE.len()].to_owned(),
        Color::Rgb(red, green, blue) => format!("#{red:02x}{green:02x}{blue:02x}"),
    }
}
