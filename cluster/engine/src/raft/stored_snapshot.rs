//! A snapshot as the database holds it: a pointer, and the chunks of one generation.

use std::io;

use bytes::Bytes;
use jam_world::Database;
use serde::{Deserialize, Serialize};

use super::format::{self, Format};
use super::layout;
use super::read::meta;
use super::types::SnapshotMeta;

/// The pointer to the current snapshot.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct Pointer {
    pub generation: u64,
    pub chunks: u32,
    pub crc: u32,
}

impl Format for Pointer {
    type Record = Self;

    fn to_record(&self) -> Self {
        *self
    }

    fn from_record(record: Self) -> Option<Self> {
        Some(record)
    }
}

/// The value that is encoded in a snapshot's chunks.
#[derive(Serialize, Deserialize)]
pub(super) struct Stored {
    #[serde(with = "format")]
    pub meta: SnapshotMeta,
    pub body: Bytes,
}

/// Loads the current snapshot from a database.
///
/// A concurrent save may switch the pointer and remove the chunks that are being read. The new chunks are complete by then, so
/// the read is retried. Chunks count as damaged only if they were current both before and after the read.
pub fn load_from(db: &dyn Database) -> io::Result<Option<(SnapshotMeta, Bytes)>> {
    let mut current = pointer(db)?;
    while let Some(reading) = current {
        let read = read(db, reading);
        current = pointer(db)?;
        if read.is_ok() || current == Some(reading) {
            return read.map(Some);
        }
    }
    Ok(None)
}

fn read(db: &dyn Database, pointer: Pointer) -> io::Result<(SnapshotMeta, Bytes)> {
    // The number of chunks comes from the pointer, which has no checksum, so it is not trusted for preallocation.
    let mut bytes = Vec::new();
    for chunk in 0..pointer.chunks {
        let value = db.get(&layout::chunk_key(pointer.generation, chunk))?;
        bytes.extend_from_slice(&value.ok_or_else(|| layout::damaged("the snapshot"))?);
    }
    if crc32fast::hash(&bytes) != pointer.crc {
        return Err(layout::damaged("the snapshot"));
    }
    let stored: Stored = postcard::from_bytes(&bytes).map_err(|_| layout::newer("the snapshot"))?;
    Ok((stored.meta, stored.body))
}

/// The generation of the current snapshot's chunks.
pub(super) fn generation_in(db: &dyn Database) -> io::Result<Option<u64>> {
    Ok(pointer(db)?.map(|pointer| pointer.generation))
}

pub(super) fn pointer(db: &dyn Database) -> io::Result<Option<Pointer>> {
    meta(db, layout::SNAPSHOT)
}

#[cfg(test)]
mod tests {
    use jam_world::World;

    use super::super::pending::encode;
    use super::*;

    #[test]
    fn a_damaged_pointer_is_named_and_takes_no_memory() -> Result<(), Box<dyn std::error::Error>> {
        let folder = tempfile::tempdir()?;
        let db = World::real().disk.database(folder.path(), 1 << 20)?;
        assert!(load_from(db.as_ref())?.is_none());
        // This pointer claims 25 TB.
        let pointer = Pointer { generation: 1, chunks: u32::MAX, crc: 0 };
        db.apply(vec![(layout::SNAPSHOT.to_vec(), Some(encode(&pointer)?))])?;
        let error = load_from(db.as_ref()).err().map(|error| error.kind());
        assert_eq!(error, Some(io::ErrorKind::InvalidData));
        Ok(())
    }
}
