//! `POST /web/import` and `POST /web/export`, with their limits of size and time.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{DefaultBodyLimit, State};
use axum::response::Response;
use axum::routing::post;
use bytes::Bytes;
use futures_util::StreamExt;
use http::{Extensions, HeaderMap, Uri, header};
use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_engine::task::on_runtime::in_own_task;
use jam_features::library::catalog::CatalogService;
use jam_features::playlists::PlaylistService;
use jam_features::playlists::files::{ImportFile, PlaylistFiles};
use jam_proto::limits::REQUEST_BYTES_MAX;
use percent_encoding::percent_decode;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::admission::token::{bearer, presented};
use crate::calls::http_error::HttpError;
use crate::calls::json::{parse, respond};
use crate::calls::paths;
use crate::calls::routes::HttpRoutes;

/// A file is held in memory, and for a moment several times over.
const FILE_BYTES_MAX: usize = 64 << 20;
/// How many files a node holds at once.
const FILES_MAX: usize = 2;
/// How long a file waits for its turn.
const TURN_TIMEOUT: Duration = Duration::from_secs(10);
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(120);
/// This is below the minute for which common proxies wait for an answer.
const MATCH_TIMEOUT: Duration = Duration::from_secs(50);

struct Services {
    playlists: Arc<PlaylistService>,
    catalog: Arc<CatalogService>,
    turns: Arc<Semaphore>,
}

impl Services {
    fn for_caller(&self, extensions: Extensions) -> PlaylistFiles {
        PlaylistFiles {
            playlists: self.playlists.clone(),
            catalog: self.catalog.clone(),
            extensions,
        }
    }
}

pub fn routes(playlists: Arc<PlaylistService>, catalog: Arc<CatalogService>) -> HttpRoutes<()> {
    let turns = Arc::new(Semaphore::new(FILES_MAX));
    HttpRoutes::default()
        .route(paths::IMPORT, post(import))
        .route(paths::EXPORT, post(export).layer(DefaultBodyLimit::max(REQUEST_BYTES_MAX)))
        .with_state(Arc::new(Services { playlists, catalog, turns }))
}

/// Answers with what importing the body would save. It changes nothing.
async fn import(
    State(services): State<Arc<Services>>,
    extensions: Extensions,
    headers: HeaderMap,
    uri: Uri,
    body: Body,
) -> Result<Response, HttpError> {
    let files = services.for_caller(extensions);
    files.admit_import()?;
    let length = headers.get(header::CONTENT_LENGTH).and_then(|value| value.to_str().ok());
    expect_size(length.and_then(|length| length.parse().ok()).unwrap_or(0))?;

    let Ok(Ok(turn)) = timeout(TURN_TIMEOUT, services.turns.clone().acquire_owned()).await else {
        return Err(refuse!(
            Unavailable::imports_busy,
            "this node is busy with other imports; try again in a minute"
        )
        .into());
    };
    let bytes = timeout(RECEIVE_TIMEOUT, receive(body)).await;
    let bytes = bytes.map_err(|_| too_slow("sending it", RECEIVE_TIMEOUT))??;

    let path = headers.get("jam-file-name").map(|name| name.as_bytes()).unwrap_or_default();
    let user = uri.query().and_then(|query| query.strip_prefix("user=")).unwrap_or_default();
    let file = ImportFile { path: decode(path), bytes, user: decode(user.as_bytes()) };

    in_own_task(async move {
        let _turn = turn;
        let preview = timeout(MATCH_TIMEOUT, files.preview(file)).await;
        let preview = preview.map_err(|_| too_slow("finding its songs", MATCH_TIMEOUT))??;
        Ok(files.playlists.changes.compute(move || respond(&preview)).await?)
    })
    .await
}

async fn export(
    State(services): State<Arc<Services>>,
    extensions: Extensions,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, HttpError> {
    let files = services.for_caller(extensions);
    let token = presented(&headers).and_then(bearer);
    Ok(respond(&files.export(parse(&body)?, token).await?))
}

async fn receive(body: Body) -> Result<Vec<u8>, ApiError> {
    let mut bytes = Vec::new();
    let mut chunks = body.into_data_stream();
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk.map_err(|error| refuse!(Invalid::cut_off, "it is cut off: {error}"))?;
        expect_size(bytes.len() + chunk.len())?;
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes)
}

fn expect_size(bytes: usize) -> Result<(), ApiError> {
    if bytes > FILE_BYTES_MAX {
        let limit = FILE_BYTES_MAX >> 20;
        return Err(refuse!(
            Limit::list_too_large,
            "it is larger than {limit} MiB; split it",
            limit
        ));
    }
    Ok(())
}

fn too_slow(what: &str, limit: Duration) -> ApiError {
    refuse!(
        Limit::slow_import,
        "{what} took more than {limit} seconds; split it",
        limit = limit.as_secs()
    )
}

fn decode(text: &[u8]) -> String {
    percent_decode(text).decode_utf8_lossy().into_owned()
}
