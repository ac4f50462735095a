//! The documents of an index, and the search through them.

mod search;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use self::search::Search;
pub use self::search::{Options, Rule};
use crate::dictionary::Dictionary;
use crate::fold::{is_letter, plain};
use crate::posting::{Field, SLOTS_MAX};
use crate::query::Query;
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

/// Something that a search can find. The index does not keep the texts.
#[derive(Clone, Copy, Debug, Default)]
pub struct Document<'a> {
    /// Its own name, which counts most.
    pub title: &'a str,
    /// Its artist or author.
    pub artist: &'a str,
    /// The album or collection that it belongs to, which counts least.
    pub album: &'a str,
    /// A small number by which a search includes it or leaves it out.
    pub class: u32,
}

/// How well a document matches. Full matches sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Match {
    Full,
    Close,
}

/// A document that matches. Better hits sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Hit {
    kind: Match,
    cost: u16,
    preference: Reverse<u64>,
    untyped: u8,
    title_bytes: u16,
    /// Which document.
    pub id: Id,
}

impl Hit {
    /// Whether it lacks a typed word, or writes a number differently. Such hits sort after all
    /// others.
    pub fn is_close(&self) -> bool {
        self.kind == Match::Close
    }
}

/// The result of a search.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// The best first.
    pub hits: Vec<Hit>,
    /// How many documents match, also beyond the limit.
    pub total: usize,
}

/// An inverted index. Results depend on its documents only, not on the order of the changes that
/// led to them.
#[derive(Default)]
pub struct Index {
    dictionary: Dictionary,
    keywords: Dictionary,
    /// By slot.
    entries: Vec<Entry>,
    /// By kind and key.
    slots: BTreeMap<u8, BTreeMap<u64, u32>>,
    /// Slots of removed documents that still have postings.
    removed: Vec<u32>,
    /// Slots without a document or postings, the lowest last.
    free: Vec<u32>,
}

/// A document in its slot. The parts of its id are separate fields, which saves the padding.
#[derive(Default)]
struct Entry {
    key: u64,
    kind: u8,
    class: u32,
    /// As in [`crate::rank::Score`].
    names: u32,
    title_bytes: u16,
}

impl Entry {
    fn id(&self) -> Id {
        Id { kind: self.kind, key: self.key }
    }
}

impl Index {
    /// Adds or replaces a document. An index that has 16 million ignores further ones.
    pub fn put(&mut self, id: Id, document: &Document) {
        self.put_with_keywords(id, document, "");
    }

    /// As [`Self::put`]. Keywords, such as genres, are shared by many documents, so they match only
    /// as whole words without typos.
    pub fn put_with_keywords(&mut self, id: Id, document: &Document, keywords: &str) {
        self.remove(id);
        let Some(slot) = self.free_slot() else { return };

        let keywords = plain(keywords);
        let Words { words, joined, .. } = Words::of(&keywords);
        let joined = joined.iter().map(|word| word.text.as_str());
        for word in words.into_iter().chain(joined).take(FIELD_WORDS_MAX) {
            self.keywords.add(word, Field::KEYWORDS.posting(slot, 0..1));
        }

        // An empty title counts as one word that nobody types.
        let names = 1
            | self.add_field(slot, Field::TITLE, document.title)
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
        let Some(slot) = self.slots.get_mut(&id.kind).and_then(|by_key| by_key.remove(&id.key))
        else {
            return;
        };
        self.entries[slot as usize].class = REMOVED;
        self.removed.push(slot);

        // A sweep visits all postings, so it waits until it frees a quarter of them.
        if self.removed.len() * 4 > self.entries.len() {
            for dictionary in [&mut self.dictionary, &mut self.keywords] {
                dictionary.retain(|posting| self.entries[posting.slot()].class != REMOVED);
            }
            self.free.append(&mut self.removed);
            self.free.sort_unstable_by(|one, other| other.cmp(one));
        }
    }

    /// The best `limit` matches. `biases` has, by class, what is added to the cost of a document; a
    /// typo costs 100. Documents of a class without a bias are neither returned nor counted.
    pub fn search(&self, query: &Query, biases: &[Option<u8>], limit: usize) -> Found {
        let rule = |bias: &Option<u8>| bias.map(|bias| Rule { bias, ..Rule::default() });
        self.search_with(query, Options::new(&Vec::from_iter(biases.iter().map(rule)), limit))
    }

    /// As [`Self::search`], with close matches and preferences.
    pub fn search_with(&self, query: &Query, options: Options) -> Found {
        if self.entries.is_empty() { Found::default() } else { Search::run(self, query, options) }
    }

    fn free_slot(&mut self) -> Option<u32> {
        if self.free.is_empty() && self.entries.len() < SLOTS_MAX {
            self.free.push(self.entries.len() as u32);
            self.entries.push(Entry::default());
        }
        self.free.pop()
    }

    /// Indexes one field. Returns the positions that a query must match to give the whole name.
    fn add_field(&mut self, slot: u32, field: Field, text: &str) -> u32 {
        let plain = plain(text);
        let Words { words, joined, suffix, .. } = Words::of(&plain);

        let mut name = 0;
        for (at, word) in words.into_iter().enumerate().take(FIELD_WORDS_MAX) {
            let posting = field.posting(slot, at..at + 1);
            self.dictionary.add(word, posting);
            if at == 0 || word.starts_with(is_letter) && suffix.is_none_or(|suffix| at < suffix) {
                name |= posting.mask();
            }
        }

        for word in joined.into_iter().take(FIELD_WORDS_MAX) {
            self.dictionary.add(&word.text, field.posting(slot, word.parts));
        }
        name
    }
}
