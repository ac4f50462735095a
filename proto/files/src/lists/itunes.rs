//! The XML that iTunes and Apple Music export, of one playlist or of a whole library.
//!
//! It is a property list with `Tracks` by id, and `Playlists` that refer to them. It is read as a
//! stream, so only the fields that are needed take memory. Entities from a DTD are never expanded.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::mem::take;

use jam_media::clean;
use quick_xml::Reader;
use quick_xml::events::Event;

use super::xml::{DEPTH_MAX, append_text, syntax_error};
use super::{Entry, LIST_BYTES_MAX, List, ListError, check_count};

/// A track takes about 1.5 kB.
pub const LIBRARY_BYTES_MAX: u64 = 256 << 20;
/// Of all playlists together.
const PLAYLIST_ENTRIES_MAX: usize = 5_000_000;
/// The root element starts within so many bytes.
const PROLOG_BYTES_MAX: usize = 1024;

/// What an export holds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Library {
    /// In the order of the file.
    pub tracks: Vec<Track>,
    /// Those with songs, without folders. The player's own, such as "Music", are left out of a
    /// whole library.
    pub playlists: Vec<Playlist>,
}

/// A song, and what its owner thinks of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Track {
    /// Its location is a URL, or empty for a song in the cloud.
    pub entry: Entry,
    /// Empty if it is not tagged.
    pub album_artist: String,
    /// Of the song.
    pub opinion: Opinion,
    /// Of its album.
    pub album_opinion: Opinion,
    /// How often it was played.
    pub plays: u32,
    /// When it was last played; 0: unknown.
    pub played_unix: i64,
}

/// What a person has said of a song or an album.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Opinion {
    /// "Loved" or "Favorited".
    pub is_loved: bool,
    /// From 1 to 5, with half stars rounded up. 0: none, or one that the player computed from other
    /// ratings.
    pub stars: u32,
}

/// A playlist. A smart one has the songs that it had at the export.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Playlist {
    /// Its name.
    pub name: String,
    /// Indexes of [`Library::tracks`].
    pub tracks: Vec<usize>,
}

/// Whether a text begins as a property list.
pub fn detect(text: &str) -> bool {
    let start = &text.as_bytes()[..text.len().min(PROLOG_BYTES_MAX)];
    text.trim_start_matches('\u{feff}').trim_start().starts_with('<')
        && start.windows(6).any(|it| it == b"<plist")
}

/// Parses an export.
///
/// # Errors
/// If it is not one, is incomplete, or has more than [`super::ENTRIES_MAX`] tracks or playlists.
pub fn parse(xml: &str) -> Result<Library, ListError> {
    let mut reader = Reader::from_str(xml);
    reader.config_mut().allow_dangling_amp = true;
    reader.config_mut().expand_empty_elements = true;
    // The key of each open element in its parent.
    let mut keys = Vec::<String>::new();
    let (mut builder, mut key, mut text) = (Builder::default(), String::new(), String::new());
    loop {
        let event = reader.read_event();
        let invalid = |why| syntax_error(xml, reader.buffer_position(), why);
        match event.map_err(|_| invalid("this is not valid XML"))? {
            Event::Start(_) if keys.len() == DEPTH_MAX => return Err(ListError::NotItunes),
            Event::Start(_) => {
                keys.push(take(&mut key));
                text.clear();
            }
            Event::End(element) => {
                let path = keys.get(2..).unwrap_or_default();
                match element.name().as_ref() {
                    b"key" => text.trim().clone_into(&mut key),
                    b"true" => builder.close(path, "1")?,
                    b"false" => builder.close(path, "0")?,
                    _ => builder.close(path, text.trim())?,
                }
                text.clear();
                keys.pop();
                if keys.is_empty() {
                    return builder.finish();
                }
            }
            Event::Eof => return Err(invalid("the XML is incomplete")),
            event => append_text(&event, &mut text),
        }
    }
}

/// The export of one playlist, as a list like those of other formats.
pub(super) fn parse_list(xml: &str) -> Result<List, ListError> {
    let Library { tracks, playlists } = parse(xml)?;
    let [list] = &playlists[..] else { return Err(ListError::Library) };
    let entries = list.tracks.iter().map(|at| &tracks[*at].entry);
    let bytes =
        |it: &Entry| (it.location.len() + it.title.len() + it.artist.len() + it.album.len()) as u64;
    check_count(entries.len())?;
    // Each repeat of a track is a copy.
    if entries.clone().map(bytes).sum::<u64>() > LIST_BYTES_MAX {
        return Err(ListError::Library);
    }
    Ok(List { title: list.name.clone(), entries: entries.cloned().collect() })
}

