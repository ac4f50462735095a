//! What somebody typed, and the indexed words that each of its words may stand for.

use std::borrow::Cow;
use std::sync::LazyLock;

use levenshtein_automata::{DFA, LevenshteinAutomatonBuilder};

use crate::dictionary::Dictionary;
use crate::fold::{is_letter, plain};
use crate::rank::{Reading, cost};
use crate::words::{Words, is_unspaced};

/// Further words are ignored.
const WORDS_MAX: usize = 24;
/// Longer words must be spelled right: an automaton grows with its word.
const TYPO_LETTERS_MAX: usize = 24;
/// So many typed words may be one in the index, as `y m c a`.
const JOINED_MAX: usize = 4;
/// People add these to names that lack them.
const FILLERS: [&str; 6] = ["and", "by", "feat", "featuring", "ft", "the"];

/// For one edit and for two. Swapping two neighbours is one.
static AUTOMATA: LazyLock<[LevenshteinAutomatonBuilder; 2]> =
    LazyLock::new(|| [1, 2].map(|edits| LevenshteinAutomatonBuilder::new(edits, true)));

/// The words of a search, in any order.
pub struct Query {
    pub(crate) words: Vec<Word>,
}

pub(crate) struct Word {
    text: String,
    /// A document matches without it too.
    pub is_optional: bool,
    /// If it does not follow the word before it.
    pub order_cost: u16,
    one_edit: Option<DFA>,
    two_edits: Option<DFA>,
    /// It may have a typo and be incomplete as well.
    is_fuzzy_prefix: bool,
}

impl Query {
    /// Allows one typo in a word from four letters on, and two from eight on. Numbers must be exact.
    pub fn new(text: &str) -> Self {
        Self::with_typos_from(text, 4)
    }

    /// For a second try when nothing was found: one typo from three letters on, and two from six on.
    pub fn lenient(text: &str) -> Self {
        Self::with_typos_from(text, 3)
    }

    fn with_typos_from(text: &str, letters_min: usize) -> Self {
        let plain = plain(text);
        let mut words = Words::of(&plain).words;
        words.truncate(WORDS_MAX);
        let is_filler = |word: &&str| FILLERS.contains(word) || !word.starts_with(is_letter);
        let has_others = !words.iter().all(is_filler);
        let word = |(at, text): (usize, &&str)| {
            let letters = text.chars().count();
            let automaton = |edits: usize| {
                let fits = (letters_min * edits..=TYPO_LETTERS_MAX).contains(&letters);
                (fits && text.contains(char::is_alphabetic))
                    .then(|| AUTOMATA[edits - 1].build_dfa(text))
            };
            let is_run = at > 0 && words[at - 1..=at].iter().all(|it| it.starts_with(is_unspaced));
            Word {
                text: (*text).to_owned(),
                is_optional: has_others && is_filler(text),
                order_cost: if is_run { cost::BROKEN_RUN } else { cost::OUT_OF_ORDER },
                one_edit: automaton(1),
                two_edits: automaton(2),
                is_fuzzy_prefix: at + 1 == words.len() && letters > letters_min,
            }
        };
        Self { words: words.iter().enumerate().map(word).collect() }
    }

    /// For each word, the ways in which it occurs.
    pub(crate) fn readings<'a>(&self, dictionary: &'a Dictionary) -> Vec<Vec<Reading<'a>>> {
        let count = self.words.len();
        let words = self.words.iter().enumerate();
        let mut all: Vec<_> =
            words.map(|(at, word)| word.readings(dictionary, at + 1 == count)).collect();
        for first in 0..count {
            let mut joined = self.words[first].text.clone();
            for last in first + 1..count.min(first + JOINED_MAX) {
                joined.push_str(&self.words[last].text);
                let postings = dictionary.exact(&joined);
                all[first].push(Reading::new(postings, cost::SPACING));
                for readings in &mut all[first + 1..=last] {
                    readings.push(Reading { continues: true, ..Reading::new(postings, 0) });
                }
            }
        }
        all
    }
}

impl Word {
    fn readings<'a>(&self, dictionary: &'a Dictionary, is_last: bool) -> Vec<Reading<'a>> {
        let text = &self.text;
        let mut all = vec![Reading::new(dictionary.exact(text), 0)];
        if is_last || text.chars().count() >= 3 {
            let cost = if is_last { cost::PREFIX } else { cost::ABBREVIATION };
            all.extend(dictionary.completions(text).into_iter().map(|it| Reading::new(it, cost)));
        }
        let initial = &text.as_bytes()[..text.chars().next().map_or(0, char::len_utf8)];
        // With two edits and any first letter, little of the dictionary could be skipped.
        for (edits, automaton, start) in
            [(1, &self.one_edit, &initial[..0]), (2, &self.two_edits, initial)]
        {
            let Some(automaton) = automaton else { continue };
            let similar = dictionary.similar(automaton, start, self.is_fuzzy_prefix);
            all.extend(similar.into_iter().filter(|it| it.edits == edits).map(|it| {
                let cost = cost::EDIT * u16::from(edits)
                    + cost::PREFIX * u16::from(it.is_prefix)
                    + cost::FIRST_LETTER * u16::from(!it.word.starts_with(initial));
                Reading::new(it.postings, cost)
            }));
        }
        if self.one_edit.is_some() {
            all.extend(
                text.char_indices().skip(1).filter_map(|(at, _)| self.split(dictionary, at)),
            );
        }
        all
    }

    /// As two adjacent words whose space was left out.
    fn split<'a>(&self, dictionary: &Dictionary, at: usize) -> Option<Reading<'a>> {
        let (left, right) = self.text.split_at(at);
        let right = Some(dictionary.exact(right)).filter(|postings| !postings.is_empty())?;
        let pairs = dictionary.exact(left).iter().filter_map(|left| left.followed_by(right));
        Some(Reading {
            postings: Cow::Owned(pairs.collect()),
            cost: cost::SPACING,
            continues: false,
        })
    }
}
