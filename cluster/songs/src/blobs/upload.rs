//! A song's way in: received, verified, inspected, durable here and at a majority, committed.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use jam_engine::task::on_runtime::in_own_task;
use jam_engine::task::request;
use jam_media::Cover;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::limits::{CHUNK_BYTES_MAX, SONG_BYTES_MAX, TAG_BYTES_MAX};
use jam_proto::quality::Quality;
use jam_proto::wire::v1::{FetchRequest, Track};
use tokio::time::{Instant, timeout};
use tonic::Status;
use tracing::field::display;

use super::ahead::Ahead;
use super::judge::{Early, Judged};
use super::lock::BlobLock;
use super::serve::ChunkStream;
use super::{Blobs, LockKind, Origin, Purpose, SongError};
use crate::ingest;
use crate::ingest::Found;
use crate::packs;

/// In so much time that it was waited for, a client sends at least [`SLOWEST_BYTES`], or is
/// dropped; what it sent stays.
const SLOWEST_SPAN: Duration = Duration::from_secs(20);
/// 8 KiB/s: a song takes an hour so, and a slot meanwhile.
const SLOWEST_BYTES: usize = 160 << 10;
/// Waiting for another upload of the same song.
pub(super) const TURN_TIMEOUT: Duration = Duration::from_secs(60);
/// Waiting for this node to apply a commit that the client has seen elsewhere.
const APPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// How an upload begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Received {
    /// The song, by the hash of its bytes.
    pub id: TrackId,
    /// Its length.
    pub bytes: u64,
    /// Where the bytes that follow begin.
    pub offset: u64,
    /// The title, if the file has none.
    pub file_name: String,
    /// Where they come from.
    pub origin: Origin,
}

/// A song that is committed.
#[derive(Clone, Debug, PartialEq)]
pub struct Added {
    /// What it is.
    pub track: Track,
    /// Frames that are missing at its end, if it was inspected for this upload.
    pub missing_frames: u64,
}

impl Received {
    pub(super) fn check(&self) -> Result<(), SongError> {
        if self.bytes > SONG_BYTES_MAX {
            return Err(SongError::TooLarge(self.bytes));
        }
        if self.file_name.len() > TAG_BYTES_MAX {
            return Err(SongError::NameTooLong);
        }
        if self.offset > self.bytes {
            return Err(SongError::Invalid(format!(
                "offset {} is past the file's end",
                self.offset
            )));
        }
        Ok(())
    }
}

/// How quickly a client sends.
#[derive(Debug, Default)]
pub(super) struct Pace {
    waited: Duration,
    came: usize,
}

impl Pace {
    /// The next chunk, if it comes in time.
    pub(super) async fn next<E>(
        &mut self,
        data: &mut (impl Stream<Item = Result<Bytes, E>> + Unpin),
    ) -> Option<Result<Bytes, E>> {
        if self.waited >= SLOWEST_SPAN {
            if self.came < SLOWEST_BYTES {
                return None;
            }
            *self = Self::default();
        }
        let began = Instant::now();
        let next = timeout(SLOWEST_SPAN, data.next()).await.ok()??;
        self.waited += began.elapsed();
        self.came += next.as_ref().map_or(0, Bytes::len);
        Some(next)
    }
}

impl Blobs {
    /// The committed track, or else how many of its bytes are here.
    pub fn have(&self, id: &TrackId) -> Result<Track, u64> {
        let hash = (*id).into();
        let held = || {
            self.store.held(&hash).unwrap_or_else(|| self.store.unfinished(&hash, LockKind::Upload))
        };
        self.kept(id).filter(|_| !self.is_deferred(id)).ok_or_else(held)
    }

    /// The committed track, unless its bytes are lost or may be out of reach: then it is taken like
    /// a new one.
    pub(super) fn kept(&self, id: &TrackId) -> Option<Track> {
        let hash = ContentHash::from(*id);
        // The log never marks a replaceable song as lost.
        let is_gone =
            self.is_gone(&hash) && self.cluster.state().is_some_and(|it| it.is_replaceable(*id));
        if self.store.held(&hash).is_none() && (is_gone || self.is_deferred(id)) {
            return None;
        }
        self.cluster
            .track(id)
            .filter(|_| !self.cluster.is_lost(id) && !self.is_beyond_repair(&(*id).into()))
    }

    /// Takes a song and returns once it is committed. Whatever goes wrong, nobody sees any of it,
    /// and what came stays for the next try.
    pub async fn upload(
        self: &Arc<Self>,
        start: Received,
        data: impl Stream<Item = Result<Bytes, Status>> + Send,
    ) -> Result<Added, SongError> {
        self.upload_with_cover(start, data, None).await
    }

