//! What the log says of requests, and the id under which each is served.

use axum::extract::Request;
use axum::response::Response;
use jam_engine::task::request::{self, RequestIds};
use jam_proto::error_code;
use tokio::time::Instant;
use tracing::field::display;

use super::app_paths::{BACKUP_PATH, JOIN_TOKEN_PATH};
use crate::server::Who;

/// Raft's calls: many, and each is one of openraft's own steps.
pub const RAFT_PATHS: &str = "/jam.peer.v1.Peer/";
const SERVICES: &[&str] = &[
    "jam.v1.Accounts",
    "jam.v1.AppPasswords",
    "jam.v1.Auth",
    "jam.v1.Bridges",
    "jam.v1.Rooms",
    "jam.v1.Commands",
    "jam.v1.Time",
    "jam.v1.Songs",
    "jam.v1.Segments",
    "jam.v1.Cluster",
    "jam.v1.ClusterSettings",
    "jam.v1.Browse",
    "jam.v1.Catalog",
    "jam.v1.DataExport",
    "jam.v1.Failover",
    "jam.v1.Library",
    "jam.v1.Listeners",
    "jam.v1.Lyrics",
    "jam.v1.Machines",
    "jam.v1.Offline",
    "jam.v1.Order",
    "jam.v1.Playlists",
    "jam.v1.Plays",
    "jam.v1.Podcasts",
    "jam.v1.Regions",
    "jam.v1.Radio",
    "jam.v1.Ratings",
    "jam.v1.Social",
    "jam.v1.Sources",
    "jam.v1.Speakers",
    "jam.peer.v1.AppKeys",
    "jam.peer.v1.BridgeRelay",
    "jam.peer.v1.Enrollment",
    "jam.peer.v1.SourceFiles",
    "jam.peer.v1.Blobs",
    "jam.peer.v1.SongsHome",
    "jam.peer.v1.Clocks",
    "jam.peer.v1.Forward",
    "jam.peer.v1.Inventory",
    "jam.peer.v1.Votes",
];
const PAGES: [&str; 7] = ["livez", "readyz", "metrics", "audio", "j", "web", "rest"];

/// Serves a request that may come in, under an id.
pub(super) async fn serve<F: Future<Output = Response>>(
    ids: &RequestIds,
    who: Who,
    request: Request,
    next: impl FnOnce(Request) -> F,
) -> Response {
    let path = request.uri().path();
    if path.starts_with(RAFT_PATHS) {
        return next(request).await;
    }
    let (began, uri) = (Instant::now(), request.uri().clone());
    let passed_on = (who == Who::Node).then(|| request::of(request.headers())).flatten();
    let id = passed_on.unwrap_or_else(|| ids.next());
    let response = request::scope(Some(id), next(request)).await;
    // Most lines are not written.
    let (id, path, took_ms) =
        (display(id), || shown(uri.path()), || began.elapsed().as_millis() as u64);
    let (status, headers) = (response.status().as_u16(), response.headers());
    let text = |key: &str| headers.get(key).and_then(|value| value.to_str().ok());
    match text(error_code::METADATA_KEY) {
        // Said by the node where a client asked; the others only pass it on.
        Some(code) if who == Who::Client => {
            tracing::info!(
                request = id,
                path = path(),
                code,
                took_ms = took_ms(),
                "a request was refused"
            );
        }
        code => tracing::debug!(
            request = id,
            path = path(),
            status,
            code,
            took_ms = took_ms(),
            "answered"
        ),
    }
    response
}

/// What a log may have of a path: no more than the name of a service and its method, or a page's first segment. The rest may
/// be anything.
pub(super) fn shown(path: &str) -> &str {
    let is_name =
        |part: &str| part.len() <= 32 && part.bytes().all(|byte| byte.is_ascii_alphabetic());
    let mut parts = path.split('/').skip(1);
    match (parts.next(), parts.next(), parts.next()) {
        (Some(service), Some(method), None) if SERVICES.contains(&service) && is_name(method) => {
            path
        }
        _ if matches!(path, BACKUP_PATH | JOIN_TOKEN_PATH) => path,
        (Some(page), rest, _) if PAGES.contains(&page) => match rest {
            None => path,
            Some(_) => &path[..=page.len()],
        },
        _ => "(no path of this node)",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jam_proto::wire::peer::v1::{blobs_server, clocks_server, forward_server};
    use jam_proto::wire::v1::{
        accounts_server, auth_server, cluster_server, commands_server, rooms_server,
        segments_server, songs_server, time_server,
    };

    #[test]
    fn nothing_of_a_path_that_may_be_private_is_shown() {
        for (path, wanted) in [
            ("/jam.v1.Rooms/Submit", "/jam.v1.Rooms/Submit"),
            ("/metrics", "/metrics"),
            ("/audio/0123456789abcdef/160/manifest", "/audio"),
            ("/j/ABCDEFGHJK", "/j"),
            ("/a-token", "(no path of this node)"),
            ("/jam.v1.Rooms/a-token", "(no path of this node)"),
            ("/jam.v1.Rooms/Submit/ABCDEFGHJK", "(no path of this node)"),
            ("", "(no path of this node)"),
        ] {
            assert_eq!(shown(path), wanted, "{path}");
        }
    }

    #[test]
    fn every_service_is_known() {
        for name in [
            accounts_server::SERVICE_NAME,
            auth_server::SERVICE_NAME,
            blobs_server::SERVICE_NAME,
            clocks_server::SERVICE_NAME,
            cluster_server::SERVICE_NAME,
            commands_server::SERVICE_NAME,
            forward_server::SERVICE_NAME,
            rooms_server::SERVICE_NAME,
            segments_server::SERVICE_NAME,
            songs_server::SERVICE_NAME,
            time_server::SERVICE_NAME,
        ] {
            assert!(SERVICES.contains(&name), "{name}");
        }
    }
}
