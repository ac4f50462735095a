//! The `Songs` service: whether the cluster has a song, uploads, and downloads.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, Empty};
use futures_util::{Stream, StreamExt, TryStreamExt};
use jam_engine::net::responses::{attach_pieces, framed};
use jam_engine::net::send_budget::SendBudgets;
use jam_files::names::{
    ALBUM_METADATA, ARTIST_METADATA, AS_OWN_METADATA, COVER_METADATA, TITLE_METADATA,
};
use jam_media::{Cover, Tags};
use jam_people::Requester;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::limits::{CHUNK_BYTES_MAX, REQUEST_BYTES_MAX};
use jam_proto::wire::v1::songs_server::{Songs, SongsServer};
use jam_proto::wire::v1::{
    DoubtReply, DoubtRequest, FetchChunk, FetchRequest, HaveReply, HaveRequest, UploadChunk,
    UploadReply,
};
use jam_songs::blobs::{Added, Blobs, Extras, Purpose, Received, SongError};
use tokio::time::timeout;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status, Streaming};

use super::origin;
use super::possession::{Proofs, Upload};
use crate::server::RemoteAddress;

/// Makes the service, with its size limit. Its responses are charged to the send `budgets`.
pub fn service(blobs: Arc<Blobs>, budgets: Arc<SendBudgets>) -> SongsServer<impl Songs> {
    SongsServer::new(Service { blobs, budgets, proofs: Proofs::default() })
        .max_decoding_message_size(CHUNK_BYTES_MAX + REQUEST_BYTES_MAX)
}

struct Service {
    blobs: Arc<Blobs>,
    budgets: Arc<SendBudgets>,
    proofs: Proofs,
}

/// The bytes that the encoding adds around the data of a chunk.
const FRAMING_BYTES: usize = 32;
/// The timeout for each chunk of a song that the cluster has already, and that is sent only as
/// proof.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(20);

#[tonic::async_trait]
impl Songs for Service {
    /// The real messages are attached to this empty stream ([`jam_engine::net::responses`]).
    type FetchStream = Empty<Result<FetchChunk, Status>>;

    async fn have(&self, request: Request<HaveRequest>) -> Result<Response<HaveReply>, Status> {
        let id = TrackId::from_wire(&request.get_ref().id).map_err(SongError::from)?;
        let who = Requester::of(request.extensions());
        let checked_percent =
            self.blobs.preparations().find(&id).map_or(0, |progress| progress.checked_percent());

        // A caller who has to send the song as proof is answered as if the cluster did not have it.
        let as_own = request.metadata().contains_key(AS_OWN_METADATA);
        if let Some(upload) = owes_proof(&who, id, as_own) {
            who.expect_upload(0).await?;
            let proven = self.proofs.sent(upload);
            let offset = match self.blobs.uploaded_track(&id) {
                Some(_) => proven,
                None => proven.min(self.blobs.upload_offset(&id)?),
            };
            return Ok(Response::new(HaveReply { track: None, offset, checked_percent }));
        }

        let reply = match self.blobs.uploaded_track(&id) {
            Some(track) => HaveReply { track: Some(track), offset: 0, checked_percent: 0 },
            None => {
                HaveReply { track: None, offset: self.blobs.upload_offset(&id)?, checked_percent }
            }
        };
        Ok(Response::new(reply))
    }

