//! Reads log entries and metadata from sled.

use std::io;

use jam_world::Database;

use super::format::{self, Format};
use super::layout;
use super::types::Entry;

/// Iterates over the entries of `first..=last` with their sizes, reassembling each from its parts.
pub fn walk(
    db: &dyn Database,
    first: u64,
    last: u64,
) -> impl Iterator<Item = io::Result<(Entry, usize)>> {
    let mut parts = db.range(layout::entry_keys(first..=last)).peekable();
    std::iter::from_fn(move || {
        let mut joined = Vec::new();
        let mut current = None;
        while let Some(Ok((key, _))) = parts.peek() {
            match (layout::parse_entry_key(key), current) {
                (Err(error), _) => {
                    parts.next();
                    return Some(Err(error));
                }
                (Ok((index, _)), Some(current)) if index != current => break,
                (Ok((index, _)), _) => current = Some(index),
            }
            if let Some(Ok((_, value))) = parts.next() {
                joined.extend_from_slice(&value);
            }
        }
        if matches!(parts.peek(), Some(Err(_))) {
            return parts.next().and_then(Result::err).map(Err);
        }
        current.map(|_| layout::decode_entry(&joined).map(|entry| (entry, joined.len())))
    })
}

/// Reads the value of a metadata key (prefix `m`).
pub fn meta<T: Format>(db: &dyn Database, key: &[u8]) -> io::Result<Option<T>> {
    let value = db.get(key)?;
    let parsed = value.map(|bytes| format::from_bytes(&bytes)).transpose();
    parsed.map_err(|_| layout::damaged(&String::from_utf8_lossy(key)))
}
