//! Segments for clients, over gRPC.

use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::{self, Empty};
use jam_proto::ids::TrackId;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::quality::Quality;
use jam_proto::wire::v1::segments_server::{self, SegmentsServer};
use jam_proto::wire::v1::{
    ManifestsReply, ManifestsRequest, Rendition as WireRendition, SegmentChunk, SegmentRequest,
};
use tonic::{Request, Response, Status};

use super::Segments;
use crate::answers::{attach_pieces, framed_all};
use crate::blobs::SongError;
use crate::lines::Lines;
use crate::packs::Rendition;
use crate::people::Requester;
use crate::server::RemoteAddress;

/// Bytes of one message: a listener measures its line by what has come, and sees only whole ones. With the 8 bytes in front of them they
/// fill one frame of HTTP/2.
const CHUNK_BYTES: usize = (16 << 10) - 8;
/// What is around them.
const AROUND_BYTES: usize = 96;
/// Messages that are given to the connection together. Each piece costs a turn of its task, and a system call.
const CHUNKS_PER_PIECE: usize = 3;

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
    /// What is really sent is attached ([`crate::answers`]).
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
        Ok(Response::new(ManifestsReply { renditions }))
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
        // It is in memory until the last of it is taken.
        let source = line.source(self.segments.length(of, request.index as usize).await?).await;
        let bytes = self.segments.segment(of, request.index as usize, &request.hash).await?;
        let offset = request.offset as usize;
        if offset > bytes.len() {
            let length = bytes.len();
            let message = format!("the segment has {length} bytes; there are none at {offset}");
            return Err(SongError::Invalid(message).into());
        }
        self.segments.count_served(of);
        let receipt = Bytes::from((self.receipt)());
        let pieces = stream::unfold((bytes.slice(offset..), source), move |(mut left, source)| {
            ready(next_piece(&mut left, &receipt).map(|piece| (Ok(piece), (left, source))))
        });
        let piece_bytes = CHUNKS_PER_PIECE * (CHUNK_BYTES + AROUND_BYTES);
        Ok(attach_pieces(stream::empty(), line.sound(piece_bytes, pieces)))
    }
}

/// The next messages of what is left of a segment. The last one has the receipt.
fn next_piece(left: &mut Bytes, receipt: &Bytes) -> Option<Bytes> {
    let mut chunks = Vec::with_capacity(CHUNKS_PER_PIECE);
    while !left.is_empty() && chunks.len() < CHUNKS_PER_PIECE {
        let data = left.split_to(left.len().min(CHUNK_BYTES));
        let receipt = if left.is_empty() { receipt.clone() } else { Bytes::new() };
        chunks.push(SegmentChunk { data, receipt });
    }
    (!chunks.is_empty()).then(|| framed_all(chunks.iter()))
}
