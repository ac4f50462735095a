//! How the machines of a cluster that grows by join tokens recognize each other (decision 170).
//!
//! - [`Authority`]: the key with which one machine signs its own certificates, and admits others
//! - [`Roster`]: what a machine has learned from the log about the others
//! - [`Trust`]: the one rule that decides whether a chain of certificates is a machine's
//! - [`peer_configs`]: mutual TLS by that rule
//!
//! Nothing here reads a file or a clock.

mod authority;
mod chain;
mod roster;
#[cfg(test)]
mod tests;
mod tls;

use jam_certs::ClusterName;

pub use self::authority::{Authority, NotSigned, new_key, public_key};
pub use self::chain::{Distrust, Trust};
pub use self::roster::{Key, Roster};
pub use self::tls::{inviter_config, peer_configs};

/// The node id of the machine that founded the cluster. Every chain ends at its authority.
pub const FOUNDER: u64 = 1;

/// An authority gives this name only to its own machine, so no other node can collect that
/// machine's join tokens.
pub const INVITER_NAME: &str = "founder.jam.invalid";

/// Each cluster has its own founder's authority, so all can have the same name.
pub fn cluster_name() -> ClusterName {
    "jam".parse().expect("the name is valid")
}
