//! Which lines of a result stand out, on a terminal that has colours.

use clap::builder::styling::{AnsiColor, Style};
use jam_cli::coloured;

const PLAYING: Style = AnsiColor::Green.on_default();
const PAUSED: Style = AnsiColor::Yellow.on_default();
const TROUBLE: Style = AnsiColor::Red.on_default();
const HEADING: Style = Style::new().bold();

/// A line, by the mark that it begins with.
pub fn line(line: &str) -> String {
    let style = match line.chars().next() {
        Some('▶') => PLAYING,
        Some('⏸') => PAUSED,
        Some('!') => TROUBLE,
        _ => return line.to_owned(),
    };
    coloured(style, line)
}

/// Lines, each by the mark that it begins with. `has_heading`: the first one is a heading.
pub fn lines(text: &str, has_heading: bool) -> String {
    let lines = text.lines().enumerate().map(|(place, text)| match place {
        0 if has_heading => coloured(HEADING, text),
        _ => line(text),
    });
    lines.collect::<Vec<_>>().join("\n")
}
