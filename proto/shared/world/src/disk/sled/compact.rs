//! Removes old values from sled's files, which sled overwrites only when it needs their space.
//!
//! The entries are copied into a new database, which then takes the place of the old one. Not every
//! system can exchange two folders at once, so that takes three renames. After a crash at any step,
//! the next start finds one whole database, and deletes the other.

use std::fs;
use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use super::Sled;
use crate::disk::{Database, Entries};
use crate::system;

/// The extension of the copy while it is written, and of the old database once it is replaced.
const DISCARDABLE: &str = "compacting";
/// The extension of a copy that is complete and durable.
const INCOMING: &str = "incoming";
const KEYS_PER_WRITE: usize = 64;

/// A sled database that can be replaced by its copy while it is in use.
#[derive(Debug)]
pub(in crate::disk) struct Compactable {
    folder: PathBuf,
    cache_bytes: u64,
    /// `None` if a replacement has failed.
    current: RwLock<Option<Sled>>,
}

impl Compactable {
    /// Opens the database in `folder`, or creates it durably.
    pub(in crate::disk) fn open(folder: &Path, cache_bytes: u64) -> io::Result<Self> {
        finish_replacement(folder)?;
        let current = RwLock::new(Some(Sled::open(folder, cache_bytes)?));
        Ok(Self { folder: folder.to_owned(), cache_bytes, current })
    }

    fn lock(&self) -> RwLockReadGuard<'_, Option<Sled>> {
        self.current.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn with<T>(&self, work: impl FnOnce(&Sled) -> io::Result<T>) -> io::Result<T> {
        work(self.lock().as_ref().ok_or_else(closed)?)
    }

    /// Puts a complete copy in the place of the database. Readers wait meanwhile.
    fn replace_with(&self, copy: &Path) -> io::Result<()> {
        let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
        // sled finds its files by their paths, so it must be closed while they move.
        *current = None;

        rename_durably(copy, &self.folder.with_extension(INCOMING))?;
        rename_durably(&self.folder, &self.folder.with_extension(DISCARDABLE))?;
        finish_replacement(&self.folder)?;
        *current = Some(Sled::open(&self.folder, self.cache_bytes)?);
        Ok(())
    }
}

impl Database for Compactable {
    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        self.with(|sled| sled.get(key))
    }

    fn range(&self, keys: RangeInclusive<Vec<u8>>) -> Entries<'_> {
        let current = self.lock();
        let Some(pairs) = current.as_ref().map(|sled| sled.db.range(keys)) else {
            return Box::new(std::iter::once(Err(closed())));
        };

        // The iterator owns the lock, so the database is not replaced under it.
        Box::new(pairs.map(move |pair| current.as_ref().ok_or_else(closed)?.read(pair)))
    }

    fn keys(&self, keys: RangeInclusive<Vec<u8>>, at_most: usize) -> io::Result<Vec<Vec<u8>>> {
        self.with(|sled| sled.keys(keys, at_most))
    }

    fn apply(&self, changes: Vec<(Vec<u8>, Option<Vec<u8>>)>) -> io::Result<()> {
        self.with(|sled| sled.apply(changes))
    }

    fn sync(&self) -> io::Result<()> {
        self.with(Sled::sync)
    }

    fn compact(&self) -> io::Result<()> {
        let copy = self.folder.with_extension(DISCARDABLE);
        remove_folder(&copy)?;

        let copied = self.with(|sled| copy_entries(sled, &Sled::open(&copy, self.cache_bytes)?));
        if copied.is_err() {
            // The disk may be full. If even this fails, the next attempt repeats it.
            drop(remove_folder(&copy));
            return copied;
        }
        self.replace_with(&copy)
    }
}

fn copy_entries(from: &Sled, to: &Sled) -> io::Result<()> {
    let mut batch = Vec::new();
    for pair in from.db.iter() {
        let (key, value) = from.read(pair)?;
        batch.push((key, Some(value)));
        if batch.len() == KEYS_PER_WRITE {
            to.apply(std::mem::take(&mut batch))?;
        }
    }

    to.apply(batch)?;
    to.sync()
}

/// Does the last rename of a replacement if it is due, and deletes what a replacement has left.
fn finish_replacement(folder: &Path) -> io::Result<()> {
    let incoming = folder.with_extension(INCOMING);
    let replaced = folder.with_extension(DISCARDABLE);
    if incoming.try_exists()? && !folder.try_exists()? {
        rename_durably(&incoming, folder)?;
    }

    // No step leaves all three. Another build has then started between two of them.
    if incoming.try_exists()? && replaced.try_exists()? {
        let message = format!(
            "{} was made during an unfinished compaction, and {} has the data from before; move \
             the first one away",
            folder.display(),
            incoming.display(),
        );
        return Err(io::Error::other(message));
    }

    remove_folder(&incoming)?;
    remove_folder(&replaced)
}

fn rename_durably(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    system::sync_path(&to.join(".."))
}

fn remove_folder(folder: &Path) -> io::Result<()> {
    if !folder.try_exists()? {
        return Ok(());
    }
    fs::remove_dir_all(folder)
}

fn closed() -> io::Error {
    io::Error::other("the database could not be replaced by its compacted copy")
}
