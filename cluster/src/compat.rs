//! The paths that released programs and log filters know. New code uses the internal crates.

#[doc(hidden)]
pub use crate::api::http;
#[doc(hidden)]
pub use crate::disk::identity;
#[doc(hidden)]
pub use crate::disk::space as disk_room;
#[doc(hidden)]
pub use crate::error::api_error;
#[doc(hidden)]
pub use crate::group::formation;
#[doc(hidden)]
pub use crate::group::forward;
#[doc(hidden)]
pub use crate::group::shard;
#[doc(hidden)]
pub use crate::group::unique;
#[doc(hidden)]
pub use crate::net::responses as answers;
#[doc(hidden)]
pub use crate::net::send_budget as lines;
#[doc(hidden)]
pub use crate::node::observer;
#[doc(hidden)]
pub use crate::node::record;
#[doc(hidden)]
pub use crate::songs::blobs;
#[doc(hidden)]
pub use crate::songs::packs;
#[doc(hidden)]
pub use crate::songs::segments;

/// Each released log target, and the module that logs in its place.
#[doc(hidden)]
pub const MOVED_LOG_TARGETS: &[(&str, &str)] = &[
    ("jam_cluster::about", "jam_cluster::metrics::labels"),
    ("jam_cluster::answers", "jam_cluster::net::responses"),
    ("jam_cluster::api_error", "jam_cluster::error::api_error"),
    ("jam_cluster::batches", "jam_cluster::task::batches"),
    ("jam_cluster::blobs", "jam_cluster::songs::blobs"),
    ("jam_cluster::browsers", "jam_cluster::config::origins"),
    ("jam_cluster::certificates", "jam_cluster::config::certificates"),
    ("jam_cluster::charge", "jam_cluster::task::cpu_share"),
    ("jam_cluster::credential", "jam_cluster::net::credential"),
    ("jam_cluster::disk_room", "jam_cluster::disk::space"),
    ("jam_cluster::disk_wait", "jam_cluster::disk::wait"),
    ("jam_cluster::doors", "jam_cluster::node::ports"),
    ("jam_cluster::ends", "jam_cluster::task::abort"),
    ("jam_cluster::evictions", "jam_cluster::metrics::evictions"),
    ("jam_cluster::expiry", "jam_cluster::rooms::expiry"),
    ("jam_cluster::fair", "jam_cluster::task::fair"),
    ("jam_cluster::forgetting", "jam_cluster::songs::retention"),
    ("jam_cluster::formation", "jam_cluster::group::formation"),
    ("jam_cluster::forward", "jam_cluster::group::forward"),
    ("jam_cluster::http", "jam_cluster::api::http"),
    ("jam_cluster::http_error", "jam_cluster::calls::http_error"),
    ("jam_cluster::identity", "jam_cluster::disk::identity"),
    ("jam_cluster::idle_pause", "jam_cluster::rooms::idle_pause"),
    ("jam_cluster::intake", "jam_cluster::group::drain"),
    ("jam_cluster::last_backup", "jam_cluster::metrics::last_backup"),
    ("jam_cluster::leader_changes", "jam_cluster::group::leader_changes"),
    ("jam_cluster::lines", "jam_cluster::net::send_budget"),
    ("jam_cluster::links", "jam_cluster::net::peers"),
    ("jam_cluster::lost", "jam_cluster::songs::lost"),
    ("jam_cluster::media", "jam_cluster::songs::ingest"),
    ("jam_cluster::observer", "jam_cluster::node::observer"),
    ("jam_cluster::on_runtime", "jam_cluster::task::on_runtime"),
    ("jam_cluster::packs", "jam_cluster::songs::packs"),
    ("jam_cluster::prefix", "jam_cluster::net::prefix"),
    ("jam_cluster::presence", "jam_cluster::time::presence"),
    ("jam_cluster::rates", "jam_cluster::rooms::rates"),
    ("jam_cluster::receipts", "jam_cluster::songs::receipts"),
    ("jam_cluster::record", "jam_cluster::node::record"),
    ("jam_cluster::rendering", "jam_cluster::songs::transcode"),
    ("jam_cluster::report", "jam_cluster::api::report"),
    ("jam_cluster::request", "jam_cluster::task::request"),
    ("jam_cluster::routing", "jam_cluster::node::routing"),
    ("jam_cluster::scheduled_backups", "jam_cluster::node::scheduled_backups"),
    ("jam_cluster::segments", "jam_cluster::songs::segments"),
    ("jam_cluster::shard", "jam_cluster::group::shard"),
    ("jam_cluster::single_flight", "jam_cluster::task::single_flight"),
    ("jam_cluster::slow", "jam_cluster::rooms::slow_clients"),
    ("jam_cluster::songs", "jam_cluster::node::applied"),
    ("jam_cluster::temp_file", "jam_cluster::disk::temp_file"),
    ("jam_cluster::time_marks", "jam_cluster::time::marks"),
    ("jam_cluster::unique", "jam_cluster::group::unique"),
    ("jam_cluster::watch", "jam_cluster::rooms::watch"),
    // The modules of these three crates have kept their names.
    ("jam_cluster", "jam_api"),
    ("jam_cluster", "jam_engine"),
    ("jam_cluster", "jam_features"),
    ("jam_cluster::api", "jam_api::services"),
    ("jam_cluster::people", "jam_people"),
    ("jam_cluster::songs", "jam_songs"),
    ("jam_cluster::web", "jam_web"),
];
