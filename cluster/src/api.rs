//! The node's doors: one file for each gRPC service, and what they share.

pub(crate) mod access_log;
pub(crate) mod accounts;
pub(crate) mod admission;
pub(crate) mod app_passwords;
pub(crate) mod app_paths;
mod at_leader;
pub(crate) mod auth;
mod backup;
pub(crate) mod clocks;
pub(crate) mod cluster;
pub(crate) mod commands;
pub(crate) mod device_login;
pub(crate) mod encodings;
pub(crate) mod enrollment;
pub(crate) mod export;
pub(crate) mod failover;
pub(crate) mod forward;
pub mod http;
mod inspect;
pub(crate) mod large;
mod level;
pub(crate) mod library;
mod listeners;
mod lost;
mod lyrics;
mod members;
pub(crate) mod origin;
mod patience;
mod possession;
mod promote;
pub(crate) mod reading;
mod regions;
pub(crate) mod relay;
mod relayed;
mod replace;
pub(crate) mod report;
pub(crate) mod rooms;
mod session;
mod settings;
pub mod songs;
pub(crate) mod sources;
mod status;
pub(crate) mod time;
mod transfer;
pub(crate) mod upgraded;
pub(crate) mod watching;

use std::time::Duration;

/// A client that names no deadline.
const DEADLINE_DEFAULT: Duration = Duration::from_secs(5);
/// Whoever asks for more gets this.
const DEADLINE_MAX: Duration = Duration::from_secs(30);

/// Between nodes, a room's status holds its whole queue: 10,000 entries with all their tags. And who listens.
pub(crate) const MESSAGE_BYTES_MAX: usize = jam_proto::limits::ROOM_MESSAGE_BYTES_MAX + (4 << 20);

/// The deadline of an edit, from a request's `deadline_ms`.
fn deadline(deadline_ms: u32) -> Duration {
    match deadline_ms {
        0 => DEADLINE_DEFAULT,
        ms => Duration::from_millis(ms.into()).min(DEADLINE_MAX),
    }
}
