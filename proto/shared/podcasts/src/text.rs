//! Turns the HTML of show notes into plain text. This is for reading, not for safety: the result is
//! only ever shown as text.

use encoding_rs::WINDOWS_1252;
use html_escape::NAMED_ENTITIES;

/// How many bytes of one text are processed.
const INPUT_BYTES_MAX: usize = 32 << 10;
const BLOCKS: [&str; 13] =
    ["p", "br", "div", "li", "ul", "ol", "tr", "h1", "h2", "h3", "h4", "hr", "blockquote"];

/// Converts HTML to plain text. Tags, scripts, control characters and blank lines are dropped.
pub(crate) fn of_html(html: &str) -> String {
    let html = cut(html, INPUT_BYTES_MAX);
    let lower = html.to_ascii_lowercase();

    let mut text = String::new();
    let mut at = 0;
    while let Some(open) = html[at..].find('<').map(|found| at + found) {
        text += &html[at..open];
        let tag = &lower[open + 1..];
        if !tag.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/' || c == '!') {
            text.push('<');
            at = open + 1;
            continue;
        }

        let name = tag.trim_start_matches('/').split(|c: char| !c.is_ascii_alphanumeric()).next();
        let ends = [("script", "</script>"), ("style", "</style>"), ("!--", "-->")];
        let end =
            ends.iter().find(|(start, _)| tag.starts_with(*start)).map_or(">", |(_, end)| *end);
        let Some(length) = tag.find(end) else {
            at = open;
            break;
        };
        at = open + 1 + length + end.len();
        if name.is_some_and(|name| BLOCKS.contains(&name)) {
            text.push('\n');
        }
    }

    let text = unescape(&(text + &html[at..]));
    text.lines().map(one_line).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
}

/// Joins the words with single spaces, and drops control characters.
pub(crate) fn one_line(text: &str) -> String {
    let words = cut(text, INPUT_BYTES_MAX).split(|c: char| c.is_whitespace() || c.is_control());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Resolves character references. Unknown ones and a bare `&` stay.
pub(crate) fn unescape(text: &str) -> String {
    let mut parts = text.split('&');
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let known = part.split_once(';').and_then(|(name, rest)| Some((entity(name)?, rest)));
        let (letters, rest) = known.unwrap_or_else(|| ("&".to_owned(), part));
        out += &letters;
        out += rest;
    }
    out
}

/// The longest prefix of whole characters that fits into `bytes_max`.
pub(crate) fn cut(text: &str, bytes_max: usize) -> &str {
    (0..=bytes_max.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

/// Only the letters and digits of a text, in lower case.
pub(crate) fn letters(text: &str) -> String {
    text.to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect()
}

fn entity(name: &str) -> Option<String> {
    let Some(number) = name.strip_prefix('#') else {
        // The crate's table is sorted by name.
        let found = NAMED_ENTITIES.binary_search_by_key(&name.as_bytes(), |entry| entry.0);
        return Some(NAMED_ENTITIES[found.ok()?].1.to_owned());
    };

    let (digits, radix) = number.strip_prefix(['x', 'X']).map_or((number, 10), |it| (it, 16));
    match u32::from_str_radix(digits, radix).ok()? {
        // HTML reads these as Windows-1252.
        code @ 0x80..0xa0 => Some(WINDOWS_1252.decode(&[code as u8]).0.into_owned()),
        code => char::from_u32(code).map(String::from),
    }
}
