//! What the path of a song says about it, for files that lack tags.
//!
//! The usual layouts are `Artist/Album/01 Title`, `Artist - Album/01 Title` and `Artist - Title`.

mod releases;

use std::path::Path;

use unicode_normalization::UnicodeNormalization;

use self::releases::{Scene, owner, vinyl_position};
use crate::names::{self, caseless, words, words_of};

/// Folders that may hold any music. So may those that are named after a file format.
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
/// Folders that take the place of an artist's folder, but name no artist.
const NO_ARTIST: [&str; 5] = ["compilations", "soundtracks", "va", "various", "various artists"];
/// How many folders above a song are read, as in `Artist/Discography/Albums/Album/CD1`.
const FOLDERS_MAX: usize = 5;
const ROMAN: [&str; 10] = ["i", "ii", "iii", "iv", "v", "vi", "vii", "viii", "ix", "x"];
/// A higher number that is followed only by a space counts as the track number, but also stays in
/// the title, as in `99 Luftballons`.
const BARE_NUMBER_MAX: u32 = 40;
/// A number with more digits, such as a year, is no track number.
const NUMBER_DIGITS_MAX: usize = 3;
/// A folder with a higher number is not taken for a part of an album.
const PART_NUMBER_MAX: u32 = 9;
const SEPARATORS: [char; 7] = [' ', '-', '.', '_', ',', ':', '–'];
const DASH: &str = " - ";

/// The tags that a path implies. Empty text and 0 mean that it does not say.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Implied {
    /// Never empty.
    pub title: String,
    /// The song's artist.
    pub artist: String,
    /// The artist under whom its album is filed.
    pub album_artist: String,
    /// The album's name, without year, format and disc.
    pub album: String,
    /// The year in the name of the album's folder.
    pub year: String,
    /// The disc number in the name of the file or of its folder.
    pub disc: u32,
    /// The track number on that disc.
    pub number: u32,
}

/// The track position at the start of a part of a file name.
struct Position<'a> {
    /// 0 if the part names no disc.
    disc: u32,
    number: u32,
    /// What remains of the part for the title.
    rest: &'a str,
}

impl Implied {
    /// Derives tags from a path. `path` must start within a collection, so that its folders are
    /// named after music.
    pub fn by(path: &Path) -> Self {
        let mut folders = folders_of(path);

        // The song's folder, or the one above it, may be a scene release. That gets a name in the
        // usual layout, and the folders above it are ignored.
        let mut group = None;
        let release = folders
            .iter()
            .take(2)
            .enumerate()
            .find_map(|(at, name)| Some((at, Scene::parse(name)?)));
        if let Some((at, scene)) = release {
            let usual_name = format!("{} - {} ({})", scene.artist, scene.album, scene.year);
            group = Some(scene.group.to_owned());
            folders.truncate(at);
            folders.push(usual_name);
        }

        let mut implied = Self::by_folders(folders);
        let name = names::display_last(path);
        implied.read_name(&tidy(jam_media::title_from_file_name(&name)));
        if implied.number > 0 && !name.contains(' ') {
            implied.read_hyphens(group.as_deref());
        }
        implied
    }

    /// Derives the album's tags from the names of a song's folders, the innermost first.
    fn by_folders(mut folders: Vec<String>) -> Self {
        let disc = take_disc(&mut folders);
        let (album, year) = split_year(folders.first().map_or("", String::as_str));

        let mut owners = folders.iter().skip(1).map(|folder| owner(folder));
        let artist_above = owners.find(|name| !name.is_empty()).unwrap_or("");
        let (artist, album) = match album.split_once(DASH) {
            Some((artist, album))
                if artist_above.is_empty() || starts_with(artist, artist_above) =>
            {
                (artist, album)
            }
            _ => (artist_above, album.as_str()),
        };

        let is_artist = !NO_ARTIST.iter().any(|name| artist.eq_ignore_ascii_case(name));
        let album_artist = if is_artist { artist } else { "" }.to_owned();
        Self { album_artist, album: album.to_owned(), year, disc, ..Self::default() }
    }

