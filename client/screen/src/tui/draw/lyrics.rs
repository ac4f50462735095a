//! The lyrics in the Now view.

use jam_listener::print::lyrics::current;
use jam_listener::print::text;
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::UnicodeWidthChar;

use super::canvas::{Canvas, joined};
use crate::tui::action::Action;
use crate::tui::model::{Model, Target};

/// The width of the current line's mark, and also of a wrapped line's indent.
const INDENT: usize = 2;

/// One row on the screen. A long line of the lyrics takes several.
struct WrappedRow {
    /// The index of the line that it belongs to.
    line: usize,
    text: String,
}

/// Draws the current song's lyrics, wrapped to the area, and highlights the lines that are being
/// sung.
pub(super) fn draw(canvas: &mut Canvas, model: &Model, mut area: Rect) {
    let theme = model.theme;
    let pane = &model.lyrics;
    let sounding = model.sounding();

    let hint = model.keymap.hint(Action::Lyrics, if pane.is_enlarged { "back" } else { "enlarge" });
    canvas.target(area, Target::Button(Action::Lyrics));
    canvas.heading(&mut area, &joined(["Lyrics".to_owned()].into_iter().chain(hint)));

    let lyrics = match pane.of(&sounding) {
        Some(lyrics) if !lyrics.lines.is_empty() => lyrics,
        Some(_) => return canvas.text(area, "this song has no lyrics", theme.muted),
        None if sounding.entry.is_some() => return canvas.text(area, "loading", theme.muted),
        None => return canvas.text(area, "nothing is playing", theme.muted),
    };

    let width = usize::from(area.width).saturating_sub(INDENT);
    let mut rows = Vec::new();
    for (index, line) in lyrics.lines.iter().enumerate() {
        for part in wrap(&line.text, width) {
            rows.push(WrappedRow { line: index, text: part });
        }
    }

    let sung = current(lyrics, sounding.position);
    let first_sung = rows.iter().position(|row| lyrics.synced && row.line == sung.start);
    let top = pane.top(first_sung, rows.len(), area.height.into(), model.snapshot.raw_ns);
    for (at, row) in rows.iter().enumerate().skip(top).take(area.height.into()) {
        let mark = if first_sung == Some(at) && !sung.is_empty() { '♪' } else { ' ' };
        let style = if sung.contains(&row.line) {
            theme.accent.bold()
        } else if row.line < sung.start {
            theme.muted
        } else {
            Style::new()
        };
        canvas.line(&mut area, &format!("{mark} {}", row.text), style);
    }
}

/// Wraps a line. It first inserts spaces into runs that are too long, for scripts that have none.
fn wrap(line: &str, width: usize) -> Vec<String> {
    let mut spaced = String::new();
    let mut run = 0;
    for letter in text::clean(line).chars() {
        let columns = letter.width().unwrap_or(0);
        run = if letter.is_whitespace() { 0 } else { run + columns };
        if run + INDENT > width {
            spaced.push(' ');
            run = columns;
        }
        spaced.push(letter);
    }
    text::wrap(&spaced, width)
}
