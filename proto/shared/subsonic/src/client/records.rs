//! Songs, playlists and lyrics as a server describes them.

use serde_json::Value;

use super::answer::{flag, id, list, number, text};
use super::personal::Personal;

const SUFFIX_CHARS_MAX: usize = 8;

/// A song. A field that the server does not state is empty or 0, and texts have no control
/// characters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Song {
    /// The server's id.
    pub id: String,
    /// Its title.
    pub title: String,
    /// Its artists in one text, as they are credited.
    pub artist: String,
    /// Its artists one by one, if the server lists them.
    pub artists: Vec<String>,
    /// The title of its album.
    pub album: String,
    /// The server's id of that album.
    pub album_id: String,
    /// The album's artists in one text, as they are credited.
    pub album_artist: String,
    /// The album's artists one by one, if the server lists them.
    pub album_artists: Vec<String>,
    /// Whether its album is a compilation.
    pub is_compilation: bool,
    /// Whether it is tagged as explicit.
    pub is_explicit: bool,
    /// Its composers in one text, as they are credited.
    pub composer: String,
    /// Its genres.
    pub genres: Vec<String>,
    /// The number of its disc.
    pub disc: u32,
    /// Its number on that disc.
    pub number: u32,
    /// The year of its release.
    pub year: u32,
    /// Beats per minute.
    pub bpm: u32,
    /// Its length in seconds.
    pub secs: u32,
    /// The size of its file.
    pub bytes: u64,
    /// The path of its file, which is relative, has no `..` and is never empty. Some servers make
    /// it up from the tags.
    pub path: String,
    /// The extension of its file, in lower case.
    pub suffix: String,
    /// The server's id of its cover.
    pub cover: String,
    /// Its first ISRC.
    pub isrc: String,
    /// The MusicBrainz id of the recording.
    pub mbid: String,
    /// Its ReplayGain as the texts of tags: track gain, track peak, album gain and album peak.
    pub replay_gain: [String; 4],
    /// The account's star, rating and plays.
    pub personal: Personal,
}

/// A playlist without its songs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Playlist {
    /// The server's id.
    pub id: String,
    /// Its name, which may be empty.
    pub name: String,
    /// Its description, which may be empty.
    pub comment: String,
    /// Whether the server says that all its users may see it.
    pub is_public: bool,
}

impl Song {
    /// Returns `None` for a folder, a video, or a record without an id.
    pub(super) fn read(song: &Value) -> Option<Self> {
        if flag(&song["isDir"]) || flag(&song["isVideo"]) {
            return None;
        }

        // A number that is too large counts as not stated.
        let small_number = |name: &str| u32::try_from(number(&song[name])).unwrap_or(0);
        let mut read = Self {
            id: id(&song["id"])?,
            title: text(&song["title"]),
            artist: credited(song),
            artists: names(&song["artists"]),
            album: text(&song["album"]),
            album_id: id(&song["albumId"]).unwrap_or_default(),
            album_artist: text(&song["displayAlbumArtist"]),
            album_artists: names(&song["albumArtists"]),
            is_compilation: false,
            is_explicit: song["explicitStatus"] == "explicit",
            composer: text(&song["displayComposer"]),
            genres: genres(song),
            disc: small_number("discNumber"),
            number: small_number("track"),
            year: small_number("year"),
            bpm: small_number("bpm"),
            secs: small_number("duration"),
            bytes: number(&song["size"]),
            path: relative(&text(&song["path"])),
            suffix: suffix(song),
            cover: id(&song["coverArt"]).unwrap_or_default(),
            isrc: list(&song["isrc"]).first().map(text).unwrap_or_default(),
            mbid: text(&song["musicBrainzId"]),
            replay_gain: ["trackGain", "trackPeak", "albumGain", "albumPeak"]
                .map(|name| text(&song["replayGain"][name])),
            personal: Personal::read(song),
        };

        if read.path.is_empty() {
            read.path = read.path_from_tags(&text(&song["artist"]));
        }
        Some(read)
    }

    /// Makes up a path for a song that the server gives none.
    fn path_from_tags(&self, artist: &str) -> String {
        let component = |tag: &str| tag.replace(['/', '\\'], "_");
        let artist = component(artist);
        let album = component(&self.album);
        let title = component(&self.title);
        relative(&format!("{artist}/{album}/{:02} {title}.{}", self.number, self.suffix))
    }
}

impl Playlist {
    pub(super) fn read(list: &Value) -> Option<Self> {
        Some(Self {
            id: id(&list["id"])?,
            name: text(&list["name"]),
            comment: text(&list["comment"]),
            is_public: flag(&list["public"]),
        })
    }
}

/// Whether a playlist is the user's own or public. A server that names no owner lists no playlists
/// of others. Case is ignored, as it is in logins on some servers.
pub(super) fn is_own_or_public(playlist: &Value, user: &str) -> bool {
    let owner = text(&playlist["owner"]);
    owner.is_empty() || owner.to_lowercase() == user.to_lowercase() || flag(&playlist["public"])
}

/// The artists of a song or an album in one text. `displayArtist` is preferred, because some
/// servers put only the first of several names into `artist`.
pub(super) fn credited(record: &Value) -> String {
    let display = text(&record["displayArtist"]);
    if display.is_empty() { text(&record["artist"]) } else { display }
}

/// The names in a list of artists or genres.
pub(super) fn names(records: &Value) -> Vec<String> {
    list(records)
        .iter()
        .map(|record| text(&record["name"]))
        .filter(|name| !name.is_empty())
        .collect()
}

/// The list `genres`, or else the single `genre`.
fn genres(song: &Value) -> Vec<String> {
    if !list(&song["genres"]).is_empty() {
        return names(&song["genres"]);
    }

    let genre = text(&song["genre"]);
    if genre.is_empty() { Vec::new() } else { vec![genre] }
}

/// The extension of a song's file, reduced to a few lower-case letters and digits.
fn suffix(song: &Value) -> String {
    let stated = text(&song["suffix"]).to_ascii_lowercase();
    stated.chars().filter(char::is_ascii_alphanumeric).take(SUFFIX_CHARS_MAX).collect()
}

/// Makes a path relative, and removes the components that could lead out of a folder.
fn relative(path: &str) -> String {
    let parts = path.split(['/', '\\']).filter(|part| !matches!(*part, "" | "." | ".."));
    parts.collect::<Vec<_>>().join("/")
}

/// Formats the first synchronised version of a song's lyrics as LRC, or else the first version as
/// plain text.
pub(super) fn lyrics(lyrics_list: &Value) -> String {
    let versions = list(&lyrics_list["structuredLyrics"]);
    let synced = versions.iter().find(|version| flag(&version["synced"]));
    let Some(best) = synced.or(versions.first()) else { return String::new() };
    let offset_ms = best["offset"].as_f64().unwrap_or(0.0);

    let mut lyrics = String::new();
    for line in list(&best["line"]) {
        if synced.is_some() {
            let start_ms = (number(&line["start"]) as f64 - offset_ms) as u64;
            lyrics.push_str(&lrc_timestamp(start_ms));
        }
        lyrics.push_str(&text(&line["value"]));
        lyrics.push('\n');
    }
    lyrics
}

fn lrc_timestamp(ms: u64) -> String {
    format!("[{:02}:{:02}.{:03}]", ms / 60_000, ms / 1000 % 60, ms % 1000)
}
