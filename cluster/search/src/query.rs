//! What somebody typed, and the indexed words that each of its words may stand for.

use std::borrow::Cow;
use std::sync::LazyLock;

use levenshtein_automata::{DFA, LevenshteinAutomatonBuilder};

use crate::dictionary::Dictionary;
use crate::fold::{is_letter, plain};
use crate::numbers::alternatives;
use crate::posting::{Field, Posting};
use crate::rank::{Reading, cost, cost_if};
use crate::words::{Words, is_unspaced};

/// Further words are ignored.
const WORDS_MAX: usize = 24;
/// Longer words must be spelled right: an automaton grows with its word.
const TYPO_LETTERS_MAX: usize = 24;
/// Up to this many typed words may be one word in the index, as `y m c a`.
const JOINED_MAX: usize = 4;
/// People add these to names that lack them.
const FILLERS: [&str; 6] = ["and", "by", "feat", "featuring", "ft", "the"];

/// The weight of a word in a close match, by its length in bytes.
const WEIGHTS: [u16; 6] = [100, 115, 140, 170, 190, 210];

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
    /// Its cost if it does not follow the word before it.
    pub order_cost: u16,
    /// What its absence costs a close match.
    pub weight: u16,
    /// It is in brackets, or names a guest.
    pub is_in_suffix: bool,
    one_edit: Option<DFA>,
    two_edits: Option<DFA>,
    /// It may have a typo and be incomplete as well.
    is_fuzzy_prefix: bool,
}

impl Query {
    /// Allows one typo in a word from four letters on, and two from eight on. Numbers must be
    /// exact.
    pub fn new(text: &str) -> Self {
        Self::with_typos_from(text, 4)
    }

    /// For a second try when nothing was found: one typo from three letters on, and two from six
    /// on.
    pub fn lenient(text: &str) -> Self {
        Self::with_typos_from(text, 3)
    }