    /// As [`Blobs::upload`], with a cover for a file that contains none.
    #[doc(hidden)]
    pub async fn upload_with_cover(
        self: &Arc<Self>,
        start: Received,
        data: impl Stream<Item = Result<Bytes, Status>> + Send,
        cover: Option<Cover>,
    ) -> Result<Added, SongError> {
        self.upload_for(Purpose::Wanted, start, data, cover).await
    }

    /// As [`Blobs::upload_with_cover`]. A song that is copied ahead may stay deferred.
    #[doc(hidden)]
    pub async fn upload_for(
        self: &Arc<Self>,
        purpose: Purpose,
        start: Received,
        data: impl Stream<Item = Result<Bytes, Status>> + Send,
        cover: Option<Cover>,
    ) -> Result<Added, SongError> {
        let (began, id, bytes) = (Instant::now(), start.id, start.bytes);
        let uploaded = self.take_upload(purpose, start, data, cover).await;
        let (request, took_ms) =
            (request::current().map(display), began.elapsed().as_millis() as u64);
        match &uploaded {
            Ok(_) => tracing::info!(request, song = %id, bytes, took_ms, "accepted a song"),
            Err(error) => {
                let code = display(error.code());
                tracing::info!(request, song = %id, bytes, code, took_ms, "did not accept a song");
            }
        }
        uploaded
    }

    async fn take_upload(
        self: &Arc<Self>,
        purpose: Purpose,
        start: Received,
        data: impl Stream<Item = Result<Bytes, Status>> + Send,
        cover: Option<Cover>,
    ) -> Result<Added, SongError> {
        start.check()?;
        let hash = ContentHash::from(start.id);
        // The bytes on offer may be the only ones, whatever the catalog knows of their file.
        let is_needed = self.is_gone(&hash) && self.store.held(&hash).is_none();
        if let Some(track) = self.kept(&start.id).filter(|_| !is_needed) {
            if purpose == Purpose::Wanted {
                self.confirm(start.id).await?;
            }
            return Ok(Added { track, missing_frames: 0 });
        }
        self.expect_store()?;
        let _progress = self.preparations.begin(start.id);
        // What is copied ahead stays until the others hold it.
        let ((mut track, mut found), _ahead) = match self.inspect_held(&start).await? {
            Some(inspected) => (inspected, None),
            None => self.receive(purpose, &start, data).await?,
        };
        if found.to_keep.iter().all(|(name, _)| *name != "cover") {
            found.to_keep.extend(cover.map(|cover| ("cover", cover.bytes.into_vec())));
        }
        if let Some(file) = self.file(&start.id.into()).await {
            let bytes = track.bytes;
            track.explicit = self.blocking(move || Ok(ingest::is_explicit(file, bytes))).await?;
        }
        let missing_frames = found.missing_frames;
        track.derived = self.keep_found(found).await?;
        let track = match purpose {
            Purpose::Wanted => self.commit(start.id, track).await?,
            Purpose::Ahead => Box::pin(self.commit_deferred(start.id, track)).await?,
        };
        Ok(Added { track, missing_frames })
    }

    async fn receive(
        self: &Arc<Self>,
        purpose: Purpose,
        start: &Received,
        data: impl Stream<Item = Result<Bytes, Status>> + Send,
    ) -> Result<((Track, Found), Option<Ahead>), SongError> {
        let turn = async {
            let permit = self.receiving.take(start.origin).await;
            (permit, self.store.lock_blob(start.id.into(), LockKind::Upload).await)
        };
        let (_permit, lock) = timeout(TURN_TIMEOUT, turn).await.map_err(|_| SongError::Busy)?;
        if let Some(inspected) = self.inspect_held(start).await? {
            return Ok((inspected, None));
        }
        if purpose == Purpose::Wanted {
            Box::pin(self.free_space_for(start.bytes.saturating_sub(lock.length()))).await;
        }
        let (lock, early) = self.write(start, lock, data).await?;
        let judging = self.clone().judge_upload(start.clone(), lock, early, purpose);
        let Judged { lock, song, pack, ahead } = in_own_task(judging).await?;
        let (id, bytes) = (start.id, start.bytes);
        lock.finish().await.map_err(|error| SongError::of_write(error, bytes))?;
        let (packs, original) =
            (self.packs.clone(), packs::Rendition { track: id, quality: Quality::Original });
        if let Some(pack) = pack
            && let Err(error) = self.world.try_blocking(move || packs.install(original, pack)).await
        {
            tracing::warn!(song = %id, %error, "a new song's segments were not cached; they are cut again when they are asked for");
        }
        Ok((song, ahead))
    }

