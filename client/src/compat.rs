//! The paths and types that released programs and log filters know. New code uses the layers.

pub mod cli;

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

/// Each released log target, and the module that logs in its place.
#[doc(hidden)]
pub const MOVED_LOG_TARGETS: &[(&str, &str)] = &[
    ("jam_client::audio", "jam_audio"),
    ("jam_client::calibrate", "jam_client::commands::calibrate"),
    ("jam_client::call_error", "jam_client::error::call_error"),
    ("jam_client::cli", "jam_client::options"),
    ("jam_client::clock", "jam_client::listener::clock"),
    ("jam_client::colour", "jam_client::print::colour"),
    ("jam_client::commands::rooms::live", "jam_client::commands::rooms::status::live"),
    ("jam_client::connection", "jam_client::net::connection"),
    ("jam_client::fields", "jam_client::print::fields"),
    ("jam_client::follow", "jam_client::listener::follow"),
    ("jam_client::invite_link", "jam_client::net::invite_link"),
    ("jam_client::known_rooms", "jam_client::options::known_rooms"),
    ("jam_client::log", "jam_client::print::log"),
    ("jam_client::login", "jam_client::net::login"),
    ("jam_client::met_by_tls", "jam_client::net::met_by_tls"),
    ("jam_client::news", "jam_client::net::news"),
    ("jam_client::nodes", "jam_client::net::connection::nodes"),
    ("jam_client::output", "jam_client::print::output"),
    ("jam_client::reaction", "jam_client::listener::reaction"),
    ("jam_client::session", "jam_client::net::session"),
    ("jam_client::signals", "jam_client::join::signals"),
    ("jam_client::target", "jam_client::options::target"),
    ("jam_client::template", "jam_client::print::template"),
    ("jam_client::text", "jam_client::print::text"),
];
