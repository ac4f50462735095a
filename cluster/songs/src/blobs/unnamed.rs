//! Uploads whose hash is not known beforehand, as those of a web page. They are received under a
//! random name, hashed on the way, and then go on as an upload whose bytes are all here.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::{Stream, stream};
use jam_media::{Cover, Details, Limits, read_header};
use jam_proto::ids::TrackId;
use jam_proto::limits::SONG_SECS_MAX;
use jam_proto::wire::v1::Track;
use jam_world::{Cursor, Open};
use tokio::time::timeout;

use super::lock::BlobLock;
use super::upload::{Added, Pace, Received, TURN_TIMEOUT};
use super::{Blobs, LockKind, Origin, SongError};
use crate::progress::{Progress, Stage};

/// What a piece of an upload has brought.
pub enum Piece {
    /// The file has so many bytes now.
    Held(u64),
    Last(Box<WholeFile>),
}

/// An upload whose pieces have all arrived.
pub struct WholeFile {
    blobs: Arc<Blobs>,
    lock: BlobLock,
    start: Received,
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
        let hashed = progress.clone();
        let identify = move || {
            let file = disk.open(&lock.path(), Open::Read)?;
            let mut hasher = blake3::Hasher::new();
            hasher.update_reader(Cursor::new(hashed.watch(Stage::HASH, file.clone())))?;
            let source = jam_media::source(Cursor::new(file), bytes);
            // The inspection that follows explains an unreadable file.
            let tags =
                read_header(source, Limits { secs_max: SONG_SECS_MAX }).unwrap_or_default().details;
            Ok((lock, TrackId(hasher.finalize().into()), tags))
        };
        let (lock, id, tags) = blobs.blocking(identify).await?;
        blobs.preparations.insert(id, &progress);
        let added = blobs.adopt(lock, id, Received { offset: bytes, ..start }, cover).await?;
        Ok((added.track, tags))
    }
}

impl Blobs {
    /// Takes a song of so many `bytes`, and returns once it is committed. What breaks off can't be
    /// gone on with.
    pub async fn upload_unnamed<E>(
        self: &Arc<Self>,
        (bytes, file_name): (u64, String),
        origin: Origin,
        data: impl Stream<Item = Result<Bytes, E>> + Unpin,
    ) -> Result<Added, SongError> {
        let start =
            Received { id: TrackId(rand::random()), bytes, offset: bytes, file_name, origin };
        start.check()?;
        let (unnamed, id) = self.receive_unnamed(&start, data).await?;
        self.adopt(unnamed, id, start, None).await
    }

    /// Appends a piece to the unfinished file `start.id`, unless it begins elsewhere than at the
    /// file's end.
    #[doc(hidden)]
    pub async fn upload_piece<E>(
        self: &Arc<Self>,
        start: Received,
        data: impl Stream<Item = Result<Bytes, E>> + Unpin,
    ) -> Result<Piece, SongError> {
        start.check()?;
        let lock = self.receive_piece(&start, data).await?;
        let held = lock.length();
        if held < start.bytes {
            return Ok(Piece::Held(held));
        }
        Ok(Piece::Last(Box::new(WholeFile { blobs: self.clone(), lock, start })))
    }

    async fn receive_piece<E>(
        &self,
        start: &Received,
        mut data: impl Stream<Item = Result<Bytes, E>> + Unpin,
    ) -> Result<BlobLock, SongError> {
        let (store, id, origin, bytes) =
            (self.store.clone(), start.id.into(), start.origin, start.bytes);
        let turn = async {
            (self.receiving.take(origin).await, self.store.lock_blob(id, LockKind::Upload).await)
        };
        let (_permit, lock) = timeout(TURN_TIMEOUT, turn).await.map_err(|_| SongError::Busy)?;
        let held = lock.length();
        self.free_space_for(bytes.saturating_sub(held)).await;
        let promise =
            self.blocking(move || store.make_way(id, origin, bytes.saturating_sub(held))).await?;
        let (writer, mut pace, mut end) =
            (lock.write_on(bytes, promise), Pace::default(), start.offset);
        // A misplaced piece is read too: a browser takes an early answer for a network error.
        while let Some(Ok(chunk)) = pace.next(&mut data).await {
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
        if let Some(track) = self.kept(&id) {
            self.confirm(id).await?;
            unnamed.discard()?;
            return Ok(Added { track, missing_frames: 0 });
        }
        let named = timeout(TURN_TIMEOUT, self.store.lock_blob(id.into(), LockKind::Upload));
        let named = named.await.map_err(|_| SongError::Busy)?;
        let disk = self.world.disk.clone();
        self.world.try_blocking(move || disk.rename(&unnamed.path(), &named.path())).await?;
        self.upload_with_cover(Received { id, ..start }, stream::empty(), cover).await
    }

    /// Writes all bytes to the file of `start`. Returns its lock, and their hash.
    async fn receive_unnamed<E>(
        &self,
        start: &Received,
        mut data: impl Stream<Item = Result<Bytes, E>> + Unpin,
    ) -> Result<(BlobLock, TrackId), SongError> {
        let (store, id, origin, bytes) =
            (self.store.clone(), start.id.into(), start.origin, start.bytes);
        let permit = timeout(TURN_TIMEOUT, self.receiving.take(origin));
        let _permit = permit.await.map_err(|_| SongError::Busy)?;
        let lock = self.store.lock_blob(id, LockKind::Upload).await;
        self.free_space_for(bytes).await;
        let promise = self.blocking(move || store.make_way(id, origin, bytes)).await?;
        let (writer, mut hasher) = (lock.write_on(bytes, promise), blake3::Hasher::new());
        let mut pace = Pace::default();
        while hasher.count() < bytes {
            let Some(Ok(chunk)) = pace.next(&mut data).await else { break };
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
