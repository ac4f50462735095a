//! `/web/uploads`: a file in pieces, because proxies cut long or large requests.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::Response;
use http::{Extensions, HeaderMap};
use jam_proto::ids::TrackId;
use percent_encoding::percent_decode;
use serde_json::json;
use tonic::Status;

use super::Web;
use super::messages::{call, respond};
use crate::api::origin;
use crate::error::api_error::ApiError;
use crate::error::http_error::HttpError;
use crate::people::Requester;
use crate::songs::blobs::Received;

/// Answers with the number of bytes that this node holds, and after the last one with the committed track.
pub async fn piece(
    State(web): State<Arc<Web>>,
    Path((key, bytes, offset)): Path<(String, u64, u64)>,
    extensions: Extensions,
    headers: HeaderMap,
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
    let taken = web.blobs.upload_piece(start, body.into_data_stream()).await;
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
