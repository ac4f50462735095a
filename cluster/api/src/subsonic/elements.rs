//! Songs, albums and artists as the protocol's elements.

use jam_features::library::{encodings, rows};
use jam_proto::event::Entry;
use jam_proto::library::{GroupKind, Item, ItemId, Selection};
use jam_proto::wire::log::v1::{ItemDetails, ReplayGain};
use jam_proto::wire::v1::{Link, Loudness};
use jam_subsonic::Element;

use super::index::folders::{folder_id, path_of, split};
use super::index::tags::{
    Album, Credited, NO_ALBUM, NO_ARTIST, album_id, album_key, artist_id, artist_key,
};
use super::view::View;

/// The loudness that ReplayGain 2.0 levels songs to.
const REFERENCE_CENTI_LUFS: i32 = -1800;
const CD_BYTES_PER_SEC: u64 = 176_400;
/// The codecs that are sent as FLAC. Songs of another server have their suffix as codec.
const CONVERTED: [&str; 7] = ["wma", "ape", "wavpack", "wv", "dsd", "dsf", "he-aac"];

/// The protocol has most methods twice: the older form for browsing by folder, and one for browsing
/// by tags.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Style {
    Folders,
    Tags,
}

impl Style {
    pub fn pick(self, for_folders: &'static str, for_tags: &'static str) -> &'static str {
        if self == Self::Folders { for_folders } else { for_tags }
    }
}

/// Those that the caller may use.
pub(super) fn songs(view: &View, ids: &[ItemId]) -> Vec<Element> {
    ids.iter().filter_map(|id| view.usable(*id)).map(|item| song(view, item)).collect()
}

/// The caller has checked who may see it.
pub(super) fn song(view: &View, item: &Item) -> Element {
    let (details, id, played) = (item.details(), item.id.to_string(), view.played(&[item.id]));
    let or =
        |name: String, fallback: &str| if name.is_empty() { fallback.to_owned() } else { name };
    let song = Element::new().text("id", &id).flag("isDir", false).text("title", &details.title);
    let cover = if details.has_cover { id } else { encodings::sibling_cover(&view.state, item) };
    let rated = encodings::rated(&view.state, &view.viewer, view.ratings(), item.id);
    let liked_unix = encodings::all(&view.state, item.id)
        .find_map(|id| view.state.playlists().liked_unix(&view.user, id));
    with_file(song, view, item, &details)
        .text("albumId", album_id(album_key(&details)).to_string())
        .text("artistId", artist_id(artist_key(&details)).to_string())
        .text("album", or(details.album, NO_ALBUM))
        .text("displayArtist", &details.artist)
        .text("artist", or(details.artist, NO_ARTIST))
        .text("displayAlbumArtist", details.album_artist)
        .text("displayComposer", details.composer)
        .number_if_any("track", details.number)
        .number_if_any("discNumber", details.disc)
        .number_if_any("bpm", details.bpm)
        .number_if_any("year", year(&details.date))
        .text_if_any("genre", details.genres.first().map_or("", |it| it.name.as_str()))
        .text_if_any("coverArt", cover)
        .number("duration", seconds(details.length_ms.into()))
        .time("created", Some(item.added_unix))
        .number_if_any("userRating", view.ratings().rating(rated))
        .time("starred", liked_unix)
        .number_if_any("playCount", played.count)
        .time("played", played.last_unix)
        .text("type", if details.spoken.is_some() { "audiobook" } else { "music" })
        .text("mediaType", "song")
        .text("sortName", details.sort_title)
        .text("musicBrainzId", details.recording_mbid)
        .text("explicitStatus", if details.explicit { "explicit" } else { "" })
        .list(
            "genres",
            details.genres.iter().map(|it| Element::new().text("name", &it.name)).collect(),
        )
        .list("artists", links(&rows::links(GroupKind::Artist, details.artists)))
        .list("albumArtists", links(&rows::links(GroupKind::Artist, details.album_artists)))
}

fn with_file(song: Element, view: &View, item: &Item, details: &ItemDetails) -> Element {
    let path = path_of(item, details);
    let (folder, name) = split(&path);
    let name = String::from_utf8_lossy(name).to_ascii_lowercase();
    let suffix = name.rsplit_once('.').map_or("", |(_, suffix)| suffix);
    let copy = view.state.copy_of(item).and_then(|id| view.state.track(&id));
    let whole = details.file.as_ref().filter(|file| (file.cue_start, file.cue_end) == (0, 0));
    // The size of a cue sheet's track is known only once it is cut out, and apps hide songs of size
    // 0.
    let bytes = whole.map(|file| file.bytes).filter(|bytes| *bytes > 0).or(copy.map(|it| it.bytes));
    let bytes = bytes.unwrap_or(u64::from(details.length_ms) * CD_BYTES_PER_SEC / 1000);
    let song = match whole.is_some() && CONVERTED.contains(&details.codec.as_str()) {
        true => song.text("transcodedSuffix", "flac").text("transcodedContentType", "audio/flac"),
        false => song,
    };
    song.child("replayGain", replay_gain(details, copy.and_then(|track| track.loudness)))
        .text("parent", folder_id(item.source, folder))
        .text("path", String::from_utf8_lossy(&path))
        .text("suffix", suffix)
        .text("contentType", media_type(suffix))
        .number("size", bytes)
        .number(
            "bitRate",
            bytes.saturating_mul(8).checked_div(details.length_ms.into()).unwrap_or(0),
        )
}

