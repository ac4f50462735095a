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

/// Colours each line according to its mark.
pub fn lines(text: &str) -> String {
    text.lines().map(line).collect::<Vec<_>>().join("\n")
}

/// As [`lines`], for a text whose first line is a heading.
pub fn with_heading(text: &str) -> String {
    let mut lines = text.lines();
    let heading = lines.next().map(|heading| coloured(HEADING, heading));
    heading.into_iter().chain(lines.map(line)).collect::<Vec<_>>().join("\n")
}
