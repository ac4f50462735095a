//! The node's doors: one file for each gRPC service, and what they share.

pub mod access_log;
pub mod accounts;
pub mod admission;
mod at_leader;
pub mod auth;
mod backup;
pub mod clocks;
pub mod cluster;
pub mod commands;
pub mod device_login;
pub(crate) mod encodings;
pub mod enrollment;
pub mod export;
pub mod failover;
pub mod forward;
pub mod http;
mod inspect;
pub mod large;
mod level;
pub mod library;
mod listeners;
pub mod live;
mod locations;
mod lost;
mod lyrics;
mod members;
mod named_person;
pub mod origin;
mod patience;
mod possession;
mod promote;
pub(crate) mod reading;
mod regions;
pub mod relay;
mod relayed;
mod replace;
pub mod report;
pub mod rooms;
mod session;
mod settings;
pub mod songs;
pub mod sources;
mod status;
pub mod time;
mod transfer;
pub mod upgraded;
pub(crate) mod watching;

use std::time::Duration;

/// A client that names no deadline.
const DEADLINE_DEFAULT: Duration = Duration::from_secs(5);
/// Whoever asks for more gets this.
const DEADLINE_MAX: Duration = Duration::from_secs(30);

/// Between nodes, a room's status holds its whole queue: 10,000 entries with all their tags. And
/// who listens.
pub(crate) const MESSAGE_BYTES_MAX: usize = jam_proto::limits::ROOM_MESSAGE_BYTES_MAX + (4 << 20);

/// The deadline of an edit, from a request's `deadline_ms`.
fn deadline(deadline_ms: u32) -> Duration {
    match deadline_ms {
        0 => DEADLINE_DEFAULT,
        ms => Duration::from_millis(ms.into()).min(DEADLINE_MAX),
    }
}
