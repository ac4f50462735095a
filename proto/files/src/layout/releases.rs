//! The names that collectors and rippers use: discographies, scene releases and the sides of
//! records.

use super::{DASH, SEPARATORS, digits, is_year};
use crate::names::{self, words};

/// Folders that sort an artist's releases. Only their names tell `Artist/Albums/Album` from
/// `Genre/Artist/Album`.
const RELEASE_TYPES: [&str; 6] = ["albums", "bootlegs", "eps", "lps", "remixes", "singles"];
/// How the word starts in most European languages.
const DISCOGRAPHY: [&str; 4] = ["discogra", "diskogra", "dyskogra", "дискогра"];

/// A folder named `Artist-Album-Notes-Year-GROUP`.
pub(super) struct Scene<'a> {
    pub artist: &'a str,
    pub album: &'a str,
    pub year: &'a str,
    pub group: &'a str,
}

impl<'a> Scene<'a> {
    pub fn parse(name: &'a str) -> Option<Self> {
        let (rest, group) = name.rsplit_once('-')?;
        let (rest, year) = rest.rsplit_once('-').filter(|it| is_year(it.1))?;
        // A single letter belongs to the name, as in `Jay-Z` and `A-ha`.
        let mut hyphens = rest.match_indices('-').map(|(at, _)| at);
        let at = hyphens.find(|at| *at > 1 && rest[at + 1..].find('-') != Some(1))?;
        let artist = rest[..at].trim();
        let album = rest[at..].split('-').map(str::trim).find(|it| !it.is_empty())?;
        (has_letter(rest) && has_letter(group) && !names::is_audio_extension(group.as_ref()))
            .then_some(Self { artist, album, year, group })
    }
}

/// Whose albums a folder holds: `Ann` for `Ann Discography (1999-2018) [320]`. Empty for
/// `Studio Albums`.
pub(super) fn owner(folder: &str) -> &str {
    let mut at = 0;
    for token in folder.split(' ') {
        let (before, rest) = folder.split_at(at);
        let named = before.split_once(DASH).map(|it| it.0);
        let word = words(token).into_iter().next().unwrap_or_default();
        if RELEASE_TYPES.contains(&word.as_str()) {
            return named.filter(|it| has_letter(it)).unwrap_or_default();
        }
        let is_bitrate = digits(&word).0.len() == 3;
        let is_format = is_bitrate || names::is_audio_extension(word.as_ref());
        if is_format && token.starts_with(['(', '['])
            || is_year(&word) && words(rest).get(1).is_some_and(|it| is_year(it))
            || DISCOGRAPHY.iter().any(|stem| word.starts_with(stem))
        {
            return named.unwrap_or(before).trim_end();
        }
        at += token.len() + 1;
    }
    folder
}

/// The side from 1, the number and the rest of `B2 Title`.
pub(super) fn vinyl_position(name: &str) -> Option<(u32, u32, &str)> {
    let letter = name.chars().next()?.to_ascii_uppercase();
    let side = "ABCDEFGH".find(letter)? as u32 + 1;
    let (number, rest) = digits(&name[1..]);
    // `D12` is more likely a name, and `E01` an episode.
    let is_short = number.len() == 1 || number.len() == 2 && side <= 2;
    let number = number.parse().ok().filter(|it| is_short && (1..=20).contains(it))?;
    (rest.is_empty() || rest.starts_with(SEPARATORS))
        .then(|| (side, number, rest.trim_start_matches(SEPARATORS)))
}

fn has_letter(text: &str) -> bool {
    text.contains(char::is_alphabetic)
}
