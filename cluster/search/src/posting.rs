//! One occurrence of a word, in four bytes.

use std::ops::Range;

/// The most documents that an index holds.
pub(crate) const SLOTS_MAX: usize = 1 << 24;
/// The most positions that one posting covers.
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
    pub const KEYWORDS: Self = Self { first: 31, last: 31 };
    /// The positions at which a name begins.
    pub const FIRST: u32 =
        1 << Self::TITLE.first | 1 << Self::ARTIST.first | 1 << Self::ALBUM.first;
    /// The positions that may have several words.
    pub const SHARED: u32 = 1 << Self::TITLE.last | 1 << Self::ARTIST.last | 1 << Self::ALBUM.last;

    /// A bit for each of its positions.
    #[inline]
    pub const fn mask(self) -> u32 {
        ((2 << (self.last - self.first)) - 1) << self.first
    }

    /// The positions from the first one in `at` to the end of its field.
    #[inline]
    pub fn rest_from(at: u32) -> u32 {
        let field = match at {
            _ if at & Self::TITLE.mask() != 0 => Self::TITLE,
            _ if at & Self::ARTIST.mask() != 0 => Self::ARTIST,
            _ => Self::ALBUM,
        };
        field.mask() & (at | at.wrapping_neg())
    }

    /// The posting of one or more words of this field.
    pub fn posting(self, slot: u32, words: Range<usize>) -> Posting {
        let [first, last] =
            [words.start, words.end - 1].map(|word| (self.first + word as u32).min(self.last));
        Posting(slot << 8 | first << 3 | (last - first).min(SPAN_MAX - 1))
    }
}

/// The document's slot (24 bits), the position (5), and how many more positions a joined word spans
/// (3).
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

    /// This posting extended by one position, if one of the sorted `others` comes right after it.
    pub fn followed_by(self, others: &[Self]) -> Option<Self> {
        let span = (self.0 & 7) + 1;
        let has_next = span < SPAN_MAX && self.mask() & Field::SHARED == 0;
        if !has_next {
            return None;
        }

        // The posting of a single word, `span` positions later in the same document.
        let next = Self((self.0 & !7) + 8 * span);
        others.binary_search(&next).is_ok().then(|| Self(self.0 + 1))
    }
}
