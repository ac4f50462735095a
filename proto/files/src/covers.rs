//! Which picture near a song is its cover. The web page has the same rules, and the tests of both
//! read `beside-cases.txt`.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use crate::layout::{is_container, split_disc};
use crate::names::{self, OTHER_SIDES, cover_rank_in, own_words, stem_key, words_of};

/// Other subjects, and what cameras call their files.
const OTHER_SUBJECTS: [&str; 8] =
    ["artist", "booklet", "cd", "disc", "dsc", "img", "pxl", "screenshot"];
/// Bounds the folders that are listed for one cover.
const SUBFOLDERS_MAX: usize = 4;

/// The names of the files and of the folders in a folder, without litter and in natural order.
pub type Listing = (Vec<OsString>, Vec<OsString>);

/// The pictures that may be the cover of a folder's songs, the best first.
///
/// They are in the folder, or in a subfolder without songs. The folder of a disc also looks in its
/// album's, and then in the other discs.
pub fn of_folder(
    folder: &Path,
    is_disc: bool,
    list: &mut impl FnMut(&Path) -> Listing,
) -> Vec<PathBuf> {
    let mut found = at_or_below(folder, &list(folder), list);
    if let Some(album) = folder.parent().filter(|_| is_disc && found.is_empty()) {
        let listing = list(album);
        found = at_or_below(album, &listing, list);
        let is_numbered = |name: &OsStr| split_disc(&name.to_string_lossy()).is_some();
        let has_number = folder.file_name().is_some_and(is_numbered);
        for disc in
            listing.1.iter().filter(|it| is_numbered(it) || !has_number).take(SUBFOLDERS_MAX)
        {
            if found.is_empty() {
                found = among(&album.join(disc), &list(&album.join(disc)).0);
            }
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

fn at_or_below(
    folder: &Path,
    (files, folders): &Listing,
    list: &mut impl FnMut(&Path) -> Listing,
) -> Vec<PathBuf> {
    let mut found = named(folder, folder, files);
    let others = folders.iter().filter(|it| names::disc_number(it).is_none() && is_album(folder));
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

/// The pictures that are called a cover.
fn named(album: &Path, folder: &Path, files: &[OsString]) -> Vec<PathBuf> {
    let mut ranked: Vec<_> =
        files.iter().filter_map(|it| Some((cover_rank_in(it, album)?, it))).collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, name)| folder.join(name)).collect()
}

/// The picture that is named after an album's folder, or its only one.
fn unnamed(folder: &Path, files: &[OsString]) -> Option<PathBuf> {
    let is_other = |word: &String| OTHER_SIDES.iter().chain(&OTHER_SUBJECTS).any(|it| it == word);
    let pictures = files.iter().filter(|it| names::is_picture(it) && is_album(folder));
    let pictures: Vec<_> =
        pictures.filter(|it| !own_words(it, folder).iter().any(is_other)).collect();
    let album = words_of(folder.file_name()?);
    let is_titled = |name: &OsStr| {
        let words = words_of(stem_key(name).as_ref());
        words.ends_with(&album) || words.iter().all(|word| album.contains(word))
    };
    let is_of_song = |name: &OsStr| {
        files.iter().any(|it| !names::is_companion(it) && stem_key(it) == stem_key(name))
    };
    let only = || pictures.first().filter(|it| pictures.len() == 1 && !is_of_song(it));
    pictures.iter().find(|it| is_titled(it)).or_else(only).map(|name| folder.join(name))
}

fn is_album(folder: &Path) -> bool {
    folder
        .file_name()
        .is_some_and(|it| !is_container(&it.to_string_lossy()) && !names::is_litter(it))
}
