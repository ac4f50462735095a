//! Playlists as other players write them.

pub mod itunes;
pub(crate) mod xml;
mod xspf;

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::Path;

use jam_media::{clean, decode_text};

use crate::cue;
pub use crate::error::ListError;

/// The size limit of a playlist or cue sheet.
pub const LIST_BYTES_MAX: u64 = 32 << 20;
/// The limit on the entries of a playlist.
pub const ENTRIES_MAX: usize = 200_000;
/// How many lines are examined to detect the format of a list.
const DETECT_LINES: usize = 40;
/// How many bytes are examined to detect an iTunes export.
const DETECT_BYTES: u64 = 4096;

/// A format of song lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// M3U or M3U8, with or without `#EXTINF`.
    M3u,
    /// PLS.
    Pls,
    /// XSPF, or the XML of one iTunes playlist.
    Xspf,
    /// A cue sheet. [`cue::parse`] also gives the positions of its tracks.
    Cue,
}

impl Format {
    /// The format that a file's extension names.
    pub fn of(path: &Path) -> Option<Self> {
        Some(match path.extension()?.to_ascii_lowercase().to_str()? {
            "m3u" | "m3u8" => Self::M3u,
            "pls" => Self::Pls,
            "xspf" => Self::Xspf,
            "cue" => Self::Cue,
            _ => return None,
        })
    }

    /// The format that the text's first lines show. Plain M3U can't be recognised.
    pub fn detect(text: &str) -> Option<Self> {
        lines(text).take(DETECT_LINES).find_map(|line| {
            let has = |prefix| without_prefix(line, prefix).is_some();
            if has("#EXTM3U") || has("#EXTINF") {
                Some(Self::M3u)
            } else if line.eq_ignore_ascii_case("[playlist]") {
                Some(Self::Pls)
            } else if has("<?xml") || has("<playlist") {
                Some(Self::Xspf)
            } else {
                (has("INDEX 0") && line.contains(':')).then_some(Self::Cue)
            }
        })
    }
}

/// A playlist.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct List {
    /// Its name, or empty.
    pub title: String,
    /// Its songs, in order.
    pub entries: Vec<Entry>,
}

/// A song of a playlist. Empty text and 0 mean that the list does not say.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entry {
    /// A path or URL as written. Unlike the other fields it may contain control characters.
    pub location: String,
    /// The title. In M3U and PLS it often includes the artist.
    pub title: String,
    /// The artist.
    pub artist: String,
    /// The album.
    pub album: String,
    /// The length.
    pub length_ms: u32,
}

/// Reads a list in any encoding.
///
/// # Errors
/// If reading fails, or there are more than [`LIST_BYTES_MAX`] bytes.
pub fn read_text(file: impl Read) -> io::Result<String> {
    read_up_to(file, LIST_BYTES_MAX)
}

/// As [`read_text`], but an export of iTunes or in JSON may have [`itunes::LIBRARY_BYTES_MAX`]
/// bytes.
///
/// # Errors
/// If reading fails, or the file is too large.
pub fn read_export(mut file: impl Read) -> io::Result<String> {
    let mut start = Vec::new();
    file.by_ref().take(DETECT_BYTES).read_to_end(&mut start)?;
    let text = decode_text(&start);
    let is_library = itunes::detect(&text) || text.trim_start().starts_with('{');

    let bytes_max = if is_library { itunes::LIBRARY_BYTES_MAX } else { LIST_BYTES_MAX };
    read_up_to(start.chain(file), bytes_max)
}

fn read_up_to(file: impl Read, bytes_max: u64) -> io::Result<String> {
    let mut bytes = Vec::new();
    let length = file.take(bytes_max + 1).read_to_end(&mut bytes)?;
    if length as u64 > bytes_max {
        let why = format!("it is larger than {} MiB, the limit for a list", bytes_max >> 20);
        return Err(io::Error::new(io::ErrorKind::InvalidData, why));
    }
    Ok(decode_text(&bytes))
}

/// Parses a list.
///
/// # Errors
/// If it is not a list of songs in that format, or has more than [`ENTRIES_MAX`].
pub fn parse(format: Format, text: &str) -> Result<List, ListError> {
    // Old programs end text with NUL or Ctrl-Z.
    let text = text.trim_end_matches(['\0', '\x1a']);
    if text.contains('\0') {
        return Err(ListError::NotText);
    }

    match format {
        Format::M3u => m3u(text),
        Format::Pls => pls(text),
        Format::Xspf if itunes::detect(text) => itunes::parse_list(text),
        Format::Xspf => xspf::parse(text),
        Format::Cue => cue::parse(text).map(of_sheet),
    }
}

