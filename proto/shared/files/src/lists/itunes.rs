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

/// The size limit of an export. A track takes about 1.5 kB.
pub const LIBRARY_BYTES_MAX: u64 = 256 << 20;
/// The limit on the entries of all playlists together.
const PLAYLIST_ENTRIES_MAX: usize = 5_000_000;
/// The root element must start within this many bytes.
const PROLOG_BYTES_MAX: usize = 1024;
/// Ratings are stored as a number from 0 to this.
const RATING_MAX: u32 = 100;
const RATING_PER_STAR: u32 = 20;

/// The contents of an export.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Library {
    /// In the order of the file.
    pub tracks: Vec<Track>,
    /// The playlists that have songs. Folders and built-in playlists, such as "Music", are left out
    /// of a whole library.
    pub playlists: Vec<Playlist>,
    /// The same in all exports of one library. It may be empty.
    pub persistent_id: String,
    /// Whether it is the export of one playlist, which lacks the library's other tracks.
    pub is_one_playlist: bool,
}

/// A song, with its owner's ratings and plays.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Track {
    /// Its location is a URL, or empty for a song in the cloud.
    pub entry: Entry,
    /// Empty if it is not tagged.
    pub album_artist: String,
    /// The rating of the song.
    pub opinion: Opinion,
    /// The rating of its album.
    pub album_opinion: Opinion,
    /// How often it was played.
    pub plays: u32,
    /// When it was last played; 0: unknown.
    pub played_unix: i64,
    /// The same in all exports of one library. It may be empty.
    pub persistent_id: String,
}

/// How a user has rated a song or an album.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Opinion {
    /// "Loved" or "Favorited".
    pub is_loved: bool,
    /// From 1 to 5, with half stars rounded up. 0: none, or one that the player computed from other
    /// ratings.
    pub stars: u32,
}

/// A playlist. A smart one has the songs that it had at the export.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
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
        && start.windows(6).any(|window| window == b"<plist")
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
    let mut builder = Builder::default();
    // The key of the next element.
    let mut key = String::new();
    let mut text = String::new();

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
                // Skip the enclosing `<plist>` and `<dict>`.
                let path = keys.get(2..).unwrap_or_default();
                match element.name().as_ref() {
                    "key" => text.trim().clone_into(&mut key),
                    "true" => builder.close(path, "1")?,
                    "false" => builder.close(path, "0")?,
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
    let Library { tracks, playlists, .. } = parse(xml)?;
    let [list] = &playlists[..] else { return Err(ListError::Library) };
    let entries = list.tracks.iter().map(|at| &tracks[*at].entry);
    check_count(entries.len())?;

    // Each repeat of a track is copied, so the list can be far larger than the file.
    let bytes = |entry: &Entry| {
        (entry.location.len() + entry.title.len() + entry.artist.len() + entry.album.len()) as u64
    };
    if entries.clone().map(bytes).sum::<u64>() > LIST_BYTES_MAX {
        return Err(ListError::Library);
    }

    Ok(List { title: list.name.clone(), entries: entries.cloned().collect() })
}

#[derive(Default)]
struct Builder {
    has_tracks: bool,
    persistent_id: String,
    tracks: Vec<Track>,
    /// The index in `tracks` of each track id.
    by_id: BTreeMap<u64, usize>,
    lists: Vec<RawList>,
    /// The number of entries in all playlists.
    entries: usize,
    /// The track that is being read.
    track: Track,
    /// Whether the player computed that track's rating from other ratings.
    is_rating_computed: bool,
    /// The same for the rating of its album.
    is_album_rating_computed: bool,
    /// The playlist that is being read.
    list: RawList,
}

#[derive(Default)]
struct RawList {
    name: String,
    ids: Vec<u64>,
    is_built_in: bool,
}

impl Builder {
    /// Handles the element that has just ended. `path` has the keys that lead to it, with an empty
    /// one for the member of an array.
    fn close(&mut self, path: &[String], value: &str) -> Result<(), ListError> {
        let Some((section, path)) = path.split_first() else { return Ok(()) };

        match (section.as_str(), path) {
            ("Library Persistent ID", []) => self.persistent_id = clean(value),
            ("Tracks", []) => self.has_tracks = true,
            ("Tracks", [id]) => self.finish_track(id),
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

    /// Stores the track whose fields were just read, under `id`. A rating that iTunes has computed
    /// is dropped, because the person did not give it.
    fn finish_track(&mut self, id: &str) {
        let mut track = take(&mut self.track);
        if take(&mut self.is_rating_computed) {
            track.opinion.stars = 0;
        }
        if take(&mut self.is_album_rating_computed) {
            track.album_opinion.stars = 0;
        }
        if track.entry.artist.is_empty() {
            track.entry.artist.clone_from(&track.album_artist);
        }

        if let Ok(id) = id.parse::<u64>() {
            self.by_id.insert(id, self.tracks.len());
        }
        self.tracks.push(track);
    }

    /// Sets a field of the track that is being read, by its key in the XML. Unknown keys are
    /// ignored.
    fn set_field(&mut self, field: &str, value: &str) {
        let track = &mut self.track;
        let number = value.parse::<u32>().unwrap_or(0);
        let stars = number.min(RATING_MAX).div_ceil(RATING_PER_STAR);

        match field {
            "Name" => track.entry.title = clean(value),
            "Artist" => track.entry.artist = clean(value),
            "Album" => track.entry.album = clean(value),
            "Album Artist" => track.album_artist = clean(value),
            "Location" => value.clone_into(&mut track.entry.location),
            "Persistent ID" => track.persistent_id = clean(value),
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
            "Rating Computed" => self.is_rating_computed = number != 0,
            "Album Rating Computed" => self.is_album_rating_computed = number != 0,
            _ => {}
        }
    }

    fn finish(self) -> Result<Library, ListError> {
        let Self { has_tracks: true, tracks, by_id, lists, persistent_id, .. } = self else {
            return Err(ListError::NotItunes);
        };

        let is_one = lists.len() == 1;
        let is_one_playlist = is_one && !lists[0].is_built_in;
        let playlists = lists.into_iter().filter(|list| is_one || !list.is_built_in).map(|list| {
            let tracks = list.ids.iter().filter_map(|id| by_id.get(id).copied()).collect();
            Playlist { name: list.name, tracks }
        });
        let playlists = playlists.filter(|playlist| !playlist.tracks.is_empty()).collect();
        Ok(Library { tracks, playlists, persistent_id, is_one_playlist })
    }
}
