//! The documents of an index, and the search through them.

use std::collections::{BTreeMap, BinaryHeap};

use crate::dictionary::Dictionary;
use crate::fold::{is_letter, plain};
use crate::posting::{Field, SLOTS_MAX};
use crate::query::Query;
use crate::rank::{Reading, Score};
use crate::slots::Slots;
use crate::words::Words;

/// Further words of a field are not indexed.
const FIELD_WORDS_MAX: usize = 64;
/// The class of a slot whose document was removed.
const REMOVED: u32 = u32::MAX;

/// The caller's name for a document. The lower one wins a tie.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Id {
    /// Such as song or album.
    pub kind: u8,
    /// Unique within the kind.
    pub key: u64,
}

/// What can be found. The index does not keep the texts.
#[derive(Clone, Copy, Debug, Default)]
pub struct Document<'a> {
    /// Its own name, which counts most.
    pub title: &'a str,
    /// Who made it.
    pub artist: &'a str,
    /// What it belongs to, which counts least.
    pub album: &'a str,
    /// A small number by which a search includes it or leaves it out.
    pub class: u32,
}

/// A document that matches. Better hits sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Hit {
    cost: u16,
    title_bytes: u16,
    /// Which document.
    pub id: Id,
}

/// The result of a search.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// The best first.
    pub hits: Vec<Hit>,
    /// How many documents match, also beyond the limit.
    pub total: usize,
}

/// An inverted index. Results depend on its documents only, not on the order of the changes that led to them.
#[derive(Default)]
pub struct Index {
    dictionary: Dictionary,
    /// By slot.
    entries: Vec<Entry>,
    /// By kind and key.
    slots: BTreeMap<u8, BTreeMap<u64, u32>>,
    /// Slots of removed documents that still have postings.
    removed: Vec<u32>,
    /// Those that have none, the lowest last.
    free: Vec<u32>,
}

/// The parts of its id are apart, which saves the padding.
#[derive(Default)]
struct Entry {
    key: u64,
    kind: u8,
    class: u32,
    /// As in [`Score`].
    names: u32,
    title_bytes: u16,
}

impl Index {
    /// Adds or replaces a document. An index that has 16 million ignores further ones.
    pub fn put(&mut self, id: Id, document: &Document) {
        self.remove(id);
        let Some(slot) = self.free_slot() else { return };
        let names = self.add_field(slot, Field::TITLE, document.title)
            | self.add_field(slot, Field::ARTIST, document.artist);
        self.add_field(slot, Field::ALBUM, document.album);
        let title_bytes = document.title.len().try_into().unwrap_or(u16::MAX);
        let Id { kind, key } = id;
        self.entries[slot as usize] =
            Entry { key, kind, class: document.class, names, title_bytes };
        self.slots.entry(kind).or_default().insert(key, slot);
    }

    /// Removes a document, if it is there.
    pub fn remove(&mut self, id: Id) {
        let Some(slot) = self.slots.get_mut(&id.kind).and_then(|it| it.remove(&id.key)) else {
            return;
        };
        self.entries[slot as usize].class = REMOVED;
        self.removed.push(slot);
        // A sweep visits all postings, so it waits until it frees a quarter of them.
        if self.removed.len() * 4 > self.entries.len() {
            self.dictionary.retain(|posting| self.entries[posting.slot()].class != REMOVED);
            self.free.append(&mut self.removed);
            self.free.sort_unstable_by(|one, other| other.cmp(one));
        }
    }

    /// The best `limit` matches. `biases` has, by class, what is added to the cost of a document; a typo costs 100. Documents of a class
    /// without a bias are neither returned nor counted.
    pub fn search(&self, query: &Query, biases: &[Option<u8>], limit: usize) -> Found {
        let readings = query.readings(&self.dictionary);
        let words = || query.words.iter().zip(&readings);
        let required = words().filter(|(word, _)| !word.is_optional).map(|(_, it)| self.having(it));
        let Some(matching) = required.reduce(Slots::intersect) else { return Found::default() };
        let mut scores = Vec::new();
        let candidates = matching.number(|slot| {
            let entry = &self.entries[slot];
            let Some(Some(bias)) = biases.get(entry.class as usize) else { return false };
            scores.push(Score::new(slot as u32, entry.names, *bias));
            true
        });
        for (word, readings) in words() {
            for reading in readings {
                for posting in reading.postings.iter() {
                    if let Some(number) = candidates.number_of(posting.slot()) {
                        scores[number].offer(reading, posting.mask(), word.order_cost);
                    }
                }
            }
            scores.iter_mut().for_each(|score| score.end_word(word.is_optional));
        }
        Found { hits: self.best(&scores, limit), total: scores.len() }
    }

    fn having(&self, readings: &[Reading]) -> Slots {
        let mut slots = Slots::new(self.entries.len());
        readings.iter().for_each(|reading| slots.add(&reading.postings));
        slots
    }

    fn best(&self, scores: &[Score], limit: usize) -> Vec<Hit> {
        let mut best = BinaryHeap::new();
        for score in scores {
            let Entry { key, kind, title_bytes, .. } = self.entries[score.slot as usize];
            let hit = Hit { cost: score.total(), title_bytes, id: Id { kind, key } };
            if best.len() < limit {
                best.push(hit);
            } else if let Some(mut worst) = best.peek_mut().filter(|worst| hit < **worst) {
                *worst = hit;
            }
        }
        best.into_sorted_vec()
    }

    fn free_slot(&mut self) -> Option<u32> {
        if self.free.is_empty() && self.entries.len() < SLOTS_MAX {
            self.free.push(self.entries.len() as u32);
            self.entries.push(Entry::default());
        }
        self.free.pop()
    }

    /// Returns the positions that somebody has to type to give the whole name.
    fn add_field(&mut self, slot: u32, field: Field, text: &str) -> u32 {
        let plain = plain(text);
        let Words { words, joined, suffix } = Words::of(&plain);
        let mut name = 0;
        for (at, word) in words.into_iter().enumerate().take(FIELD_WORDS_MAX) {
            let posting = field.posting(slot, at..at + 1);
            self.dictionary.add(word, posting);
            if at == 0 || word.starts_with(is_letter) && suffix.is_none_or(|suffix| at < suffix) {
                name |= posting.mask();
            }
        }
        for (word, parts) in joined.into_iter().take(FIELD_WORDS_MAX) {
            self.dictionary.add(&word, field.posting(slot, parts));
        }
        name
    }
}
