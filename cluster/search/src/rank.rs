//! How well a document matches: a sum of costs, of which 0 is the exact title.

use std::borrow::Cow;

use crate::posting::{Field, Posting};

/// Spelling counts most, then the field, then how much of the title was typed, then the order of
/// the words.
pub(crate) mod cost {
    /// Each typo.
    pub const EDIT: u16 = 100;
    /// Added for a typo in the first letter, where typos are rarer.
    pub const FIRST_LETTER: u16 = 10;
    /// A word that is typed twice and occurs once.
    pub const REPEATED: u16 = 110;
    /// An optional word that does not occur.
    pub const ABSENT: u16 = 90;
    /// The beginning of a word, before the last one.
    pub const ABBREVIATION: u16 = 80;
    /// A space too many or too few.
    pub const SPACING: u16 = 40;
    /// A number that is written differently, in a close match.
    pub const NUMBER: u16 = 15;
    /// A name that was typed with an added "s", in a close match.
    pub const POSSESSIVE: u16 = 5;
    /// A keyword, on top of [`IN_ALBUM`].
    pub const KEYWORD: u16 = 1;
    /// The beginning of a word that is still being typed.
    pub const PREFIX: u16 = 22;
    /// Each word, by where it occurs.
    pub const IN_ALBUM: u16 = 40;
    pub const IN_SUFFIX: u16 = 10;
    pub const IN_ARTIST: u16 = 2;
    /// A word that does not follow the one typed before it.
    pub const OUT_OF_ORDER: u16 = 6;
    /// The same between characters of a script without spaces, where that makes another word.
    pub const BROKEN_RUN: u16 = 95;
    /// The title has words that were not typed: any, the first, and all of them.
    pub const PARTIAL_TITLE: u16 = 24;
    pub const LATE_IN_TITLE: u16 = 24;
    pub const NOT_IN_TITLE: u16 = 10;
    /// Some words of the artist were typed, but not all.
    pub const PARTIAL_ARTIST: u16 = 8;
}

/// A cost that counts only if its condition holds.
#[inline]
pub(crate) fn cost_if(condition: bool, cost: u16) -> u16 {
    if condition { cost } else { 0 }
}

/// One way in which a typed word occurs.
pub(crate) struct Reading<'a> {
    pub postings: Cow<'a, [Posting]>,
    pub cost: u16,
    /// It is the rest of an indexed word that the word before it began.
    pub continues: bool,
}

impl<'a> Reading<'a> {
    pub fn new(postings: &'a [Posting], cost: u16) -> Self {
        Self { postings: Cow::Borrowed(postings), cost, continues: false }
    }
}

/// The cost of one document, summed word by word. Sets of positions are bit masks.
pub(crate) struct Score {
    pub slot: u32,
    /// The words of the artist, and of the title without its suffix.
    pub names: u32,
    total: u16,
    /// What the words so far have matched.
    pub used: u32,
    /// All occurrences of the previous word, and of the current one.
    pub previous: u32,
    current: u32,
    /// The cheapest occurrence of the current word.
    pub best: u32,
    pub best_cost: u16,
    /// The positions after the previous word, in its field.
    onward: u32,
    /// The number of words that are not at one of those positions, and of words with a typo.
    jumps: u8,
    typos: u8,
}

impl Score {
    #[inline]
    pub fn new(slot: u32, names: u32, bias: u8) -> Self {
        Self {
            slot,
            names,
            total: bias.into(),
            used: 0,
            previous: u32::MAX,
            current: 0,
            best: 0,
            best_cost: u16::MAX,
            onward: u32::MAX,
            jumps: 0,
            typos: 0,
        }
    }

    /// Considers an occurrence of the current word.
    #[inline]
    pub fn offer(&mut self, reading: &Reading, at: u32, order_cost: u16) {
        let field = match at {
            _ if at & Field::ALBUM.mask() != 0 => cost::IN_ALBUM,
            _ if at & Field::ARTIST.mask() != 0 => cost::IN_ARTIST,
            _ if at & self.names == 0 => cost::IN_SUFFIX,
            _ => 0,
        };
        let is_used = at & !self.used == 0;
        let order = match reading.continues {
            true if is_used => 0,
            true => cost::SPACING,
            false if is_used && at & Field::SHARED == 0 => cost::REPEATED,
            false if at & self.previous.rotate_left(1) == 0 => order_cost,
            false => 0,
        };

        self.current |= at;
        // At equal cost, the earlier position wins.
        let cost = reading.cost + field + order;
        if (cost, at) < (self.best_cost, self.best) {
            self.best_cost = cost;
            self.best = at;
        }
    }

    /// Adds the cost of the current word's cheapest occurrence, and moves on to the next word.
    #[inline]
    pub fn end_word(&mut self) {
        self.total += self.best_cost;
        self.used |= self.best;
        if self.best_cost >= cost::EDIT {
            self.typos += 1;
        }
        if self.current & self.onward == 0 {
            self.jumps += 1;
        }
        self.onward = Field::rest_from(self.best);
        self.previous = self.current;

        self.current = 0;
        self.best_cost = u16::MAX;
    }

    /// Like [`Self::end_word`], but the word counts as absent if that is cheaper.
    #[inline]
    pub fn end_optional_word(&mut self) {
        if self.best_cost <= cost::ABSENT {
            return self.end_word();
        }
        self.total += cost::ABSENT;
        self.current = 0;
        self.best_cost = u16::MAX;
    }

    /// Ends a word that does not occur. It was typed in addition to the next word of the name, or
    /// in its place.
    pub fn skip_word(&mut self) {
        self.previous |= self.previous << 1;
        self.current = 0;
        self.best_cost = u16::MAX;
    }

    /// Whether it has the words only by chance: scattered over its names, and some of them
    /// different. Among many documents, most short words are one typo from another.
    #[inline]
    pub fn is_coincidence(&self) -> bool {
        self.jumps >= 2 && self.typos > 0 && (self.typos > 1 || self.untyped_words() > 0)
    }

    /// The number of words in the title that were not typed.
    pub fn untyped_words(&self) -> u8 {
        (self.names & Field::TITLE.mask() & !self.used).count_ones() as u8
    }

    /// The cost after the last word.
    #[inline]
    pub fn total(&self) -> u16 {
        let title = self.names & Field::TITLE.mask();
        let artist = self.names & Field::ARTIST.mask();
        let untyped = title & !self.used;
        let is_partial_artist = artist & self.used != 0 && artist & !self.used != 0;

        self.total
            + cost_if(untyped != 0, cost::PARTIAL_TITLE)
            + cost_if(untyped & 1 != 0, cost::LATE_IN_TITLE)
            + cost_if(title & self.used == 0, cost::NOT_IN_TITLE)
            + cost_if(is_partial_artist, cost::PARTIAL_ARTIST)
    }
}
