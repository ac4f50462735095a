//! What a list says of a song, and how well an item agrees with that.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use jam_proto::wire::log::v1::ItemDetails;
use jam_proto::wire::v1::ListedSong;

/// Releases of one recording differ by their silence and fades. An edit differs by more.
const LENGTH_TOLERANCE_MS: u64 = 7_000;
/// For a match that rests on little else. Lists round to seconds.
const SAME_LENGTH_MS: u64 = 2_000;
const ISRC_LENGTH: usize = 12;
/// Bounds the readings of a name with many dashes.
const SPLITS_MAX: usize = 4;
/// The beginnings of additions to a title that leave the recording the same.
const NEUTRAL: &[&str] = &[
    "feat.",
    "feat ",
    "featuring ",
    "ft.",
    "ft ",
    "with ",
    "from ",
    "album version",
    "single version",
    "lp version",
    "original mix",
    "bonus track",
    "explicit",
    "mono",
    "stereo",
];
/// An addition with one of these names another recording, however it begins.
const VERSIONS: [&str; 6] = ["live", "remix", "edit", "acoustic", "instrumental", "demo"];
const FEATURING: [&str; 4] = [" feat. ", " feat ", " featuring ", " ft. "];

/// A listed song, folded for comparison.
pub(super) struct Clues {
    isrc: String,
    /// The file's stem, then its folders from the innermost.
    path: Vec<String>,
    location: String,
    readings: Vec<Reading>,
    album: String,
    length_ms: u64,
}

/// One way to read a song's name.
struct Reading {
    artists: BTreeSet<String>,
    title: String,
    plain_title: String,
}

/// Why an item is taken for a song, the weakest reason first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    Title,
    /// So many components at the end agree.
    PathEnd(usize),
    ArtistAndTitle,
    /// One path is the end of the other.
    Path(usize),
    Isrc,
}

/// How well an item fits. The greater one wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fit {
    evidence: Evidence,
    /// Tells the tracks of a cue sheet apart, which share a file.
    has_title: bool,
    is_playable: bool,
    has_album: bool,
    has_exact_path: bool,
    length_off_secs: Reverse<u64>,
    has_exact_title: bool,
}

impl Fit {
    /// Whether items that fit equally are the same song, so that any of them will do.
    pub fn names_the_song(self) -> bool {
        match self.evidence {
            Evidence::Isrc | Evidence::ArtistAndTitle => true,
            Evidence::Path(components) => components > 1 && self.has_title,
            Evidence::Title | Evidence::PathEnd(_) => false,
        }
    }
}

impl Clues {
    pub fn new(song: &ListedSong) -> Self {
        let location = song.path.replace('\\', "/");
        let path = components(&location);
        let mut readings: Vec<Reading> = match (song.title.as_str(), song.artist.as_str()) {
            ("", _) => {
                let (stem, folders) =
                    (stem(&location), || path.iter().skip(1).take(3).cloned().collect());
                let names = [stem, without_track_number(stem)].into_iter();
                names.flat_map(|name| splits(name).chain([Reading::new(folders(), name)])).collect()
            }
            (name, "") => splits(name).chain([Reading::new(BTreeSet::new(), name)]).collect(),
            (title, artist) => vec![Reading::new(artists(artist), title)],
        };
        readings.retain(|reading| !reading.title.is_empty());
        Self {
            isrc: isrc(&song.isrc),
            path,
            location,
            readings,
            album: plain_title(&song.album),
            length_ms: song.length_ms,
        }
    }

    /// An item that fits has one of these among its [`keys_of`].
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        let titles = self.readings.iter().map(|reading| &reading.plain_title);
        titles
            .chain([&self.isrc])
            .chain(self.path.first())
            .map(String::as_str)
            .filter(|key| !key.is_empty())
    }

    pub fn fit(&self, item: &ItemDetails, is_playable: bool) -> Option<Fit> {
        let off_ms = (self.length_ms != 0 && item.length_ms != 0)
            .then(|| self.length_ms.abs_diff(item.length_ms.into()));
        let (title, exact_title, location) =
            (plain_title(&item.title), key(&item.title), location_of(item));
        let titled: Vec<_> = self.readings.iter().filter(|it| it.plain_title == title).collect();
        let mut credited = artists(&item.artist);
        credited.extend(item.artists.iter().map(|credit| artist_key(&credit.name)));
        let path = components(&location);
        let shared = self.path.iter().zip(&path).take_while(|(listed, own)| listed == own).count();
        let is_whole = shared > 0 && shared == self.path.len().min(path.len());
        let telling = path[..shared].iter().filter(|name| !is_disc_folder(name)).count();

        let evidence = if !self.isrc.is_empty() && self.isrc == isrc(&item.isrc) {
            Evidence::Isrc
        } else if is_whole && (telling > 1 || self.location == location) {
            Evidence::Path(shared)
        } else if off_ms.is_some_and(|off| off > LENGTH_TOLERANCE_MS) && !is_whole {
            return None;
        } else if off_ms.is_none_or(|off| off <= LENGTH_TOLERANCE_MS)
            && titled.iter().any(|it| !it.artists.is_disjoint(&credited))
        {
            Evidence::ArtistAndTitle
        } else if is_whole
            || telling > 1
            || shared > 0 && off_ms.is_some_and(|off| off <= SAME_LENGTH_MS)
        {
            Evidence::PathEnd(shared)
        } else {
            titled.iter().any(|it| it.artists.is_empty()).then_some(Evidence::Title)?
        };
        let album = plain_title(&item.album);
        Some(Fit {
            evidence,
            has_title: !titled.is_empty(),
            is_playable,
            has_album: !album.is_empty()
                && (self.album == album || self.path.get(1) == Some(&album)),
            has_exact_path: is_whole
                && (self.location.ends_with(&location) || location.ends_with(&self.location)),
            length_off_secs: Reverse(off_ms.unwrap_or(0) / 1000),
            has_exact_title: titled.iter().any(|it| it.title == exact_title),
        })
    }
}

