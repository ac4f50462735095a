//! Close matches: documents that lack some typed words, or write a number differently.
//!
//! A missing word costs its weight. The weight grows with the word's length, which stands in for
//! its rarity: counting occurrences would let hidden documents affect the order.

use crate::posting::Field;
use crate::query::Word;
use crate::rank::{Score, cost, cost_if};

/// A word with this cost as a full match is worth no more than a missing one.
const WORTHLESS: u16 = 160;
/// Added to that cost for a word outside the title and the artist. Many songs share the words of a
/// suffix or an album, so these say little.
const OUTSIDE_NAMES: u16 = 85;
/// This cost and the following ones are on the scale of word weights.
const OUT_OF_ORDER: u16 = 35;
/// A word of the title that was not typed; and one in whose place another word was typed.
const UNTYPED: u16 = 70;
const REPLACED: u16 = 30;
/// Nobody types all of a long title.
const UNTYPED_COUNTED_MAX: u16 = 4;
const PARTIAL_ARTIST: u16 = 80;
/// Makes a document that only writes a number differently rank first, however long its title is.
const ANY_MISSING: u16 = 300;
/// Words are added at the end more often than at the start.
const FIRST_MISSING: u16 = 20;

/// Which close matches a search returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Closeness {
    /// No close matches.
    Full,
    /// Those worth showing below full matches: the whole title was typed, or only a number is
    /// written differently.
    Near,
    /// Also those with a differing word, for when nothing matches in full.
    Loose,
}

/// The cost of one document as a close match, summed word by word.
pub(crate) struct CloseScore {
    pub score: Score,
    total: u16,
    matched: Tally,
    /// The missing words, not counting a typed suffix such as "(Official Video)".
    missing: Tally,
    has_all: bool,
    /// Some word is in its title or artist without a typo.
    has_name: bool,
    starts_query: bool,
    /// The positions at which the missing words would be.
    gaps: u32,
    /// The position of the last word that matched.
    last: u32,
    follows_gap: bool,
}

/// The number and the total weight of words that are not optional.
#[derive(Clone, Copy, Default)]
struct Tally {
    words: u16,
    weight: u16,
}

impl Tally {
    fn add(&mut self, word: &Word) {
        if !word.is_optional {
            self.words += 1;
            self.weight += word.weight;
        }
    }
}

impl CloseScore {
    pub fn new(slot: u32, names: u32, bias: u8) -> Self {
        Self {
            score: Score::new(slot, names, 0),
            total: bias.into(),
            matched: Tally::default(),
            missing: Tally::default(),
            has_all: true,
            has_name: false,
            starts_query: false,
            gaps: 0,
            last: 0,
            follows_gap: false,
        }
    }

    /// Adds the cost of the current word, as a missing word or as a match.
    pub fn end_word(&mut self, word: &Word, is_first: bool) {
        let Score { best, best_cost, names, used, previous, .. } = self.score;
        let is_repeated = best & !used == 0 && best_cost >= cost::REPEATED;
        let spelling = best_cost.saturating_add(cost_if(best & names == 0, OUTSIDE_NAMES));

        if is_repeated || spelling >= WORTHLESS {
            self.total += word.weight + cost_if(is_first, FIRST_MISSING);
            self.has_all &= word.is_optional;
            if !word.is_in_suffix {
                self.missing.add(word);
            }
            self.gaps |= self.last << 1;
            self.follows_gap = true;
            return self.score.skip_word();
        }

        let is_in_order = best & (previous << 1 | self.last | Field::FIRST) != 0;
        self.total += word.weight * spelling / WORTHLESS + cost_if(!is_in_order, OUT_OF_ORDER);
        self.matched.add(word);
        self.has_name |= !word.is_optional && spelling < cost::ABBREVIATION;
        self.starts_query |= is_first && best & 1 != 0;

        if self.follows_gap {
            self.gaps |= best >> 1;
        }
        self.last = best;
        self.follows_gap = false;
        self.score.end_word();
    }

    /// The cost after the last word, or `None` if the document is not close enough. One that has
    /// all words by coincidence always is.
    pub fn total(&self, closeness: Closeness, is_coincidence: bool) -> Option<u16> {
        let Self { matched, missing, score: Score { names, used, .. }, .. } = *self;
        let title = names & Field::TITLE.mask();
        let artist = names & Field::ARTIST.mask();
        let title_words = |positions: u32| (title & positions).count_ones() as u16;
        let typed = title_words(used);
        let untyped = title_words(!used);
        let replaced = title_words(!used & self.gaps);

        let is_near = untyped == 0 && matched.words >= missing.words.max(2);
        let is_whole_title =
            untyped == 0 && (matched.words > 1 || missing.words <= 1 || self.starts_query);
        let is_half_title = typed >= untyped
            && matched.words >= missing.words
            && 3 * matched.weight >= 2 * missing.weight;
        let is_most_of_query =
            typed > 0 && matched.words >= 2 * missing.words && matched.weight > missing.weight;
        // Only the artist was typed, with other words in place of some of theirs.
        let is_misnamed_artist = used & !artist == 0
            && (1..=matched.words).contains(&missing.words)
            && (artist & !used & self.gaps).count_ones() >= u32::from(missing.words)
            && 3 * matched.weight >= 2 * missing.weight;
        let is_loose = is_whole_title || is_half_title || is_most_of_query || is_misnamed_artist;

        let is_close = self.has_all || is_near || is_loose && closeness == Closeness::Loose;
        let is_match = self.has_name && is_close || is_coincidence;
        if !is_match {
            return None;
        }

        let lacks_word = !self.has_all || is_coincidence || self.score.is_coincidence();
        let is_partial_artist = artist & used != 0 && artist & !used != 0;
        Some(
            self.total
                + cost_if(lacks_word, ANY_MISSING)
                + REPLACED * replaced
                + UNTYPED * (untyped - replaced).min(UNTYPED_COUNTED_MAX)
                + cost_if(is_partial_artist, PARTIAL_ARTIST),
        )
    }
}
