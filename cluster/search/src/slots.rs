//! Sets of documents, as one bit for each slot.

use crate::posting::Posting;

#[derive(Clone)]
pub(crate) struct Slots(Vec<u64>);

impl Slots {
    /// An empty set with room for `slots` slots.
    pub fn new(slots: usize) -> Self {
        Self(vec![0; slots.div_ceil(64)])
    }

    pub fn add(&mut self, postings: &[Posting]) {
        let blocks = &mut self.0[..];
        for posting in postings {
            blocks[posting.slot() / 64] |= 1 << (posting.slot() % 64);
        }
    }

    /// Adds only the postings that begin a title.
    pub fn add_leading(&mut self, postings: &[Posting]) {
        let blocks = &mut self.0[..];
        for posting in postings {
            blocks[posting.slot() / 64] |= u64::from(posting.mask() & 1) << (posting.slot() % 64);
        }
    }

    pub fn insert(&mut self, slot: usize) {
        self.0[slot / 64] |= 1 << (slot % 64);
    }

    #[inline]
    pub fn contains(&self, slot: usize) -> bool {
        self.0[slot / 64] & 1 << (slot % 64) != 0
    }

    pub fn union(mut self, other: &Self) -> Self {
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own |= other;
        }
        self
    }

    pub fn without(mut self, other: &Self) -> Self {
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own &= !other;
        }
        self
    }

    pub fn intersect(mut self, other: Self) -> Self {
        for (own, other) in self.0.iter_mut().zip(other.0) {
            *own &= other;
        }
        self
    }

    /// Visits the slots in order, and numbers those that `keep` accepts from 0 on.
    pub fn number(&self, mut keep: impl FnMut(usize) -> bool) -> Numbered {
        let mut count = 0;
        let mut blocks = Vec::with_capacity(self.0.len());
        for (block, mut bits) in self.0.iter().copied().enumerate() {
            let before = count;
            let mut kept = 0;
            while bits != 0 {
                let bit = bits.trailing_zeros() as usize;
                if keep(block * 64 + bit) {
                    kept |= 1 << bit;
                    count += 1;
                }
                bits &= bits - 1;
            }
            blocks.push(Block { bits: kept, before });
        }
        Numbered(blocks)
    }
}

/// A set of slots that are numbered in order, from 0 on.
pub(crate) struct Numbered(Vec<Block>);

/// 64 adjacent slots.
#[derive(Clone, Copy)]
struct Block {
    /// Which of them are in the set.
    bits: u64,
    /// How many slots of the set are in earlier blocks.
    before: usize,
}

impl Numbered {
    pub fn count(&self) -> usize {
        self.0.last().map_or(0, |block| block.before + block.bits.count_ones() as usize)
    }

    #[inline]
    pub fn number_of(&self, slot: usize) -> Option<usize> {
        let Block { bits, before } = self.0[slot / 64];
        let bit = 1 << (slot % 64);
        (bits & bit != 0).then(|| before + (bits & (bit - 1)).count_ones() as usize)
    }
}
