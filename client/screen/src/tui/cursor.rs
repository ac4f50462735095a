//! The selected row of a list, and the part of the list that is visible.

use std::cell::Cell;
use std::ops::Range;

use super::action::Motion;

/// How many rows stay visible above and below the selected one.
const MARGIN: usize = 2;

/// A position in a list. Drawing scrolls it, since only drawing knows how many rows fit.
#[derive(Debug, Default)]
pub(super) struct Cursor {
    at: usize,
    top: Cell<usize>,
    height: Cell<usize>,
    /// Whether the mouse has selected the row. The list must then not scroll away under the
    /// pointer.
    is_pointed: bool,
}

impl Cursor {
    pub fn at(&self) -> usize {
        self.at
    }

    /// Selects a row of a list with `len` rows, or the last row if `row` is beyond the end.
    pub fn go_to(&mut self, row: usize, len: usize) {
        self.at = row.min(len.saturating_sub(1));
    }

    /// Selects a visible row without scrolling.
    pub fn point_at(&mut self, row: usize, len: usize) {
        self.go_to(row, len);
        self.is_pointed = true;
    }

    pub fn go(&mut self, motion: Motion, len: usize) {
        self.go_to(moved(self.at, motion, self.height.get()), len);
        self.is_pointed = false;
    }

    /// The rows that can be visible together with the selected one, and their neighbours.
    pub fn reach(&self) -> Range<usize> {
        let rows = self.height.get() + MARGIN;
        self.at.saturating_sub(rows)..self.at + rows + 1
    }

    /// Scrolls to the selected row, and returns the rows to draw. The list has `len` rows, and
    /// `height` of them fit.
    pub fn window(&self, len: usize, height: usize) -> Range<usize> {
        let margin = if self.is_pointed { 0 } else { MARGIN.min(height.saturating_sub(1) / 2) };
        let top_min = (self.at + margin + 1).saturating_sub(height);
        let top_max = self.at.saturating_sub(margin).min(len.saturating_sub(height));
        let top = self.top.get().max(top_min).min(top_max);

        self.top.set(top);
        self.height.set(height);
        top..len.min(top + height)
    }
}

/// The row that a motion leads to. It may be beyond the end of the list.
pub(super) fn moved(row: usize, motion: Motion, page: usize) -> usize {
    match motion {
        Motion::Up => row.saturating_sub(1),
        Motion::Down => row.saturating_add(1),
        Motion::PageUp => row.saturating_sub(page),
        Motion::PageDown => row.saturating_add(page),
        Motion::First => 0,
        Motion::Last => usize::MAX,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_scrolls_ahead_of_keys_and_not_under_the_mouse() {
        let mut cursor = Cursor::default();
        assert_eq!(
            (cursor.window(100, 10), cursor.window(0, 10), cursor.window(5, 0)),
            (0..10, 0..0, 0..0)
        );

        cursor.window(100, 10);
        cursor.go(Motion::PageDown, 100);
        assert_eq!(cursor.window(100, 10), 3..13);

        cursor.point_at(12, 100);
        assert_eq!(cursor.window(100, 10), 3..13);

        cursor.go(Motion::Last, 100);
        assert_eq!((cursor.at(), cursor.window(100, 10)), (99, 90..100));
    }
}