    /// Adds what the file's name says. It has up to four parts, as in
    /// `Artist - Album - 03 - Title`.
    fn read_name(&mut self, name: &str) {
        let mut parts: Vec<&str> =
            name.split(DASH).filter(|part| !part.trim().is_empty()).collect();
        let mut artist = "";

        let numbered =
            (0..parts.len().min(3)).find_map(|at| Some((at, self.position(&parts, at)?)));
        if let Some((at, position)) = numbered {
            if position.disc > 0 {
                self.disc = position.disc;
            }
            self.number = position.number;

            // The parts before the number name the artist and the album.
            if at > 0 && !same(parts[0], &self.album) && split_disc(parts[0]).is_none() {
                artist = parts[0];
            }
            if at == 2 && self.album.is_empty() {
                self.album = parts[1].to_owned();
            }

            parts[at] = position.rest;
            let title_start = if position.rest.is_empty() { at + 1 } else { at };
            parts.drain(..title_start);
        } else if let Some(rest) = caseless(name).strip_prefix("track") {
            let (number, _) = digits(rest.trim_start_matches(SEPARATORS));
            self.number = number.parse().unwrap_or(0);
        }
        if self.disc == 0 {
            self.disc = disc_within(name);
        }

        // On an artist's album, `01 Song - Live` has no other artist.
        let may_name_any_artist = self.album_artist.is_empty() || self.number == 0;
        if artist.is_empty()
            && parts.len() > 1
            && (may_name_any_artist || starts_with(parts[0], &self.album_artist))
        {
            artist = parts.remove(0);
            // With an unnumbered song by another artist, the folder is not taken for an album.
            if self.number == 0 && !starts_with(artist, &self.album_artist) {
                self.album.clear();
                self.album_artist.clear();
                self.year.clear();
            }
        }

        let artist = if artist.is_empty() { self.album_artist.as_str() } else { artist };
        self.artist = artist.trim().to_owned();
        self.title = if parts.is_empty() { name.to_owned() } else { parts.join(DASH) };
    }

    /// Removes the artist and the group from a title of the form `artist-title-group`. `group` is
    /// that of a scene release.
    fn read_hyphens(&mut self, group: Option<&str>) {
        let mut title = self.title.as_str();
        if let Some(group) = group
            && let Some((before, suffix)) = title.rsplit_once('-')
            && same(group, suffix)
        {
            title = before;
        }

        let takes_any_artist = self.artist.is_empty() && group.is_some();
        let mut splits = title.match_indices('-').map(|(at, _)| title.split_at(at));
        let split = splits.find(|(artist, _)| takes_any_artist || same(artist, &self.artist));
        if let Some((artist, rest)) = split {
            title = rest.trim_start_matches(['-', ' ']);
            if takes_any_artist {
                self.artist = artist.trim().to_owned();
            }
        }

        if !title.is_empty() {
            self.title = title.to_owned();
        }
    }

    /// The track position that `parts[at]` starts with, if any.
    fn position<'a>(&self, parts: &[&'a str], at: usize) -> Option<Position<'a>> {
        let part = parts[at];
        let is_last = at + 1 == parts.len();
        let is_only = at == 0 && is_last;

        // Each side of a record counts as a disc, as it does in tags. Outside an artist's album,
        // `A1` may be anything.
        if let Some(position) = vinyl_position(part)
            && self.disc == 0
            && !self.album_artist.is_empty()
            && !starts_with(part, &self.album_artist)
            && (!is_last || is_only && !position.rest.is_empty())
        {
            return Some(position);
        }

        let (text, rest) = digits(part.trim_start_matches(['(', '[']));
        if text.len() > NUMBER_DIGITS_MAX {
            return None;
        }
        let number: u32 = text.parse().ok()?;

        // Two numbers may be a disc and a track, as in `2-03`, or begin a name, as in
        // `10,000 Owls`.
        if let Some((track, after)) = next_number(rest) {
            let is_pair = text.len() <= 2
                && track.len() == 2
                && ends_number(after)
                && next_number(after).is_none();
            let is_title = is_last && after.is_empty() && !rest.starts_with('-');
            if is_pair && !is_title {
                let track = track.parse().ok()?;
                return Some(Position {
                    disc: number,
                    number: track,
                    rest: title_after_number(after),
                });
            } else if !text.starts_with('0') {
                return None;
            }
        }

        // A single number may belong to a name too. That is less likely with a leading zero, with
        // punctuation after it, or in an album's folder.
        let in_album = !self.album.is_empty();
        let is_track_number = match rest.chars().next() {
            _ if !ends_number(rest) || !is_last && same(part, &self.album_artist) => false,
            _ if text.starts_with('0') => true,
            None if is_last => in_album && at == 0,
            None => in_album || text.len() < NUMBER_DIGITS_MAX,
            Some(' ') => {
                let is_usual = (1..=BARE_NUMBER_MAX).contains(&(number % 100));
                if in_album && !is_usual && is_only {
                    return Some(Position { disc: 0, number, rest: part });
                }
                in_album && is_usual && (is_only || text.len() > 1)
            }
            Some(_) => true,
        };
        is_track_number.then(|| Position { disc: 0, number, rest: title_after_number(rest) })
    }
}