    /// Appends what comes, leaving out what is here already, and begins to judge it.
    async fn write(
        &self,
        start: &Received,
        lock: BlobLock,
        data: impl Stream<Item = Result<Bytes, Status>> + Send,
    ) -> Result<(BlobLock, Option<Early>), SongError> {
        let bytes = start.bytes;
        if lock.length() > bytes {
            lock.discard()?;
        }
        let mut held = lock.length();
        if start.offset > held {
            return Err(SongError::WrongOffset { held, offset: start.offset });
        }
        let (store, id, origin) = (self.store.clone(), start.id.into(), start.origin);
        let make_way = move || store.make_way(id, origin, bytes - held);
        let (mut at, path) = (start.offset, lock.path());
        let writer = lock.write_on(bytes, self.blocking(make_way).await?);
        let early = self.judge_early(start, path, writer.arrival());
        let mut data = std::pin::pin!(data);
        let mut pace = Pace::default();
        while at < bytes {
            let Some(Ok(chunk)) = pace.next(&mut data).await else { break };
            if chunk.len() > CHUNK_BYTES_MAX {
                return Err(SongError::Invalid(format!(
                    "a chunk may have {CHUNK_BYTES_MAX} bytes"
                )));
            }
            let end = at + chunk.len() as u64;
            if end > bytes {
                return Err(SongError::Invalid(format!(
                    "received more than the declared {bytes} bytes"
                )));
            }
            let known =
                usize::try_from(held.saturating_sub(at)).unwrap_or(usize::MAX).min(chunk.len());
            let fresh = chunk.slice(known..);
            held += fresh.len() as u64;
            at = end;
            if !writer.write(fresh).await {
                break;
            }
        }
        let lock = writer.close().await?;
        if held != bytes {
            return Err(SongError::Incomplete { held, bytes });
        }
        Ok((lock, early))
    }

    /// The bytes of a committed song, from here or, if they are not here yet, straight from a node
    /// that has them. `length` 0: to the end.
    pub async fn read(self: &Arc<Self>, request: &FetchRequest) -> Result<ChunkStream, SongError> {
        let id = TrackId::from_wire(&request.id)?;
        self.read_anywhere(id.into(), self.committed(&id).await?.bytes, request).await
    }

    /// The length of bytes that are committed, or that lie here.
    #[doc(hidden)]
    pub fn length(&self, hash: &ContentHash) -> Option<u64> {
        self.cluster.blob(hash).or_else(|| self.store.held(hash))
    }

    /// What `request` asks for of the `bytes` that have this hash: from here, or else from another
    /// node.
    #[doc(hidden)]
    pub async fn read_anywhere(
        self: &Arc<Self>,
        hash: ContentHash,
        bytes: u64,
        request: &FetchRequest,
    ) -> Result<ChunkStream, SongError> {
        if let Some(song) = self.song(&hash).await {
            return song.chunks(request.offset, request.length);
        }
        self.want(&hash, bytes);
        for node in self.others() {
            if let Ok(chunks) = self.read_from(&node, request.clone()).await {
                return Ok(Box::pin(chunks));
            }
        }
        Err(self.not_fetched(hash))
    }

    /// The track, also if this node is a moment behind.
    pub(crate) async fn committed(&self, id: &TrackId) -> Result<Track, SongError> {
        if let Some(track) = self.cluster.track(id) {
            return Ok(track);
        }
        let applied = async {
            loop {
                let applied = self.applied.notified();
                tokio::pin!(applied);
                // Before the look, or a commit between both would be missed.
                applied.as_mut().enable();
                if let Some(track) = self.cluster.track(id) {
                    return track;
                }
                applied.await;
            }
        };
        timeout(APPLY_TIMEOUT, applied).await.map_err(|_| SongError::Gone((*id).into()))
    }
}

#[cfg(test)]
mod tests {
    use futures_util::stream;
    use tokio::time::sleep;

    use super::*;

    /// Chunks of so many bytes, one in so much time.
    async fn taken(bytes: usize, every: Duration) -> Duration {
        let began = Instant::now();
        let mut data = Box::pin(stream::unfold((), |()| async {
            sleep(every).await;
            Some((Ok::<_, ()>(Bytes::from(vec![0; bytes])), ()))
        }));
        let mut pace = Pace::default();
        while pace.next(&mut data).await.is_some() && began.elapsed() < 10 * SLOWEST_SPAN {}
        began.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn a_drip_is_dropped_and_a_slow_line_is_not() {
        let second = Duration::from_secs(1);
        assert_eq!(taken(1, second).await, SLOWEST_SPAN);
        assert_eq!(taken(1, 3600 * second).await, SLOWEST_SPAN);
        assert!(taken(10 << 10, second).await >= 10 * SLOWEST_SPAN);
    }
}