/// Parses an M3U playlist. An HLS playlist, which has `#EXT-X-` tags, is refused as a stream.
fn m3u(text: &str) -> Result<List, ListError> {
    let mut list = List::default();
    // Collects the directives that precede a location.
    let mut next = Entry::default();

    for line in lines(text) {
        let after = |prefix| without_prefix(line, prefix);
        if line.starts_with("#EXT-X-") {
            return Err(ListError::Stream);
        } else if let Some(info) = after("#EXTINF:") {
            next.length_ms = milliseconds(info.trim().split([',', ' ']).next().unwrap_or_default());
            next.title = clean(extinf_title(info));
        } else if let Some(artist) = after("#EXTART:") {
            next.artist = clean(artist);
        } else if let Some(album) = after("#EXTALB:") {
            next.album = clean(album);
        } else if let Some(title) = after("#PLAYLIST:") {
            list.title = clean(title);
        } else if !line.starts_with('#') {
            list.entries.push(Entry { location: line.to_owned(), ..std::mem::take(&mut next) });
            check_count(list.entries.len())?;
        }
    }
    Ok(list)
}

/// The title in an `#EXTINF` line: the text after the first comma outside quotation marks. Some
/// lists have quoted properties before that comma, and some between it and a second one.
fn extinf_title(info: &str) -> &str {
    let title = after_unquoted_comma(info).unwrap_or_default();
    let is_key = |key: &str| key.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    match title.trim_start().split_once("=\"") {
        Some((key, _)) if is_key(key) => after_unquoted_comma(title).unwrap_or(title),
        _ => title,
    }
}

fn after_unquoted_comma(text: &str) -> Option<&str> {
    let mut is_quoted = false;
    let parts = text.split_once(|letter| {
        if letter == '"' {
            is_quoted = !is_quoted;
        }
        letter == ',' && !is_quoted
    });
    parts.map(|(_, after)| after)
}

/// Parses a PLS playlist. The number in a key, as in `File2`, says which entry it describes, and
/// orders the entries.
fn pls(text: &str) -> Result<List, ListError> {
    let mut title = String::new();
    let mut entries = BTreeMap::<u64, Entry>::new();

    for (key, value) in lines(text).filter_map(|line| line.split_once('=')) {
        let key = key.trim().to_ascii_lowercase();
        let value = value.trim();
        let name = key.trim_end_matches(|c: char| c.is_ascii_digit());
        match (name, key[name.len()..].parse()) {
            ("file", Ok(number)) => entries.entry(number).or_default().location = value.to_owned(),
            ("title", Ok(number)) => entries.entry(number).or_default().title = clean(value),
            ("length", Ok(number)) => {
                entries.entry(number).or_default().length_ms = milliseconds(value)
            }
            ("playlistname" | "x-gnome-title", _) => title = clean(value),
            _ => {}
        }
        check_count(entries.len())?;
    }

    let entries = entries.into_values().filter(|entry| !entry.location.is_empty()).collect();
    Ok(List { title, entries })
}

/// Turns a cue sheet into a list with one entry per track, which is titled after the album.
fn of_sheet(sheet: cue::Sheet) -> List {
    let mut list = List::default();
    for file in sheet.files {
        for track in file.tracks {
            list.title.clone_from(&track.details.album);
            list.entries.push(Entry {
                location: file.name.clone(),
                length_ms: cue::milliseconds(track.end.saturating_sub(track.start)),
                title: track.details.title,
                artist: track.details.artist,
                album: track.details.album,
            });
        }
    }
    list
}

fn check_count(entries: usize) -> Result<(), ListError> {
    if entries > ENTRIES_MAX { Err(ListError::TooLong(ENTRIES_MAX)) } else { Ok(()) }
}

/// The trimmed lines that are not empty. Byte order marks are removed from each, because
/// concatenated lists have them in the middle.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.split(['\r', '\n']).map(|line| line.trim_start_matches('\u{feff}').trim());
    lines.filter(|line| !line.is_empty())
}

fn without_prefix<'a>(line: &'a str, prefix: &str) -> Option<&'a str> {
    let (start, rest) = line.split_at_checked(prefix.len())?;
    start.eq_ignore_ascii_case(prefix).then_some(rest)
}

/// An unknown length is written as -1, which the cast turns into 0.
fn milliseconds(seconds: &str) -> u32 {
    seconds.parse::<f64>().map_or(0, |seconds| (seconds * 1000.0).round() as u32)
}

#[cfg(test)]
mod tests;
