//! What a node serves to plain HTTP: whether it lives, whether it is ready, what it counts, and
//! songs.

mod audio;
mod cdn;
mod ready;

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use http::{HeaderMap, StatusCode, header};
use jam_engine::group::drain::Intake;
use jam_engine::group::leader_changes::LeaderChanges;
use jam_engine::group::shard::Group;
use jam_engine::metrics::{Metrics, Page};
use jam_engine::net::send_budget::Lines;
use jam_engine::rooms::watch::WatchHub;
use jam_engine::time::clock::NodeClock;
use jam_engine::time::presence::Presence;
use jam_people::Directory;
use jam_proto::error_code::{ErrorCode, METADATA_KEY};
use jam_proto::place;
use jam_songs::blobs::Blobs;
use jam_songs::segments::{Receipt, Segments};
use jam_world::LostLines;
use tokio::sync::watch;

use crate::calls::paths;
use crate::calls::routes::HttpRoutes;
use crate::config::certificates::Certificates;
use crate::config::origins::has_grpc_content;
use crate::services::report::Reporter;
pub use audio::{Range, parse_range, parse_track};
pub use audio::{is_segment_fetch, segment};

/// What the pages show.
pub struct Pages {
    /// The group.
    pub group: Group,
    /// Shared time.
    pub clock: Arc<NodeClock>,
    /// What is counted.
    pub metrics: Arc<Metrics>,
    /// What this node says of itself.
    #[doc(hidden)]
    pub reporter: Arc<Reporter>,
    /// How often the leader changed.
    #[doc(hidden)]
    pub moves: Arc<LeaderChanges>,
    /// Who listens.
    pub presence: Arc<Presence>,
    /// Counts who was refused.
    #[doc(hidden)]
    pub people: Arc<Directory>,
    /// Who watches rooms.
    pub hub: Arc<WatchHub>,
    /// The songs on this node.
    pub blobs: Arc<Blobs>,
    /// Songs in segments.
    pub segments: Arc<Segments>,
    /// Goes with a segment.
    pub receipt: Receipt,
    /// Where answers go.
    pub lines: Arc<Lines>,
    /// Whether clients are taken.
    pub intake: watch::Receiver<Intake>,
    /// How long the certificates hold.
    pub certificates: Arc<Certificates>,
    /// Of the log, if it is counted.
    pub lost_lines: Option<LostLines>,
}

/// The probes, the metrics and the songs.
pub fn router(pages: Arc<Pages>) -> Router {
    routes(pages).into()
}

/// The routes of [`router`], for a node's own router.
pub fn routes(pages: Arc<Pages>) -> HttpRoutes<()> {
    HttpRoutes::default()
        .route(paths::LIVEZ, get(|| async { "ok\n" }))
        .route(paths::READYZ, get(ready::ready))
        .route(paths::METRICS, get(metrics))
        .route(paths::AUDIO_ORIGINAL, get(audio::original))
        .route(paths::AUDIO_COVER, get(audio::cover))
        .route(paths::AUDIO_WAVEFORM, get(audio::waveform))
        .route(paths::AUDIO_MANIFEST, get(audio::manifest))
        .route(paths::AUDIO_MANIFEST_JSON, get(audio::manifest_json))
        .route(paths::AUDIO_SEGMENT, get(audio::segment))
        .route(paths::AUDIO_PCM, get(audio::pcm))
        .route(paths::AUDIO_PCM_HASH, get(cdn::pcm_hash))
        .route(paths::AUDIO_CHECK, get(cdn::check))
        .with_state(pages)
}

/// What no service and no page has.
pub async fn unknown_path(headers: HeaderMap) -> Response {
    if has_grpc_content(&headers) {
        return tonic::Status::unimplemented("this node has no such service").into_http();
    }
    answer(StatusCode::NOT_FOUND, "there is nothing under this path\n".to_owned())
}

async fn metrics(State(pages): State<Arc<Pages>>) -> Response {
    let status = pages.group.status();
    let mut page = Page::default();
    let mut gauge = |name: &str, help: &str, value: f64| page.gauge(name, help, value);
    let flag = |set: bool| if set { 1.0 } else { 0.0 };
    gauge("jam_term", "Raft term.", status.term as f64);
    gauge(
        "jam_leader",
        "Id of the leader that this node knows; 0: none.",
        status.leader.map_or(0, place::of) as f64,
    );
    gauge("jam_leads", "1 while this node leads with a live lease.", flag(status.leads_with_lease));
    gauge(
        "jam_leader_heard",
        "1 while this node hears a live leader; 0: it may be cut off, and what it sends may be old.",
        flag(pages.group.contact().is_live()),
    );
    gauge(
        "jam_committed_index",
        "Last log index known here as committed.",
        status.committed as f64,
    );
    gauge("jam_applied_index", "Last log index applied here.", status.applied as f64);
    gauge("jam_snapshot_index", "Last log index in this node's snapshot.", status.snapshot as f64);
    gauge("jam_purged_index", "Last log index that the log lacks.", status.purged as f64);
    gauge("jam_members", "Nodes of the cluster, learners included.", status.members.len() as f64);
    gauge("jam_clock_epoch", "Clock epoch that this node follows.", pages.clock.epoch() as f64);
    gauge(
        "jam_clock_error_bound_seconds",
        "How far this node's shared time may be from the leader's.",
        pages.clock.error_bound_ns() as f64 / 1e9,
    );
    gauge(
        "jam_clock_drift_ppm",
        "By how much shared time runs faster than this machine's raw clock.",
        pages.clock.drift() * 1e6,
    );
    gauge("jam_watchers", "Streams of events served here.", pages.hub.watchers() as f64);
    gauge("jam_listeners", "Listeners that report to this node.", pages.presence.total() as f64);
    pages.reporter.tell(&mut page).await;
    pages.moves.write_metrics(&mut page);
    pages.presence.write_metrics(&mut page);
    pages.hub.write_metrics(&mut page);
    pages.blobs.tell(&mut page);
    pages.segments.tell(&mut page);
    pages.people.tell(&mut page);
    pages.metrics.write(&mut page);
    pages.certificates.tell(&mut page);
    if let Some(lost) = &pages.lost_lines {
        let help = "Log lines that could not be written.";
        page.counter("jam_log_lines_lost_total", help, lost.count() as u64);
    }
    let mut response = answer(StatusCode::OK, page.text());
    let kind = header::HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
    response.headers_mut().insert(header::CONTENT_TYPE, kind);
    response
}

fn answer(status: StatusCode, text: String) -> Response {
    let mut response = Response::new(Body::from(text));
    *response.status_mut() = status;
    insert(&mut response, header::CONTENT_TYPE, "text/plain; charset=utf-8");
    if status.is_client_error() {
        // A page takes an error without a code for a proxy's, and tries another node.
        insert(
            &mut response,
            header::HeaderName::from_static(METADATA_KEY),
            ErrorCode::Invalid.as_str(),
        );
    }
    response
}

fn insert(response: &mut Response, name: header::HeaderName, value: &str) {
    // All that comes here is our own ASCII.
    if let Ok(value) = header::HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
}
