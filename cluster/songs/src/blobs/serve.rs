//! What a node does for the others: gives bytes, and copies some when asked.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, TryStreamExt, stream};
use jam_proto::ids::ContentHash;
use jam_proto::limits::{CHUNK_BYTES_MAX, SONG_BYTES_MAX};
use jam_proto::place;
use jam_proto::wire::peer::v1::blobs_server::{self, BlobsServer};
use jam_proto::wire::peer::v1::{HoldProgress, HoldRequest};
use jam_proto::wire::v1::{DoubtReply, DoubtRequest, FetchChunk, FetchRequest};
use jam_world::File;
use tokio::sync::{mpsc, watch};
use tokio::time::{MissedTickBehavior, interval};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::cache::Lease;
use super::peers::{BACKGROUND_HEADER, FETCH_HEADER, TO_STORE_HEADER};
use super::store::Copied;
use super::throttle::Urgency;
use super::{Blobs, Neighbour, SongError};

/// Between two words on how far a copy is: well within the caller's patience.
const TOLD_EVERY: Duration = Duration::from_millis(500);

/// Bytes of a file, chunk by chunk.
pub(crate) type ByteStream = Pin<Box<dyn Stream<Item = io::Result<Bytes>> + Send>>;

/// A song's bytes on their way out.
pub(crate) type ChunkStream = Pin<Box<dyn Stream<Item = Result<FetchChunk, Status>> + Send>>;

/// The service for the other nodes.
pub fn peer_service(blobs: Arc<Blobs>) -> BlobsServer<impl blobs_server::Blobs> {
    BlobsServer::new(ForPeers { blobs })
}

struct ForPeers {
    blobs: Arc<Blobs>,
}

#[tonic::async_trait]
impl blobs_server::Blobs for ForPeers {
    type HoldStream = ReceiverStream<Result<HoldProgress, Status>>;
    type CopyAheadStream = ReceiverStream<Result<HoldProgress, Status>>;
    type ReadStream = ChunkStream;

    async fn hold(
        &self,
        request: Request<HoldRequest>,
    ) -> Result<Response<Self::HoldStream>, Status> {
        let to_store = request.metadata().contains_key(TO_STORE_HEADER);
        let is_background = request.metadata().contains_key(BACKGROUND_HEADER);
        let urgency = if is_background { Urgency::Later } else { Urgency::Now };
        let (from, id, bytes) = self.to_be_copied(request)?;
        let (tell, told) = mpsc::channel(2);
        // On its own: a copy that was begun is of use even if the one who asked is gone.
        tokio::spawn(hold(self.blobs.clone(), from, id, bytes, to_store, urgency, tell));
        Ok(Response::new(ReceiverStream::new(told)))
    }

    async fn copy_ahead(
        &self,
        request: Request<HoldRequest>,
    ) -> Result<Response<Self::CopyAheadStream>, Status> {
        let (from, id, bytes) = self.to_be_copied(request)?;
        let (caller, told) = mpsc::channel(1);
        let blobs = self.blobs.clone();
        // On its own, since it clears up behind itself when the call has ended.
        tokio::spawn(async move {
            if let Err(error) = blobs.take_ahead(&from, id, bytes, &caller).await {
                tracing::debug!(song = %id, %error, "an early copy of a song failed");
            }
        });
        Ok(Response::new(ReceiverStream::new(told)))
    }

    async fn read(
        &self,
        request: Request<FetchRequest>,
    ) -> Result<Response<Self::ReadStream>, Status> {
        self.blobs.cluster.admit(request.metadata())?;
        let fetches = request.metadata().contains_key(FETCH_HEADER);
        let request = request.into_inner();
        let id = ContentHash::from_wire(&request.id).map_err(SongError::from)?;
        if fetches {
            self.blobs.demand_for_peer(id).await;
        }
        let Some(song) = self.blobs.held_song(&id).await else {
            if let Some(chunks) = self.blobs.unjudged_chunks(&request, &id) {
                return Ok(Response::new(chunks));
            }
            // Gone is said only where there is no copy: one that can't be opened just now may be
            // the only one.
            let is_held = self.blobs.store.held(&id).is_some();
            return Err(if is_held { SongError::NotHere(id) } else { SongError::Gone(id) }.into());
        };
        Ok(Response::new(song.chunks(request.offset, request.length)?))
    }