#[derive(Default)]
struct Builder {
    has_tracks: bool,
    tracks: Vec<Track>,
    by_id: BTreeMap<u64, usize>,
    lists: Vec<RawList>,
    entries: usize,
    /// What is being read, and whether the ratings of that track and of its album are computed.
    track: Track,
    is_computed: [bool; 2],
    list: RawList,
}

#[derive(Default)]
struct RawList {
    name: String,
    ids: Vec<u64>,
    is_built_in: bool,
}

impl Builder {
    /// Takes the element that has just ended. `path` has the keys that lead to it, with an empty
    /// one for the member of an array.
    fn close(&mut self, path: &[String], value: &str) -> Result<(), ListError> {
        let Some((section, path)) = path.split_first() else { return Ok(()) };
        match (section.as_str(), path) {
            ("Tracks", []) => self.has_tracks = true,
            ("Tracks", [id]) => {
                let (mut track, [song, album]) =
                    (take(&mut self.track), take(&mut self.is_computed));
                track.opinion.stars *= u32::from(!song);
                track.album_opinion.stars *= u32::from(!album);
                if track.entry.artist.is_empty() {
                    track.entry.artist.clone_from(&track.album_artist);
                }
                self.by_id.extend(id.parse().ok().map(|id| (id, self.tracks.len())));
                self.tracks.push(track);
            }
            ("Tracks", [_, field]) => self.set_field(field, value),
            ("Playlists", [_]) => self.lists.push(take(&mut self.list)),
            ("Playlists", [_, field]) => match (field.as_str(), value) {
                ("Name", _) => self.list.name = clean(value),
                ("Master" | "Folder", "1") | ("Visible", "0") | ("Distinguished Kind", _) => {
                    self.list.is_built_in = true;
                }
                _ => {}
            },
            ("Playlists", [_, _, _, field]) if field == "Track ID" => {
                self.list.ids.extend(value.parse::<u64>().ok());
                self.entries += 1;
            }
            _ => {}
        }
        if self.entries > PLAYLIST_ENTRIES_MAX {
            return Err(ListError::TooLong(PLAYLIST_ENTRIES_MAX));
        }
        check_count(self.tracks.len().max(self.lists.len()))
    }

    fn set_field(&mut self, field: &str, value: &str) {
        let (track, number) = (&mut self.track, value.parse::<u32>().unwrap_or(0));
        let stars = number.min(100).div_ceil(20);
        match field {
            "Name" => track.entry.title = clean(value),
            "Artist" => track.entry.artist = clean(value),
            "Album" => track.entry.album = clean(value),
            "Album Artist" => track.album_artist = clean(value),
            "Location" => value.clone_into(&mut track.entry.location),
            "Total Time" => track.entry.length_ms = number,
            "Play Count" => track.plays = number,
            "Play Date UTC" => {
                let date = chrono::DateTime::parse_from_rfc3339(value);
                track.played_unix = date.map_or(0, |date| date.timestamp().max(0));
            }
            "Loved" | "Favorited" => track.opinion.is_loved |= number != 0,
            "Album Loved" | "Album Favorited" => track.album_opinion.is_loved |= number != 0,
            "Rating" => track.opinion.stars = stars,
            "Album Rating" => track.album_opinion.stars = stars,
            "Rating Computed" => self.is_computed[0] = number != 0,
            "Album Rating Computed" => self.is_computed[1] = number != 0,
            _ => {}
        }
    }

    fn finish(self) -> Result<Library, ListError> {
        let Self { has_tracks: true, tracks, by_id, lists, .. } = self else {
            return Err(ListError::NotItunes);
        };
        let is_one = lists.len() == 1;
        let playlists = lists.into_iter().filter(|list| is_one || !list.is_built_in).map(|list| {
            let tracks = list.ids.iter().filter_map(|id| by_id.get(id).copied()).collect();
            Playlist { name: list.name, tracks }
        });
        Ok(Library { tracks, playlists: playlists.filter(|it| !it.tracks.is_empty()).collect() })
    }
}
