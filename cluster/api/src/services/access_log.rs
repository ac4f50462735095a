//! What the log says of requests, and the id under which each is served.

use axum::extract::Request;
use axum::response::Response;
use jam_engine::task::request::{self, RequestIds};
use jam_proto::error_code;
use tokio::time::Instant;
use tracing::field::display;

use crate::server::Who;

/// Raft's calls: many, and each is one of openraft's own steps.
pub const RAFT_PATHS: &str = "/jam.peer.v1.Peer/";

/// Serves a request that may come in, under an id. `path` is the name of its call.
pub(super) async fn serve<F: Future<Output = Response>>(
    ids: &RequestIds,
    who: Who,
    path: &'static str,
    request: Request,
    next: impl FnOnce(Request) -> F,
) -> Response {
    if request.uri().path().starts_with(RAFT_PATHS) {
        return next(request).await;
    }
    let began = Instant::now();
    let passed_on = (who == Who::Node).then(|| request::of(request.headers())).flatten();
    let id = passed_on.unwrap_or_else(|| ids.next());
    let response = request::scope(Some(id), next(request)).await;
    // Most lines are not written.
    let took_ms = || began.elapsed().as_millis() as u64;
    let id = display(id);
    let status = response.status().as_u16();
    let headers = response.headers();
    let text = |key: &str| headers.get(key).and_then(|value| value.to_str().ok());
    match text(error_code::METADATA_KEY) {
        // Said by the node where a client asked; the others only pass it on.
        Some(code) if who == Who::Client => {
            tracing::info!(request = id, path, code, took_ms = took_ms(), "a request was refused");
        }
        code => tracing::debug!(request = id, path, status, code, took_ms = took_ms(), "answered"),
    }
    response
}
