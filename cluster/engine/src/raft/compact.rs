//! Rewrites the store of a stopped node, so that its files hold only live data. A running node does
//! the same after each erasure.

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;

use jam_world::{Database, World};

use super::journal::FILE_BYTES;
use super::layout;
use super::pending::encode;
use super::read::walk;
use super::recover::Opened;
use super::store_error::StoreError;
use super::stored_snapshot::{generation_in, load_from};
use super::types::LogId;

const KEYS_PER_BATCH: usize = 512;

/// Compacts the store in `folder`. Returns the last purged log index. Blocks.
pub fn compact(world: &World, folder: &Path, node_id: u64) -> Result<Option<u64>, StoreError> {
    let opened = Opened::open(world, folder, node_id, FILE_BYTES)?;
    rewrite(&opened).map_err(|source| StoreError::Io { folder: folder.to_owned(), source })
}

/// Purges the log up to the snapshot, and rewrites the files. Returns the index of the last purged
/// entry.
fn rewrite(opened: &Opened) -> io::Result<Option<u64>> {
    let db = opened.db.as_ref();
    let purged = opened.memory.purged.max(covered(db)?);
    if let Some(purged) = purged {
        db.apply(vec![(layout::PURGED.to_vec(), Some(encode(&purged)?))])?;
        remove_entries(db, purged)?;
    }
    remove_other_snapshots(db)?;

    opened.journal.erase_earlier_generations()?;
    db.compact()?;
    Ok(purged.map(|id| id.index))
}

/// Returns the id of the snapshot's last entry, if the log still holds that entry.
fn covered(db: &dyn Database) -> io::Result<Option<LogId>> {
    let Some(last) = load_from(db)?.and_then(|(meta, _)| meta.last_log_id) else { return Ok(None) };
    let there = walk(db, last.index, last.index).next().transpose()?;
    Ok(there.map(|(entry, _)| entry.log_id).filter(|id| *id == last))
}

/// Removes the log entries up to and including `upto`.
pub(super) fn remove_entries(db: &dyn Database, upto: LogId) -> io::Result<()> {
    remove_range(db, layout::entry_keys(0..=upto.index))
}

/// Removes the chunks that a crash during a save has left beside the current snapshot. No snapshot
/// may be saved meanwhile.
pub(super) fn remove_other_snapshots(db: &dyn Database) -> io::Result<()> {
    let Some(current) = generation_in(db)? else { return Ok(()) };
    if let Some(last) = current.checked_sub(1) {
        remove_range(db, layout::chunk_keys(0..=last))?;
    }
    if let Some(first) = current.checked_add(1) {
        remove_range(db, layout::chunk_keys(first..=u64::MAX))?;
    }
    Ok(())
}

/// Removes keys in batches, so that no single write grows with their number.
fn remove_range(db: &dyn Database, range: RangeInclusive<Vec<u8>>) -> io::Result<()> {
    loop {
        let keys = db.keys(range.clone(), KEYS_PER_BATCH)?;
        if keys.is_empty() {
            return Ok(());
        }
        db.apply(keys.into_iter().map(|key| (key, None)).collect())?;
    }
}
