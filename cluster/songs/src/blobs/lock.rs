//! Files on their way into the store, and the lock on each of them.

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

/// Chunks that may wait for the disk.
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
    /// The song itself. Whoever removes, replaces or pins it holds this lock.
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
    /// The unfinished file.
    pub fn path(&self) -> PathBuf {
        self.store.unfinished_path(&self.id, self.kind)
    }

    /// Bytes in it.
    pub fn length(&self) -> u64 {
        self.store.unfinished(&self.id, self.kind)
    }

    /// Starts to write on. The lock comes back when all is written: whoever else waits for it never
    /// sees a write that is still on its way, also if the one who writes is cancelled.
    pub fn write_on(self, expected: u64, mut promise: Promise) -> Writer {
        let (chunks, mut queue) = mpsc::channel::<Bytes>(CHUNKS_QUEUED);
        let (reached, arrival) = arrival();
        let written = tokio::spawn(async move {
            let opened = self.store.disk().open(&self.path(), Open::Make);
            let file = opened.map_err(|error| SongError::of_write(error, expected))?;
            let mut at = file.len()?;
            reached.tell(at);
            while let Some(chunk) = queue.recv().await {
                let (length, into) = (chunk.len() as u64, file.clone());
                let writing = move || {
                    promise.check(chunk.len())?;
                    let full = |error| SongError::of_write(error, expected.saturating_sub(at));
                    into.write_at(&chunk, at).map_err(full)?;
                    promise.written(chunk.len());
                    Ok::<_, SongError>(promise)
                };
                promise = self.store.world.blocking(writing).await??;
                at += length;
                reached.tell(at);
            }
            Ok(self)
        });
        Writer { chunks, written, arrival }
    }

    /// Drops what is in it.
    pub fn discard(&self) -> io::Result<()> {
        match self.store.disk().remove(&self.path()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Hashes it, and discards it if it is not what its name says. Blocks.
    pub fn verify(&self) -> Result<(), SongError> {
        let file = self.store.disk().open(&self.path(), Open::Read)?;
        if !has_hash(&file, &self.id)? {
            self.discard()?;
            return Err(SongError::HashMismatch);
        }
        Ok(())
    }

    /// Makes it a whole song that survives a power cut. It was verified. What had its place is
    /// gone.
    pub async fn finish(self) -> io::Result<()> {
        let place = self.store.lock_blob(self.id, LockKind::Song).await;
        let world = self.store.world.clone();
        world.try_blocking(move || self.store.install(&place.id, &self.path())).await
    }
}

/// Writes on an unfinished file.
#[derive(Debug)]
pub struct Writer {
    chunks: mpsc::Sender<Bytes>,
    written: JoinHandle<Result<BlobLock, SongError>>,
    arrival: Arc<Arrival>,
}

impl Writer {
    /// How far it was written, for those who read along.
    pub(super) fn arrival(&self) -> Arc<Arrival> {
        self.arrival.clone()
    }

    /// Takes a chunk; false once writing has failed, which [`Writer::close`] tells more about.
    pub async fn write(&self, chunk: Bytes) -> bool {
        self.chunks.send(chunk).await.is_ok()
    }

    /// Waits until all is written.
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
