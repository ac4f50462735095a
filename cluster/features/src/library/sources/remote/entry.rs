//! Turns a server's song into its catalog entry.

use std::path::Path;

use jam_media::{Artist, Details, Header};
use jam_proto::convert::cut_tag;
use jam_proto::library::SourceId;
use jam_proto::wire::log::v1::{ItemDetails, ItemFile};
use jam_subsonic::client::Song;

use crate::library::details::{hash, of_header, replay_gain, set_album_key};

/// Makes the catalog entry of a server's song. Its album follows the server's album id, and its
/// fingerprint is a hash of its path, size and length.
pub(super) fn of(source: SourceId, song: Song) -> ItemDetails {
    let artist = |name: String| Artist { name, ..Artist::default() };
    let details = Details {
        title: song.title,
        artist: song.artist,
        artists: song.artists.into_iter().map(artist).collect(),
        album: song.album.clone(),
        album_artist: song.album_artist,
        album_artists: song.album_artists.into_iter().map(artist).collect(),
        genres: song.genres,
        disc: song.disc,
        number: song.number,
        date: if song.year == 0 { String::new() } else { song.year.to_string() },
        compilation: song.is_compilation,
        explicit: song.is_explicit,
        isrc: song.isrc,
        recording_mbid: song.mbid,
        ..Details::default()
    };

    let header = Header {
        details,
        length_ms: song.secs.saturating_mul(1000),
        codec: codec(&song.suffix).to_owned(),
        has_cover: !song.cover.is_empty(),
        ..Header::default()
    };

    let mut entry = of_header(header, Path::new(&song.path));
    // An album that comes from the path is not the one that the server has for untagged songs.
    if entry.album_key != 0 && !song.album_id.is_empty() && song.album.starts_with(&entry.album) {
        let key = hash(&[b"remote", &source.0.to_le_bytes(), song.album_id.as_bytes()]);
        set_album_key(&mut entry, key);
    }

    entry.bpm = song.bpm;
    entry.composer = cut_tag(song.composer);
    entry.replay_gain = replay_gain::parse(&song.replay_gain);

    // The protocol has no checksum. The id is left out, so that a song is recognised after the
    // server rebuilds its database.
    let fingerprint =
        hash(&[song.path.as_bytes(), &song.bytes.to_le_bytes(), &song.secs.to_le_bytes()]);
    entry.file = Some(ItemFile {
        path: song.path.into_bytes(),
        bytes: song.bytes,
        stamp: fingerprint & u64::from(u32::MAX),
        fingerprint,
        cover_path: song.cover.into_bytes(),
        remote_id: song.id,
        ..ItemFile::default()
    });
    entry
}

/// Whether a song that has the entry's remote id is still the same song. Servers that number their
/// songs give old ids to other songs after a rebuild.
pub(super) fn is_same(entry: &ItemDetails, song: &Song) -> bool {
    let is_at_path = entry.file.as_ref().is_some_and(|file| file.path == song.path.as_bytes());
    let same = [
        entry.title == cut_tag(song.title.clone()),
        entry.album == song.album && entry.number == song.number && song.number != 0,
        entry.length_ms / 1000 == song.secs,
    ];
    is_at_path || same.into_iter().filter(|is_same| *is_same).count() >= 2
}

/// Guesses the codec from the file extension. The guess is used until the file is copied.
fn codec(suffix: &str) -> &str {
    match suffix {
        "ogg" | "oga" => "vorbis",
        "m4a" | "m4b" | "mp4" => "aac",
        "wav" | "aif" | "aiff" => "pcm",
        other => other,
    }
}
