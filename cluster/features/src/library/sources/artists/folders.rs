//! Finds an artist's files in the folders of their songs.
//!
//! A folder may also hold the albums of others, so its files count only if its name or its
//! `artist.nfo` says that it is the artist's.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io;
use std::path::Path;

use jam_files::artists::{NFO_BYTES_MAX, Nfo, is_nfo, is_picture};
use jam_files::names::PICTURE_BYTES_MAX;
use jam_proto::wire::log::v1::{Credit, ItemDetails, ItemFile};

use crate::library::details::credits::plain_name;
use crate::library::sources::root::Root;
use crate::library::sources::stamp;

/// How many folders above a song are searched, as in `Artist/Album/Disc 1`.
const LEVELS_MAX: usize = 3;

/// The picture and the biography that one source has of an artist.
#[derive(Default)]
pub(super) struct Found {
    /// Only its `cover_path` and its `stamp` are set.
    pub picture: Option<ItemFile>,
    pub biography: String,
}

/// Skips the files and folders that can't be read. Blocks.
pub(super) fn find(root: &Root, artist: &Credit, songs: &[ItemDetails]) -> Found {
    let mut found = Found::default();
    for ((_, folder), is_named) in candidates(&root.path, artist, songs) {
        let entries = root.world.disk.entries(&root.path.join(folder)).unwrap_or_default();
        let names: BTreeSet<OsString> = entries.into_iter().map(|(name, _)| name).collect();

        let nfo = names.iter().find(|name| is_nfo(name)).and_then(|name| {
            let path = folder.join(name);
            read_nfo(root, &path)
                .inspect_err(|error| tracing::warn!(file = ?path, %error, "ignoring an artist.nfo"))
                .ok()
        });
        let nfo = nfo.unwrap_or_default();
        if !is_named && !is_name_of(artist, &nfo.name) {
            continue;
        }

        if found.biography.is_empty() {
            found.biography = nfo.biography;
        }
        if found.picture.is_none() {
            let mut pictures = names.iter().filter(|name| is_picture(name));
            found.picture = pictures.find_map(|name| picture(root, &folder.join(name)));
        }
        if found.picture.is_some() && !found.biography.is_empty() {
            break;
        }
    }

    found
}

/// The folders to search, keyed with their depth so that an artist's folder comes before those of
/// albums. The value says whether the folder is named after the artist or one of their albums.
fn candidates<'a>(
    top: &Path,
    artist: &Credit,
    songs: &'a [ItemDetails],
) -> BTreeMap<(usize, &'a Path), bool> {
    let top_name = top.file_name().unwrap_or_default().to_string_lossy();
    let mut all = BTreeMap::new();
    for song in songs {
        let Some(file) = &song.file else { continue };
        let is_sole_artist = song.album_artists.len() <= 1 && !song.compilation;
        for folder in stamp::path(&file.path).ancestors().skip(1).take(LEVELS_MAX) {
            let is_named = match folder.file_name().map(|name| name.to_string_lossy()) {
                Some(name) => {
                    is_name_of(artist, &name) || is_sole_artist && resembles(&name, &song.album)
                }
                None if plain_name(&top_name) == plain_name(&artist.name) => true,
                // Listing the top of a collection takes long.
                None => continue,
            };
            *all.entry((folder.components().count(), folder)).or_insert(false) |= is_named;
        }
    }

    all
}

fn is_name_of(artist: &Credit, name: &str) -> bool {
    resembles(name, &artist.name) || resembles(name, &artist.sort_name)
}

/// Whether one name has all words of the other, as "Bowie, David (1947)" and "David Bowie", or they
/// differ only in punctuation.
fn resembles(one: &str, other: &str) -> bool {
    let names = [one, other].map(plain_name);
    let [one, other] = names.each_ref().map(|name| BTreeSet::from_iter(name.split_whitespace()));
    let is_alike = one.is_subset(&other)
        || other.is_subset(&one)
        || names[0].replace(' ', "") == names[1].replace(' ', "");
    is_alike && !one.is_empty() && !other.is_empty()
}

fn read_nfo(root: &Root, path: &Path) -> io::Result<Nfo> {
    let (file, stat) = root.open(path)?;
    if stat.len > NFO_BYTES_MAX {
        return Err(io::Error::other(format!("it is larger than {} MiB", NFO_BYTES_MAX >> 20)));
    }

    let mut bytes = vec![0; stat.len as usize];
    file.read_exact_at(&mut bytes, 0)?;
    Ok(Nfo::parse(&jam_files::decode_text(&bytes)))
}

fn picture(root: &Root, path: &Path) -> Option<ItemFile> {
    let (_, stat) = root.open(path).ok()?;
    (1..=PICTURE_BYTES_MAX).contains(&stat.len).then(|| ItemFile {
        cover_path: path.as_os_str().as_encoded_bytes().to_vec(),
        stamp: stamp::with_path(path, &stat),
        ..ItemFile::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_an_artists_only_if_it_has_their_name() {
        for (folder, artist, is_theirs) in [
            ("Beatles, The", "The Beatles", true),
            ("Bowie, David (1947)", "David Bowie", true),
            ("ACDC", "AC/DC", true),
            ("AC_DC", "AC/DC", true),
            ("Simon and Garfunkel", "Simon & Garfunkel", true),
            ("Bob Dylan", "Bob Marley", false),
            ("The Band", "The Beatles", false),
            ("Jazz", "", false),
        ] {
            assert_eq!(resembles(folder, artist), is_theirs, "{folder}");
        }
    }

    #[test]
    fn the_artists_folder_comes_before_those_of_albums() {
        let artist = Credit { name: "Kit".into(), ..Credit::default() };
        let file = Some(ItemFile {
            path: "Folk/Kit/1999 - Dawn/CD 1/a.mp3".into(),
            ..ItemFile::default()
        });
        let single = Some(ItemFile { path: "b.mp3".into(), ..ItemFile::default() });
        let songs = [file, single].map(|file| ItemDetails {
            album: "Dawn".into(),
            file,
            ..ItemDetails::default()
        });
        let named = |top: &str| {
            let all = candidates(Path::new(top), &artist, &songs).into_iter();
            Vec::from_iter(
                all.filter(|(_, is_named)| *is_named).filter_map(|((_, path), _)| path.to_str()),
            )
        };
        assert_eq!(named("/Music"), ["Folk/Kit", "Folk/Kit/1999 - Dawn"]);
        assert_eq!(named("/Music/Kit"), ["", "Folk/Kit", "Folk/Kit/1999 - Dawn"]);
    }
}