/// Removes the disc number from the name of the innermost folder and returns it, or 0 if there is
/// none. The whole folder is removed if its name adds nothing to that of its parent.
fn take_disc(folders: &mut Vec<String>) -> u32 {
    let Some(own) = folders.first().cloned() else { return 0 };
    let split = split_disc(&own).or_else(|| Some(("", part_number(&own, folders)?)));
    let Some((rest, disc)) = split else { return 0 };

    if rest.is_empty() || folders.get(1).is_some_and(|parent| same(parent, rest)) {
        folders.remove(0);
    } else {
        folders[0] = rest.to_owned();
    }
    disc
}

/// The number of the innermost folder, `own`, if that is a part of an album, such as `Part 2`.
fn part_number(own: &str, folders: &[String]) -> Option<u32> {
    let (stem, number) = split_number(own)?;

    // Below an artist and an album, any numbered folder is a part of that album.
    let is_below_album = folders.len() >= 3 && !owner(&folders[1]).is_empty();
    let is_part = number <= PART_NUMBER_MAX && (is_below_album || same(stem, "part"));
    let repeats_parent = starts_with(stem, folders.get(1).map_or(own, String::as_str));
    (is_part && !repeats_parent).then_some(number)
}

/// Whether the text after some digits sets them off as a number of their own.
fn ends_number(rest: &str) -> bool {
    rest.chars().next().is_none_or(|c| SEPARATORS.contains(&c) || ")]".contains(c))
}

/// Removes the punctuation between a track number and the title.
fn title_after_number(rest: &str) -> &str {
    let rest = rest.strip_prefix(['.', ')', ']']).unwrap_or(rest);
    rest.trim_start_matches([' ', '-', '_'])
}

/// `03` and ` Title` for `-03 Title`.
fn next_number(rest: &str) -> Option<(&str, &str)> {
    let (number, after) = digits(rest.strip_prefix(['-', '.', ',', ':'])?);
    (!number.is_empty()).then_some((number, after))
}

/// `The Wall` and 2 for `The Wall (Disc 2)`. The name is empty for `CD2`.
pub fn split_disc(name: &str) -> Option<(&str, u32)> {
    // Only `CD`, `Disc` and the like count within a name, where `LP 2` is more often a sequel.
    let starts = name
        .match_indices(|c: char| !c.is_alphanumeric())
        .map(|(at, separator)| at + separator.len());
    let starts = starts.filter(|at| name[*at..].starts_with(['c', 'C', 'd', 'D', 'д', 'Д']));

    [0].into_iter().chain(starts).find_map(|at| {
        let disc = names::disc_number(name[at..].as_ref())?;
        Some((name[..at].trim_end_matches([' ', '-', '_', ',', ':', '(', '[']), disc))
    })
}

/// `Part` and 2 for `Part 2`, `Part II`, `Part Two`, `Part 2 of 3` and `Part 2 - Dusk`.
pub fn split_number(name: &str) -> Option<(&str, u32)> {
    let with_total = name
        .rsplit_once(" of ")
        .filter(|(_, total)| total.starts_with(|c: char| c.is_ascii_digit()));
    let name = with_total.map_or(name, |(before, _)| before);
    let without_subtitle = name.split(DASH).next()?;

    [name, without_subtitle].into_iter().find_map(|name| {
        let (stem, number) = split_last_number(name.trim_end_matches([')', ']']))?;
        (1..100).contains(&number).then(|| (stem.trim_end_matches(SEPARATORS), number))
    })
}

