//! What the path of a song says about it, for files that lack tags.
//!
//! The usual layouts are `Artist/Album/01 Title`, `Artist - Album/01 Title` and `Artist - Title`.

mod releases;

use std::path::{Component, Path};

use unicode_normalization::UnicodeNormalization;

use self::releases::{Scene, owner, vinyl_position};
use crate::names::{self, caseless, words, words_of};

/// Folders that hold anything. Those named after a file format do too.
const CONTAINERS: [&str; 9] = [
    "audiobooks",
    "desktop",
    "documents",
    "download",
    "downloads",
    "media",
    "music",
    "my music",
    "tmp",
];
/// Folders that stand where an artist would.
const NO_ARTIST: [&str; 5] = ["compilations", "soundtracks", "va", "various", "various artists"];
/// As in `Artist/Discography/Albums/Album/CD1`.
const FOLDERS_MAX: usize = 5;
const ROMAN: [&str; 10] = ["i", "ii", "iii", "iv", "v", "vi", "vii", "viii", "ix", "x"];
/// A higher number that only a space sets off orders the song, but stays in its title, as in
/// `99 Luftballons`.
const BARE_NUMBER_MAX: u32 = 40;
const SEPARATORS: [char; 7] = [' ', '-', '.', '_', ',', ':', '–'];
const DASH: &str = " - ";

/// The tags that a path implies. Empty text and 0 mean that it does not say.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Implied {
    /// Never empty.
    pub title: String,
    /// Of the song.
    pub artist: String,
    /// The artist under whom its album is filed.
    pub album_artist: String,
    /// Without year, format and disc.
    pub album: String,
    /// From the album's folder.
    pub year: String,
    /// From the name of the file or of its folder.
    pub disc: u32,
    /// On that disc.
    pub number: u32,
}

impl Implied {
    /// `path` starts within a collection, so that its folders are named after music.
    pub fn by(path: &Path) -> Self {
        let mut folders = folders_of(path);
        let scene = folders.iter().take(2).enumerate().find_map(|(at, name)| {
            let Scene { artist, album, year, group } = Scene::parse(name)?;
            Some((at, format!("{artist} - {album} ({year})"), group.to_owned()))
        });
        if let Some((at, usual, _)) = &scene {
            folders.truncate(*at);
            folders.push(usual.clone());
        }
        let mut implied = Self::by_folders(folders);
        let name = names::display(path.file_name().unwrap_or_default());
        implied.read_name(&tidy(jam_media::title_from_file_name(&name)));
        if implied.number > 0 && !name.contains(' ') {
            implied.read_hyphens(scene.as_ref().map(|it| it.2.as_str()));
        }
        implied
    }

    fn by_folders(mut folders: Vec<String>) -> Self {
        let is_below_album = |all: &[String]| all.len() >= 3 && !owner(&all[1]).is_empty();
        let mut disc = 0;
        if let Some(own) = folders.first().cloned() {
            let (rest, number) = split_disc(&own).unwrap_or_else(|| match split_number(&own) {
                // Below an artist and an album, a numbered folder is a part of that album.
                Some((stem, number @ ..10)) if is_below_album(&folders) || same(stem, "part") => {
                    if starts_with(stem, folders.get(1).unwrap_or(&own)) {
                        (&*own, 0)
                    } else {
                        ("", number)
                    }
                }
                _ => (&*own, 0),
            });
            (folders[0], disc) = (rest.to_owned(), number);
            if disc > 0 && (rest.is_empty() || folders.get(1).is_some_and(|it| same(it, rest))) {
                folders.remove(0);
            }
        }
        let (album, year) = split_year(folders.first().map_or("", String::as_str));
        let above =
            folders.iter().skip(1).map(|it| owner(it)).find(|it| !it.is_empty()).unwrap_or("");
        let (artist, album) = match album.split_once(DASH) {
            Some((artist, album)) if above.is_empty() || starts_with(artist, above) => {
                (artist, album)
            }
            _ => (above, album.as_str()),
        };
        let is_artist = !NO_ARTIST.iter().any(|name| artist.eq_ignore_ascii_case(name));
        let album_artist = if is_artist { artist } else { "" }.to_owned();
        Self { album_artist, album: album.to_owned(), year, disc, ..Self::default() }
    }

