//! A cover in cells: two pixels each where the terminal has enough colours, and else one shade
//! each.

use ratatui::layout::Rect;
use ratatui::style::{Color, Style};

use super::canvas::Canvas;
use crate::tui::details::COVER_SIDE;
use crate::tui::theme::Depth;

/// From dark to light, on a dark background.
const SHADES: [char; 5] = [' ', '░', '▒', '▓', '█'];

pub(super) fn draw(canvas: &mut Canvas, pixels: &[[u8; 3]], area: Rect) {
    let (width, height) = (usize::from(area.width), 2 * usize::from(area.height));
    for at in area.positions() {
        let (x, y) = (usize::from(at.x - area.x), 2 * usize::from(at.y - area.y));
        let [upper, lower] = [y, y + 1].map(|y| mean(pixels, (x, width), (y, height)));
        let halves =
            |colour: fn([u8; 3]) -> Color| ('▀', Style::new().fg(colour(upper)).bg(colour(lower)));
        let (symbol, style) = match canvas.theme.depth {
            Depth::True => halves(Color::from),
            Depth::Indexed => halves(indexed),
            Depth::Sixteen | Depth::None => {
                (SHADES[(light(upper) + light(lower)) * SHADES.len() / 512], Style::new())
            }
        };
        canvas.cell(at, symbol, style);
    }
}

/// The mean of the pixels in one field of a grid. Each axis is given as the field, and how many
/// there are.
fn mean(pixels: &[[u8; 3]], x: (usize, usize), y: (usize, usize)) -> [u8; 3] {
    let span = |(field, fields): (usize, usize)| {
        let from = field * COVER_SIDE / fields;
        from..((field + 1) * COVER_SIDE / fields).max(from + 1)
    };
    let (columns, rows) = (span(x), span(y));
    let mut sum = [0; 3];
    for pixel in rows.clone().flat_map(|row| &pixels[row * COVER_SIDE..][columns.clone()]) {
        sum = [0, 1, 2].map(|part| sum[part] + usize::from(pixel[part]));
    }
    sum.map(|part| (part / (columns.len() * rows.len())) as u8)
}

/// The nearest colour of xterm's cube, whose levels are 0, 95, 135, 175, 215 and 255.
fn indexed(pixel: [u8; 3]) -> Color {
    let [red, green, blue] = pixel.map(|part| match part {
        ..48 => 0,
        48..115 => 1,
        _ => (part - 35) / 40,
    });
    Color::Indexed(16 + 36 * red + 6 * green + blue)
}

/// Luma by ITU-R BT.601, from 0 to 255.
fn light(pixel: [u8; 3]) -> usize {
    let [red, green, blue] = pixel.map(usize::from);
    (299 * red + 587 * green + 114 * blue) / 1000
}
