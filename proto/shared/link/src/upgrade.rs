//! A gRPC stream on a connection of its own, without HTTP/2's buffers, windows and pings.
//!
//! The client posts to the method's path over HTTP/1.1 with `Upgrade: jam-stream`, and sends its
//! first messages without waiting for the `101`. From there on, both sides send gRPC's
//! length-prefixed messages, and then an end frame. Services and generated clients see an ordinary
//! call. `docs/decisions/0124-listeners-upgrade-their-streams.md` has the format and the reasons.

mod client;
mod frames;
mod server;
#[cfg(test)]
mod tests;

use http::{Request, Version, header};

pub use client::{Declined, Upgradable};
pub use frames::check_parsers;
pub use server::serve;

/// The value of the `Upgrade` header.
pub const PROTOCOL: &str = "jam-stream";
/// The methods that a listener keeps open, and whose messages are frequent.
const PATHS: [&str; 2] = ["/jam.v1.Time/Sync", "/jam.v1.Rooms/Watch"];

/// Whether a request asks for the upgrade, for a method that has it.
pub fn is_requested<B>(request: &Request<B>) -> bool {
    request.version() == Version::HTTP_11
        && request.headers().get(header::UPGRADE).is_some_and(|protocol| protocol == PROTOCOL)
        && PATHS.contains(&request.uri().path())
}
