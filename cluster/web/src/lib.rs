//! The web page, and the API that it talks to. `docs/reference/api.md` describes the messages.
//!
//! This is a thin shell around the gRPC services: a command, a login or an invite of a page goes the same way as one of `jam`. What
//! differs is that a page folds nothing. The node sends it the room as it is.
//!
//! **This crate is internal.** It is no interface for other programs, and any release may change it. Use `jam_cluster` instead.
#![allow(missing_docs, reason = "items are public only for the other crates of the node")]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

mod account;
mod approvals;
mod calls;
mod changes;
mod commands;
mod cookie;
mod feeds;
mod files;
pub mod json;
mod library;
mod links;
mod login_methods;
mod messages;
pub mod nodes;
mod oidc;
pub mod operator;
mod probes;
mod relay;
mod room;
mod rooms;
mod session;
mod socket;
mod song_ticket;
mod uploads;
mod view;
mod wall;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::routing::{get, post};
use jam_api::config::oidc::Oidc;
use jam_api::config::origins::WebOrigins;
use jam_api::services::accounts::AccountsService;
use jam_api::services::app_paths::APP_SECTIONS;
use jam_api::services::rooms::RoomsService;
use jam_api::services::time::TimeService;
use jam_engine::net::credential::LogLimit;
use jam_people::Directory;
use jam_songs::blobs::Blobs;

use self::feeds::Feeds;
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
    feeds: Arc<Feeds>,
    relay: Relay,
    oidc_log_limit: LogLimit,
}

impl Web {
    pub fn new(
        settings: Settings,
        rooms: RoomsService,
        time: TimeService,
        directory: Arc<Directory>,
        blobs: Arc<Blobs>,
    ) -> Arc<Self> {
        let accounts = AccountsService { directory, encoder: rooms.encoder.clone() };
        let feeds = Arc::new(Feeds::new(rooms.clone()));
        Arc::new(Self {
            settings,
            rooms,
            time,
            accounts,
            blobs,
            feeds,
            relay: Relay::default(),
            oidc_log_limit: LogLimit::default(),
        })
    }

    /// The admission lets strangers ask for the paths up to `/web/time` only.
    pub fn router(self: Arc<Self>) -> Router {
        let views = APP_SECTIONS.iter().flat_map(|section| {
            ["", "/", "/{code}/", "/{code}/{*rest}"].map(|rest| format!("/{section}{rest}"))
        });
        let items =
            APP_SECTIONS.iter().filter(|it| **it != "j").map(|it| format!("/{it}/{{code}}"));
        views
            .chain(items)
            .fold(Router::new(), |router, path| router.route(&path, get(files::page)))
            .route("/", get(files::page))
            .route("/j/{code}", get(files::page))
            .route("/j/{code}/screen", get(files::page))
            .route("/web/app/{*name}", get(files::file))
            .route("/web/session", post(session::session))
            .route("/web/session/wait", post(approvals::wait))
            .route("/web/session/oidc", post(oidc::log_in))
            .route("/web/preview", post(links::preview))
            .route("/web/room", get(room::connect))
            .route("/web/time", get(probes::connect))
            .route("/web/session/approval", post(approvals::approval))
            .route("/web/session/methods", post(login_methods::methods))
            .route("/web/logout", post(session::log_out))
            .route("/web/accept", post(calls::accept))
            .route("/web/invites", post(calls::invite))
            .route("/web/qr", post(calls::qr))
            .route("/web/rooms", post(library::rooms))
            .route("/web/search", post(library::search))
            .route("/web/ticket", post(song_ticket::issue))
            .route("/web/songs", post(library::upload))
            .route("/web/uploads/{key}/{bytes}/{offset}", post(uploads::piece))
            .route("/web/account", post(account::account))
            .route("/web/address", post(links::address))
            .route("/web/wall", post(wall::link))
            .route("/web/create", post(rooms::create))
            .route("/web/queue", post(rooms::queue))
            .route("/web/members", post(rooms::members))
            .layer(DefaultBodyLimit::max(MESSAGE_BYTES_MAX))
            .with_state(self)
    }

    /// Tells the leader of this node's pages, for as long as the node runs.
    pub async fn relay(self: Arc<Self>) {
        self.relay.run(&self.rooms, &self.feeds).await;
    }

    /// Where browsers reach the nodes.
    fn node_urls(&self) -> Vec<String> {
        self.settings.origins.urls_of(&self.rooms.group.status().members)
    }

    /// The origins that a page may connect to. Its policy is fixed when it loads, so on a cluster that grows they include those of
    /// nodes that may join: a member's port on any host, and any port on a member's host.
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

fn neighbours(origin: &str) -> Option<[String; 2]> {
    let uri: http::Uri = origin.parse().ok()?;
    let (scheme, port) = (uri.scheme_str()?, uri.port_u16().map(|port| format!(":{port}")));
    Some([
        format!("{scheme}://*{}", port.unwrap_or_default()),
        format!("{scheme}://{}:*", uri.host()?),
    ])
}
