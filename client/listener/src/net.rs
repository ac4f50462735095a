//! Connections to nodes, sessions and logins.

pub mod connection;
pub mod invite_link;
pub mod login;
pub(crate) mod met_by_tls;
pub mod news;
pub mod reachable;
pub mod session;
