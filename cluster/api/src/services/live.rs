//! `/web/live`: the chunks of live sound, for pages.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use http::{Extensions, header};
use jam_engine::error::api_error::ApiError;
use jam_features::live::relay::Relay;
use jam_people::Requester;
use jam_proto::wire::v1::FetchChunksRequest;

use crate::calls::http_error::HttpError;
use crate::calls::paths;
use crate::calls::routes::HttpRoutes;

pub fn routes(relay: Arc<Relay>) -> HttpRoutes<()> {
    HttpRoutes::default().route(paths::LIVE_CHUNKS, get(chunks)).with_state(relay)
}

async fn chunks(
    State(relay): State<Arc<Relay>>,
    Path(parts): Path<Vec<String>>,
    extensions: Extensions,
) -> Result<Response, HttpError> {
    let usage = "ask for /web/live/ROOM/STREAM/EPOCH/FROM/opus or /pcm, with whole numbers";
    let (request, wants_pcm) = parse(&parts).ok_or_else(|| ApiError::bad_request(usage))?;

    let body = relay.fetch_for_page(&Requester::of(&extensions), &request, wants_pcm).await?;
    let headers =
        [(header::CONTENT_TYPE, "application/octet-stream"), (header::CACHE_CONTROL, "no-store")];
    Ok((headers, body).into_response())
}

/// Returns the request in a path, and whether it asks for PCM.
fn parse(parts: &[String]) -> Option<(FetchChunksRequest, bool)> {
    let [room, stream, epoch, from, format] = parts else { return None };
    let request = FetchChunksRequest {
        room: room.clone(),
        stream: stream.parse().ok()?,
        epoch: epoch.parse().ok()?,
        from: from.parse().ok()?,
    };
    match format.as_str() {
        "opus" => Some((request, false)),
        "pcm" => Some((request, true)),
        _ => None,
    }
}