/// The tags, or else what was measured. The protocol wants the element also when it is empty.
fn replay_gain(details: &ItemDetails, measured: Option<Loudness>) -> Element {
    let measured = measured.map(|it| ReplayGain {
        track_gain: Some(REFERENCE_CENTI_LUFS.saturating_sub(it.integrated)),
        track_peak: Some((10_f64.powf(f64::from(it.true_peak) / 2000.0) * 1e6) as i32),
        ..ReplayGain::default()
    });
    let gain = details.replay_gain.or(measured).unwrap_or_default();
    let fields = [
        ("trackGain", gain.track_gain, 100.0),
        ("trackPeak", gain.track_peak, 1e6),
        ("albumGain", gain.album_gain, 100.0),
        ("albumPeak", gain.album_peak, 1e6),
    ];
    fields.into_iter().fold(Element::new(), |element, (name, value, scale)| match value {
        Some(value) => element.decimal(name, f64::from(value) / scale),
        None => element,
    })
}

fn media_type(suffix: &str) -> &'static str {
    match suffix {
        "mp3" | "mp2" => "audio/mpeg",
        "flac" => "audio/flac",
        "ogg" | "oga" | "opus" => "audio/ogg",
        "m4a" | "m4b" | "mp4" => "audio/mp4",
        "aac" => "audio/aac",
        "wav" => "audio/wav",
        "aif" | "aiff" => "audio/aiff",
        "mka" => "audio/x-matroska",
        "webm" => "audio/webm",
        "caf" => "audio/x-caf",
        "wma" => "audio/x-ms-wma",
        "ape" => "audio/x-ape",
        "wv" => "audio/x-wavpack",
        "dsf" => "audio/x-dsf",
        _ => "application/octet-stream",
    }
}

/// An entry of a room that the caller may enter. Without an item that they may use, it has only
/// what the room shows.
pub(super) fn queued(view: &View, entry: &Entry) -> Element {
    let usable =
        view.state.library().items_of(entry.track).filter(|it| view.usable(it.id).is_some());
    if let Some(item) = usable.min_by_key(|item| item.details().title != entry.title) {
        return song(view, item);
    }
    let cover = view.state.track(&entry.track).map(|track| rows::track(entry.track, track).cover);
    Element::new()
        .text("id", Selection::Track(entry.track).to_string())
        .flag("isDir", false)
        .text("title", &entry.title)
        .text_if_any("artist", &entry.artist)
        .text_if_any("album", &entry.album)
        .text_if_any("coverArt", cover.unwrap_or_default())
        .number("duration", entry.length().as_secs_f64().round() as u64)
        .text("type", "music")
}

pub(super) fn albums(view: &View, keys: &[u64], style: Style) -> Vec<Element> {
    keys.iter()
        .filter_map(|key| view.tags().albums.get(key))
        .map(|it| album(view, it, style))
        .collect()
}

pub(super) fn album(view: &View, album: &Album, style: Style) -> Element {
    let (row, played) = (&album.row, view.played(&album.songs()));
    let artist = row.artists.first().map_or("", |it| it.id.as_str());
    let common = Element::new()
        .text("id", &row.id)
        .text(style.pick("title", "name"), &row.title)
        .text("artist", &row.artist)
        .text("artistId", artist)
        .text_if_any("coverArt", &row.cover)
        .number("duration", seconds(row.length_ms))
        .number_if_any("year", year(&row.date))
        .text_if_any("genre", row.genres.first().map_or("", |it| it.name.as_str()))
        .time("created", Some(row.added_unix))
        .number_if_any("userRating", view.rating(album_id(album.key)))
        .time("starred", view.stars().get(&album_id(album.key)).copied())
        .number_if_any("playCount", played.count)
        .time("played", played.last_unix)
        .text("sortName", &row.sort_name)
        .text("musicBrainzId", &row.musicbrainz_id)
        .text("displayArtist", &row.artist)
        .list("artists", links(&row.artists))
        .list(
            "genres",
            row.genres.iter().map(|it| Element::new().text("name", &it.name)).collect(),
        );
    match style {
        Style::Folders => common
            .flag("isDir", true)
            .text("parent", artist)
            .text("album", &row.title)
            // py-opensonic requires these two here as well.
            .text("name", &row.title)
            .number("songCount", row.songs)
            .text("mediaType", "album"),
        Style::Tags => common.number("songCount", row.songs).flag("isCompilation", row.compilation),
    }
}

pub(super) fn artists(view: &View, keys: &[u64], style: Style) -> Vec<Element> {
    keys.iter()
        .filter_map(|key| view.tags().artists.get(key))
        .map(|it| artist(view, it, style))
        .collect()
}

pub(super) fn artist(view: &View, artist: &Credited, style: Style) -> Element {
    let id = artist_id(artist.credit.key);
    let common = Element::new()
        .text("id", id.to_string())
        .text("name", &artist.credit.name)
        .number_if_any("userRating", view.rating(id))
        .time("starred", view.stars().get(&id).copied());
    match style {
        Style::Folders => common,
        Style::Tags => common
            .number("albumCount", artist.albums.len())
            .text("coverArt", id.to_string())
            .text("sortName", &artist.credit.sort_name)
            .text("musicBrainzId", &artist.credit.mbid),
    }
}

pub(super) fn cover_id(song: Option<ItemId>) -> String {
    song.map(|id| id.to_string()).unwrap_or_default()
}

/// 0: unknown.
pub(super) fn year(date: &str) -> u32 {
    date.get(..4).and_then(|year| year.parse().ok()).unwrap_or(0)
}

pub(super) fn seconds(length_ms: u64) -> u64 {
    (length_ms + 500) / 1000
}

fn links(artists: &[Link]) -> Vec<Element> {
    artists.iter().map(|it| Element::new().text("id", &it.id).text("name", &it.name)).collect()
}
