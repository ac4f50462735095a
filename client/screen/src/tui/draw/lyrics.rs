//! The lyrics in the Now view.

use jam_listener::print::lyrics::current;
use jam_listener::print::text;
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::UnicodeWidthChar;

use super::canvas::{Canvas, joined};
use crate::tui::action::Action;
use crate::tui::model::{Model, Target};

/// For the mark of the current line, and for the indent of a wrapped one.
const INDENT: usize = 2;

pub(super) fn draw(canvas: &mut Canvas, model: &Model, mut area: Rect) {
    let (theme, pane, sounding) = (model.theme, &model.lyrics, model.sounding());
    let hint = model.keymap.hint(Action::Lyrics, if pane.is_enlarged { "back" } else { "enlarge" });
    canvas.target(area, Target::Button(Action::Lyrics));
    canvas.heading(&mut area, &joined(["Lyrics".to_owned()].into_iter().chain(hint)));
    let lyrics = match pane.of(&sounding) {
        Some(lyrics) if !lyrics.lines.is_empty() => lyrics,
        Some(_) => return canvas.text(area, "this song has no lyrics", theme.muted),
        None if sounding.entry.is_some() => return canvas.text(area, "loading", theme.muted),
        None => return canvas.text(area, "nothing is playing", theme.muted),
    };
    let (sung, width) = (current(lyrics, sounding.position), usize::from(area.width));
    let mut rows = Vec::new();
    for (line, words) in lyrics.lines.iter().enumerate() {
        rows.extend(
            wrap(&words.text, width.saturating_sub(INDENT)).into_iter().map(|row| (line, row)),
        );
    }
    let first = rows.iter().position(|(line, _)| lyrics.synced && *line == sung.start);
    let top = pane.top(first, rows.len(), area.height.into(), model.look.raw_ns);
    for (at, (line, row)) in rows.iter().enumerate().skip(top).take(area.height.into()) {
        let mark = if first == Some(at) && !sung.is_empty() { '♪' } else { ' ' };
        let style = match line {
            line if sung.contains(line) => theme.accent.bold(),
            line if *line < sung.start => theme.muted,
            _ => Style::new(),
        };
        canvas.line(&mut area, &format!("{mark} {row}"), style);
    }
}

/// Also breaks scripts that have no spaces.
fn wrap(line: &str, width: usize) -> Vec<String> {
    let (mut spaced, mut run) = (String::new(), 0);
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
