//! Puts frames of the full screen on a terminal: only the cells that changed, and each frame in one
//! write.
//!
//! The screen is never cleared between two frames, since that flickers. After a resize every cell
//! is written over.

use std::io::{self, Write};
use std::sync::mpsc::Receiver;

use crossterm::style::Print;
use crossterm::{cursor, event, execute, queue, terminal};
use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Position;
use ratatui::style::Modifier;

/// XTWINOPS: puts the window's title on the terminal's stack, and takes it back.
const PUSH_TITLE: &str = "\x1b[22;0t";
const POP_TITLE: &str = "\x1b[23;0t";

/// All that the terminal shows at one moment.
pub(crate) struct Frame {
    pub cells: Buffer,
    /// Where text is typed, if it is.
    pub cursor: Option<Position>,
    /// Of the terminal's window. It has no control characters.
    pub title: String,
    /// The terminal may show something else than the frame before, as after a resize.
    pub is_fresh: bool,
}

/// Paints until no more frames come, and leaves the terminal as it was.
pub(super) fn paint_all(frames: &Receiver<Frame>) -> io::Result<()> {
    let mut out = io::stdout();
    execute!(out, Print(PUSH_TITLE), terminal::EnterAlternateScreen, cursor::Hide)?;
    // A frame for a window that has just become smaller is cut off, and scrolls nothing.
    execute!(out, terminal::DisableLineWrap)?;
    execute!(out, event::EnableBracketedPaste, event::EnableMouseCapture)?;
    let mut shown = None;
    while let Ok(frame) = frames.recv() {
        out.write_all(&changes(shown.as_ref(), &frame)?)?;
        out.flush()?;
        shown = Some(frame);
    }
    execute!(out, event::DisableMouseCapture, event::DisableBracketedPaste)?;
    execute!(out, terminal::EnableLineWrap, terminal::LeaveAlternateScreen)?;
    execute!(out, cursor::Show, Print(POP_TITLE))
}

/// What makes a terminal that shows one frame show the next one.
fn changes(shown: Option<&Frame>, next: &Frame) -> io::Result<Vec<u8>> {
    let shown = shown.filter(|shown| !next.is_fresh && shown.cells.area == next.cells.area);
    let cells = match shown {
        Some(shown) => shown.cells.diff(&next.cells),
        None => {
            // No frame has hidden cells, so each of its cells differs from these.
            let mut unknown = Cell::EMPTY;
            unknown.modifier = Modifier::HIDDEN;
            Buffer::filled(next.cells.area, unknown).diff(&next.cells)
        }
    };
    let mut bytes = Vec::new();
    if shown.is_none_or(|shown| shown.title != next.title) {
        queue!(bytes, terminal::SetTitle(&next.title))?;
    }
    if cells.is_empty() && shown.is_some_and(|shown| shown.cursor == next.cursor) {
        return Ok(bytes);
    }
    queue!(bytes, terminal::BeginSynchronizedUpdate, cursor::Hide)?;
    CrosstermBackend::new(&mut bytes).draw(cells.into_iter())?;
    if let Some(Position { x, y }) = next.cursor {
        queue!(bytes, cursor::MoveTo(x, y), cursor::Show)?;
    }
    queue!(bytes, terminal::EndSynchronizedUpdate)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(line: &str, is_fresh: bool) -> Frame {
        Frame { cells: Buffer::with_lines([line]), cursor: None, title: "jam".into(), is_fresh }
    }

    fn written(shown: &Frame, next: &Frame) -> String {
        String::from_utf8(changes(Some(shown), next).expect("memory takes it")).expect("UTF-8")
    }

    #[test]
    fn only_what_changed_is_written() {
        let shown = frame("at 0:01 ", false);
        assert_eq!(written(&shown, &frame("at 0:01 ", false)), "");
        let ticked = written(&shown, &frame("at 0:02 ", false));
        assert!(ticked.contains("\x1b[1;7H2") && !ticked.contains("at"), "{ticked:?}");
    }

    #[test]
    fn after_a_resize_all_is_written_over_and_nothing_is_cleared() {
        for next in [frame("at 0:01 ", true), frame("at 0:01  ", false)] {
            let all = written(&frame("at 0:01 ", false), &next);
            assert!(all.contains("at 0:01 ") && !all.contains("2J"), "{all:?}");
        }
    }
}
