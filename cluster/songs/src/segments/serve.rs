//! Segments for clients, over gRPC.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::{self, Empty};
use jam_engine::net::prefix::RemoteAddress;
use jam_engine::net::responses::{attach_pieces, framed, framed_all};
use jam_engine::net::send_budget::SendBudgets;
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

/// The payload of one message. A listener measures its bandwidth by the data that has arrived, and
/// sees only whole messages. With its 8 bytes of framing, a message fills one HTTP/2 frame.
const CHUNK_BYTES: usize = (16 << 10) - 8;
/// How much is passed to the connection at once. Each piece costs a poll of its task, and a system
/// call.
const PIECE_BYTES: usize = 128 << 10;

/// Issues the receipt that accompanies the last bytes of a segment, and proves that audio was
/// fetched.
pub type Receipt = Arc<dyn Fn() -> Vec<u8> + Send + Sync>;

/// The segment service, with its limits. `send_budgets` holds the send budget of each connection.
pub fn service(
    segments: Arc<Segments>,
    receipt: Receipt,
    send_budgets: Arc<SendBudgets>,
) -> SegmentsServer<impl segments_server::Segments> {
    SegmentsServer::new(Service { segments, receipt, send_budgets })
        .max_decoding_message_size(REQUEST_BYTES_MAX)
}

struct Service {
    segments: Arc<Segments>,
    receipt: Receipt,
    send_budgets: Arc<SendBudgets>,
}

#[tonic::async_trait]
impl segments_server::Segments for Service {
    /// The real response is attached to an empty stream ([`jam_engine::net::responses`]).
    type SegmentStream = Empty<Result<SegmentChunk, Status>>;

    async fn manifests(
        &self,
        request: Request<ManifestsRequest>,
    ) -> Result<Response<ManifestsReply>, Status> {
        let requester = Requester::of(request.extensions());
        let request = request.get_ref();
        let track = TrackId::from_wire(&request.track).map_err(SongError::from)?;
        requester.expect_hear(track).await?;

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
        if let Some(url) = requester.cdn_url(track) {
            // The receipt is sent here, because one that a CDN has cached with a segment would
            // expire.
            let receipt = hex::encode((self.receipt)());
            for (name, text) in [("jam-cdn", url), ("jam-receipt", receipt)] {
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
        let budget = self.send_budgets.of(RemoteAddress::of(request.extensions()));
        let requester = Requester::of(request.extensions());
        let request = request.get_ref();
        let track = TrackId::from_wire(&request.track).map_err(SongError::from)?;
        requester.expect_hear(track).await?;

        let rendition = Rendition { track, quality: Quality::from_wire(request.kbps) };
        let index = request.index as usize;
        let offset = request.offset as usize;
        let segment_bytes = self.segments.length(rendition, index).await?;
        // The segment stays in memory, and counts against the budget, until its last piece is sent.
        let share = budget.source(segment_bytes).await;
        let bytes = self.segments.segment(rendition, index, &request.hash).await?;
        if offset > bytes.len() {
            let length = bytes.len();
            let message =
                format!("the segment has {length} bytes; offset {offset} is out of range");
            return Err(SongError::Invalid(message).into());
        }
        self.segments.count_served(rendition);

        // The last message carries a fresh receipt, so only those before it can be shared.
        let mut data = bytes.slice(offset..);
        let last_start = data.len().saturating_sub(1) / CHUNK_BYTES * CHUNK_BYTES;
        let last = data.split_off(last_start);
        let mut messages = match offset {
            0 => self.segments.messages(rendition, index, &request.hash, || messages_of(&data)),
            _ => messages_of(&data),
        };

        let mut pieces = Vec::new();
        while !messages.is_empty() {
            pieces.push(messages.split_to(messages.len().min(PIECE_BYTES)));
        }
        if !last.is_empty() {
            pieces.push(framed(&SegmentChunk { data: last, receipt: (self.receipt)().into() }));
        }

        let sending = (pieces.into_iter(), budget, share);
        let pieces = stream::unfold(sending, async |(mut pieces, budget, share)| {
            let piece = budget.whole_sound(pieces.next()?).await;
            Some((Ok(piece), (pieces, budget, share)))
        });
        Ok(attach_pieces(stream::empty(), pieces))
    }
}

/// Encodes bytes of a segment as messages without a receipt.
fn messages_of(data: &Bytes) -> Bytes {
    let chunk = |data| SegmentChunk { data, receipt: Bytes::new() };
    let chunks: Vec<_> = data.chunks(CHUNK_BYTES).map(|part| chunk(data.slice_ref(part))).collect();
    framed_all(chunks.iter())
}
