//! Decides whether the words of `jam add` and `jam play` are files, ids or search words.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use jam_listener::print::text;
use jam_proto::playlists::LIKES;

use crate::common::catalog::is_id;
use crate::common::stations;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    Files,
    Ids,
    Search,
}

impl Meaning {
    pub fn of(words: &[PathBuf]) -> Self {
        // Only "not found" counts, so a file that can't be read is still taken for a file.
        let exists = |word: &PathBuf| {
            !word.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound)
        };
        let is_any_id = |word: &String| word == LIKES || is_id(word) || stations::is_id(word);

        if words.iter().any(|word| exists(word) || looks_like_path(word)) {
            Self::Files
        } else if texts(words).iter().all(is_any_id) {
            Self::Ids
        } else {
            Self::Search
        }
    }
}

pub(super) fn texts(words: &[PathBuf]) -> Vec<String> {
    words.iter().map(|word| word.to_string_lossy().into_owned()).collect()
}

/// Advice on `--find` for the end of an error message. A script needs it, because its words are
/// never searched for on a guess.
pub fn search_advice(words: &[PathBuf], verb: &str) -> String {
    let words = text::clean(&texts(words).join(" "));
    // Quoting fails only for a NUL character, which `clean` has removed.
    let quoted = shlex::try_quote(&words).unwrap_or_default();
    format!("`jam {verb} --find {quoted}` searches the library")
}

/// A mistyped path must not play whichever song resembles it. `AC/DC` and `R.E.M.` are not paths.
fn looks_like_path(word: &Path) -> bool {
    let Some(text) = word.to_str() else { return true };
    let is_extension = |suffix: &str| {
        (3..=4).contains(&suffix.len())
            && suffix.starts_with(|letter: char| letter.is_ascii_alphabetic())
            && suffix.chars().all(|letter| letter.is_ascii_alphanumeric())
    };
    let has_extension = text.rsplit_once('.').is_some_and(|(_, suffix)| is_extension(suffix));

    let in_folder = text.split_once('/').is_some_and(|(first, rest)| {
        first.is_empty()
            || rest.is_empty()
            || rest.contains(['/', '*'])
            || Path::new(first).is_dir()
    });
    in_folder || has_extension || text.trim().is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistyped_path_is_not_searched_for() {
        let meaning = |line: &str| Meaning::of(&Vec::from_iter(line.split('|').map(PathBuf::from)));
        for line in ["typo.mp3", "typo/", "./typo", "/typo", "typo/*", "http://a/b", "blue|.", ""] {
            assert_eq!(meaning(line), Meaning::Files, "{line}");
        }
        for line in ["AC/DC", "R.E.M.", "Mr. Blue", "blue|hour", "song-3|live", "Vol.100"] {
            assert_eq!(meaning(line), Meaning::Search, "{line}");
        }
        assert_eq!(meaning("song-3|station-2|likes|album-0123456789abcdef"), Meaning::Ids);
    }
}
