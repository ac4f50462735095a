//! Songs, playlists and lyrics as a server describes them.

use serde_json::Value;

use super::answer::{flag, id, list, number, text};
use super::personal::Personal;

/// A song. What the server does not state is empty or 0, and texts have no control characters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Song {
    /// The server's id.
    pub id: String,
    /// Its title.
    pub title: String,
    /// As credited.
    pub artist: String,
    /// Each by itself, if the server tells them apart.
    pub artists: Vec<String>,
    /// The title of its album.
    pub album: String,
    /// The server's id of that album.
    pub album_id: String,
    /// As credited.
    pub album_artist: String,
    /// Each by itself, if the server tells them apart.
    pub album_artists: Vec<String>,
    /// Its album is a compilation.
    pub is_compilation: bool,
    /// It is tagged as explicit.
    pub is_explicit: bool,
    /// As credited.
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
    /// Its length.
    pub secs: u32,
    /// The size of its file.
    pub bytes: u64,
    /// Relative, without `..`, and never empty. Some servers make it up from the tags.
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
#[non_exhaustive]
pub struct Playlist {
    /// The server's id.
    pub id: String,
    /// May be empty.
    pub name: String,
    /// May be empty.
    pub comment: String,
}

impl Song {
    /// `None`: a folder, a video, or something without an id.
    pub(super) fn read(song: &Value) -> Option<Self> {
        let small = |name: &str| u32::try_from(number(&song[name])).unwrap_or(0);
        let genre = list(&song["genres"]).is_empty().then(|| text(&song["genre"]));
        let mut read = Self {
            id: id(&song["id"]).filter(|_| !flag(&song["isDir"]) && !flag(&song["isVideo"]))?,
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
            genres: names(&song["genres"])
                .into_iter()
                .chain(genre)
                .filter(|name| !name.is_empty())
                .collect(),
            disc: small("discNumber"),
            number: small("track"),
            year: small("year"),
            bpm: small("bpm"),
            secs: small("duration"),
            bytes: number(&song["size"]),
            path: relative(&text(&song["path"])),
            suffix: text(&song["suffix"])
                .chars()
                .filter(char::is_ascii_alphanumeric)
                .take(8)
                .collect(),
            cover: id(&song["coverArt"]).unwrap_or_default(),
            isrc: list(&song["isrc"]).first().map(text).unwrap_or_default(),
            mbid: text(&song["musicBrainzId"]),
            replay_gain: ["trackGain", "trackPeak", "albumGain", "albumPeak"]
                .map(|name| text(&song["replayGain"][name])),
            personal: Personal::read(song),
        };
        read.suffix.make_ascii_lowercase();
        if read.path.is_empty() {
            let [artist, album, title] = [&text(&song["artist"]), &read.album, &read.title]
                .map(|it| it.replace(['/', '\\'], "_"));
            read.path =
                relative(&format!("{artist}/{album}/{:02} {title}.{}", read.number, read.suffix));
        }
        Some(read)
    }
}

impl Playlist {
    pub(super) fn read(list: &Value) -> Option<Self> {
        Some(Self {
            id: id(&list["id"])?,
            name: text(&list["name"]),
            comment: text(&list["comment"]),
        })
    }
}

/// A server that names no owner has no lists of others. Logins ignore case on some servers.
pub(super) fn is_own_or_public(playlist: &Value, user: &str) -> bool {
    let owner = text(&playlist["owner"]);
    owner.is_empty() || owner.to_lowercase() == user.to_lowercase() || flag(&playlist["public"])
}

/// Some servers put only the first of several names into `artist`.
pub(super) fn credited(record: &Value) -> String {
    let display = text(&record["displayArtist"]);
    if display.is_empty() { text(&record["artist"]) } else { display }
}

pub(super) fn names(records: &Value) -> Vec<String> {
    list(records).iter().map(|it| text(&it["name"])).filter(|name| !name.is_empty()).collect()
}

fn relative(path: &str) -> String {
    let parts = path.split(['/', '\\']).filter(|part| !matches!(*part, "" | "." | ".."));
    parts.collect::<Vec<_>>().join("/")
}

/// The first synchronised version as LRC, or else the first as plain text.
pub(super) fn lyrics(all: &Value) -> String {
    let best = list(&all["structuredLyrics"]).iter().min_by_key(|it| !flag(&it["synced"]));
    let Some(best) = best else { return String::new() };
    let line = |line: &Value| {
        let ms = (number(&line["start"]) as f64 - best["offset"].as_f64().unwrap_or(0.0)) as u64;
        let stamp = format!("[{:02}:{:02}.{:03}]", ms / 60_000, ms / 1000 % 60, ms % 1000);
        format!("{}{}\n", if flag(&best["synced"]) { &stamp } else { "" }, text(&line["value"]))
    };
    list(&best["line"]).iter().map(line).collect()
}
