//! What an HTTP cache and its clients need from a node besides the segments.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::{StatusCode, Uri, header};
use jam_engine::error::api_error::ApiError;

use super::audio::{error_response, invalid_path, parse_hash, parse_rendition};
use super::{Pages, parse_track, set_header, text_response};
use crate::calls::http_error::HttpError;

/// How long a cache may remember a check, and so keep serving a deleted song.
const CHECK_SECS_MAX: i64 = 60;

/// Answers whether a signature is valid for a song. A signature is always required here, even with
/// a login, and even at a node that requires none.
pub(super) async fn check(
    State(pages): State<Arc<Pages>>,
    Path(name): Path<String>,
    uri: Uri,
) -> Result<Response, HttpError> {
    let token = uri.query().and_then(|query| query.strip_prefix("token="));
    let track = parse_track(&name).filter(|id| pages.group.read(|shard| shard.track(id).is_some()));
    let (Some(token), Some(track)) = (token, track) else {
        let rule = "this needs the signed URL of a song that the cluster has";
        return Err(ApiError::bad_caller(rule).into());
    };

    let secs = pages.people.check_address(token.as_bytes(), track)?.min(CHECK_SECS_MAX);
    let mut response = StatusCode::NO_CONTENT.into_response();
    set_header(&mut response, header::CACHE_CONTROL, &format!("public, max-age={secs}"));
    Ok(response)
}

/// Serves the BLAKE3 hash of a decoded segment, which is in no manifest. A page verifies a cache's
/// copy with it.
pub(super) async fn pcm_hash(
    State(pages): State<Arc<Pages>>,
    Path((name, quality, index, hash)): Path<(String, String, usize, String)>,
) -> Response {
    let Some(rendition) = parse_rendition(&name, &quality) else { return invalid_path() };
    let Some(expected_hash) = parse_hash(&hash) else { return invalid_path() };

    match pages.segments.pcm(rendition, index, expected_hash).await {
        Ok(samples) => text_response(StatusCode::OK, blake3::hash(&samples).to_string()),
        Err(error) => error_response(error),
    }
}
