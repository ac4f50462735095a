//! Gives each request an id, and logs its outcome.

use axum::extract::Request;
use axum::response::Response;
use jam_engine::task::request::{self, RequestIds};
use jam_proto::error_code;
use tokio::time::Instant;
use tracing::field::display;

use crate::server::Who;

/// The prefix of Raft's calls. They are not logged: there are many, and each is only one of
/// openraft's own steps.
pub const RAFT_PATHS: &str = "/jam.peer.v1.Peer/";

/// Serves an admitted request under an id. `path` is the name of its call.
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
    // A request that another node has forwarded keeps its id.
    let forwarded_id = if who == Who::Node { request::of(request.headers()) } else { None };
    let id = forwarded_id.unwrap_or_else(|| ids.next());
    let response = request::scope(Some(id), next(request)).await;

    // The clock is read lazily, because the log's filter drops most of these lines.
    let took_ms = || began.elapsed().as_millis() as u64;
    let id = display(id);
    let status = response.status().as_u16();
    let code_header = response.headers().get(error_code::METADATA_KEY);
    match code_header.and_then(|value| value.to_str().ok()) {
        // Only the node that the client called logs a refusal. The others merely pass it on.
        Some(code) if who == Who::Client => {
            tracing::info!(request = id, path, code, took_ms = took_ms(), "a request was refused");
        }
        code => tracing::debug!(request = id, path, status, code, took_ms = took_ms(), "answered"),
    }
    response
}
