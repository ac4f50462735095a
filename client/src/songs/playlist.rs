//! Lists of songs as other players write them: M3U, and M3U8, which is the same in UTF-8.
//!
//! There is no standard. What is read here is what players write: a place in each line, relative to the list, and before it
//! maybe `#EXTINF:SECONDS,ARTIST - TITLE`.

use std::ffi::OsString;
use std::fmt::Write;
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

use jam_link::Address;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::ids::TrackId;
use percent_encoding::percent_decode_str;

use crate::error::Failure;
use crate::print::text;

/// Where nodes serve a song's original over plain HTTP.
const AUDIO: &str = "/audio/";

/// A song of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// Its file, or its address.
    pub path: PathBuf,
    /// What the list calls it, mostly with the artist in front.
    pub title: Option<String>,
}

/// Whether a file is a list, by its name.
pub fn is_list(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default();
    ["m3u", "m3u8"].iter().any(|known| extension.eq_ignore_ascii_case(known))
}

/// The songs of a list.
///
/// # Errors
/// If it can't be read, or is no list of songs.
pub fn read(path: &Path) -> io::Result<Vec<Listed>> {
    let text = decode(&std::fs::read(path)?);
    if text.contains("#EXT-X-") {
        let why = "it lists the parts of a stream, not songs";
        return Err(io::Error::new(io::ErrorKind::InvalidData, why));
    }
    Ok(parse(&text, path.parent().unwrap_or(Path::new(""))))
}

/// UTF-8, with or without a byte order mark, or else Latin-1.
fn decode(bytes: &[u8]) -> String {
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    match std::str::from_utf8(bytes) {
        Ok(text) => text.to_owned(),
        Err(_) => bytes.iter().map(|byte| char::from(*byte)).collect(),
    }
}

fn parse(text: &str, folder: &Path) -> Vec<Listed> {
    let mut songs = Vec::new();
    let mut title = None;
    for line in text.split(['\r', '\n']).map(str::trim).filter(|line| !line.is_empty()) {
        if let Some(info) = line.strip_prefix("#EXTINF:") {
            title = title_of(info);
        } else if !line.starts_with('#') {
            songs.push(Listed { path: place(line, folder), title: title.take() });
        }
    }
    songs
}

/// What stands behind the first comma. Some lists have properties before it, with commas between quotes.
fn title_of(info: &str) -> Option<String> {
    let mut is_quoted = false;
    let comma = info.find(|letter| {
        is_quoted ^= letter == '"';
        letter == ',' && !is_quoted
    });
    let title = info[comma? + 1..].trim();
    (!title.is_empty()).then(|| title.to_owned())
}

fn place(line: &str, folder: &Path) -> PathBuf {
    if let Some(path) = line.strip_prefix("file://") {
        let path = path.strip_prefix("localhost").unwrap_or(path);
        return OsString::from_vec(percent_decode_str(path).collect()).into();
    }
    if line.contains("://") {
        return line.into();
    }
    let path = folder.join(line);
    // Lists of Windows have other slashes.
    if line.contains('\\') && !path.exists() { folder.join(line.replace('\\', "/")) } else { path }
}

/// The song that a node serves under this address, if it is one of ours.
pub fn track_at(place: &Path) -> Option<TrackId> {
    let address = place.to_str()?;
    let (_, name) = address.contains("://").then(|| address.split_once(AUDIO))??;
    Some(TrackId(*blake3::Hash::from_hex(name).ok()?.as_bytes()))
}

/// An address in a list was that of a song which the cluster had.
pub fn gone(place: &Path) -> Failure {
    let message = format!("the cluster does not have the song of {} (any more)", place.display());
    Failure::refused(ErrorCode::TrackGone, message)
}

/// The title that a list gives a song, whose artist is shown apart.
pub fn title_without(artist: &str, listed: &str) -> String {
    let rest =
        listed.strip_prefix(artist).and_then(|rest| rest.trim_start().strip_prefix(['-', '–']));
    match rest.map(str::trim) {
        Some(title) if !artist.is_empty() && !title.is_empty() => title.to_owned(),
        _ => listed.to_owned(),
    }
}

/// Where other players can get an entry's song from this node.
pub fn address_of(entry: &Entry, node: &Address) -> String {
    format!("http://{node}{AUDIO}{}", entry.track)
}

/// A list of these entries, which this node serves.
pub fn write(entries: &[Entry], node: &Address) -> String {
    let mut list = "#EXTM3U".to_owned();
    for entry in entries {
        let secs = (entry.length().as_secs_f64()).round();
        let (title, artist) = (text::clean(&entry.title), text::clean(&entry.artist));
        let name = if artist.is_empty() { title } else { format!("{artist} - {title}") };
        // Into a string it can't fail.
        let _ = write!(list, "\n#EXTINF:{secs},{name}\n{}", address_of(entry, node));
    }
    list
}

#[cfg(test)]
mod tests {
    use super::*;

    fn songs(text: &str) -> Vec<(String, Option<String>)> {
        let listed = parse(text, Path::new("/music")).into_iter();
        listed.map(|song| (song.path.display().to_string(), song.title)).collect()
    }

    fn named(path: &str, title: &str) -> (String, Option<String>) {
        (path.to_owned(), (!title.is_empty()).then(|| title.to_owned()))
    }

    #[test]
    fn lists_as_players_write_them() {
        let text =
            "#EXTM3U\r\n#EXTINF:185,Ann - First\r\nalbum/1.mp3\r\n\r\n# by hand\r\n/else/2.mp3\r\n";
        let want = [named("/music/album/1.mp3", "Ann - First"), named("/else/2.mp3", "")];
        assert_eq!(songs(text), want);
        let odd = "#EXTINF:-1 group=\"a, b\",Third, live\nfile:///my%20music/3.mp3\nsub\\4.mp3\n#EXTINF:7\n5.mp3";
        let want = [
            named("/my music/3.mp3", "Third, live"),
            named("/music/sub/4.mp3", ""),
            named("/music/5.mp3", ""),
        ];
        assert_eq!(songs(odd), want);
    }

    #[test]
    fn letters_of_any_age() {
        assert_eq!(decode("\u{feff}Küche".as_bytes()), "Küche");
        assert_eq!(decode(b"K\xfcche"), "Küche");
    }

    #[test]
    fn the_artist_is_not_shown_twice() {
        assert_eq!(title_without("Ann", "Ann - First"), "First");
        assert_eq!(title_without("Ann", "Annex - First"), "Annex - First");
        assert_eq!(title_without("", "Ann - First"), "Ann - First");
        assert_eq!(title_without("Ann", "Ann -"), "Ann -");
    }

    #[test]
    fn a_list_is_known_by_its_name() {
        assert!(is_list(Path::new("a/List.M3U8")) && is_list(Path::new("b.m3u")));
        assert!(!is_list(Path::new("m3u")) && !is_list(Path::new("c.mp3")));
    }

    #[test]
    fn only_addresses_of_songs_are_songs() {
        let hash = "ab".repeat(32);
        let track = track_at(Path::new(&format!("http://node:7701/audio/{hash}")));
        assert_eq!(track, Some(TrackId([0xab; 32])));
        for other in [format!("/audio/{hash}"), "http://radio/audio/live".to_owned()] {
            assert_eq!(track_at(Path::new(&other)), None, "{other}");
        }
    }
}
