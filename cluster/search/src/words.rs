//! Cuts a name into the words that are indexed and searched.

use std::ops::Range;

use crate::fold::{is_letter, parts};

/// Symbols that only stand between words. Others, such as `!!!` and `÷`, are words.
const SEPARATORS: [&str; 8] = ["-", "–", "—", "&", "/", "|", ":", ","];

/// The words of one name.
#[derive(Default)]
pub(crate) struct Words<'a> {
    pub words: Vec<&'a str>,
    /// Words with only punctuation between them, also as one: `acdc` for `ac/dc`.
    pub joined: Vec<Joined>,
    /// Where an addition such as `(Live)` or `- Remastered` begins.
    pub suffix: Option<usize>,
    /// The words in brackets or after `feat`. A dash ends them, since in a query the title may
    /// follow it.
    pub asides: Vec<Range<usize>>,
}

/// Several adjacent words, written as one.
pub(crate) struct Joined {
    pub text: String,
    /// Their indexes in [`Words::words`].
    pub parts: Range<usize>,
}

impl<'a> Words<'a> {
    /// `plain` comes from [`crate::fold::plain`].
    pub fn of(plain: &'a str) -> Self {
        let mut all = Self::default();
        let mut is_aside = false;
        for chunk in plain.split_whitespace() {
            let first = all.words.len();
            let begins_suffix =
                chunk.starts_with(['(', '[']) || matches!(chunk, "-" | "–" | "feat." | "ft.");
            if first > 0 && begins_suffix {
                all.suffix.get_or_insert(first);
            }

            for part in parts(chunk) {
                all.push(part);
            }
            let count = all.words.len() - first;

            is_aside |=
                first > 0 && (begins_suffix || matches!(chunk, "feat" | "ft" | "featuring"));
            if is_aside {
                all.asides.push(first..first + count);
            }
            is_aside &= !chunk.ends_with([')', ']', '-', '–']);

            if count == 0 && !SEPARATORS.contains(&chunk) {
                all.words.push(chunk);
            } else if (count > 1 || count == 1 && chunk.contains('$'))
                && !chunk.contains(is_unspaced)
            {
                all.joined.push(Joined { text: join(chunk), parts: first..first + count });
            }
        }

        if all.words.is_empty() {
            all.words.extend(plain.split_whitespace());
        }
        all
    }

    /// Adds a run of letters. Each character of a script without spaces becomes a word.
    fn push(&mut self, mut part: &'a str) {
        while let Some((at, character)) = part.match_indices(is_unspaced).next() {
            if at > 0 {
                self.words.push(&part[..at]);
            }
            self.words.push(character);
            part = &part[at + character.len()..];
        }
        if !part.is_empty() {
            self.words.push(part);
        }
    }
}

/// Reads `$` and `!` as the letters that they stand for in `Ke$ha` and `P!nk`.
fn join(chunk: &str) -> String {
    let letter = |c| match c {
        '$' => Some('s'),
        '!' => Some('i'),
        _ => is_letter(c).then_some(c),
    };
    chunk.trim_matches(|c| c != '$' && !is_letter(c)).chars().filter_map(letter).collect()
}

/// In these scripts spaces do not delimit words, so each character is one. Ranking prefers them
/// adjacent and in order.
pub(crate) fn is_unspaced(c: char) -> bool {
    matches!(c,
        // Thai, Lao, Myanmar and Khmer.
        '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}'
        // Kana, Han and Hangul.
        | '\u{3005}'..='\u{9fff}' | '\u{ac00}'..='\u{d7af}' | '\u{20000}'..='\u{3ffff}'
    )
}
