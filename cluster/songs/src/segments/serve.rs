//! Segments for clients, over gRPC.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::{self, Empty};
use jam_engine::net::prefix::RemoteAddress;
use jam_engine::net::responses::{attach_pieces, framed, framed_all};
use jam_engine::net::send_budget::Lines;
use jam_people::Requester;
use jam_proto::ids::TrackId;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::quality::Quality;
use jam_proto::wire::v1::segments_server::{self, SegmentsServer};
use jam_proto::wire::v1::{
    ManifestsReply, ManifestsRequest, Rendition as WireRendition, SegmentChunk, SegmentRequest,
};
use tonic::{Request, Response, Status};

use super::Segments;
use crate::blobs::SongError;
use crate::packs::Rendition;

/// Bytes of one message: a listener measures its line by what has come, and sees only whole ones.
/// With the 8 bytes in front of them they fill one frame of HTTP/2.
const CHUNK_BYTES: usize = (16 << 10) - 8;
/// What is given to the connection at once. Each piece costs a turn of its task, and a system call.
const PIECE_BYTES: usize = 128 << 10;

/// Makes what goes with the last bytes of a segment, to show that sound was fetched.
pub type Receipt = Arc<dyn Fn() -> Vec<u8> + Send + Sync>;

/// The service, with its limits. Answers go over `lines`.
pub fn service(
    segments: Arc<Segments>,
    receipt: Receipt,
    lines: Arc<Lines>,
) -> SegmentsServer<impl segments_server::Segments> {
    SegmentsServer::new(Service { segments, receipt, lines })
        .max_decoding_message_size(REQUEST_BYTES_MAX)
}

struct Service {
    segments: Arc<Segments>,
    receipt: Receipt,
    lines: Arc<Lines>,
}

#[tonic::async_trait]
impl segments_server::Segments for Service {
    /// What is really sent is attached ([`jam_engine::net::responses`]).
    type SegmentStream = Empty<Result<SegmentChunk, Status>>;

    async fn manifests(
        &self,
        request: Request<ManifestsRequest>,
    ) -> Result<Response<ManifestsReply>, Status> {
        let (who, request) = (Requester::of(request.extensions()), request.get_ref());
        let track = TrackId::from_wire(&request.track).map_err(SongError::from)?;
        who.expect_hear(track).await?;
        let mut renditions = Vec::new();
        for (quality, pack) in self.segments.packs(track).await? {
            let kbps = quality.to_wire();
            renditions.push(WireRendition {
                kbps,
                hash: pack.hash().to_vec(),
                bytes: pack.bytes(),
                manifest: if request.kbps.contains(&kbps) { pack.wire() } else { Bytes::new() },
            });
        }
        let mut response = Response::new(ManifestsReply { renditions });
        if let Some(url) = who.cdn_url(track) {
            // A receipt that a cache has stored with a segment would expire.
            for (name, text) in [("jam-cdn", url), ("jam-receipt", hex::encode((self.receipt)()))] {
                if let Ok(value) = text.parse::<tonic::metadata::AsciiMetadataValue>() {
                    response.metadata_mut().insert(name, value);
                }
            }
        }
        Ok(response)
    }

    async fn segment(
        &self,
        request: Request<SegmentRequest>,
    ) -> Result<Response<Self::SegmentStream>, Status> {
        let line = self.lines.of(RemoteAddress::of(request.extensions()));
        let (who, request) = (Requester::of(request.extensions()), request.get_ref());
        let track = TrackId::from_wire(&request.track).map_err(SongError::from)?;
        who.expect_hear(track).await?;
        let of = Rendition { track, quality: Quality::from_wire(request.kbps) };
        let (index, offset) = (request.index as usize, request.offset as usize);
        // It is in memory until the last of it is taken.
        let source = line.source(self.segments.length(of, index).await?).await;
        let bytes = self.segments.segment(of, index, &request.hash).await?;
        if offset > bytes.len() {
            let length = bytes.len();
            let message =
                format!("the segment has {length} bytes; offset {offset} is out of range");
            return Err(SongError::Invalid(message).into());
        }
        self.segments.count_served(of);
        let mut data = bytes.slice(offset..);
        let last = data.split_off(data.len().saturating_sub(1) / CHUNK_BYTES * CHUNK_BYTES);
        let mut messages = match offset {
            0 => self.segments.messages(of, index, &request.hash, || messages_of(&data)),
            _ => messages_of(&data),
        };
        let mut pieces = Vec::new();
        while !messages.is_empty() {
            pieces.push(messages.split_to(messages.len().min(PIECE_BYTES)));
        }
        if !last.is_empty() {
            pieces.push(framed(&SegmentChunk { data: last, receipt: (self.receipt)().into() }));
        }
        let sending = (pieces.into_iter(), line, source);
        let pieces = stream::unfold(sending, async |(mut pieces, line, source)| {
            let piece = line.whole_sound(pieces.next()?).await;
            Some((Ok(piece), (pieces, line, source)))
        });
        Ok(attach_pieces(stream::empty(), pieces))
    }
}

/// The messages for bytes of a segment, but for the last one, which has the receipt.
fn messages_of(data: &Bytes) -> Bytes {
    let chunk = |data| SegmentChunk { data, receipt: Bytes::new() };
    let chunks: Vec<_> = data.chunks(CHUNK_BYTES).map(|it| chunk(data.slice_ref(it))).collect();
    framed_all(chunks.iter())
}
