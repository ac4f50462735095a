//! What an HTTP cache and its clients need from a node besides the segments.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::{StatusCode, Uri, header};
use jam_engine::error::api_error::ApiError;
use jam_engine::error::http_error::HttpError;

use super::audio::{no_rendition, parse_hash, parse_rendition, refused};
use super::{Pages, answer, insert, parse_track};

/// How long a cache may remember a check, and so keep serving a deleted song.
const CHECK_SECS_MAX: i64 = 60;

/// Whether a signature is valid for a song. Nothing else passes: neither a login, nor a node that
/// requires none.
pub(super) async fn check(
    State(pages): State<Arc<Pages>>,
    Path(name): Path<String>,
    uri: Uri,
) -> Result<Response, HttpError> {
    let token = uri.query().and_then(|query| query.strip_prefix("token="));
    let track = parse_track(&name).filter(|it| pages.group.read(|shard| shard.track(it).is_some()));
    let (Some(token), Some(track)) = (token, track) else {
        let rule = "this needs the signed URL of a song that the cluster has";
        return Err(ApiError::Forbidden(rule.to_owned()).into());
    };
    let secs = pages.people.check_address(token.as_bytes(), track)?.min(CHECK_SECS_MAX);
    let mut response = StatusCode::NO_CONTENT.into_response();
    insert(&mut response, header::CACHE_CONTROL, &format!("public, max-age={secs}"));
    Ok(response)
}

/// The BLAKE3 hash of a decoded segment, which no manifest has. A page verifies a cache's copy with
/// it.
pub(super) async fn pcm_hash(
    State(pages): State<Arc<Pages>>,
    Path((name, quality, index, hash)): Path<(String, String, usize, String)>,
) -> Response {
    let (Some(of), Some(wanted)) = (parse_rendition(&name, &quality), parse_hash(&hash)) else {
        return no_rendition();
    };
    match pages.segments.pcm(of, index, wanted).await {
        Ok(samples) => answer(StatusCode::OK, blake3::hash(&samples).to_string()),
        Err(error) => refused(error),
    }
}
