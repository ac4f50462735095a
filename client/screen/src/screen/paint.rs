//! Draws the live block in place, again and again.
//!
//! Between two drawings the cursor stands at the beginning of the block. When a window changes its
//! width, terminals break lines anew and keep the cursor with its text. So whatever became of the
//! block, all that is left of it is behind the cursor.

use std::io::{self, Write};

use crossterm::{cursor, queue, style, terminal};
use jam_listener::print::colour;

/// What there is to draw.
pub(super) enum Paint {
    /// A line that scrolls by above the block.
    Line(String),
    /// The block anew. None of its lines is wider than the terminal.
    Block(Vec<String>),
}

/// The block as it was drawn last.
#[derive(Default)]
pub(super) struct Painter {
    block: Vec<String>,
}

impl Painter {
    /// Draws on a terminal with so many rows.
    pub fn paint(&mut self, out: &mut impl Write, paint: Paint, rows: usize) -> io::Result<()> {
        queue!(out, terminal::BeginSynchronizedUpdate, cursor::Hide)?;
        queue!(out, terminal::Clear(terminal::ClearType::FromCursorDown))?;
        match paint {
            Paint::Line(line) => queue!(out, style::Print(line), style::Print("\r\n"))?,
            Paint::Block(block) => self.block = block,
        }
        // If the window has just become smaller, the block's lines are cut off, not broken: they
        // stay as many.
        queue!(out, terminal::DisableLineWrap)?;
        let shown = self.block.len().min(rows.max(1));
        for (place, line) in self.block.iter().take(shown).enumerate() {
            let end = if place > 0 { "\r\n" } else { "" };
            queue!(out, style::Print(end), style::Print(colour::line(line)))?;
        }
        queue!(out, terminal::EnableLineWrap, cursor::MoveToColumn(0))?;
        if shown > 1 {
            queue!(out, cursor::MoveUp(u16::try_from(shown - 1).unwrap_or(u16::MAX)))?;
        }
        queue!(out, terminal::EndSynchronizedUpdate)?;
        out.flush()
    }

    /// Removes the block, and leaves the terminal as it was.
    pub fn end(out: &mut impl Write) -> io::Result<()> {
        queue!(out, terminal::Clear(terminal::ClearType::FromCursorDown), cursor::Show)
    }
}

#[cfg(test)]
mod tests;
