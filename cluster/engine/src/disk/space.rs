//! Reservations of disk space for songs, their segments and snapshots, which leave enough space for
//! the log.
//!
//! A transfer reserves its space when it starts, so that concurrent transfers never count on the
//! same space. Below the floor no song data is written, because a node without space for its log
//! accepts no edits.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use jam_world::{Disk, World};

use crate::task::lock;

/// The free space that songs must leave for the log.
pub const FLOOR_BYTES: u64 = 128 << 20;
/// With less free space than this, a node may fail to start.
pub(crate) const START_BYTES: u64 = 16 << 20;

/// Why space could not be reserved.
#[derive(Debug, thiserror::Error)]
pub enum RoomError {
    /// The disk is full, or the remaining space is reserved.
    #[error("the disk has no space for {needed} more bytes")]
    Full {
        /// The number of bytes needed.
        needed: u64,
    },
    /// The free space could not be queried.
    #[error(transparent)]
    Disk(#[from] io::Error),
}

/// The space reservations on one disk. Clones share them.
#[derive(Clone, Debug)]
pub struct DiskRoom {
    disk: Arc<dyn Disk>,
    folder: PathBuf,
    promised: Arc<Mutex<u64>>,
}

/// A reservation of disk space for bytes that are yet to be written. Dropping it releases the
/// unused part.
#[derive(Debug)]
pub struct Promise {
    disk: Arc<dyn Disk>,
    folder: PathBuf,
    promised: Arc<Mutex<u64>>,
    left: u64,
}

impl DiskRoom {
    /// Tracks reservations on the disk that holds `folder`.
    pub fn new(world: &World, folder: &Path) -> Self {
        Self { disk: world.disk.clone(), folder: folder.into(), promised: Arc::default() }
    }

    /// Reserves `bytes`. Fails if they do not fit above [`FLOOR_BYTES`] and the existing
    /// reservations.
    pub fn promise(&self, bytes: u64) -> Result<Promise, RoomError> {
        self.promise_above(FLOOR_BYTES, bytes)
    }

    /// Returns how many bytes songs could still reserve, which is negative below the floor. Blocks.
    pub fn spare_bytes(&self) -> io::Result<i64> {
        let free = i64::try_from(self.disk.free_bytes(&self.folder)?).unwrap_or(i64::MAX);
        Ok(free.saturating_sub_unsigned(*lock(&self.promised) + FLOOR_BYTES))
    }

    /// Like [`DiskRoom::promise`], for data that may use a lower `floor` than songs do.
    pub fn promise_above(&self, floor: u64, bytes: u64) -> Result<Promise, RoomError> {
        let mut promised = lock(&self.promised);
        if self.disk.free_bytes(&self.folder)? < bytes.saturating_add(*promised + floor) {
            return Err(RoomError::Full { needed: bytes });
        }
        *promised += bytes;
        let disk = self.disk.clone();
        let folder = self.folder.clone();
        Ok(Promise { disk, folder, promised: self.promised.clone(), left: bytes })
    }
}

impl Promise {
    /// Checks that `bytes` still fit before they are written, since others may have filled the disk
    /// in the meantime. Blocks.
    pub fn check(&self, bytes: usize) -> Result<(), RoomError> {
        let bytes = bytes as u64;
        if self.disk.free_bytes(&self.folder)? < bytes.saturating_add(FLOOR_BYTES) {
            return Err(RoomError::Full { needed: self.left.max(bytes) });
        }
        Ok(())
    }

    /// Releases `bytes` of the reservation once they are written, since the disk's free space now
    /// accounts for them.
    pub fn written(&mut self, bytes: usize) {
        self.free((bytes as u64).min(self.left));
    }

    fn free(&mut self, bytes: u64) {
        *lock(&self.promised) -= bytes;
        self.left -= bytes;
    }
}

impl Drop for Promise {
    fn drop(&mut self) {
        self.free(self.left);
    }
}

/// If the disk is full, deletes files that can be uploaded or generated again. Call this before the
/// log is opened. Blocks.
///
/// # Errors
/// Returns any I/O error.
pub fn make_room_to_start(world: &World, data: &Path) -> io::Result<()> {
    let disk = world.disk.as_ref();
    if !jam_world::exists(disk, data)? || disk.free_bytes(data)? >= FLOOR_BYTES {
        return Ok(());
    }
    // A copy that was set aside may be the only one.
    let unfinished = |name: &str| !name.ends_with(".aside");
    let mut removed = 0;
    for (folder, is_removable) in
        [("uploads", &unfinished as &dyn Fn(&str) -> bool), ("packs", &|_| true)]
    {
        let folder = data.join(folder);
        if !jam_world::exists(disk, &folder)? {
            continue;
        }

        for (name, _) in disk.list(&folder)?.into_iter().filter(|(name, _)| is_removable(name)) {
            disk.remove(&folder.join(name))?;
            removed += 1;
        }

        if disk.free_bytes(data)? >= FLOOR_BYTES {
            break;
        }
    }

    if removed > 0 {
        let free = disk.free_bytes(data)?;
        tracing::warn!(
            removed,
            free,
            "the disk was full: removed unfinished uploads and cached segments"
        );
    }
    Ok(())
}

/// Returns advice for the operator if the disk is full.
pub fn advice_if_full(world: &World, data: &Path) -> Option<String> {
    let free = world.disk.free_bytes(data).ok()?;
    (free < START_BYTES).then(|| advice(data))
}

fn advice(data: &Path) -> String {
    let needed = FLOOR_BYTES >> 20;
    let data = data.display();
    format!(
        "the disk that holds {data} is full: free {needed} MiB there by deleting files that are not Jam's, or move the data folder to a larger disk"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_promise_counts_until_it_is_written_or_dropped() {
        let room = DiskRoom::new(&World::real(), Path::new("/"));
        let free = room.disk.free_bytes(&room.folder).expect("a disk");
        let most = free.saturating_sub(FLOOR_BYTES);
        let mut half = room.promise(most / 2).expect("there is room");
        assert!(matches!(room.promise(most), Err(RoomError::Full { .. })), "half is promised");
        half.written(1000);
        assert_eq!(*lock(&room.promised), most / 2 - 1000);
        half.written(usize::MAX);
        assert_eq!(*lock(&room.promised), 0);
        drop(room.promise(most / 2).expect("there is room"));
        assert_eq!(*lock(&room.promised), 0);
    }
}
