//! Removes erased data from the files of a running node.
//!
//! A snapshot replaces the log, and the store is then rewritten without the old bytes. Only after
//! that does a file record how many erasures are done, so a start repeats what a crash cut short.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use jam_proto::shard::Shard;
use jam_world::replace_secret;
use openraft::async_runtime::WatchReceiver;
use tokio::time::timeout;

use super::{Group, ProposeError};
use crate::disk::space::{RoomError, START_BYTES};

/// In the store's folder. It holds [`Shard::erasures`] as of the last rewrite.
const ERASED_FILE: &str = "erased";
/// A leader purges no entry while it is sending that entry to another node.
const PURGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Why erased data is still in the node's files.
#[derive(Debug, thiserror::Error)]
pub enum EraseError {
    /// Raft has stopped, or the snapshot took too long.
    #[error("no snapshot was made: {0}")]
    Snapshot(#[from] ProposeError),
    /// The log was not purged in time.
    #[error("another node is still receiving the old log")]
    LogInUse,
    /// The copy of the store would fill the disk.
    #[error("the store can't be copied: {0}")]
    Space(#[from] RoomError),
    /// The disk has failed.
    #[error("the store can't be rewritten: {0}")]
    Disk(#[from] io::Error),
}

impl Group {
    /// How many of [`Shard::erasures`] have left this node's files.
    pub async fn erased_count(&self) -> u64 {
        let disk = self.inner.world.disk.clone();
        let path = self.erased_file();
        let bytes = self.inner.world.try_blocking(move || disk.read(&path)).await;

        // A file that is missing or unreadable costs only one more rewrite.
        let text = bytes.ok().and_then(|bytes| String::from_utf8(bytes).ok());
        text.and_then(|text| text.trim().parse().ok()).unwrap_or(0)
    }

    /// Rewrites the store without what has been erased so far, and returns the new
    /// [`Self::erased_count`]. A follower that is behind then needs a snapshot.
    pub async fn erase_from_files(&self) -> Result<u64, EraseError> {
        let count = self.read(Shard::erasures);
        let index = self.snapshot().await?;
        self.purge(index).await?;

        let world = &self.inner.world;
        let store = &self.inner.handle.store;
        let room = self.disk_room();
        let bytes = store.extent().snapshot_bytes;
        let _reserved = world.blocking(move || room.promise_above(START_BYTES, bytes)).await??;
        store.compact().await?;

        let disk = world.disk.clone();
        let path = self.erased_file();
        let text = format!("{count}\n");
        world.try_blocking(move || replace_secret(disk.as_ref(), &path, text.as_bytes())).await?;
        Ok(count)
    }

    /// Purges the log up to `index`, which a snapshot covers, and waits until the store knows that.
    async fn purge(&self, index: u64) -> Result<(), EraseError> {
        let raft = &self.inner.handle.raft;
        let mut metrics = raft.metrics();
        let asked = raft.trigger().purge_log(index).await;
        asked.map_err(|fatal| self.inner.leading.stopped(&fatal))?;

        let purged = async {
            while metrics.borrow_watched().purged.is_none_or(|last| last.index < index) {
                if metrics.changed().await.is_err() {
                    return Err(ProposeError::Stopped("Raft has stopped".to_owned()).into());
                }
            }
            Ok(())
        };
        timeout(PURGE_TIMEOUT, purged).await.unwrap_or(Err(EraseError::LogInUse))
    }

    fn erased_file(&self) -> PathBuf {
        self.inner.folder.raft_path().join(ERASED_FILE)
    }
}
