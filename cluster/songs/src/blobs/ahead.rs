//! Songs on their way to the other nodes while they are still judged here.
//!
//! Judging a song takes the processor; copying it takes the line and the disks. So the other nodes
//! copy its bytes meanwhile. What they have so counts for nothing and nobody sees it. Once the song
//! is taken they are asked to hold it, and check and keep what came. If it is refused, or the node
//! that judges it is gone, its call ends, and they drop it.

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::{Arc, MutexGuard, PoisonError};

use futures_util::{TryStreamExt, stream};
use jam_engine::task::request;
use jam_proto::ids::ContentHash;
use jam_proto::limits::CHUNK_BYTES_MAX;
use jam_proto::wire::peer::v1::{HoldProgress, HoldRequest};
use jam_proto::wire::v1::{FetchChunk, FetchRequest};
use jam_world::{File, Open};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::Status;

use super::lock::{BlobLock, LockKind, Writer};
use super::peers::{STALL_TIMEOUT, signed};
use super::serve::ChunkStream;
use super::throttle::Urgency;
use super::{Blobs, Neighbour, SongError};

/// Whoever asked for a copy, for as long as it waits.
type Caller = mpsc::Sender<Result<HoldProgress, Status>>;

/// Has the other nodes keep what they copied of a song, until it is dropped.
pub(super) struct Ahead {
    blobs: Arc<Blobs>,
    id: ContentHash,
    _calls: JoinSet<()>,
}

impl Drop for Ahead {
    fn drop(&mut self) {
        self.blobs.unjudged().remove(&self.id);
    }
}

impl Blobs {
    /// Has the other nodes copy an upload whose bytes are all here and right, and the disk make
    /// them durable.
    pub(super) fn copy_ahead(
        self: &Arc<Self>,
        lock: &BlobLock,
        bytes: u64,
    ) -> Result<Ahead, SongError> {
        let (id, file) = (lock.id, self.world.disk.open(&lock.path(), Open::Change)?);
        self.unjudged().insert(id, file.clone());
        let mut calls = JoinSet::new();
        let world = self.world.clone();
        calls.spawn(async move {
            // If it fails it fails again when the song is taken in, and is told then.
            let _ = world.try_blocking(move || file.sync_data()).await;
        });
        for node in self.others() {
            let blobs = self.clone();
            calls.spawn(request::scope(request::current(), async move {
                if let Err(status) = blobs.ask_for_copy(&node, id, bytes).await {
                    tracing::debug!(node = node.id, song = %id, %status, "a node declined an early copy of a song");
                }
            }));
        }
        Ok(Ahead { blobs: self.clone(), id, _calls: calls })
    }

    async fn ask_for_copy(
        &self,
        node: &Neighbour,
        id: ContentHash,
        bytes: u64,
    ) -> Result<(), Status> {
        let message = HoldRequest { id: id.to_wire().into(), bytes, from: self.cluster.own_id() };
        let request = signed(&*self.cluster, node.id, message)?;
        let mut copied = self.peers.to(node)?.copy_ahead(request).await?.into_inner();
        while copied.message().await?.is_some() {}
        Ok(())
    }

    /// The bytes of a song that is judged here just now, to its end, for the other nodes.
    pub(super) fn unjudged_chunks(
        &self,
        request: &FetchRequest,
        id: &ContentHash,
    ) -> Option<ChunkStream> {
        // A part is only asked for of what is held.
        let file = self.unjudged().get(id).filter(|_| request.length == 0)?.clone();
        let world = self.world.clone();
        let chunks = stream::try_unfold((file, request.offset), move |(file, offset)| {
            let (world, from) = (world.clone(), file.clone());
            async move {
                let read = move || {
                    let mut chunk = vec![0; CHUNK_BYTES_MAX];
                    let count = from.read_at(&mut chunk, offset)?;
                    chunk.truncate(count);
                    Ok(chunk)
                };
                let data = world.try_blocking(read).await?;
                let next = offset + data.len() as u64;
                let chunk = FetchChunk { data: data.into() };
                Ok((next > offset).then_some((chunk, (file, next))))
            }
        });
        Some(Box::pin(chunks.map_err(|error| SongError::Disk(error).into())))
    }

    /// Copies a song that another node judges, and keeps what came until the caller ends its call:
    /// then it goes, unless somebody has asked for the song meanwhile.
    pub(super) async fn take_ahead(
        &self,
        from: &Neighbour,
        id: ContentHash,
        bytes: u64,
        caller: &Caller,
    ) -> Result<(), SongError> {
        let wanted = Arc::new(Notify::new());
        let _entry = {
            let mut all = self.ahead();
            if self.store.held(&id).is_some() || all.contains_key(&id) {
                return Ok(());
            }
            all.insert(id, wanted.clone());
            Entry { blobs: self, id }
        };
        let lock = tokio::select! {
            lock = self.store.lock_blob(id, LockKind::Pull) => lock,
            () = caller.closed() => return Ok(()),
        };
        if lock.length() > bytes {
            lock.discard()?;
        }
        let held = lock.length();
        let promise = self.store.room.promise(bytes - held)?;
        let (path, writer) = (lock.path(), lock.write_on(bytes, promise));
        let copy = async {
            self.copy_on(from, id, (held, bytes), &writer).await?;
            let disk = self.world.disk.clone();
            let sync = move || disk.open(&path, Open::Change)?.sync_data();
            self.world.try_blocking(sync).await?;
            Ok::<(), SongError>(())
        };
        let wait = async {
            if let Err(error) = copy.await {
                tracing::debug!(song = %id, %error, "could not send an early copy of a song");
            }
            pending::<()>().await;
        };
        let is_wanted = tokio::select! {
            () = wait => false,
            () = wanted.notified() => true,
            () = caller.closed() => false,
        };
        let lock = match writer.close().await {
            Ok(lock) => lock,
            // What came before the disk failed is there all the same.
            Err(_) => self.store.lock_blob(id, LockKind::Pull).await,
        };
        if !is_wanted {
            lock.discard()?;
        }
        Ok(())
    }

    /// Copies the bytes from `held` to `bytes`, as far as they come.
    async fn copy_on(
        &self,
        from: &Neighbour,
        id: ContentHash,
        (mut held, bytes): (u64, u64),
        writer: &Writer,
    ) -> Result<(), SongError> {
        let _transfer = self.throttle.begin(id, Urgency::Now);
        let request = FetchRequest { id: id.to_wire(), offset: held, length: 0 };
        let mut chunks = self.read_from(from, request).await?;
        while held < bytes {
            let next = timeout(STALL_TIMEOUT, chunks.message()).await;
            let Ok(Ok(Some(FetchChunk { data }))) = next else { break };
            held += data.len() as u64;
            if held > bytes || !writer.write(data).await {
                break;
            }
        }
        Ok(())
    }

    /// Before somebody writes on a song's copy: whoever does so ahead leaves it to them.
    pub(super) fn leave_ahead(&self, id: &ContentHash) {
        if let Some(wanted) = self.ahead().get(id) {
            wanted.notify_one();
        }
    }

    fn ahead(&self) -> MutexGuard<'_, BTreeMap<ContentHash, Arc<Notify>>> {
        self.ahead.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn unjudged(&self) -> MutexGuard<'_, BTreeMap<ContentHash, Arc<dyn File>>> {
        self.unjudged.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A song that is copied ahead here.
struct Entry<'a> {
    blobs: &'a Blobs,
    id: ContentHash,
}

impl Drop for Entry<'_> {
    fn drop(&mut self) {
        self.blobs.ahead().remove(&self.id);
    }
}
