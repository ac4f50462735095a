//! Unfinished song files, and the lock on each of them.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use jam_engine::disk::space::Promise;
use jam_proto::ids::ContentHash;
use jam_world::Open;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::SongError;
use super::arriving::{Arrival, arrival};
use super::store::{Store, has_hash};

/// How many chunks may wait for the disk.
const CHUNKS_QUEUED: usize = 4;

/// Which file of a song is locked. Each source of bytes writes its own file, so that a slow client
/// never keeps a node from copying the song.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LockKind {
    /// The file that a client uploads.
    Upload,
    /// The file that is copied from another node.
    Pull,
    /// A damaged copy, kept until there is a good one.
    Quarantine,
    /// The song itself. Removing, replacing or pinning it requires this lock.
    Song,
}

impl LockKind {
    pub(super) fn extension(self) -> &'static str {
        match self {
            Self::Upload => "part",
            Self::Pull => "pull",
            Self::Quarantine => "aside",
            Self::Song => "song",
        }
    }
}

/// The lock on one file. Only its holder changes the file.
#[derive(Debug)]
pub struct BlobLock {
    pub(super) store: Arc<Store>,
    pub(super) id: ContentHash,
    pub(super) kind: LockKind,
}

impl BlobLock {
    /// The path of the unfinished file.
    pub fn path(&self) -> PathBuf {
        self.store.unfinished_path(&self.id, self.kind)
    }

    /// The length of the unfinished file.
    pub fn length(&self) -> io::Result<u64> {
        self.store.unfinished(&self.id, self.kind)
    }

    /// Starts to append to the file, whose complete length is `expected`. The writing task holds
    /// the lock until all is written, so the next holder never sees a write in flight, even if the
    /// caller is cancelled.
    pub fn write_on(self, expected: u64, mut promise: Promise) -> Writer {
        let (chunks, mut queue) = mpsc::channel::<Bytes>(CHUNKS_QUEUED);
        let (progress, arrival) = arrival();
        let written = tokio::spawn(async move {
            let opened = self.store.disk().open(&self.path(), Open::Make);
            let file = opened.map_err(|error| SongError::of_write(error, expected))?;
            let mut offset = file.len()?;
            progress.advance_to(offset);

            while let Some(chunk) = queue.recv().await {
                let length = chunk.len() as u64;
                let target = file.clone();
                let write = move || {
                    promise.check(chunk.len())?;
                    let failed =
                        |error| SongError::of_write(error, expected.saturating_sub(offset));
                    target.write_at(&chunk, offset).map_err(failed)?;
                    promise.written(chunk.len());
                    Ok::<_, SongError>(promise)
                };
                promise = self.store.world.blocking(write).await??;

                offset += length;
                progress.advance_to(offset);
            }
            Ok(self)
        });
        Writer { chunks, written, arrival }
    }

    /// Removes the unfinished file, if there is one.
    pub fn discard(&self) -> io::Result<()> {
        match self.store.disk().remove(&self.path()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Hashes the file, and discards it if it does not match the hash in its name. Blocks.
    pub fn verify(&self) -> Result<(), SongError> {
        let file = self.store.disk().open(&self.path(), Open::Read)?;
        if !has_hash(&file, &self.id)? {
            self.discard()?;
            return Err(SongError::HashMismatch);
        }
        Ok(())
    }

    /// Installs the verified file as a complete song that survives a power cut. It replaces any
    /// previous copy.
    pub async fn finish(self) -> io::Result<()> {
        let song_lock = self.store.lock_blob(self.id, LockKind::Song).await;
        let world = self.store.world.clone();
        world.try_blocking(move || self.store.install(&song_lock.id, &self.path())).await
    }
}

/// Appends to an unfinished file.
#[derive(Debug)]
pub struct Writer {
    chunks: mpsc::Sender<Bytes>,
    written: JoinHandle<Result<BlobLock, SongError>>,
    arrival: Arc<Arrival>,
}

impl Writer {
    /// The progress of writing, for readers of the growing file.
    pub(super) fn arrival(&self) -> Arc<Arrival> {
        self.arrival.clone()
    }

    /// Queues a chunk. Returns `false` once writing has failed, and [`Writer::close`] then returns
    /// the error.
    pub async fn write(&self, chunk: Bytes) -> bool {
        self.chunks.send(chunk).await.is_ok()
    }

    /// Waits until all chunks are written, and returns the lock.
    pub async fn close(self) -> Result<BlobLock, SongError> {
        drop(self.chunks);
        self.written.await.map_err(|error| SongError::Disk(io::Error::other(error)))?
    }
}

impl Drop for BlobLock {
    fn drop(&mut self) {
        self.store.free(&self.id, self.kind);
    }
}
