//! The entries of a playlist, in chunks that clones share.
//!
//! An edit copies one chunk and walks the list of chunks, which has under a hundred elements for
//! 10,000 entries. Unlike a tree with order labels, this has no pattern of inserts that forces a
//! pass over all entries.

use std::sync::Arc;

use imbl::OrdMap;

use crate::library::ItemId;

/// A longer chunk is split in two. Neighbours that fit into half of this are joined.
const CHUNK_MAX: usize = 256;

/// One song in a playlist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its id, counted up from 1 in each playlist. In a list of likes it is the item's number.
    pub id: u32,
    /// The song.
    pub item: ItemId,
    /// When it was added.
    pub added_unix: i64,
    /// The song's length when it was added, so that the total can be computed without the catalog.
    pub(crate) length_ms: u32,
    /// An index into the playlist's contributors.
    pub(crate) contributor: u32,
}

/// A sequence of entries that finds one by id or by position.
#[derive(Clone, Debug, Default)]
pub struct Entries {
    chunks: Vec<Chunk>,
    /// The key of the chunk that holds each entry.
    chunk_of: OrdMap<u32, u64>,
    /// The last key that was given to a chunk.
    last_chunk: u64,
    length_ms: u64,
}

/// A run of consecutive entries. It is never empty.
#[derive(Clone, Debug)]
struct Chunk {
    key: u64,
    entries: Arc<Vec<Entry>>,
}

impl Entries {
    /// Builds the sequence, which is much faster than inserting each entry. The ids must be
    /// distinct.
    pub(crate) fn from_distinct(entries: &[Entry]) -> Self {
        let mut all = Self::default();
        let mut chunk_of = Vec::with_capacity(entries.len());
        for (key, part) in (1_u64..).zip(entries.chunks(CHUNK_MAX)) {
            chunk_of.extend(part.iter().map(|entry| (entry.id, key)));
            all.chunks.push(Chunk { key, entries: Arc::new(part.to_vec()) });
            all.last_chunk = key;
        }

        // The map is built fastest in the order of its keys.
        chunk_of.sort_unstable();
        all.chunk_of.extend(chunk_of);

        all.length_ms = entries.iter().map(|entry| u64::from(entry.length_ms)).sum();
        all
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.chunk_of.len()
    }

    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    /// How long all songs last together.
    pub fn length_ms(&self) -> u64 {
        self.length_ms
    }

    /// Whether it has an entry with this id.
    pub fn contains(&self, id: u32) -> bool {
        self.chunk_of.contains_key(&id)
    }

    /// All entries, in order.
    pub fn iter(&self) -> impl Iterator<Item = &Entry> {
        self.starting_at(0)
    }

    /// The entries from a position on.
    pub fn starting_at(&self, mut offset: usize) -> impl Iterator<Item = &Entry> {
        self.chunks.iter().flat_map(move |chunk| {
            let skipped = offset.min(chunk.entries.len());
            offset -= skipped;
            &chunk.entries[skipped..]
        })
    }

    /// The entry with this id and all that follow it, or nothing if there is no such entry.
    pub(crate) fn starting_with(&self, id: u32) -> impl Iterator<Item = &Entry> {
        let (chunk, index) = self.find(id).unwrap_or((self.chunks.len(), 0));
        self.chunks[chunk..].iter().flat_map(|chunk| chunk.entries.iter()).skip(index)
    }

    /// Inserts an entry with a new id ahead of `before`, or at the end if there is no such entry.
    pub(crate) fn insert(&mut self, entry: Entry, before: u32) {
        if self.chunks.is_empty() {
            self.add_chunk(0, Vec::new());
        }

        let last = self.chunks.len() - 1;
        let (at, index) = self.find(before).unwrap_or((last, self.chunks[last].entries.len()));
        self.chunk_of.insert(entry.id, self.chunks[at].key);
        self.length_ms += u64::from(entry.length_ms);

        let entries = Arc::make_mut(&mut self.chunks[at].entries);
        entries.insert(index, entry);

        if entries.len() > CHUNK_MAX {
            let second = entries.split_off(CHUNK_MAX / 2);
            entries.shrink_to_fit();
            self.add_chunk(at + 1, second);
        }
    }

    pub(crate) fn remove(&mut self, id: u32) -> Option<Entry> {
        let (at, index) = self.find(id)?;
        let entry = Arc::make_mut(&mut self.chunks[at].entries).remove(index);
        self.chunk_of.remove(&id);
        self.length_ms -= u64::from(entry.length_ms);

        if self.chunks[at].entries.is_empty() {
            self.chunks.remove(at);
        }
        self.join_if_small(at);
        self.join_if_small(at.saturating_sub(1));
        Some(entry)
    }

    /// The index of an entry's chunk, and its index within that chunk.
    fn find(&self, id: u32) -> Option<(usize, usize)> {
        let key = *self.chunk_of.get(&id)?;
        let at = self.chunks.iter().position(|chunk| chunk.key == key)?;
        Some((at, self.chunks[at].entries.iter().position(|entry| entry.id == id)?))
    }

    fn add_chunk(&mut self, at: usize, entries: Vec<Entry>) {
        self.last_chunk += 1;
        let key = self.last_chunk;
        self.chunk_of.extend(entries.iter().map(|entry| (entry.id, key)));
        self.chunks.insert(at, Chunk { key, entries: Arc::new(entries) });
    }

    /// Joins the chunk at this index with the next one, if both together are small.
    fn join_if_small(&mut self, at: usize) {
        if let Some([first, second]) = self.chunks.get(at..at + 2)
            && first.entries.len() + second.entries.len() <= CHUNK_MAX / 2
        {
            let joined = [&first.entries[..], &second.entries[..]].concat();
            self.chunks.drain(at..at + 2);
            self.add_chunk(at, joined);
        }
    }
}

/// The same entries in the same order, however they are chunked.
impl PartialEq for Entries {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}
