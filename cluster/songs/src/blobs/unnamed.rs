//! Uploads whose hash is not known beforehand, such as those from a web page. They are received
//! under a random name, hashed, and then handled like a complete upload with a known hash.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::{Stream, stream};
use jam_media::{Cover, Details, Limits, read_header};
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::limits::SONG_SECS_MAX;
use jam_proto::wire::v1::Track;
use jam_world::{Cursor, Open};
use tokio::time::timeout;

use super::lock::{BlobLock, Writer};
use super::slots::Slot;
use super::upload::{ACQUIRE_TIMEOUT, Added, RateCheck, Received};
use super::{Blobs, LockKind, Origin, SongError};
use super::{Extras, Purpose};
use crate::progress::{Progress, Stage};

/// The state of an upload after one of its pieces.
pub enum Piece {
    /// The file is incomplete, and has this many bytes now.
    Held(u64),
    /// The file is complete.
    Last(Box<WholeFile>),
}

/// An upload whose pieces have all arrived.
pub struct WholeFile {
    blobs: Arc<Blobs>,
    lock: BlobLock,
    start: Received,
}

/// An unfinished file that is open for appending.
struct Appending {
    /// Counts towards the limit of simultaneous uploads until it is dropped.
    slot: Slot,
    /// The length of the file when it was opened.
    held: u64,
    writer: Writer,
}

/// A complete file that has been hashed.
struct Identified {
    lock: BlobLock,
    id: TrackId,
    tags: Details,
}

impl WholeFile {
    /// Returns once the song is committed. `cover` is for a file that contains none.
    pub async fn commit(
        self,
        cover: Option<Cover>,
        progress: Arc<Progress>,
    ) -> Result<(Track, Details), SongError> {
        let Self { blobs, lock, start } = self;
        let bytes = start.bytes;
        let disk = blobs.world.disk.clone();
        let hash_progress = progress.clone();
        let identify = move || {
            let file = disk.open(&lock.path(), Open::Read)?;
            let mut hasher = blake3::Hasher::new();
            hasher.update_reader(Cursor::new(hash_progress.watch(Stage::HASH, file.clone())))?;

            let source = jam_media::source(Cursor::new(file), bytes);
            // The inspection that follows explains an unreadable file.
            let tags =
                read_header(source, Limits { secs_max: SONG_SECS_MAX }).unwrap_or_default().details;
            Ok(Identified { lock, id: TrackId(hasher.finalize().into()), tags })
        };
        let Identified { lock, id, tags } = blobs.blocking(identify).await?;

        blobs.preparations.insert(id, &progress);
        let added = blobs.adopt(lock, id, Received { offset: bytes, ..start }, cover).await?;
        Ok((added.track, tags))
    }
}

impl Blobs {
    /// Receives a song, and returns once it is committed. `file` is its length in bytes and its
    /// name. An interrupted upload can't be resumed.
    pub async fn upload_unnamed<E>(
        self: &Arc<Self>,
        file: (u64, String),
        origin: Origin,
        data: impl Stream<Item = Result<Bytes, E>> + Unpin,
    ) -> Result<Added, SongError> {
        let (bytes, file_name) = file;
        // The hash is not known yet, so a random id stands in for it.
        let start =
            Received { id: TrackId(rand::random()), bytes, offset: bytes, file_name, origin };
        start.check()?;

        let (unnamed, id) = self.receive_unnamed(&start, data).await?;
        self.adopt(unnamed, id, start, None).await
    }

    /// Appends a piece to the unfinished file `start.id`, unless it begins elsewhere than at the
    /// file's end.
    pub async fn upload_piece<E>(
        self: &Arc<Self>,
        start: Received,
        data: impl Stream<Item = Result<Bytes, E>> + Unpin,
    ) -> Result<Piece, SongError> {
        start.check()?;
        let lock = self.receive_piece(&start, data).await?;

        let held = lock.length()?;
        if held < start.bytes {
            return Ok(Piece::Held(held));
        }
        Ok(Piece::Last(Box::new(WholeFile { blobs: self.clone(), lock, start })))
    }