/// Splits off the number that a name ends with, in digits, in Roman numerals or as a word.
fn split_last_number(name: &str) -> Option<(&str, u32)> {
    let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
    if let Ok(number) = name[stem.len()..].parse::<u32>() {
        return Some((stem, number));
    }

    let (stem, word) = name.rsplit_once(' ')?;
    let mut numerals = (1..).zip(ROMAN).chain((1..).zip(names::SPELLED_DISCS));
    let (number, _) = numerals.find(|(_, numeral)| numeral.eq_ignore_ascii_case(word))?;
    Some((stem, number))
}

/// Whether a folder's name says nothing about the songs in it.
pub fn is_container(name: &str) -> bool {
    name.is_empty()
        || CONTAINERS.iter().any(|known| name.eq_ignore_ascii_case(known))
        || names::is_audio_extension(name.as_ref())
}

/// Whether a folder's name contains the words of `title` in a row.
pub fn is_named_after(folder: &Path, title: &str) -> bool {
    let name = words_of(folder.file_name().unwrap_or_default());
    let title = words(title);
    !title.is_empty() && name.windows(title.len()).any(|run| run == title)
}

/// Whether a folder of any name is a subfolder of its album's folder. An artist's folder does not
/// count as that of their self-titled album.
pub fn is_within_album(folder: &Path, album: &str, artist: &str) -> bool {
    let Some(parent) = folder.parent() else { return false };
    if !is_named_after(parent, album) {
        return false;
    }

    let is_self_titled = is_named_after(Path::new(artist), album);
    !is_self_titled || parent.parent().is_some_and(|above| is_named_after(above, artist))
}

/// The names of the folders that may say something about a song, the innermost first.
fn folders_of(song: &Path) -> Vec<String> {
    let has_name = |folder: &&Path| folder.file_name().is_some_and(|name| !names::is_litter(name));
    let folders = song.ancestors().skip(1).take_while(has_name);
    let folders = folders.map(|folder| tidy(names::display_last(folder)));
    let folders = folders.filter(|name| !names::is_audio_extension(name.as_ref()));
    folders.take_while(|name| !is_container(name)).take(FOLDERS_MAX).collect()
}

fn is_year(text: &str) -> bool {
    text.len() == 4 && text.parse().is_ok_and(|year: u32| (1900..2100).contains(&year))
}

fn same(one: &str, other: &str) -> bool {
    caseless(one) == caseless(other)
}

/// Whether `text` starts with the words of `name`, regardless of case and punctuation.
fn starts_with(text: &str, name: &str) -> bool {
    let name = words(name);
    !name.is_empty() && words(text).starts_with(&name)
}

/// Splits a text after its leading digits.
fn digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// The disc number in `live CD2` or `show-d2t05`, or 0 if there is none.
fn disc_within(name: &str) -> u32 {
    if let Some((_, disc)) = split_disc(name) {
        return disc;
    }

    let compact = name.split(['d', 'D']).skip(1).map(digits).find_map(|(disc, rest)| {
        let (track, _) = digits(rest.strip_prefix(['t', 'T'])?);
        track.parse::<u8>().ok().and(disc.parse::<u8>().ok())
    });
    compact.map_or(0, u32::from)
}

/// Normalises Unicode and dashes, and turns underscores into spaces in a name that has no space.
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
    let mut rest = name;
    let mut year = "";

    // Notes in brackets at the end, as in `Rivers (1994) [FLAC]`.
    while let Some((before, note)) =
        rest.strip_suffix([')', ']']).and_then(|open| open.rsplit_once(['(', '[']))
        && !before.trim().is_empty()
        && (is_year(note)
            || words(note).iter().any(|word| names::is_audio_extension(word.as_ref())))
    {
        rest = before.trim_end();
        if is_year(note) {
            year = note;
        }
    }

    // A year at the start of a part, as in `1994 - Rivers`. If nothing follows, it is the title.
    let mut parts: Vec<_> = rest.split(DASH).collect();
    for at in 0..parts.len() {
        let (first, after) = parts[at].split_once(' ').unwrap_or((parts[at], ""));
        let first = first.trim_matches(['(', ')', '[', ']', '.']);
        if year.is_empty() && is_year(first) && (!after.is_empty() || at + 1 < parts.len()) {
            parts[at] = after;
            year = first;
        }
    }

    parts.retain(|part| !part.is_empty());
    (parts.join(DASH), year.to_owned())
}

#[cfg(test)]
mod tests;
