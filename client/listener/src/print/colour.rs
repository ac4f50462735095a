//! Which lines of a result stand out, on a terminal that has colours.

use clap::builder::styling::{AnsiColor, Style};
use jam_cli::coloured;

const PLAYING: Style = AnsiColor::Green.on_default();
const PAUSED: Style = AnsiColor::Yellow.on_default();
const TROUBLE: Style = AnsiColor::Red.on_default();
const HEADING: Style = Style::new().bold();

/// Colours a line according to the mark that it begins with.
pub fn line(line: &str) -> String {
    let style = match line.chars().next() {
        Some('▶') => PLAYING,
        Some('⏸') => PAUSED,
        Some('!') => TROUBLE,
        _ => return line.to_owned(),
    };
    coloured(style, line)
}

/// Colours each line according to its mark. With `has_heading`, the first line is a heading.
pub fn lines(text: &str, has_heading: bool) -> String {
    let lines = text.lines().enumerate().map(|(index, text)| match index {
        0 if has_heading => coloured(HEADING, text),
        _ => line(text),
    });
    lines.collect::<Vec<_>>().join("\n")
}