    /// Receives a song, whose first message describes the file, and replies once it is committed.
    async fn upload(
        &self,
        request: Request<Streaming<UploadChunk>>,
    ) -> Result<Response<UploadReply>, Status> {
        let origin = origin::address_prefix(&request);
        let who = Requester::of(request.extensions());
        let as_own = request.metadata().contains_key(AS_OWN_METADATA);
        let has_cover = request.metadata().contains_key(COVER_METADATA);
        let tags = supplied_tags(request.metadata());

        let mut chunks = request.into_inner();
        let Some(UploadChunk { start: Some(start), data }) = chunks.message().await? else {
            let message = "the first message of an upload must describe the file";
            return Err(SongError::Invalid(message.to_owned()).into());
        };
        let start = Received {
            id: TrackId::from_wire(&start.id).map_err(SongError::from)?,
            bytes: start.bytes,
            offset: start.offset,
            file_name: start.file_name,
            origin,
        };
        who.expect_upload(start.bytes).await?;

        // With a cover, the data of the first message is that picture, and not part of the song.
        let (cover, data) =
            if has_cover { (Cover::from_picture(&data), Bytes::new()) } else { (None, data) };
        let extras = Extras { cover, tags };
        let rest = chunks.map(|chunk| chunk.map(|chunk| chunk.data));
        let data = stream::iter([Ok(data)]).chain(rest);

        let Added { track, missing_frames } = match owes_proof(&who, start.id, as_own) {
            Some(upload) => {
                let added = self.upload_with_proof(upload, start, data, extras).await?;
                who.uploaded(upload.track).await?;
                added
            }
            None => self.blobs.upload(Purpose::Wanted, start, data, extras).await?,
        };
        Ok(Response::new(UploadReply { track: Some(track), missing_frames }))
    }

    async fn fetch(
        &self,
        request: Request<FetchRequest>,
    ) -> Result<Response<Self::FetchStream>, Status> {
        let budget = self.budgets.of(RemoteAddress::of(request.extensions()));
        let track = TrackId::from_wire(&request.get_ref().id).map_err(SongError::from)?;
        Requester::of(request.extensions()).expect_hear(track).await?;

        let chunks = self.blobs.read(request.get_ref()).await?;
        let chunks = chunks.map(|chunk| chunk.map(|chunk| framed(&chunk)));
        Ok(attach_pieces(stream::empty(), budget.sound(CHUNK_BYTES_MAX + FRAMING_BYTES, chunks)))
    }

    /// A client has received corrupt bytes of a song, so it doubts the copy. That is checked again.
    async fn doubt(&self, request: Request<DoubtRequest>) -> Result<Response<DoubtReply>, Status> {
        let hash = ContentHash::from_wire(&request.get_ref().id).map_err(SongError::from)?;
        self.blobs.report_corrupt(&hash);
        Ok(Response::new(DoubtReply {}))
    }
}

impl Service {
    /// Receives a song from somebody who must send all of it, even if the cluster has it.
    async fn upload_with_proof(
        &self,
        upload: Upload,
        start: Received,
        mut data: impl Stream<Item = Result<Bytes, Status>> + Send + Unpin,
        extras: Extras,
    ) -> Result<Added, SongError> {
        let mut offset = start.offset;
        let bytes = start.bytes;
        let mut proof = self.proofs.resume(upload);
        if offset > proof.sent() {
            return Err(SongError::WrongOffset { held: proof.sent(), offset });
        }

        let counted = (&mut data).inspect_ok(|chunk| proof.add(&mut offset, chunk));
        let added = self.blobs.upload(Purpose::Wanted, start, counted, extras).await;

        // The store stops reading if it has the song already. The rest is needed only for the
        // proof.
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

/// The names in the metadata of an upload. One that can't be decoded is left out.
fn supplied_tags(metadata: &MetadataMap) -> Tags {
    let text = |key: &str| {
        let bytes = metadata.get_bin(key)?.to_bytes().ok()?;
        String::from_utf8(bytes.to_vec()).ok()
    };

    let mut tags = Tags::default();
    tags.title = text(TITLE_METADATA);
    tags.artist = text(ARTIST_METADATA);
    tags.album = text(ALBUM_METADATA);
    tags
}

/// Returns the upload by which a person has to prove that they have a song, if they must. That is
/// so if they may not hear it yet, or if they want to count as its uploader and do not yet.
fn owes_proof(who: &Requester, track: TrackId, as_own: bool) -> Option<Upload> {
    let is_exempt = if as_own { who.has_uploaded(track) } else { who.may_hear(track) };
    if is_exempt {
        return None;
    }
    Some(Upload { person: who.person()?, track })
}