impl Reading {
    fn new(artists: BTreeSet<String>, title: &str) -> Self {
        Self { artists, title: key(title), plain_title: plain_title(title) }
    }
}

/// What an item is looked up by.
pub(super) fn keys_of(item: &ItemDetails) -> [String; 3] {
    [isrc(&item.isrc), plain_title(&item.title), key(stem(&location_of(item)))]
}

/// Without case, accents, spaces and punctuation. A name of punctuation alone stays as it is.
fn key(text: &str) -> String {
    jam_search::fold(&text.replace('&', " and ")).replace(' ', "")
}

/// Empty unless it has the form of one, since lists also say "N/A" and files "000000000000".
fn isrc(text: &str) -> String {
    let code: String = text.chars().filter(char::is_ascii_alphanumeric).collect();
    let is_valid = code.len() == ISRC_LENGTH && code.starts_with(char::is_alphabetic);
    if is_valid { code.to_ascii_uppercase() } else { String::new() }
}

/// The key of a title without guests and remasters, which shops and taggers write in their own ways.
fn plain_title(title: &str) -> String {
    let marked = title.to_lowercase().replace(" - ", "(").replace(" – ", "(").replace(" / ", "(");
    let is_neutral = |part: &str| {
        (part.contains("remaster") || NEUTRAL.iter().any(|start| part.starts_with(start)))
            && !part.split(' ').any(|word| VERSIONS.contains(&word))
    };
    let parts = marked
        .split(['(', ')', '[', ']', ';'])
        .map(str::trim)
        .filter(|part| !part.is_empty())
        .enumerate();
    let kept = parts.filter(|(index, part)| *index == 0 || !is_neutral(part)).map(|(_, part)| {
        FEATURING
            .iter()
            .fold(part, |part, word| part.split_once(word).map_or(part, |(title, _)| title))
    });
    let plain: String = kept.collect();
    key(if plain.is_empty() { title } else { &plain })
}

/// The whole credit, and each name in it. Exportify escapes a comma within a name.
fn artists(credit: &str) -> BTreeSet<String> {
    let credit = credit.to_lowercase().replace("\\,", "");
    let listed =
        FEATURING.iter().chain(&[" / "]).fold(credit.clone(), |text, word| text.replace(word, ";"));
    let names =
        listed.split([',', ';']).chain(listed.split(';')).chain(listed.split([',', ';', '&']));
    names
        .chain([credit.as_str()])
        .map(artist_key)
        .filter(|key| !key.is_empty() && key != "the")
        .collect()
}

fn artist_key(name: &str) -> String {
    let name = name.trim().to_lowercase();
    key(name.strip_prefix("the ").filter(|rest| *rest != "the").unwrap_or(&name))
}

/// The readings of "Artist - Title", and of "Title - Artist", which iTunes writes.
fn splits(name: &str) -> impl Iterator<Item = Reading> {
    name.match_indices(" - ").chain(name.match_indices(" – ")).take(SPLITS_MAX).flat_map(
        move |(at, dash)| {
            let (first, second) = (&name[..at], &name[at + dash.len()..]);
            [Reading::new(artists(first), second), Reading::new(artists(second), first)]
        },
    )
}

fn location_of(item: &ItemDetails) -> String {
    item.file
        .as_ref()
        .map(|file| String::from_utf8_lossy(&file.path).into_owned())
        .unwrap_or_default()
}

fn components(location: &str) -> Vec<String> {
    let folders = location.rsplit('/').skip(1).filter(|name| !matches!(*name, "." | ".."));
    [stem(location)].into_iter().chain(folders).filter(|name| !name.is_empty()).map(key).collect()
}

/// Without the extension, so that a list survives a change of format.
fn stem(location: &str) -> &str {
    let name = location.rsplit('/').next().unwrap_or(location);
    name.rsplit_once('.')
        .filter(|(_, extension)| !extension.contains(' '))
        .map_or(name, |(stem, _)| stem)
}

fn without_track_number(stem: &str) -> &str {
    stem.trim_start_matches(|it: char| it.is_ascii_digit() || it == '-')
        .trim_start_matches([' ', '.', '-', '_'])
}

fn is_disc_folder(key: &str) -> bool {
    matches!(key.trim_end_matches(|it: char| it.is_ascii_digit()), "cd" | "disc" | "disk")
}