    /// Locks the unfinished file of `start`, and reserves disk space for its missing bytes.
    async fn open_unfinished(&self, start: &Received) -> Result<Appending, SongError> {
        let id = ContentHash::from(start.id);
        let origin = start.origin;
        let acquire = async {
            let slot = self.receiving.take(origin).await;
            (slot, self.store.lock_blob(id, LockKind::Upload).await)
        };
        let (slot, lock) = timeout(ACQUIRE_TIMEOUT, acquire).await.map_err(|_| SongError::Busy)?;

        let held = lock.length()?;
        let needed = start.bytes.saturating_sub(held);
        self.free_space_for(needed).await;
        let store = self.store.clone();
        let space = self.blocking(move || store.reserve_for_upload(id, origin, needed)).await?;
        Ok(Appending { slot, held, writer: lock.write_on(start.bytes, space) })
    }

    /// Appends a piece to an unfinished upload, and returns the upload's lock. A piece that does
    /// not begin at the end of the file is discarded.
    async fn receive_piece<E>(
        &self,
        start: &Received,
        mut data: impl Stream<Item = Result<Bytes, E>> + Unpin,
    ) -> Result<BlobLock, SongError> {
        let bytes = start.bytes;
        let Appending { slot: _slot, held, writer } = self.open_unfinished(start).await?;

        let mut rate = RateCheck::default();
        let mut end = start.offset;
        // A misplaced piece is read too, because a browser treats an early answer as a network
        // error. If the stream fails, the client resumes from the file's length.
        while let Some(Ok(chunk)) = rate.next(&mut data).await {
            end += chunk.len() as u64;
            if end > bytes {
                return Err(SongError::Invalid(format!(
                    "received more than the declared {bytes} bytes"
                )));
            }
            if start.offset == held && !writer.write(chunk).await {
                break;
            }
        }
        writer.close().await
    }

    /// Renames a complete file to its hash, and commits it.
    async fn adopt(
        self: &Arc<Self>,
        unnamed: BlobLock,
        id: TrackId,
        start: Received,
        cover: Option<Cover>,
    ) -> Result<Added, SongError> {
        if let Some(track) = self.available_track(&id) {
            self.confirm(id).await?;
            unnamed.discard()?;
            return Ok(Added { track, missing_frames: 0 });
        }

        let named = timeout(ACQUIRE_TIMEOUT, self.store.lock_blob(id.into(), LockKind::Upload));
        let named = named.await.map_err(|_| SongError::Busy)?;
        let disk = self.world.disk.clone();
        self.world.try_blocking(move || disk.rename(&unnamed.path(), &named.path())).await?;

        let extras = Extras { cover, ..Extras::default() };
        self.upload(Purpose::Wanted, Received { id, ..start }, stream::empty(), extras).await
    }

    /// Writes all bytes to the file of `start`. Returns the file's lock and its hash.
    async fn receive_unnamed<E>(
        &self,
        start: &Received,
        mut data: impl Stream<Item = Result<Bytes, E>> + Unpin,
    ) -> Result<(BlobLock, TrackId), SongError> {
        let bytes = start.bytes;
        let Appending { slot: _slot, writer, .. } = self.open_unfinished(start).await?;

        let mut hasher = blake3::Hasher::new();
        let mut rate = RateCheck::default();
        while hasher.count() < bytes {
            // A stream that fails is reported below, as an incomplete upload.
            let Some(Ok(chunk)) = rate.next(&mut data).await else { break };
            hasher.update(&chunk);
            if hasher.count() > bytes || !writer.write(chunk).await {
                break;
            }
        }

        let lock = writer.close().await?;
        if hasher.count() != bytes {
            lock.discard()?;
            return Err(SongError::Incomplete { held: 0, bytes });
        }
        Ok((lock, TrackId(hasher.finalize().into())))
    }
}
