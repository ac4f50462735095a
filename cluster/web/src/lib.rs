//! The web page, and the API that it talks to. `docs/reference/api.md` describes the messages.
//!
//! This is a thin shell around the gRPC services: a command, a login or an invite of a page goes
//! the same way as one of `jam`. What differs is that a page folds nothing. The node sends it the
//! room as it is.
//!
//! **This crate is internal.** It is no interface for other programs, and any release may change
//! it. Use `jam_cluster` instead.
#![allow(missing_docs, reason = "items are public only for the other crates of the node")]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

mod account;
mod approvals;
#[cfg(test)]
mod bundler;
mod calls;
mod changes;
mod commands;
mod cookie;
mod feeds;
mod files;
#[cfg(test)]
mod languages;
mod library;
mod links;
mod live;
mod login_methods;
mod messages;
pub mod nodes;
mod oidc;
pub mod operator;
mod polling;
mod probes;
mod relay;
mod room;
mod rooms;
#[cfg(test)]
mod script;
mod session;
mod socket;
mod song_ticket;
mod uploads;
mod view;
mod wall;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::routing::{get, post};
use jam_api::calls::paths;
use jam_api::calls::routes::HttpRoutes;
use jam_api::config::oidc::Oidc;
use jam_api::config::origins::WebOrigins;
use jam_api::services::accounts::AccountsService;
use jam_api::services::rooms::RoomsService;
use jam_api::services::time::TimeService;
use jam_engine::net::credential::LogLimit;
use jam_songs::blobs::Blobs;

use self::feeds::Feeds;
use self::polling::Mailboxes;
use self::relay::Relay;
pub use self::view::Spans;

/// Of a request in JSON, and of a message on a socket.
const MESSAGE_BYTES_MAX: usize = 4 << 10;

/// What the flags say about pages.
pub struct Settings {
    pub origins: WebOrigins,
    /// Nobody comes in by a name alone.
    pub needs_login: bool,
    /// Machines may join while a page is open.
    pub grows: bool,
    pub oidc: Option<Oidc>,
}

/// All that serves pages.
pub struct Web {
    settings: Settings,
    rooms: RoomsService,
    time: TimeService,
    accounts: AccountsService,
    blobs: Arc<Blobs>,
    checks: Arc<uploads::Checks>,
    feeds: Arc<Feeds>,
    relay: Relay,
    mailboxes: Arc<Mailboxes>,
    oidc_log_limit: LogLimit,
}

impl Web {
    pub fn new(
        settings: Settings,
        rooms: RoomsService,
        time: TimeService,
        accounts: AccountsService,
        blobs: Arc<Blobs>,
    ) -> Arc<Self> {
        let feeds = Arc::new(Feeds::new(rooms.clone()));
        Arc::new(Self {
            settings,
            rooms,
            time,
            accounts,
            blobs,
            checks: Arc::default(),
            feeds,
            relay: Relay::default(),
            mailboxes: Arc::default(),
            oidc_log_limit: LogLimit::default(),
        })
    }

    /// The routes of the page and its API, with the limits on their bodies.
    pub fn router(self: Arc<Self>) -> HttpRoutes<()> {
        HttpRoutes::default()
            .views(&get(files::page))
            .route(paths::HOME, get(files::page))
            .route(paths::ROOM_LINK, get(files::page))
            .route(paths::ROOM_SCREEN, get(files::page))
            .route(paths::APP_FILE, get(files::file))
            .route(paths::SESSION, post(session::session))
            .route(paths::SESSION_WAIT, post(approvals::wait))
            .route(paths::SESSION_OIDC, post(oidc::log_in))
            .route(paths::PREVIEW, post(links::preview))
            .route(paths::ROOM_SOCKET, get(room::connect))
            .route(paths::TIME_SOCKET, get(probes::connect))
            .route(paths::ROOM_SOCKET, post(polling::open::<room::SentState>))
            .route(paths::TIME_SOCKET, post(polling::open::<probes::Probes>))
            .route(paths::SESSION_APPROVAL, post(approvals::approval))
            .route(paths::SESSION_METHODS, post(login_methods::methods))
            .route(paths::LOGOUT, post(session::log_out))
            .route(paths::ACCEPT, post(calls::accept))
            .route(paths::INVITES, post(calls::invite))
            .route(paths::QR, post(calls::qr))
            .route(paths::ROOMS, post(library::rooms))
            .route(paths::SEARCH, post(library::search))
            .route(paths::TICKET, post(song_ticket::issue))
            .route(paths::SONGS, post(library::upload))
            .route(paths::UPLOAD_PIECE, post(uploads::piece))
            .route(paths::ACCOUNT, post(account::account))
            .route(paths::ADDRESS, post(links::address))
            .route(paths::WALL, post(wall::link))
            .route(paths::CREATE, post(rooms::create))
            .route(paths::QUEUE, post(rooms::queue))
            .route(paths::MEMBERS, post(rooms::members))
            .body_bytes_max(MESSAGE_BYTES_MAX)
            .route(paths::POLL, post(polling::poll))
            .body_bytes_max(polling::REQUEST_BYTES_MAX)
            .with_state(self)
    }

    /// Reports this node's pages to the leader, for as long as the node runs.
    pub async fn relay(self: Arc<Self>) {
        self.relay.run(&self.rooms, &self.feeds).await;
    }

    /// Where browsers reach the nodes.
    fn node_urls(&self) -> Vec<String> {
        self.settings.origins.urls_of(&self.rooms.group.status().members)
    }

    /// The origins that a page may connect to. Its policy is fixed when it loads, so on a cluster
    /// that grows they include those of nodes that may join: a member's port on any host, and any
    /// port on a member's host.
    fn origins(&self) -> Vec<String> {
        let mut origins = self.settings.origins.of(&self.rooms.group.status().members);
        if self.settings.grows && self.settings.origins.named.is_empty() {
            let patterns: BTreeSet<_> =
                origins.iter().filter_map(|it| neighbours(it)).flatten().collect();
            origins.extend(patterns);
        }
        origins
    }
}

/// The patterns for this origin's port on any host, and for any port on its host.
fn neighbours(origin: &str) -> Option<[String; 2]> {
    let uri: http::Uri = origin.parse().ok()?;
    let scheme = uri.scheme_str()?;
    let port = uri.port_u16().map(|port| format!(":{port}"));
    Some([
        format!("{scheme}://*{}", port.unwrap_or_default()),
        format!("{scheme}://{}:*", uri.host()?),
    ])
}
