//! The names that collectors and rippers use: discographies, scene releases and the sides of
//! records.

use super::{DASH, Position, SEPARATORS, digits, is_year};
use crate::names::{self, words};

/// Folders that sort an artist's releases. Only their names distinguish `Artist/Albums/Album` from
/// `Genre/Artist/Album`.
const RELEASE_TYPES: [&str; 6] = ["albums", "bootlegs", "eps", "lps", "remixes", "singles"];
/// How the word "discography" starts in most European languages.
const DISCOGRAPHY: [&str; 4] = ["discogra", "diskogra", "dyskogra", "дискогра"];
/// The highest track number on one side of a record.
const SIDE_TRACKS_MAX: u32 = 20;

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
        let (rest, year) = rest.rsplit_once('-').filter(|(_, year)| is_year(year))?;

        // A single letter belongs to the name, as in `Jay-Z` and `A-ha`.
        let mut hyphens = rest.match_indices('-').map(|(at, _)| at);
        let at = hyphens.find(|at| *at > 1 && rest[at + 1..].find('-') != Some(1))?;
        let artist = rest[..at].trim();
        let album = rest[at..].split('-').map(str::trim).find(|part| !part.is_empty())?;

        let is_release =
            has_letter(rest) && has_letter(group) && !names::is_audio_extension(group.as_ref());
        is_release.then_some(Self { artist, album, year, group })
    }
}

/// The artist whose albums a folder holds: `Ann` for `Ann Discography (1999-2018) [320]`. It is
/// empty for `Studio Albums`.
pub(super) fn owner(folder: &str) -> &str {
    let mut at = 0;
    for token in folder.split(' ') {
        let (before, rest) = folder.split_at(at);
        let before_dash = before.split_once(DASH).map(|(artist, _)| artist);
        let word = words(token).into_iter().next().unwrap_or_default();
        if RELEASE_TYPES.contains(&word.as_str()) {
            return before_dash.filter(|artist| has_letter(artist)).unwrap_or_default();
        }

        // The artist's name ends where a description of the collection begins.
        let (number, _) = digits(&word);
        let is_bitrate = number.len() == 3;
        let is_format = is_bitrate || names::is_audio_extension(word.as_ref());
        if is_format && token.starts_with(['(', '['])
            || is_year(&word) && words(rest).get(1).is_some_and(|next| is_year(next))
            || DISCOGRAPHY.iter().any(|stem| word.starts_with(stem))
        {
            return before_dash.unwrap_or(before).trim_end();
        }

        at += token.len() + 1;
    }
    folder
}

/// The position in `B2 Title`. The side of the record counts as the disc, from 1.
pub(super) fn vinyl_position(name: &str) -> Option<Position<'_>> {
    let letter = name.chars().next()?.to_ascii_uppercase();
    let side = "ABCDEFGH".find(letter)? as u32 + 1;
    let (number, rest) = digits(&name[1..]);

    // `D12` is more likely a name, and `E01` an episode.
    let is_short = number.len() == 1 || number.len() == 2 && side <= 2;
    let number: u32 = number.parse().ok()?;
    let is_track = is_short && (1..=SIDE_TRACKS_MAX).contains(&number);
    let is_separated = rest.is_empty() || rest.starts_with(SEPARATORS);
    if !is_track || !is_separated {
        return None;
    }
    Some(Position { disc: side, number, rest: rest.trim_start_matches(SEPARATORS) })
}

fn has_letter(text: &str) -> bool {
    text.contains(char::is_alphabetic)
}
