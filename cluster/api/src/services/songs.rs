//! Songs for clients: what the cluster has, uploads, and bytes.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, Empty};
use futures_util::{Stream, StreamExt, TryStreamExt};
use jam_engine::net::responses::{attach_pieces, framed};
use jam_engine::net::send_budget::Lines;
use jam_files::names::{AS_OWN_METADATA, COVER_METADATA};
use jam_media::Cover;
use jam_people::Requester;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::limits::{CHUNK_BYTES_MAX, REQUEST_BYTES_MAX};
use jam_proto::wire::v1::songs_server::{Songs, SongsServer};
use jam_proto::wire::v1::{
    DoubtReply, DoubtRequest, FetchChunk, FetchRequest, HaveReply, HaveRequest, UploadChunk,
    UploadReply,
};
use jam_songs::blobs::{Added, Blobs, Received, SongError};
use tokio::time::timeout;
use tonic::{Request, Response, Status, Streaming};

use super::origin;
use super::possession::{Proofs, Upload};
use crate::server::RemoteAddress;

/// The service, with its limits. Answers go over `lines`.
pub fn service(blobs: Arc<Blobs>, lines: Arc<Lines>) -> SongsServer<impl Songs> {
    SongsServer::new(Service { blobs, lines, proofs: Proofs::default() })
        .max_decoding_message_size(CHUNK_BYTES_MAX + REQUEST_BYTES_MAX)
}

struct Service {
    blobs: Arc<Blobs>,
    lines: Arc<Lines>,
    proofs: Proofs,
}

/// What is around the bytes of a chunk.
const AROUND_BYTES: usize = 32;
/// For each chunk of a song that the cluster has already.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(20);

#[tonic::async_trait]
impl Songs for Service {
    /// What is really sent is attached ([`jam_engine::net::responses`]).
    type FetchStream = Empty<Result<FetchChunk, Status>>;

    async fn have(&self, request: Request<HaveRequest>) -> Result<Response<HaveReply>, Status> {
        let id = TrackId::from_wire(&request.get_ref().id).map_err(SongError::from)?;
        let who = Requester::of(request.extensions());
        let checked_percent =
            self.blobs.preparations().find(&id).map_or(0, |progress| progress.checked_percent());
        if let Some(upload) = owes_proof(&who, id, request.metadata().contains_key(AS_OWN_METADATA))
        {
            who.expect_upload(0).await?;
            let held = self.blobs.have(&id).err().unwrap_or(u64::MAX);
            let offset = self.proofs.sent(upload).min(held);
            return Ok(Response::new(HaveReply { track: None, offset, checked_percent }));
        }
        let reply = match self.blobs.have(&id) {
            Ok(track) => HaveReply { track: Some(track), offset: 0, checked_percent: 0 },
            Err(offset) => HaveReply { track: None, offset, checked_percent },
        };
        Ok(Response::new(reply))
    }

    async fn upload(
        &self,
        request: Request<Streaming<UploadChunk>>,
    ) -> Result<Response<UploadReply>, Status> {
        let (origin, who) = (origin::line(&request), Requester::of(request.extensions()));
        let as_own = request.metadata().contains_key(AS_OWN_METADATA);
        let has_cover = request.metadata().contains_key(COVER_METADATA);
        let mut chunks = request.into_inner();
        let first = chunks.message().await?;
        let (start, data) =
            first.and_then(|first| Some((first.start?, first.data))).ok_or_else(|| {
                SongError::Invalid(
                    "the first message of an upload must describe the file".to_owned(),
                )
            })?;
        let start = Received {
            id: TrackId::from_wire(&start.id).map_err(SongError::from)?,
            bytes: start.bytes,
            offset: start.offset,
            file_name: start.file_name,
            origin,
        };
        who.expect_upload(start.bytes).await?;
        let (cover, data) =
            if has_cover { (Cover::from_picture(&data), Bytes::new()) } else { (None, data) };
        let rest = chunks.map(|chunk| chunk.map(|chunk| chunk.data));
        let data = stream::iter([Ok(data)]).chain(rest);
        let Added { track, missing_frames } = match owes_proof(&who, start.id, as_own) {
            Some(upload) => {
                let added = self.upload_with_proof(upload, start, data, cover).await?;
                who.uploaded(upload.1).await?;
                added
            }
            None => self.blobs.upload_with_cover(start, data, cover).await?,
        };
        Ok(Response::new(UploadReply { track: Some(track), missing_frames }))
    }

    async fn fetch(
        &self,
        request: Request<FetchRequest>,
    ) -> Result<Response<Self::FetchStream>, Status> {
        let line = self.lines.of(RemoteAddress::of(request.extensions()));
        let track = TrackId::from_wire(&request.get_ref().id).map_err(SongError::from)?;
        Requester::of(request.extensions()).expect_hear(track).await?;
        let chunks = self.blobs.read(request.get_ref()).await?;
        let chunks = chunks.map(|chunk| chunk.map(|chunk| framed(&chunk)));
        Ok(attach_pieces(stream::empty(), line.sound(CHUNK_BYTES_MAX + AROUND_BYTES, chunks)))
    }

    async fn doubt(&self, request: Request<DoubtRequest>) -> Result<Response<DoubtReply>, Status> {
        let hash = ContentHash::from_wire(&request.get_ref().id).map_err(SongError::from)?;
        self.blobs.doubt(&hash);
        Ok(Response::new(DoubtReply {}))
    }
}

impl Service {
    /// Takes a song from somebody who must send all of it, also if the cluster has it.
    async fn upload_with_proof(
        &self,
        upload: Upload,
        start: Received,
        mut data: impl Stream<Item = Result<Bytes, Status>> + Send + Unpin,
        cover: Option<Cover>,
    ) -> Result<Added, SongError> {
        let (mut offset, bytes, mut proof) =
            (start.offset, start.bytes, self.proofs.resume(upload));
        if offset > proof.sent() {
            return Err(SongError::WrongOffset { held: proof.sent(), offset });
        }
        let counted = (&mut data).inspect_ok(|chunk| proof.add(&mut offset, chunk));
        let added = self.blobs.upload_with_cover(start, counted, cover).await;
        while added.is_ok() && proof.sent() < bytes {
            match timeout(CHUNK_TIMEOUT, data.next()).await {
                Ok(Some(Ok(chunk))) => proof.add(&mut offset, &chunk),
                _ => return Err(SongError::Incomplete { held: proof.sent(), bytes }),
            }
        }
        if proof.sent() >= bytes && !proof.check() {
            return Err(added.err().unwrap_or(SongError::HashMismatch));
        }
        added
    }
}

/// The upload by which somebody has to show that they have a song, since they may not hear it yet
/// or want to share it.
fn owes_proof(who: &Requester, track: TrackId, as_own: bool) -> Option<Upload> {
    let is_exempt = if as_own { who.has_uploaded(track) } else { who.may_hear(track) };
    who.person().filter(|_| !is_exempt).map(|person| (person, track))
}
