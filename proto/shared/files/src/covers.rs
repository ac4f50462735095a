//! Which picture near a song is its cover. The web page has the same rules, and the tests of both
//! read `beside-cases.txt`.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use crate::layout::{is_container, split_disc};
use crate::names::{self, OTHER_SIDES, cover_rank_in, own_words, stem_key, words_of};

/// Words that mark a picture of something else, and the prefixes of cameras' file names.
const OTHER_SUBJECTS: [&str; 8] =
    ["artist", "booklet", "cd", "disc", "dsc", "img", "pxl", "screenshot"];
/// Bounds the folders that are listed for one cover.
const SUBFOLDERS_MAX: usize = 4;

/// The names of the files and of the subfolders in a folder, in natural order and without those
/// that [`names::is_litter`] matches.
pub type Listing = (Vec<OsString>, Vec<OsString>);

/// The pictures that may be the cover of a folder's songs, the best first.
///
/// They are in the folder, or in a subfolder without songs. For the folder of a disc, the search
/// continues in the album's folder, and then in the other discs.
pub fn of_folder(
    folder: &Path,
    is_disc: bool,
    list: &mut impl FnMut(&Path) -> Listing,
) -> Vec<PathBuf> {
    let found = at_or_below(folder, &list(folder), list);
    if !is_disc || !found.is_empty() {
        return found;
    }

    let Some(album) = folder.parent() else { return found };
    let listing = list(album);
    let mut found = at_or_below(album, &listing, list);

    let is_numbered = |name: &OsStr| split_disc(&name.to_string_lossy()).is_some();
    let has_number = folder.file_name().is_some_and(is_numbered);
    let (_, subfolders) = &listing;
    let discs = subfolders.iter().filter(|name| is_numbered(name) || !has_number);
    for name in discs.take(SUBFOLDERS_MAX) {
        if found.is_empty() {
            let disc = album.join(name);
            let (files, _) = list(&disc);
            found = among(&disc, &files);
        }
    }
    found
}

/// As [`of_folder`], among the files of that folder alone.
pub fn among(folder: &Path, files: &[OsString]) -> Vec<PathBuf> {
    let mut found = named(folder, folder, files);
    if found.is_empty() {
        found.extend(unnamed(folder, files));
    }
    found
}

/// Looks for a picture that is named as a cover in the folder, then in its subfolders without
/// songs, and at last for a picture of another name in the folder.
fn at_or_below(
    folder: &Path,
    listing: &Listing,
    list: &mut impl FnMut(&Path) -> Listing,
) -> Vec<PathBuf> {
    let (files, folders) = listing;
    let mut found = named(folder, folder, files);

    let others =
        folders.iter().filter(|name| names::disc_number(name).is_none() && is_album(folder));
    for below in others.take(SUBFOLDERS_MAX).map(|name| folder.join(name)) {
        if found.is_empty() {
            let (files, folders) = list(&below);
            if folders.is_empty() && files.iter().all(|name| names::is_companion(name)) {
                found = named(folder, &below, &files);
            }
        }
    }

    if found.is_empty() {
        found.extend(unnamed(folder, files));
    }
    found
}

/// The pictures in `folder` whose names mark them as a cover, the best first.
fn named(album: &Path, folder: &Path, files: &[OsString]) -> Vec<PathBuf> {
    let mut ranked: Vec<_> =
        files.iter().filter_map(|name| Some((cover_rank_in(name, album)?, name))).collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, name)| folder.join(name)).collect()
}

/// The picture that is named after an album's folder, or its only one.
fn unnamed(folder: &Path, files: &[OsString]) -> Option<PathBuf> {
    if !is_album(folder) {
        return None;
    }

    let is_other =
        |word: &String| OTHER_SIDES.iter().chain(&OTHER_SUBJECTS).any(|other| other == word);
    let pictures: Vec<_> = files
        .iter()
        .filter(|name| names::is_picture(name))
        .filter(|name| !own_words(name, folder).iter().any(is_other))
        .collect();

    let album = words_of(folder.file_name()?);
    let is_titled = |name: &OsStr| {
        let words = words_of(stem_key(name).as_ref());
        words.ends_with(&album) || words.iter().all(|word| album.contains(word))
    };
    if let Some(name) = pictures.iter().find(|name| is_titled(name)) {
        return Some(folder.join(name));
    }

    // A picture that has the name of a song belongs to that song alone.
    let [only] = pictures[..] else { return None };
    let belongs_to_song =
        files.iter().any(|file| !names::is_companion(file) && stem_key(file) == stem_key(only));
    (!belongs_to_song).then(|| folder.join(only))
}

/// Whether a folder's name can be that of an album.
fn is_album(folder: &Path) -> bool {
    folder
        .file_name()
        .is_some_and(|name| !is_container(&name.to_string_lossy()) && !names::is_litter(name))
}
