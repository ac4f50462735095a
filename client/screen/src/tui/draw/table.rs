//! Lists with columns. Only the visible rows are built, so the length of a list costs nothing.

use ratatui::layout::Rect;
use ratatui::style::Style;

use super::canvas::{Canvas, take_left, take_top};
use crate::tui::cursor::Cursor;
use crate::tui::model::Target;

/// The minimum height of a list that has a row of headings.
pub(super) const WITH_HEADINGS: u16 = 9;

/// A column of a table.
#[derive(Clone, Copy)]
pub(super) struct Column {
    heading: &'static str,
    width: u16,
    /// Its weight when the width that the fixed columns leave is divided.
    shares: u16,
    /// The minimum width of a table that shows this column.
    from: u16,
    is_right: bool,
}

impl Column {
    pub const fn fixed(heading: &'static str, width: u16) -> Self {
        Self { heading, width, shares: 0, from: 0, is_right: false }
    }

    pub const fn shares(heading: &'static str, shares: u16) -> Self {
        Self { shares, ..Self::fixed(heading, 0) }
    }

    /// Hides the column in a table that is narrower than `from`.
    pub const fn from(self, from: u16) -> Self {
        Self { from, ..self }
    }

    /// Aligns the column to the right.
    pub const fn right(self) -> Self {
        Self { is_right: true, ..self }
    }
}

/// The columns that fit a width. Each cell begins at its own column, so a wide character moves no
/// other cell.
pub(super) struct Table<const N: usize>([Column; N]);

impl<const N: usize> Table<N> {
    /// Fits the columns to `width`. It hides those that need a wider table, and divides the free
    /// space among the others by their shares.
    pub fn new(mut columns: [Column; N], width: u16) -> Self {
        for column in columns.iter_mut().filter(|column| column.from > width) {
            column.width = 0;
            column.shares = 0;
        }

        // One space separates each shown column from the next.
        let shown = columns.iter().filter(|column| column.width + column.shares > 0);
        let taken: u16 = shown.map(|column| column.width + 1).sum();
        let mut free = width.saturating_sub(taken.saturating_sub(1));

        let mut shares: u16 = columns.iter().map(|column| column.shares).sum();
        for column in columns.iter_mut().filter(|column| column.shares > 0) {
            column.width = (u32::from(free) * u32::from(column.shares) / u32::from(shares)) as u16;
            free -= column.width;
            shares -= column.shares;
        }
        Self(columns)
    }

    pub fn headings(&self, canvas: &mut Canvas, area: &mut Rect) {
        self.row(canvas, area, &self.0.map(|column| column.heading.to_owned()), canvas.theme.muted);
    }

    /// Writes a row, and takes it off the top.
    pub fn row(&self, canvas: &mut Canvas, area: &mut Rect, cells: &[String; N], style: Style) {
        let mut row = take_top(area, 1);
        canvas.style(row, style);
        for (column, cell) in self.0.iter().zip(cells).filter(|(column, _)| column.width > 0) {
            let mut cell_area = take_left(&mut row, column.width);
            if column.is_right {
                canvas.right(&mut cell_area, cell, style);
            } else {
                canvas.left(&mut cell_area, cell, style);
            }
            take_left(&mut row, 1);
        }
    }

    /// Fills an area with the rows around the cursor. The list has `len` rows, and `row` builds the
    /// cells of one.
    pub fn list(
        &self,
        canvas: &mut Canvas,
        mut area: Rect,
        cursor: &Cursor,
        len: usize,
        row: impl Fn(usize) -> Option<([String; N], Style)>,
    ) {
        if area.height >= WITH_HEADINGS {
            self.headings(canvas, &mut area);
        }

        let window = cursor.window(len, usize::from(area.height));
        canvas.target(Rect { height: window.len() as u16, ..area }, Target::Rows(window.start));
        for number in window {
            let Some((cells, style)) = row(number) else { continue };
            let style = if number == cursor.at() { style.reversed() } else { style };
            self.row(canvas, &mut area, &cells, style);
        }
    }
}
