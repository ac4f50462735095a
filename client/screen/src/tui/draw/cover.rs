//! Draws a cover with character cells. A cell shows two pixels if the terminal has enough colours,
//! and otherwise one shade.

use std::ops::Range;

use ratatui::layout::Rect;
use ratatui::style::{Color, Style};

use super::canvas::Canvas;
use crate::tui::details::COVER_SIDE;
use crate::tui::theme::Depth;

/// The shades from dark to light, on a dark background.
const SHADES: [char; 5] = [' ', '░', '▒', '▓', '█'];

/// The number of values of [`luma`].
const LUMA_LEVELS: usize = 256;

/// Scales the cover to `area`, with two pixels in each cell. A terminal with at most 16 colours
/// gets shades instead.
pub(super) fn draw(canvas: &mut Canvas, pixels: &[[u8; 3]], area: Rect) {
    // Each cell has an upper and a lower half.
    let width = usize::from(area.width);
    let height = 2 * usize::from(area.height);

    for at in area.positions() {
        let x = usize::from(at.x - area.x);
        let y = 2 * usize::from(at.y - area.y);
        let upper = mean(pixels, source_range(x, width), source_range(y, height));
        let lower = mean(pixels, source_range(x, width), source_range(y + 1, height));

        let halves =
            |colour: fn([u8; 3]) -> Color| ('▀', Style::new().fg(colour(upper)).bg(colour(lower)));
        let (symbol, style) = match canvas.theme.depth {
            Depth::True => halves(Color::from),
            Depth::Indexed => halves(indexed),
            Depth::Sixteen | Depth::None => {
                let shade = (luma(upper) + luma(lower)) * SHADES.len() / (2 * LUMA_LEVELS);
                (SHADES[shade], Style::new())
            }
        };
        canvas.cell(at, symbol, style);
    }
}

/// Divides one axis of the cover into `parts`, and returns the pixels of the part at `index`. The
/// range is never empty.
fn source_range(index: usize, parts: usize) -> Range<usize> {
    let start = index * COVER_SIDE / parts;
    let end = (index + 1) * COVER_SIDE / parts;
    start..end.max(start + 1)
}

/// The mean colour of a rectangle of the cover.
fn mean(pixels: &[[u8; 3]], columns: Range<usize>, rows: Range<usize>) -> [u8; 3] {
    let mut sum = [0; 3];
    for pixel in rows.clone().flat_map(|row| &pixels[row * COVER_SIDE..][columns.clone()]) {
        sum = [0, 1, 2].map(|channel| sum[channel] + usize::from(pixel[channel]));
    }
    sum.map(|total| (total / (columns.len() * rows.len())) as u8)
}

/// The nearest colour of xterm's cube, whose levels are 0, 95, 135, 175, 215 and 255.
fn indexed(pixel: [u8; 3]) -> Color {
    // Each bound is halfway between two levels. From the second level on, they are 40 apart.
    let [red, green, blue] = pixel.map(|channel| match channel {
        ..48 => 0,
        48..115 => 1,
        _ => (channel - 35) / 40,
    });
    // The cube has 6 levels for each channel, and follows the 16 basic colours.
    Color::Indexed(16 + 36 * red + 6 * green + blue)
}

/// Luma by ITU-R BT.601, from 0 to 255.
fn luma(pixel: [u8; 3]) -> usize {
    let [red, green, blue] = pixel.map(usize::from);
    (299 * red + 587 * green + 114 * blue) / 1000
}
