//! The selected row of a list, and the part of the list that is in sight.

use std::cell::Cell;
use std::ops::Range;

use super::action::Motion;

/// Rows that stay in sight above and below the selected one.
const MARGIN: usize = 2;

/// A place in a list. Drawing scrolls it, since only drawing knows how many rows fit.
#[derive(Debug, Default)]
pub(super) struct Cursor {
    at: usize,
    top: Cell<usize>,
    height: Cell<usize>,
    /// The mouse has put it there. The list must not scroll away under the pointer.
    is_pointed: bool,
}

impl Cursor {
    pub fn at(&self) -> usize {
        self.at
    }

    /// Goes to a row of a list that has `len`, or to its last one.
    pub fn go_to(&mut self, row: usize, len: usize) {
        self.at = row.min(len.saturating_sub(1));
    }

    /// Goes to a row that is in sight, and leaves the list where it is.
    pub fn point_at(&mut self, row: usize, len: usize) {
        self.go_to(row, len);
        self.is_pointed = true;
    }

    pub fn go(&mut self, motion: Motion, len: usize) {
        self.go_to(moved(self.at, motion, self.height.get()), len);
        self.is_pointed = false;
    }

    /// The rows that can be in sight together with the selected one, and their neighbours.
    pub fn reach(&self) -> Range<usize> {
        let rows = self.height.get() + MARGIN;
        self.at.saturating_sub(rows)..self.at + rows + 1
    }

    /// The rows to draw, of a list that has `len`, where `height` fit.
    pub fn window(&self, len: usize, height: usize) -> Range<usize> {
        let margin = if self.is_pointed { 0 } else { MARGIN.min(height.saturating_sub(1) / 2) };
        let top = self.top.get().max((self.at + margin + 1).saturating_sub(height));
        let top = top.min(self.at.saturating_sub(margin)).min(len.saturating_sub(height));
        self.top.set(top);
        self.height.set(height);
        top..len.min(top + height)
    }
}

/// Where a motion leads from a row. It may lead beyond the end.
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