    /// Splits a search into weighted words. A word may have one typo from `letters_min` letters on,
    /// and two from twice as many.
    fn with_typos_from(text: &str, letters_min: usize) -> Self {
        let plain = plain(text);
        let Words { mut words, suffix, asides, .. } = Words::of(&plain);
        words.truncate(WORDS_MAX);

        let is_filler = |word: &&str| FILLERS.contains(word) || !word.starts_with(is_letter);
        let has_others = !words.iter().all(is_filler);
        let word = |(at, text): (usize, &&str)| {
            let letters = text.chars().count();
            let automaton = |edits: usize| {
                let fits = (letters_min * edits..=TYPO_LETTERS_MAX).contains(&letters);
                (fits && text.contains(char::is_alphabetic) && !is_numeral(text))
                    .then(|| AUTOMATA[edits - 1].build_dfa(text))
            };

            let is_run =
                at > 0 && words[at - 1..=at].iter().all(|word| word.starts_with(is_unspaced));
            let is_in_suffix = asides.iter().any(|aside| aside.contains(&at));
            let follows_suffix_start = suffix.is_some_and(|start| at >= start);
            // The share of its weight that the word keeps. A dash may be followed by a suffix or by
            // the title.
            let sixths = match (is_in_suffix, follows_suffix_start) {
                (true, _) => 1,
                (false, true) => 4,
                (false, false) => 6,
            };

            Word {
                weight: WEIGHTS[text.len().min(WEIGHTS.len()) - 1] * sixths / 6,
                is_in_suffix,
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
    pub(crate) fn readings<'a>(
        &self,
        dictionary: &'a Dictionary,
        keywords: &'a Dictionary,
    ) -> Vec<Vec<Reading<'a>>> {
        let count = self.words.len();
        let words = self.words.iter().enumerate();
        let mut all: Vec<_> =
            words.map(|(at, word)| word.readings(dictionary, at + 1 == count)).collect();

        for first in 0..count {
            let mut joined = self.words[first].text.clone();
            all[first].push(Reading::new(keywords.exact(&joined), cost::KEYWORD));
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

    /// Adds possessives to the readings. In a full match they are typos, or an album's songs would
    /// outrank its misspelled title song.
    pub(crate) fn add_possessives(&self, dictionary: &Dictionary, all: &mut [Vec<Reading>]) {
        for (word, readings) in self.words.iter().zip(all).rev().skip(1) {
            readings.extend(word.possessive(dictionary));
        }
    }

    /// Adds the other spellings of numbers to the readings. Returns whether any of them occurs.
    pub(crate) fn add_numbers(&self, dictionary: &Dictionary, all: &mut [Vec<Reading>]) -> bool {
        let mut has_any = false;
        for first in 0..self.words.len() {
            let mut joined = String::new();
            for (last, word) in self.words.iter().enumerate().skip(first).take(JOINED_MAX) {
                joined.push_str(&word.text);
                let spellings = alternatives(&joined);
                let postings: Vec<_> =
                    spellings.iter().flat_map(|spelling| phrase(dictionary, spelling)).collect();
                has_any |= !postings.is_empty();
                for (nth, readings) in all[first..=last].iter_mut().enumerate() {
                    let postings = Cow::Owned(postings.clone());
                    readings.push(Reading { postings, cost: cost::NUMBER, continues: nth > 0 });
                }
            }
        }
        has_any
    }
}

/// Whether a word is like `5th` or `80s`, which a typo would turn into another number.
fn is_numeral(word: &str) -> bool {
    let ending = word.trim_start_matches(|it: char| it.is_ascii_digit());
    matches!(ending, "s" | "st" | "nd" | "rd" | "th")
}

/// Where these words occur in a row.
fn phrase(dictionary: &Dictionary, words: &str) -> Vec<Posting> {
    let mut lists = words.split(' ').map(|word| dictionary.exact(word));
    let first = lists.next().unwrap_or_default().to_vec();
    lists.fold(first, |left, right| {
        left.iter().filter_map(|posting| posting.followed_by(right)).collect()
    })
}

impl Word {
    /// Returns the indexed words that this word may stand for, each with its cost: itself, its
    /// completions, words within its typos, and two words that were typed as one.
    fn readings<'a>(&self, dictionary: &'a Dictionary, is_last: bool) -> Vec<Reading<'a>> {
        let text = &self.text;
        let mut all = vec![Reading::new(dictionary.exact(text), 0)];
        if is_last || text.chars().count() >= 3 {
            let cost = if is_last { cost::PREFIX } else { cost::ABBREVIATION };
            all.extend(
                dictionary
                    .completions(text)
                    .into_iter()
                    .map(|postings| Reading::new(postings, cost)),
            );
        }

        let initial = &text.as_bytes()[..text.chars().next().map_or(0, char::len_utf8)];
        // With two edits and any first letter, little of the dictionary could be skipped.
        for (edits, automaton, start) in
            [(1, &self.one_edit, &initial[..0]), (2, &self.two_edits, initial)]
        {
            let Some(automaton) = automaton else { continue };
            let similar = dictionary.similar(automaton, start, self.is_fuzzy_prefix);
            for found in similar.into_iter().filter(|found| found.edits == edits) {
                let cost = cost::EDIT * u16::from(edits)
                    + cost_if(found.is_prefix, cost::PREFIX)
                    + cost_if(!found.word.starts_with(initial), cost::FIRST_LETTER);
                all.push(Reading::new(found.postings, cost));
            }
        }

        if self.one_edit.is_some() {
            all.extend(
                text.char_indices().skip(1).filter_map(|(at, _)| self.split(dictionary, at)),
            );
        }
        all
    }

    /// Reads the word as the possessive of an artist or a composer. In a title, the "s" remains a
    /// typo.
    fn possessive<'a>(&self, dictionary: &Dictionary) -> Option<Reading<'a>> {
        let allows_typo = self.one_edit.is_some();
        if !allows_typo {
            return None;
        }

        let name = self.text.strip_suffix('s')?;
        let postings = dictionary.exact(name);
        // A single's album repeats its title, which comes first among a document's postings.
        let documents = postings.chunk_by(|one, other| one.slot() == other.slot());
        let owners = documents.filter(|document| document[0].mask() & Field::TITLE.mask() == 0);
        let postings = Cow::Owned(owners.flatten().copied().collect());
        Some(Reading { postings, cost: cost::POSSESSIVE, continues: false })
    }

    /// Reads the word as two adjacent words whose space was left out.
    fn split<'a>(&self, dictionary: &Dictionary, at: usize) -> Option<Reading<'a>> {
        let (left, right) = self.text.split_at(at);
        let right = dictionary.exact(right);
        if right.is_empty() {
            return None;
        }

        let pairs = dictionary.exact(left).iter().filter_map(|left| left.followed_by(right));
        Some(Reading {
            postings: Cow::Owned(pairs.collect()),
            cost: cost::SPACING,
            continues: false,
        })
    }
}