    async fn doubt(&self, request: Request<DoubtRequest>) -> Result<Response<DoubtReply>, Status> {
        self.blobs.cluster.admit(request.metadata())?;
        let id = ContentHash::from_wire(&request.get_ref().id).map_err(SongError::from)?;
        self.blobs.doubt(&id);
        Ok(Response::new(DoubtReply {}))
    }
}

impl ForPeers {
    /// From whom a song is to be copied, which one, and its length.
    fn to_be_copied(
        &self,
        request: Request<HoldRequest>,
    ) -> Result<(Neighbour, ContentHash, u64), Status> {
        self.blobs.cluster.admit(request.metadata())?;
        let HoldRequest { id, bytes, from } = request.into_inner();
        let id = ContentHash::from_wire(&id).map_err(SongError::from)?;
        if bytes > SONG_BYTES_MAX {
            return Err(SongError::TooLarge(bytes).into());
        }
        let members = self.blobs.cluster.members();
        let found = members.into_iter().find(|node| node.id == from);
        let no_member =
            || SongError::Invalid(format!("node {} is not a member here", place::of(from)));
        Ok((found.ok_or_else(no_member)?, id, bytes))
    }
}

async fn hold(
    blobs: Arc<Blobs>,
    from: Neighbour,
    id: ContentHash,
    bytes: u64,
    to_store: bool,
    urgency: Urgency,
    tell: mpsc::Sender<Result<HoldProgress, Status>>,
) {
    let (progress, seen) = watch::channel(0);
    let pull = blobs.pull(&from, id, bytes, urgency, |held| {
        progress.send_replace(held);
    });
    let pull = async {
        pull.await?;
        if to_store {
            // This node may not have applied the setting that names the store.
            blobs.cluster.catch_up().await.map_err(SongError::Relayed)?;
            Box::pin(blobs.ensure_stored(id)).await?;
        }
        Ok::<(), SongError>(())
    };
    tokio::pin!(pull);
    let mut ticks = interval(TOLD_EVERY);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            done = &mut pull => {
                let last = done.map(|()| HoldProgress { bytes, durable: true }).map_err(Status::from);
                // Nobody listens any more: the copy is there all the same.
                let _ = tell.send(last).await;
                return;
            }
            _ = ticks.tick() => {
                let held = *seen.borrow();
                let _ = tell.try_send(Ok(HoldProgress { bytes: held, durable: false }));
            }
        }
    }
}

/// A song that this node gives away, from the copy that was here when it was asked for.
pub struct Song {
    blobs: Arc<Blobs>,
    id: ContentHash,
    copy: Copied,
    _lease: Option<Lease>,
}

impl Blobs {
    /// The song, if it is here and looks whole. One that turns out not to be is repaired from here
    /// on.
    pub(super) async fn held_song(self: &Arc<Self>, id: &ContentHash) -> Option<Song> {
        self.open_song(id).await.map(|(song, _)| song)
    }

    /// As [`Blobs::held_song`], but a cache fetches the song first.
    #[doc(hidden)]
    pub async fn song(self: &Arc<Self>, id: &ContentHash) -> Option<Song> {
        self.open_on_demand(id).await.map(|(song, _)| song)
    }

    /// The song's file, as [`Blobs::song`].
    #[doc(hidden)]
    pub async fn file(self: &Arc<Self>, id: &ContentHash) -> Option<Arc<dyn File>> {
        self.open_on_demand(id).await.map(|(_, file)| file)
    }

