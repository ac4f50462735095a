//! Stores snapshots on disk: the chunks are written under a new generation, and then one pointer is
//! switched to it.
//!
//! A power cut leaves the old snapshot or the new one, never a mixture. Each group of chunks is a
//! separate write, so that log writes continue in between, however large the state is. A load never
//! waits for a save, because applying entries waits for a load.

use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use tokio::sync;

use super::layout;
use super::pending::encode;
use super::shared::Shared;
use super::stored_snapshot::{Encoded, Pointer, load_from, pointer};
use super::types::SnapshotMeta;
use crate::task::lock;

/// Chunks in one write: small enough that log entries never wait long for it.
const CHUNKS_PER_WRITE: usize = 64;

/// Saves and loads snapshots. Clones share them.
#[derive(Clone)]
pub struct Snapshots {
    shared: Arc<Shared>,
    /// Allows one save at a time.
    saving: Arc<sync::Mutex<()>>,
    /// The metadata of the snapshot on disk, once it is known.
    current: Arc<Mutex<Option<SnapshotMeta>>>,
}

impl Snapshots {
    /// Returns the snapshots of an open store.
    pub fn new(shared: Arc<Shared>) -> Self {
        Self { shared, saving: Arc::default(), current: Arc::default() }
    }

    /// Makes a snapshot the current one. Once this returns it is durable, and the log that it
    /// covers may be purged.
    pub async fn save(&self, meta: SnapshotMeta, body: Bytes) -> io::Result<()> {
        let _saving = self.saving.lock().await;
        // After a restart, openraft installs the snapshot that it has just loaded. Also, a snapshot
        // that was being built while a newer one was installed must not replace it, because the log
        // before the newer one may be gone.
        let covered = lock(&self.current).as_ref().map(|current| current.last_log_id);
        if covered.is_some_and(|covered| covered >= meta.last_log_id) {
            return Ok(());
        }
        let covers = meta.clone();
        let size = body.len() as u64;
        let encoded = self.blocking(move || Encoded::new(meta, body)).await?;
        let fault = &self.shared.files.fault;
        let generation = fault.persevere(|| self.write(&encoded)).await?;
        *lock(&self.current) = Some(covers);
        self.shared.metrics.snapshot_bytes.store(size, Ordering::Relaxed);
        self.shared.metrics.snapshots.fetch_add(1, Ordering::Relaxed);
        fault.persevere(|| self.sweep(Some(generation))).await
    }

    /// Writes the chunks of a new generation and switches the pointer to it. Returns the
    /// generation.
    async fn write(&self, encoded: &Encoded) -> io::Result<u64> {
        let this = self.clone();
        let current = self.blocking(move || this.pointer()).await?;
        // Wrapping around is fine, since the generation only has to differ from the current one.
        let generation = current.map_or(1, |pointer| pointer.generation.wrapping_add(1));
        // Remove any chunks that an interrupted save left under this generation.
        self.sweep(current.map(|pointer| pointer.generation)).await?;

        let mut chunks: u32 = 0;
        let mut pairs = Vec::new();
        for chunk in encoded.chunks() {
            if pairs.len() == CHUNKS_PER_WRITE {
                self.put(std::mem::take(&mut pairs)).await?;
            }
            pairs.push((layout::chunk_key(generation, chunks), Some(chunk)));
            chunks += 1;
        }
        self.put(pairs).await?;

        let pointer = Pointer { generation, chunks, crc: encoded.crc };
        self.put(vec![(layout::SNAPSHOT.to_vec(), Some(encode(&pointer)?))]).await?;
        Ok(generation)
    }

    /// Loads the current snapshot.
    pub async fn load(&self) -> io::Result<Option<(SnapshotMeta, Bytes)>> {
        let load = || {
            let shared = self.shared.clone();
            self.blocking(move || shared.with_db(load_from))
        };
        let loaded = self.shared.files.fault.persevere(load).await?;
        if let Some((meta, body)) = &loaded {
            // A save that finished in the meantime takes precedence.
            lock(&self.current).get_or_insert_with(|| {
                self.shared.metrics.snapshot_bytes.store(body.len() as u64, Ordering::Relaxed);
                meta.clone()
            });
        }
        Ok(loaded)
    }

    /// The size of the current snapshot.
    pub(super) fn bytes(&self) -> u64 {
        self.shared.metrics.snapshot_bytes.load(Ordering::Relaxed)
    }

    fn pointer(&self) -> io::Result<Option<Pointer>> {
        self.shared.with_db(pointer)
    }

    /// Removes the chunks of all generations but one.
    async fn sweep(&self, keep: Option<u64>) -> io::Result<()> {
        let shared = self.shared.clone();
        let stale = self
            .blocking(move || {
                shared.with_db(|db| {
                    let mut stale = Vec::new();
                    for key in db.keys(layout::all_chunk_keys(), usize::MAX)? {
                        if Some(layout::chunk_generation(&key)?) != keep {
                            stale.push(key);
                        }
                    }
                    Ok(stale)
                })
            })
            .await?;
        for group in stale.chunks(CHUNKS_PER_WRITE) {
            self.put(group.iter().map(|key| (key.clone(), None)).collect()).await?;
        }
        Ok(())
    }

    async fn put(&self, pairs: Vec<(Vec<u8>, Option<Vec<u8>>)>) -> io::Result<()> {
        self.shared.put(pairs).await
    }

    /// Runs slow work on a thread that may block.
    pub async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        self.shared.world.try_blocking(work).await
    }
}
