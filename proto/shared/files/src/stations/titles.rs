//! Repairs the titles and names that stations send.

use html_escape::decode_html_entities;
use jam_media::clean;

/// A station's title or name as it was meant, without control characters.
pub fn readable(text: &str) -> String {
    let text = without_fields(text);
    // A title passes through a studio's software and a server, and each may escape it.
    clean(&decode_html_entities(&decode_html_entities(&text)))
}

/// Keeps only the artist and the song of iHeartRadio's two forms, which are
/// `Artist - text="Song" song_spot="M" …` and `title="Song",artist="Artist",url="…"`.
fn without_fields(text: &str) -> String {
    let parts = if let Some(rest) = text.strip_prefix("title=\"") {
        let artist = rest.split_once(",artist=\"").map_or("", |(_, artist)| value(artist));
        [artist, value(rest)]
    } else if let Some((artist, rest)) = text.split_once("- text=\"") {
        [artist, value(rest)]
    } else if let Some(rest) = text.strip_prefix("text=\"") {
        ["", value(rest)]
    } else {
        return text.to_owned();
    };

    let known = parts.into_iter().map(str::trim).filter(|part| !part.is_empty());
    Vec::from_iter(known).join(" - ")
}

/// The value of a field, from the text after its opening quotation mark. It may contain such
/// marks, so it ends only where another field or the end of the text follows.
fn value(rest: &str) -> &str {
    let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    for (at, _) in rest.match_indices('"') {
        let after = rest[at + 1..].trim_start_matches([' ', ',']);
        if after.is_empty() || after.trim_start_matches(is_in_name).starts_with('=') {
            return &rest[..at];
        }
    }
    rest
}
