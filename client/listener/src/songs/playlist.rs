//! Playlists on this machine (M3U, PLS and XSPF), and the M3U export of a queue.

use std::io;
use std::path::{Path, PathBuf};

use jam_files::lists::{self, Format};
use jam_files::location::fold;
use jam_link::Address;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::ids::TrackId;

use super::locate::locate;
use crate::error::Failure;
use crate::print::text;

/// Where nodes serve a song's original over plain HTTP.
pub const AUDIO: &str = "/audio/";

/// A song of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// Its file, or its address.
    pub path: PathBuf,
    /// Its title in the list, usually with the artist in front.
    pub title: Option<String>,
}

/// Whether a file is a list, by its name.
pub fn is_list(path: &Path) -> bool {
    Format::of(path).is_some_and(|format| format != Format::Cue)
}

/// The songs of a list.
///
/// # Errors
/// If it can't be read, or is not a list of songs.
pub fn read(path: &Path) -> io::Result<Vec<Listed>> {
    let text = lists::read_text(std::fs::File::open(path)?)?;
    let format = Format::detect(&text).or(Format::of(path)).filter(|format| *format != Format::Cue);
    parse(format.unwrap_or(Format::M3u), &text, path.parent().unwrap_or(Path::new("")))
}

fn parse(format: Format, text: &str, folder: &Path) -> io::Result<Vec<Listed>> {
    let list = lists::parse(format, text)
        .map_err(|why| io::Error::new(io::ErrorKind::InvalidData, why))?;

    // An XSPF track may have no location. It is then reported as missing, under its title.
    let named = list
        .entries
        .iter()
        .map(|entry| if entry.location.is_empty() { &entry.title } else { &entry.location });
    let paths = locate(folder, &named.map(String::as_str).collect::<Vec<_>>());
    let titles =
        list.entries.into_iter().map(|entry| Some(entry.title).filter(|title| !title.is_empty()));
    Ok(paths.into_iter().zip(titles).map(|(path, title)| Listed { path, title }).collect())
}

/// The song that a node serves at this URL, if it is a node's URL of a song.
pub fn track_at(location: &Path) -> Option<TrackId> {
    let address = location.to_str()?.split('?').next()?;
    if !address.contains("://") {
        return None;
    }
    let (_, name) = address.split_once(AUDIO)?;
    Some(TrackId(*blake3::Hash::from_hex(name).ok()?.as_bytes()))
}

/// The failure for a list's URL of a song that the cluster does not have any more.
pub fn gone(location: &Path) -> Failure {
    let message =
        format!("the cluster does not have the song of {} (any more)", text::path(location));
    Failure::refused(ErrorCode::TrackGone, message)
}

/// A list's title without a leading `artist`, who is shown separately.
pub fn title_without(artist: &str, listed: &str) -> String {
    let rest =
        listed.strip_prefix(artist).and_then(|rest| rest.trim_start().strip_prefix(['-', '–']));
    match rest.map(str::trim) {
        Some(title) if !artist.is_empty() && !title.is_empty() => title.to_owned(),
        _ => listed.to_owned(),
    }
}

/// The title that a list gives a song, unless it only repeats the song's tags or file name.
pub fn new_title(
    listed: &str,
    path: &Path,
    title: &str,
    artist: &str,
    album: &str,
) -> Option<String> {
    let folded = fold(listed.as_ref());
    if [path.file_name(), path.file_stem()].into_iter().flatten().any(|name| fold(name) == folded) {
        return None;
    }

    let mut tags = [title, artist, album].map(|tag| fold(tag.as_ref()));
    let has_title = folded.contains(&tags[0]);
    // One tag may be a part of another.
    tags.sort_by_key(|tag| std::cmp::Reverse(tag.len()));
    let rest = tags.iter().fold(folded.clone(), |rest, tag| rest.replace(tag.as_str(), ""));
    let is_filler = |c: char| c.is_ascii_digit() || " -–—.:/|,_()[]".contains(c);
    // A number at the end, as in `Morning 2`, is not a track number.
    let ends_with_tag = tags
        .iter()
        .any(|tag| !tag.is_empty() && folded.trim_end_matches([')', ']']).ends_with(tag.as_str()));
    if has_title && ends_with_tag && rest.chars().all(is_filler) {
        return None;
    }

    let listed = listed.strip_suffix(&format!(" - {artist}")).unwrap_or(listed);
    Some(jam_proto::convert::cut_tag(title_without(artist, listed)))
        .filter(|title| !title.trim().is_empty())
}

/// Where other players can get an entry's song from this node.
pub fn address_of(entry: &Entry, node: &Address) -> String {
    format!("http://{node}{AUDIO}{}", entry.track)
}

/// A list of these entries, which this node serves.
pub fn write(entries: &[Entry], node: &Address) -> String {
    let mut list = "#EXTM3U".to_owned();
    for entry in entries {
        let secs = entry.length().as_secs_f64();
        let url = address_of(entry, node);
        list += &format!("\n{}", record(&entry.title, &entry.artist, secs, &url));
    }
    list
}

/// The two lines of one song.
pub fn record(title: &str, artist: &str, secs: f64, url: &str) -> String {
    let title = text::clean(title);
    let artist = text::clean(artist);
    let name = if artist.is_empty() { title } else { format!("{artist} - {title}") };
    format!("#EXTINF:{},{name}\n{url}", secs.round())
}

#[cfg(test)]
mod tests {
    use jam_files::decode_text as decode;

    use super::*;

    fn songs(text: &str) -> Vec<(String, Option<String>)> {
        let listed = parse(Format::M3u, text, Path::new("/music")).expect("valid").into_iter();
        listed.map(|song| (song.path.display().to_string(), song.title)).collect()
    }

    fn named(path: &str, title: &str) -> (String, Option<String>) {
        (path.to_owned(), (!title.is_empty()).then(|| title.to_owned()))
    }

    #[test]
    fn lists_are_read_as_players_write_them() {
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
    fn utf_8_and_legacy_encodings_are_decoded() {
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
        assert_eq!(track_at(Path::new(&format!("https://node:1/audio/{hash}?ticket=a"))), track);
        for other in [format!("/audio/{hash}"), "http://radio/audio/live".to_owned()] {
            assert_eq!(track_at(Path::new(&other)), None, "{other}");
        }
    }
}
