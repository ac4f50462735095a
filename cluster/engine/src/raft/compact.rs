//! Rewrites the store of a stopped node, so that its files hold only live data.
//!
//! sled and the journal overwrite old bytes only when they need the space. A crash at any step
//! leaves a store that opens.

use std::io;
use std::path::Path;

use jam_world::{Database, World, system};

use super::journal::FILE_BYTES;
use super::layout;
use super::pending::encode;
use super::read::walk;
use super::recover::{CACHE_BYTES, Opened, SLED};
use super::store_error::StoreError;
use super::stored_snapshot::{generation_in, load_from};
use super::types::LogId;

const KEYS_PER_WRITE: usize = 64;

/// Compacts the store in `folder`, which must be on the real disk. Returns the last purged log
/// index. Blocks.
pub fn compact(world: &World, folder: &Path, node_id: u64) -> Result<Option<u64>, StoreError> {
    let opened = Opened::open(world, folder, node_id, FILE_BYTES)?;
    rewrite(world, folder, opened)
        .map_err(|source| StoreError::Io { folder: folder.to_owned(), source })
}

/// Copies the live data into a new database, exchanges the two, and deletes the old one. Returns
/// the index of the last purged entry.
fn rewrite(world: &World, folder: &Path, opened: Opened) -> io::Result<Option<u64>> {
    let Opened { db, journal, memory, .. } = opened;
    journal.erase_earlier_generations()?;
    let sled = folder.join(SLED);
    let other = folder.join("sled.compacting");
    if other.exists() {
        std::fs::remove_dir_all(&other)?;
    }
    let purged = memory.purged.max(covered(db.as_ref())?);
    let copied = world
        .disk
        .database(&other, CACHE_BYTES)
        .and_then(|copy| copy_live(db.as_ref(), copy.as_ref(), purged));
    drop(db);
    if copied.is_ok() {
        system::exchange_databases(&other, &sled)?;
        world.disk.sync_folder(folder)?;
    }
    // `other` now holds either the old store or a failed copy.
    copied.and(std::fs::remove_dir_all(&other))?;
    Ok(purged.map(|id| id.index))
}

/// Returns the id of the snapshot's last entry, if the log still holds that entry.
fn covered(db: &dyn Database) -> io::Result<Option<LogId>> {
    let Some(last) = load_from(db)?.and_then(|(meta, _)| meta.last_log_id) else { return Ok(None) };
    let there = walk(db, last.index, last.index).next().transpose()?;
    Ok(there.map(|(entry, _)| entry.log_id).filter(|id| *id == last))
}

/// Copies all keys except purged log entries and the chunks of replaced snapshots, records the
/// purge, and syncs the copy.
fn copy_live(from: &dyn Database, to: &dyn Database, purged: Option<LogId>) -> io::Result<()> {
    let snapshot = generation_in(from)?;
    let mut batch = Vec::new();
    for pair in from.range(layout::all_keys()) {
        let (key, value) = pair?;
        let is_purged = purged.is_some_and(|id| layout::entry_keys(0..=id.index).contains(&key));
        let is_replaced = layout::chunk_generation(&key).is_ok_and(|of| Some(of) != snapshot);
        if !is_purged && !is_replaced {
            batch.push((key, Some(value)));
        }
        if batch.len() == KEYS_PER_WRITE {
            to.apply(std::mem::take(&mut batch))?;
        }
    }
    if let Some(purged) = purged {
        batch.push((layout::PURGED.to_vec(), Some(encode(&purged)?)));
    }
    to.apply(batch)?;
    to.sync()
}
