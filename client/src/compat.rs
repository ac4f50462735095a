//! The paths and types that released programs and log filters know. New code uses the internal
//! crates.

pub mod cli;

#[doc(hidden)]
pub use jam_listener::compat::MOVED_LOG_TARGETS;

#[doc(hidden)]
pub use crate::listener::clock;
#[doc(hidden)]
pub use crate::listener::follow;
#[doc(hidden)]
pub use crate::net::connection;
#[doc(hidden)]
pub use crate::net::connection::nodes;
#[doc(hidden)]
pub use crate::net::invite_link;
#[doc(hidden)]
pub use crate::net::login;
#[doc(hidden)]
pub use crate::net::news;
#[doc(hidden)]
pub use crate::net::session;
#[doc(hidden)]
pub use crate::print::fields;
#[doc(hidden)]
pub use crate::print::template;
#[doc(hidden)]
pub use crate::print::text;
