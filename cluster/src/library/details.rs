//! Turns a song's tags and folder into its catalog entry, and decides which album, artists and genres it belongs to.

pub(crate) mod spoken;

use std::path::Path;
use std::sync::Arc;

use jam_files::names;
use jam_media::{Artist, Details, Header, Limits};
use jam_proto::convert::cut_tag;
use jam_proto::library::DETAILS_BYTES_MAX;
use jam_proto::limits::SONG_SECS_MAX;
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_proto::wire::v1::Track;
use jam_search::fold;
use jam_world::{Cursor, File};
use prost::Message;

pub(super) const LIMITS: Limits = Limits { secs_max: SONG_SECS_MAX };
/// For each of the three lists of credits. Further names are dropped.
const CREDITS_BYTES_MAX: usize = DETAILS_BYTES_MAX / 8;

/// The entry of an upload. `folder` is where its file was on the uploader's machine. Blocks.
pub(crate) fn of_upload(file: Arc<dyn File>, track: &Track, folder: &str) -> ItemDetails {
    let source = || jam_media::source(Cursor::new(file.clone()), track.bytes);
    let mut header = jam_media::read_header(source(), LIMITS).unwrap_or_default();
    let tags = &mut header.details;
    for (tag, known) in [
        (&mut tags.title, &track.title),
        (&mut tags.artist, &track.artist),
        (&mut tags.album, &track.album),
        (&mut tags.album_artist, &track.album_artist),
    ] {
        if tag.is_empty() {
            tag.clone_from(known);
        }
    }
    let details = ItemDetails {
        length_ms: (track.frames * 1000 / u64::from(track.sample_rate.max(1))) as u32,
        has_cover: track.derived.iter().any(|made| made.name == "cover"),
        codec: track.codec.clone(),
        ..of_header(header, &Path::new(folder).join("Untitled"))
    };
    spoken::with_chapters(details, || Some(source()))
}

/// The entry of the song at `path`, without its `file`.
pub(super) fn of_header(header: Header, path: &Path) -> ItemDetails {
    let mut tags = header.details;
    if tags.title.is_empty() {
        let name = names::display(path.file_name().unwrap_or_default());
        tags.title = jam_media::title_from_file_name(&name);
    }
    if tags.compilation && tags.album_artist.is_empty() {
        tags.album_artist = "Various Artists".to_owned();
    }
    let folder = path.parent().and_then(Path::file_name).unwrap_or_default();
    let disc_folder =
        names::disc_number(folder).or_else(|| split_disc(&fold(&folder.to_string_lossy())).1);
    let details = ItemDetails {
        album_key: album_key(&tags, names::album_folder(path)),
        artists: artists(tags.artists, &tags.artist),
        album_artists: artists(tags.album_artists, &tags.album_artist),
        genres: distinct(tags.genres.into_iter().map(|name| credit("genre", name))),
        title: cut_tag(tags.title),
        artist: cut_tag(tags.artist),
        album: cut_tag(tags.album),
        album_artist: cut_tag(tags.album_artist),
        // Rippers often tag every disc as the first.
        disc: disc_folder.filter(|_| tags.disc <= 1).unwrap_or(tags.disc),
        number: tags.number,
        date: cut_tag(tags.date),
        length_ms: header.length_ms,
        file: None,
        spoken: None,
        has_cover: header.has_cover,
        compilation: tags.compilation,
        sort_title: cut_tag(tags.sort_title),
        sort_album: cut_tag(tags.sort_album),
        isrc: cut_tag(tags.isrc),
        label: cut_tag(tags.label),
        explicit: tags.explicit,
        recording_mbid: cut_tag(tags.recording_mbid),
        release_mbid: cut_tag(tags.release_mbid),
        release_track_mbid: cut_tag(tags.release_track_mbid),
        codec: header.codec,
    };
    spoken::classify(details, path)
}

/// The date and the song's own artist are left out, since they vary within an album.
fn album_key(tags: &Details, folder: &Path) -> u64 {
    if tags.album.is_empty() {
        return 0;
    }
    if !tags.release_mbid.is_empty() {
        return hash(&[b"release", tags.release_mbid.to_lowercase().as_bytes()]);
    }
    // With an album artist only the folder's own name counts, which joins a compilation that is filed as ARTIST/ALBUM.
    let name = fold(&folder.file_name().unwrap_or_default().to_string_lossy());
    let parent = folder.parent().filter(|_| tags.album_artist.is_empty());
    hash(&[
        b"album",
        fold(&tags.album).as_bytes(),
        fold(&tags.album_artist).as_bytes(),
        parent.unwrap_or(Path::new("")).as_os_str().as_encoded_bytes(),
        split_disc(&name).0.as_bytes(),
    ])
}

/// `the wall` and 2 for the folded name of the folder `The Wall (Disc 2)`.
fn split_disc(name: &str) -> (&str, Option<u32>) {
    let mut spaces = name.match_indices(' ').map(|(at, _)| at);
    let disc = spaces.find_map(|at| Some((at, names::disc_number(name[at + 1..].as_ref())?)));
    disc.map_or((name, None), |(at, disc)| (&name[..at], Some(disc)))
}

fn artists(artists: Vec<Artist>, credited: &str) -> Vec<Credit> {
    let whole = artists.is_empty().then(|| credit("artist", credited.to_owned()));
    let listed = artists.into_iter().map(|artist| Credit {
        sort_name: cut_tag(artist.sort_name),
        mbid: cut_tag(artist.mbid),
        ..credit("artist", artist.name)
    });
    distinct(listed.chain(whole))
}

fn credit(kind: &str, name: String) -> Credit {
    let name = cut_tag(name);
    Credit { key: hash(&[kind.as_bytes(), fold(&name).as_bytes()]), name, ..Credit::default() }
}

fn distinct(credits: impl Iterator<Item = Credit>) -> Vec<Credit> {
    let (mut kept, mut bytes) = (Vec::<Credit>::new(), 0);
    for credit in credits.filter(|credit| !credit.name.is_empty()) {
        bytes += credit.encoded_len();
        if bytes > CREDITS_BYTES_MAX {
            break;
        }
        if kept.iter().all(|other| other.key != credit.key) {
            kept.push(credit);
        }
    }
    kept
}

/// Never 0. The log stores these, so the function must not change.
pub(super) fn hash(parts: &[&[u8]]) -> u64 {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(&(part.len() as u32).to_le_bytes()).update(part);
    }
    let hash = hasher.finalize();
    u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at])).max(1)
}