    fn read_name(&mut self, name: &str) {
        let mut parts: Vec<&str> = name.split(DASH).filter(|it| !it.trim().is_empty()).collect();
        let mut artist = "";
        let numbered =
            (0..parts.len().min(3)).find_map(|at| Some((at, self.position(&parts, at)?)));
        if let Some((at, (disc, number, rest))) = numbered {
            (self.disc, self.number) = (if disc > 0 { disc } else { self.disc }, number);
            if at > 0 && !same(parts[0], &self.album) && split_disc(parts[0]).is_none() {
                artist = parts[0];
            }
            if at == 2 && self.album.is_empty() {
                self.album = parts[1].to_owned();
            }
            parts[at] = rest;
            parts.drain(..at + usize::from(rest.is_empty()));
        } else if let Some(rest) = caseless(name).strip_prefix("track") {
            self.number = digits(rest.trim_start_matches(SEPARATORS)).0.parse().unwrap_or(0);
        }
        if self.disc == 0 {
            self.disc = disc_within(name);
        }
        // On an artist's album, `01 Song - Live` has no other artist.
        let is_open = self.album_artist.is_empty() || self.number == 0;
        if artist.is_empty()
            && parts.len() > 1
            && (is_open || starts_with(parts[0], &self.album_artist))
        {
            artist = parts.remove(0);
            if self.number == 0 && !starts_with(artist, &self.album_artist) {
                (self.album, self.album_artist, self.year) = Default::default();
            }
        }
        self.artist =
            if artist.is_empty() { self.album_artist.as_str() } else { artist }.trim().to_owned();
        self.title = if parts.is_empty() { name.to_owned() } else { parts.join(DASH) };
    }

    /// Reduces a title of the form `artist-title-group`. `group` is that of a scene release.
    fn read_hyphens(&mut self, group: Option<&str>) {
        let signed =
            self.title.rsplit_once('-').filter(|it| group.is_some_and(|own| same(own, it.1)));
        let mut title = signed.map_or(self.title.as_str(), |it| it.0);
        let is_open = self.artist.is_empty() && group.is_some();
        let mut splits = title.match_indices('-').map(|(at, _)| title.split_at(at));
        if let Some((artist, rest)) = splits.find(|it| is_open || same(it.0, &self.artist)) {
            title = rest.trim_start_matches(['-', ' ']);
            if is_open {
                self.artist = artist.trim().to_owned();
            }
        }
        if !title.is_empty() {
            self.title = title.to_owned();
        }
    }

    /// The disc and the number that one of the parts of a name starts with, and its rest.
    fn position<'a>(&self, parts: &[&'a str], at: usize) -> Option<(u32, u32, &'a str)> {
        let (part, is_last) = (parts[at], at + 1 == parts.len());
        // Each side counts as a disc, as it does in tags. Outside an artist's album, `A1` may be
        // anything.
        if let Some(found) = vinyl_position(part)
            && self.disc == 0
            && !self.album_artist.is_empty()
            && !starts_with(part, &self.album_artist)
            && (!is_last || at == 0 && !found.2.is_empty())
        {
            return Some(found);
        }
        let (text, rest) = digits(part.trim_start_matches(['(', '[']));
        let number = text.parse().ok().filter(|_| text.len() <= 3)?;
        let ends = |rest: &str| {
            rest.chars().next().is_none_or(|c| SEPARATORS.contains(&c) || ")]".contains(c))
        };
        let title = |rest: &'a str| {
            let rest = rest.strip_prefix(['.', ')', ']']).unwrap_or(rest);
            rest.trim_start_matches([' ', '-', '_'])
        };
        let continues = |rest: &'a str| {
            rest.strip_prefix(['-', '.', ',', ':']).map(digits).filter(|it| !it.0.is_empty())
        };
        if let Some((track, after)) = continues(rest) {
            let is_pair =
                text.len() <= 2 && track.len() == 2 && ends(after) && continues(after).is_none();
            let is_title = is_last && after.is_empty() && !rest.starts_with('-');
            if is_pair && !is_title {
                return Some((number, track.parse().ok()?, title(after)));
            } else if !text.starts_with('0') {
                return None;
            }
        }
        let in_album = !self.album.is_empty();
        let is_number = match rest.chars().next() {
            _ if !ends(rest) || !is_last && same(part, &self.album_artist) => false,
            _ if text.starts_with('0') => true,
            None if is_last => in_album && at == 0,
            None => in_album || text.len() < 3,
            Some(' ') => {
                let is_usual = (1..=BARE_NUMBER_MAX).contains(&(number % 100));
                if in_album && !is_usual && at == 0 && is_last {
                    return Some((0, number, part));
                }
                in_album && is_usual && (at == 0 && is_last || text.len() > 1)
            }
            Some(_) => true,
        };
        is_number.then(|| (0, number, title(rest)))
    }
}

/// `The Wall` and 2 for `The Wall (Disc 2)`. The name is empty for `CD2`.
pub fn split_disc(name: &str) -> Option<(&str, u32)> {
    // Within a name, `LP 2` is more often a sequel.
    let starts = name.match_indices(|c: char| !c.is_alphanumeric()).map(|(at, it)| at + it.len());
    let starts = starts.filter(|at| name[*at..].starts_with(['c', 'C', 'd', 'D', 'д', 'Д']));
    [0].into_iter().chain(starts).find_map(|at| {
        let disc = names::disc_number(name[at..].as_ref())?;
        Some((name[..at].trim_end_matches([' ', '-', '_', ',', ':', '(', '[']), disc))
    })
}

