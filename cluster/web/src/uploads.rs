//! `/web/uploads`: a file in pieces, because proxies cut long or large requests.

use std::sync::{Arc, mpsc};

use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::Response;
use bytes::Bytes;
use futures_util::{Stream, TryStreamExt};
use http::{Extensions, HeaderMap, Uri};
use jam_api::calls::json::{call, respond};
use jam_api::services::origin;
use jam_engine::error::api_error::ApiError;
use jam_engine::error::http_error::HttpError;
use jam_media::Cover;
use jam_people::Requester;
use jam_proto::ids::TrackId;
use jam_songs::blobs::Received;
use percent_encoding::percent_decode;
use serde_json::json;
use tonic::Status;

use super::Web;

const COVER_BYTES_MAX: usize = 512 << 10;

/// Answers with the number of bytes that this node holds, and after the last one with the committed track.
pub async fn piece(
    State(web): State<Arc<Web>>,
    Path((key, bytes, offset)): Path<(String, u64, u64)>,
    extensions: Extensions,
    headers: HeaderMap,
    uri: Uri,
    body: Body,
) -> Result<Response, HttpError> {
    let who = Requester::of(&extensions);
    who.expect_upload(bytes).await?;
    // Nobody can continue, and so obtain, another person's upload.
    let name = json!([who.person().map(|id| hex::encode(id.0)), key, bytes]).to_string();
    let file_name = headers.get("jam-file-name").map(|name| name.as_bytes()).unwrap_or_default();
    let start = Received {
        id: TrackId(blake3::derive_key("jam web upload in pieces", name.as_bytes())),
        bytes,
        offset,
        file_name: percent_decode(file_name).decode_utf8_lossy().into_owned(),
        origin: origin::line(&call(&extensions, ())),
    };
    let song_bytes =
        if uri.query() == Some("cover") { bytes.saturating_sub(offset) } else { u64::MAX };
    let (data, cover) = split_cover(body, song_bytes);
    let taken = web.blobs.upload_piece(start, data, cover).await;
    let (held, whole) = taken.map_err(Status::from)?;
    let Some((track, tags)) = whole else { return Ok(respond(&json!({"held": held}))) };
    let id = TrackId::from_wire(&track.id).map_err(ApiError::from)?;
    if !who.has_uploaded(id) {
        who.uploaded(id).await?;
    }
    Ok(respond(&json!({
        "held": held, "track": id.to_string(), "title": track.title, "album": track.album,
        "disc": tags.disc, "number": tags.number,
    })))
}

/// The first bytes of a body, and the picture after them. One that is too large counts as more of the song, which is refused.
fn split_cover(
    body: Body,
    mut song_bytes: u64,
) -> (impl Stream<Item = Result<Bytes, axum::Error>> + Unpin, impl FnOnce() -> Option<Cover>) {
    let ((sender, picture), mut cover_bytes) = (mpsc::channel(), 0);
    let song = body.into_data_stream().map_ok(move |mut chunk| {
        let own = song_bytes.min(chunk.len() as u64) as usize;
        song_bytes -= own as u64;
        cover_bytes += chunk.len() - own;
        if own < chunk.len() && cover_bytes <= COVER_BYTES_MAX {
            sender.send(chunk.split_off(own)).ok();
        }
        chunk
    });
    (song, move || Cover::from_picture(&picture.try_iter().collect::<Vec<Bytes>>().concat()))
}
