//! One occurrence of a word, in four bytes.

use std::ops::Range;

/// Documents in an index.
pub(crate) const SLOTS_MAX: usize = 1 << 24;
const SPAN_MAX: u32 = 8;

/// A part of the 32 word positions of a document. Words beyond its end share its last position.
#[derive(Clone, Copy)]
pub(crate) struct Field {
    first: u32,
    last: u32,
}

impl Field {
    pub const TITLE: Self = Self { first: 0, last: 15 };
    pub const ARTIST: Self = Self { first: 16, last: 23 };
    pub const ALBUM: Self = Self { first: 24, last: 31 };
    /// The positions that may have several words.
    pub const SHARED: u32 = 1 << Self::TITLE.last | 1 << Self::ARTIST.last | 1 << Self::ALBUM.last;

    /// A bit for each of its positions.
    pub const fn mask(self) -> u32 {
        ((2 << (self.last - self.first)) - 1) << self.first
    }

    /// The posting of one or more words of this field.
    pub fn posting(self, slot: u32, words: Range<usize>) -> Posting {
        let [first, last] =
            [words.start, words.end - 1].map(|word| (self.first + word as u32).min(self.last));
        Posting(slot << 8 | first << 3 | (last - first).min(SPAN_MAX - 1))
    }
}

/// The document's slot (24 bits), the position (5), and how many more positions a joined word spans (3).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Posting(u32);

impl Posting {
    #[inline]
    pub fn slot(self) -> usize {
        (self.0 >> 8) as usize
    }

    /// A bit for each of its positions.
    #[inline]
    pub fn mask(self) -> u32 {
        ((2 << (self.0 & 7)) - 1) << (self.0 >> 3 & 31)
    }

    /// The two words as one, if one of the sorted postings comes right after this one.
    pub fn followed_by(self, others: &[Self]) -> Option<Self> {
        let has_next = self.0 & 7 == 0 && self.mask() & Field::SHARED == 0;
        (has_next && others.binary_search(&Self(self.0 + 8)).is_ok()).then(|| Self(self.0 + 1))
    }
}
