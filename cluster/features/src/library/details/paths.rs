//! Derives missing tags, and the album of a song, from its path.

use std::path::Path;

use jam_files::layout::{self, Implied};
use jam_files::names;
use jam_proto::convert::cut_tag;
use jam_proto::wire::log::v1::{ItemDetails, Location};
use jam_search::fold;

use super::{credits, hash};

/// In a file name such as `203 Song`, the hundreds of the number are the disc.
const TRACKS_PER_DISC: u32 = 100;

/// Fills in what the tags lack. Where they have an artist or an album, the path counts only if it
/// agrees with them.
pub(super) fn fill(song: &mut ItemDetails, path: &Path) {
    let has_names = [&song.title, &song.artist, &song.album].iter().all(|tag| !tag.is_empty());
    let is_cue_track =
        song.file.as_ref().is_some_and(|file| file.cue_start != 0 || file.cue_end != 0);
    let file_name = path.file_name().unwrap_or_default();
    let starts_with_number = match file_name.as_encoded_bytes() {
        // `01-03 Song` begins with a disc.
        [_, _, b'.' | b'-', b'0'..=b'9', ..] => false,
        [b'0'..=b'9', b'0'..=b'9', b' ' | b'.' | b'-', ..] => !is_cue_track,
        _ => false,
    };
    // Most files have all their tags, and a name that can't add a disc.
    if has_names && song.number > 0 && (song.disc > 1 || starts_with_number) {
        return;
    }

    // Within an album, `10 Song` has a number as `09 Song` does, wherever the file is.
    let in_album = Path::new("album").join(file_name);
    let implied = Implied::by(if song.album.is_empty() { path } else { &in_album });
    fill_position(song, &implied, is_cue_track);
    if has_names {
        return;
    }

    let implied = if song.album.is_empty() { implied } else { Implied::by(path) };
    fill_names(song, implied);
}

/// Fills in the track number and the disc.
fn fill_position(song: &mut ItemDetails, implied: &Implied, is_cue_track: bool) {
    let first_word = song.title.split(' ').next();
    let is_number_in_title =
        first_word.is_some_and(|word| word.parse::<u32>() == Ok(implied.number));
    if song.number == 0 && !is_number_in_title {
        song.number = implied.number;
    }

    let numbers_agree = is_cue_track
        || implied.number == 0
        || implied.number % TRACKS_PER_DISC == song.number % TRACKS_PER_DISC;
    if song.disc <= 1 && numbers_agree {
        let from_number =
            if song.number < TRACKS_PER_DISC { implied.number / TRACKS_PER_DISC } else { 0 };
        let from_name = if layout::split_disc(&song.title).is_none() { implied.disc } else { 0 };
        song.disc = song.disc.max(from_name).max(from_number);
    }
}

/// Fills in the album, the artist and the title. The year comes with the album.
fn fill_names(song: &mut ItemDetails, implied: Implied) {
    let same = |tag: &str, name: &str| fold(tag) == fold(name);
    let takes_artist =
        song.artist.is_empty() && (song.album.is_empty() || same(&song.album, &implied.album));
    let lead = song.artists.first().map_or("", |artist| artist.name.as_str());

    if song.album.is_empty() && (takes_artist || same(lead, &implied.album_artist)) {
        song.album = cut_tag(implied.album);
        if song.date.is_empty() {
            song.date = implied.year;
        }
    }
    if takes_artist {
        song.artist = cut_tag(implied.artist);
        song.artists = credits::artists(Vec::new(), &song.artist);
    }
    if song.title.is_empty() {
        song.title = cut_tag(implied.title);
    }
}

/// The disc number in a folder's name.
pub(super) fn disc_of(folder: &Path) -> Option<u32> {
    let name = folder.file_name()?;
    names::disc_number(name).or_else(|| {
        let folded = fold(&name.to_string_lossy());
        let (_, disc) = split_disc(&folded);
        disc
    })
}

/// The key of the album that a file implies by itself, or 0 if it has none. The date and the song's
/// own artist are left out, since they vary within an album.
///
/// The ids of albums come from this, so it must not change.
pub(super) fn album_key(song: &ItemDetails, folder: &Path) -> u64 {
    if song.album.is_empty() {
        return 0;
    }
    if !song.release_mbid.is_empty() {
        return hash(&[b"release", song.release_mbid.to_lowercase().as_bytes()]);
    }

    let folder = above_disc(folder);
    let name = fold(&folder.file_name().unwrap_or_default().to_string_lossy());
    let (name_without_disc, _) = split_disc(&name);
    // With an album artist only the folder's own name counts, which joins a compilation that is
    // filed as ARTIST/ALBUM.
    let parent = if song.album_artist.is_empty() { folder.parent() } else { None };
    hash(&[
        b"album",
        fold(&song.album).as_bytes(),
        fold(&song.album_artist).as_bytes(),
        parent.unwrap_or(Path::new("")).as_os_str().as_encoded_bytes(),
        name_without_disc.as_bytes(),
    ])
}

/// Describes a song's folder by the hashes that regrouping compares.
pub(crate) fn locate(song: &ItemDetails, folder: &Path) -> Location {
    let key = |path: &Path| hash(&[path.as_os_str().as_encoded_bytes()]);
    let own = above_disc(folder);
    let name = own.file_name().unwrap_or_default().to_string_lossy();
    let numbered = layout::split_disc(&name).or_else(|| layout::split_number(&name));
    let is_within = is_within_album(song, own);

    // The folders that seem to hold the discs of one album get the same home.
    let home = match (own.parent(), numbered) {
        (Some(parent), _) if is_within => key(parent),
        // `Ann 1` and `Ann 2` are self-titled albums.
        (Some(parent), Some((stem, _))) if fold(stem) != fold(artist(song)) => {
            key(&parent.join(stem))
        }
        _ => key(own),
    };

    Location {
        folder: key(folder),
        parent: folder.parent().map_or(0, key),
        home,
        number: numbered.map_or(0, |(_, number)| number),
        named: is_within || layout::is_named_after(own, &song.album),
    }
}

/// Whether a song's folder is a subfolder of its album's.
pub(crate) fn is_within_album(song: &ItemDetails, folder: &Path) -> bool {
    layout::is_within_album(folder, &song.album, artist(song))
}

/// The name of a song's first album artist, or else of its first artist.
fn artist(song: &ItemDetails) -> &str {
    song.album_artists.first().or(song.artists.first()).map_or("", |credit| credit.name.as_str())
}

/// The parent of a disc folder such as `CD1`, and any other folder itself.
fn above_disc(folder: &Path) -> &Path {
    let is_disc = folder.file_name().and_then(names::disc_number).is_some();
    if is_disc { folder.parent().unwrap_or(folder) } else { folder }
}

/// Returns `the wall` and 2 for the folded name of the folder `The Wall (Disc 2)`.
fn split_disc(name: &str) -> (&str, Option<u32>) {
    let mut spaces = name.match_indices(' ').map(|(at, _)| at);
    let disc = spaces.find_map(|at| Some((at, names::disc_number(name[at + 1..].as_ref())?)));
    disc.map_or((name, None), |(at, disc)| (&name[..at], Some(disc)))
}
