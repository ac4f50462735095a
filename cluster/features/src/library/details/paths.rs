//! What a song's path adds to its tags.

use std::path::Path;

use jam_files::layout::{self, Implied};
use jam_files::names;
use jam_proto::convert::cut_tag;
use jam_proto::wire::log::v1::{ItemDetails, Location};
use jam_search::fold;

use super::{credits, hash};

/// Fills in what the tags lack. Where they have an artist or an album, the path counts only if it
/// agrees with them.
pub(super) fn fill(song: &mut ItemDetails, path: &Path) {
    let has_names = [&song.title, &song.artist, &song.album].iter().all(|tag| !tag.is_empty());
    let is_cue_track = song.file.as_ref().is_some_and(|it| (it.cue_start, it.cue_end) != (0, 0));
    let starts_with_number = match path.file_name().unwrap_or_default().as_encoded_bytes() {
        [_, _, b'.' | b'-', b'0'..=b'9', ..] => false,
        [b'0'..=b'9', b'0'..=b'9', b' ' | b'.' | b'-', ..] => !is_cue_track,
        _ => false,
    };
    // Most files have all their tags, and a name that can't add a disc.
    if has_names && song.number > 0 && (song.disc > 1 || starts_with_number) {
        return;
    }
    // Within an album, `10 Song` has a number as `09 Song` does, wherever the file is.
    let in_album = Path::new("album").join(path.file_name().unwrap_or_default());
    let implied = Implied::by(if song.album.is_empty() { path } else { &in_album });
    let is_title =
        |number: u32| song.title.split(' ').next().is_some_and(|it| it.parse() == Ok(number));
    if song.number == 0 && !is_title(implied.number) {
        song.number = implied.number;
    }
    if song.disc <= 1
        && (is_cue_track || implied.number == 0 || implied.number % 100 == song.number % 100)
    {
        let hundreds = if song.number < 100 { implied.number / 100 } else { 0 };
        let named = if layout::split_disc(&song.title).is_none() { implied.disc } else { 0 };
        song.disc = song.disc.max(named).max(hundreds);
    }
    if has_names {
        return;
    }
    let implied = if song.album.is_empty() { implied } else { Implied::by(path) };
    let same = |tag: &str, name: &str| fold(tag) == fold(name);
    let takes_artist =
        song.artist.is_empty() && (song.album.is_empty() || same(&song.album, &implied.album));
    let lead = song.artists.first().map_or("", |it| it.name.as_str());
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

/// The disc that a folder is named as.
pub(super) fn disc_of(folder: &Path) -> Option<u32> {
    let name = folder.file_name()?;
    names::disc_number(name).or_else(|| split_disc(&fold(&name.to_string_lossy())).1)
}

/// The album of a file by itself. The date and the song's own artist are left out, since they vary
/// within an album.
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
    // With an album artist only the folder's own name counts, which joins a compilation that is
    // filed as ARTIST/ALBUM.
    let name = fold(&folder.file_name().unwrap_or_default().to_string_lossy());
    let parent = folder.parent().filter(|_| song.album_artist.is_empty());
    hash(&[
        b"album",
        fold(&song.album).as_bytes(),
        fold(&song.album_artist).as_bytes(),
        parent.unwrap_or(Path::new("")).as_os_str().as_encoded_bytes(),
        split_disc(&name).0.as_bytes(),
    ])
}

/// Where a song in this folder is.
pub(crate) fn locate(song: &ItemDetails, folder: &Path) -> Location {
    let key = |path: &Path| hash(&[path.as_os_str().as_encoded_bytes()]);
    let own = above_disc(folder);
    let (name, parent) = (own.file_name().unwrap_or_default().to_string_lossy(), own.parent());
    let numbered = layout::split_disc(&name).or_else(|| layout::split_number(&name));
    let is_within = is_within_album(song, own);
    let home = match (parent, numbered) {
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

fn artist(song: &ItemDetails) -> &str {
    song.album_artists.first().or(song.artists.first()).map_or("", |it| it.name.as_str())
}

fn above_disc(folder: &Path) -> &Path {
    let is_disc = folder.file_name().and_then(names::disc_number).is_some();
    folder.parent().filter(|_| is_disc).unwrap_or(folder)
}

/// `the wall` and 2 for the folded name of the folder `The Wall (Disc 2)`.
fn split_disc(name: &str) -> (&str, Option<u32>) {
    let mut spaces = name.match_indices(' ').map(|(at, _)| at);
    let disc = spaces.find_map(|at| Some((at, names::disc_number(name[at + 1..].as_ref())?)));
    disc.map_or((name, None), |(at, disc)| (&name[..at], Some(disc)))
}