    async fn open_on_demand(self: &Arc<Self>, id: &ContentHash) -> Option<(Song, Arc<dyn File>)> {
        let held = self.open_song(id).await;
        if held.is_some() || !self.fetches_on_demand() {
            return held;
        }
        self.demand(*id).await.ok()?;
        self.open_song(id).await
    }

    async fn open_song(self: &Arc<Self>, id: &ContentHash) -> Option<(Song, Arc<dyn File>)> {
        let lease = self.lease(*id);
        let (id, copy) = (*id, self.store.copy(id)?);
        let store = self.store.clone();
        match self.world.try_blocking(move || store.open_copy(&id, copy)).await {
            Ok(Ok(file)) => Some((Song { blobs: self.clone(), id, copy, _lease: lease }, file)),
            Ok(Err(damage)) => {
                self.lose(id, copy, damage).await;
                None
            }
            Err(error) => {
                tracing::warn!(song = %id, %error, "could not open a song");
                None
            }
        }
    }
}

impl Song {
    /// Its length.
    pub(crate) fn length(&self) -> u64 {
        self.copy.bytes
    }

    /// Its first bytes, which tell what it is; none if they can't be read.
    pub async fn head(&self) -> Bytes {
        let size = self.copy.bytes.min(jam_media::HEAD_BYTES as u64);
        self.read(0, size).await.unwrap_or_default()
    }

    /// Its bytes in messages. `length` 0: to the end.
    pub(crate) fn chunks(self, offset: u64, length: u64) -> Result<ChunkStream, SongError> {
        let total = self.copy.bytes;
        if offset > total {
            return Err(SongError::Invalid(format!(
                "the song has {total} bytes; offset {offset} is out of range"
            )));
        }
        let left = match length {
            0 => total - offset,
            length => length.min(total - offset),
        };
        let chunks = self.bytes(offset, left);
        #[cfg(feature = "planted")]
        let chunks = chunks.map_ok(spoilt);
        let chunks = chunks.map_ok(|data| FetchChunk { data });
        Ok(Box::pin(chunks.map_err(|error| SongError::Disk(error).into())))
    }

    /// `left` of its bytes from `offset` on, in chunks that are read as they are taken. They end in
    /// an error once the copy is known to be no good.
    pub fn bytes(self, offset: u64, left: u64) -> ByteStream {
        Box::pin(stream::try_unfold((self, offset, left), |(song, offset, left)| async move {
            if left == 0 {
                return Ok(None);
            }
            let size = left.min(CHUNK_BYTES_MAX as u64);
            let chunk = song.read(offset, size).await?;
            Ok(Some((chunk, (song, offset + size, left - size))))
        }))
    }

    async fn read(&self, offset: u64, size: u64) -> io::Result<Bytes> {
        if self.blobs.store.copy(&self.id) != Some(self.copy) {
            return Err(io::Error::other("this copy of the song is not used any more; ask again"));
        }
        // Opened for each chunk: whoever takes no more of them keeps no file open.
        let (store, id, copy) = (self.blobs.store.clone(), self.id, self.copy);
        let read = move || {
            let file = store.open_copy(&id, copy)?.map_err(io::Error::other)?;
            let mut chunk = vec![0; usize::try_from(size).unwrap_or(usize::MAX)];
            file.read_exact_at(&mut chunk, offset)?;
            Ok(Bytes::from(chunk))
        };
        let chunk = self.blobs.world.try_blocking(read).await;
        if chunk.is_err() {
            self.blobs.doubt(&self.id);
        }
        chunk
    }
}

#[cfg(feature = "planted")]
fn spoilt(data: Bytes) -> Bytes {
    if !jam_proto::planted::Bug::BadSong.is_planted() {
        return data;
    }
    let mut data = data.to_vec();
    data.iter_mut().take(1).for_each(|byte| *byte ^= 1);
    data.into()
}