/// `Part` and 2 for `Part 2`, `Part II`, `Part Two`, `Part 2 of 3` and `Part 2 - Dusk`.
pub fn split_number(name: &str) -> Option<(&str, u32)> {
    let total = name.rsplit_once(" of ").filter(|(_, total)| !digits(total).0.is_empty());
    let name = total.map_or(name, |it| it.0);
    [name, name.split(DASH).next()?].into_iter().find_map(|name| {
        let name = name.trim_end_matches([')', ']']);
        let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
        let (stem, number) =
            name[stem.len()..].parse().ok().map(|it| (stem, it)).or_else(|| {
                let (stem, word) = name.rsplit_once(' ')?;
                let mut known = (1..).zip(ROMAN).chain((1..).zip(names::SPELLED_DISCS));
                Some((stem, known.find(|it| it.1.eq_ignore_ascii_case(word))?.0))
            })?;
        (1..100).contains(&number).then(|| (stem.trim_end_matches(SEPARATORS), number))
    })
}

/// Whether a folder's name says nothing about the songs in it.
pub fn is_container(name: &str) -> bool {
    name.is_empty()
        || CONTAINERS.iter().any(|known| name.eq_ignore_ascii_case(known))
        || names::is_audio_extension(name.as_ref())
}

/// Whether a folder's name has these words in a row.
pub fn is_named_after(folder: &Path, title: &str) -> bool {
    let (name, title) = (words_of(folder.file_name().unwrap_or_default()), words(title));
    !title.is_empty() && name.windows(title.len()).any(|run| run == title)
}

/// Whether a folder lies within that of its album, whatever it is called. The folder of an artist
/// is not that of their self-titled album.
pub fn is_within_album(folder: &Path, album: &str, artist: &str) -> bool {
    let Some(parent) = folder.parent().filter(|it| is_named_after(it, album)) else { return false };
    !is_named_after(Path::new(artist), album)
        || parent.parent().is_some_and(|it| is_named_after(it, artist))
}

/// The names of the folders that may say something about a song, its own first.
fn folders_of(song: &Path) -> Vec<String> {
    let folders = song.components().rev().skip(1).map_while(|part| match part {
        Component::Normal(name) if !names::is_litter(name) => Some(tidy(names::display(name))),
        _ => None,
    });
    let folders = folders.filter(|name| !names::is_audio_extension(name.as_ref()));
    folders.take_while(|name| !is_container(name)).take(FOLDERS_MAX).collect()
}

fn is_year(text: &str) -> bool {
    text.len() == 4 && text.parse().is_ok_and(|it: u32| (1900..2100).contains(&it))
}

fn same(one: &str, other: &str) -> bool {
    caseless(one) == caseless(other)
}

fn starts_with(text: &str, name: &str) -> bool {
    let name = words(name);
    !name.is_empty() && words(text).starts_with(&name)
}

fn digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// The disc of `live CD2` or `show-d2t05`; 0: none.
fn disc_within(name: &str) -> u32 {
    let compact = name.split(['d', 'D']).skip(1).map(digits).find_map(|(disc, rest)| {
        digits(rest.strip_prefix(['t', 'T'])?).0.parse::<u8>().ok().and(disc.parse::<u8>().ok())
    });
    split_disc(name).map(|it| it.1).or(compact.map(u32::from)).unwrap_or(0)
}

fn tidy(name: String) -> String {
    let name = if name.is_ascii() {
        name
    } else {
        name.nfc().collect::<String>().replace(" – ", DASH).replace(" — ", DASH)
    };
    let has_words = name.contains(char::is_alphanumeric);
    if has_words && !name.contains(' ') { name.replace('_', " ").trim().to_owned() } else { name }
}

/// An album folder's name without its year and its format, and that year.
fn split_year(name: &str) -> (String, String) {
    let (mut rest, mut year) = (name, "");
    while let Some((before, note)) =
        rest.strip_suffix([')', ']']).and_then(|it| it.rsplit_once(['(', '[']))
        && !before.trim().is_empty()
        && (is_year(note) || words(note).iter().any(|it| names::is_audio_extension(it.as_ref())))
    {
        (rest, year) = (before.trim_end(), if is_year(note) { note } else { year });
    }
    let mut parts: Vec<_> = rest.split(DASH).collect();
    for at in 0..parts.len() {
        let (first, after) = parts[at].split_once(' ').unwrap_or((parts[at], ""));
        let first = first.trim_matches(['(', ')', '[', ']', '.']);
        if year.is_empty() && is_year(first) && (!after.is_empty() || at + 1 < parts.len()) {
            (parts[at], year) = (after, first);
        }
    }
    parts.retain(|part| !part.is_empty());
    (parts.join(DASH), year.to_owned())
}

#[cfg(test)]
mod tests;
