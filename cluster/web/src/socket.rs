//! What both sockets share: the `hello` with the token, the limits on messages, and the `bye`.
//!
//! A socket is a WebSocket or a series of HTTP requests. A [`Conversation`] can't tell which, so
//! its checks apply to both.

pub mod mailbox;
mod transport;
mod websocket;

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{Extensions, StatusCode};
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{VERSION, encode, parse};
use jam_api::server::{RemoteAddress, Tasks};
use jam_api::services::admission::{Admitted, PendingAdmission};
use jam_engine::error::api_error::ApiError;
use jam_engine::group::drain;
use jam_engine::net::send_budget::SendBudget;
use jam_engine::refuse;
use jam_proto::author::Author;
use jam_proto::ids::{RoomCode, check_user_name};
use serde::Deserialize;
use serde_json::json;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;

use self::mailbox::Mailbox;
pub use self::transport::{BUFFER_BYTES, End};
use self::websocket::WebSocket;
use super::Web;
use super::messages::Failure;

/// A page that takes nothing for so long is dropped, as a watcher is.
const SLOW_TIMEOUT: Duration = Duration::from_secs(10);

/// The person at a socket, and the room that they have opened.
pub struct Visitor {
    pub admitted: Admitted,
    /// The extensions of the request, with the authenticated requester added.
    pub extensions: Extensions,
    pub room: RoomCode,
    /// The name of somebody without a login.
    pub user: String,
    /// Whether the page understands the message `change`.
    pub takes_changes: bool,
    /// The URLs of the nodes that the page was last sent.
    pub origins: Vec<String>,
}

impl Visitor {
    /// Checks a page's `hello`.
    pub async fn admit(
        web: &Web,
        admission: PendingAdmission,
        mut extensions: Extensions,
        hello: Bytes,
    ) -> Result<Self, ApiError> {
        let First::Hello { version, token, room, user, changes } = parse(&hello)?;
        if version != VERSION {
            return Err(refuse!(
                Invalid::other_version,
                "this node speaks version {VERSION} of the web API; load the page again"
            ));
        }

        let admitted = admission.authenticate(&token).await?;
        let room = RoomCode::parse(&room)?;
        if admitted.who.person().is_none() {
            check_user_name(&user)?;
        }
        admitted.who.expect_enter(&room).await?;

        extensions.insert(admitted.who.clone());
        let origins = web.node_urls();
        Ok(Self { admitted, extensions, room, user, takes_changes: changes, origins })
    }

    /// What the room calls them now.
    pub fn author(&self) -> Result<Author, ApiError> {
        Ok(self.admitted.who.author()?.unwrap_or_else(|| self.user.as_str().into()))
    }
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum First {
    Hello {
        version: u32,
        #[serde(default)]
        token: String,
        room: String,
        #[serde(default)]
        user: String,
        #[serde(default)]
        changes: bool,
    },
}

/// What runs on a socket once its page is welcomed.
pub trait Conversation: 'static {
    fn hold(
        web: &Web,
        socket: &mut Socket,
        visitor: Visitor,
    ) -> impl Future<Output = Result<(), End>> + Send;
}

/// Upgrades a connection, and holds a conversation on it until one side ends it or the node takes
/// no more clients.
pub fn accept<C: Conversation>(web: Arc<Web>, mut request: Request) -> Response {
    let response = create_response_with_body(&request, Body::empty);
    let upgrading = hyper::upgrade::on(&mut request);
    let mut extensions = request.into_parts().0.extensions;
    let (Ok(response), Some(tasks), Some(admission)) =
        (response, extensions.remove::<Tasks>(), extensions.remove::<PendingAdmission>())
    else {
        // A page makes this request before it moves to a node, and must not move to one that would
        // send it away.
        let intake = *web.rooms.intake.borrow();
        if intake != drain::Intake::Open {
            return HttpError::from(intake.refusal()).into_response();
        }
        let sentence = "this is a WebSocket: connect with an HTTP/1.1 upgrade request\n";
        return (StatusCode::UPGRADE_REQUIRED, sentence).into_response();
    };

    let line = web.rooms.send_budgets.of(RemoteAddress::of(&extensions));
    tokio::spawn(tasks.task(async move {
        let Ok(upgraded) = upgrading.await else { return };
        let transport = Transport::WebSocket(Box::new(WebSocket::new(upgraded).await));
        let mut socket = Socket { transport, line };
        let talk = async {
            let hello = socket.receive().await?;
            let visitor = Visitor::admit(&web, admission, extensions, hello).await?;
            socket.serve::<C>(&web, visitor).await
        };
        let ended = talk.await;
        socket.finish(ended).await;
    }));
    response
}

/// One socket.
pub struct Socket {
    transport: Transport,
    line: Arc<SendBudget>,
}

enum Transport {
    WebSocket(Box<WebSocket>),
    Polled(Arc<Mailbox>),
}

impl Socket {
    pub fn polled(mailbox: Arc<Mailbox>, line: Arc<SendBudget>) -> Self {
        Self { transport: Transport::Polled(mailbox), line }
    }

    /// Welcomes a page, and holds a conversation until one side ends it or the node takes no more
    /// clients.
    pub async fn serve<C: Conversation>(&mut self, web: &Web, visitor: Visitor) -> Result<(), End> {
        // Also at a drained node: the welcome names the other nodes.
        self.send(welcome(web, &visitor)).await?;
        let _connected = visitor.admitted.who.guest().map(|it| web.rooms.presence.connect(it));

        let mut intake = web.rooms.intake.clone();
        tokio::select! {
            biased;
            farewell = drain::closed(&mut intake) => Err(farewell.into()),
            ended = C::hold(web, self, visitor) => ended,
        }
    }

    /// The next message. Nothing is lost if this is cancelled.
    pub async fn receive(&mut self) -> Result<Bytes, End> {
        match &mut self.transport {
            Transport::WebSocket(socket) => socket.receive().await,
            Transport::Polled(mailbox) => mailbox.receive().await,
        }
    }

    /// Sends a message in JSON. Until it is taken, a long one counts in the budgets of the
    /// connection and the node.
    pub async fn send(&mut self, json: Bytes) -> Result<(), End> {
        let sending = async {
            let _share = match json.len() > BUFFER_BYTES {
                true => Some(self.line.source(json.len()).await),
                false => None,
            };
            match &mut self.transport {
                Transport::WebSocket(socket) => socket.send(json).await,
                Transport::Polled(mailbox) => mailbox.send(json).await,
            }
        };
        timeout(SLOW_TIMEOUT, sending).await.unwrap_or(Err(End::Gone))
    }

    /// Tells the page why its conversation has ended, if it can still be told.
    pub async fn finish(mut self, ended: Result<(), End>) {
        let Err(End::Refused(error)) = ended else { return };
        let bye = json!({"type": "bye", "error": Failure::from(HttpError::from(error))});
        if self.send(encode(&bye)).await.is_err() {
            return;
        }

        let closing = async {
            match &mut self.transport {
                Transport::WebSocket(socket) => socket.close().await,
                Transport::Polled(mailbox) => mailbox.flush().await,
            }
        };
        // The socket ends either way.
        let _ = timeout(SLOW_TIMEOUT, closing).await;
    }
}

fn welcome(web: &Web, visitor: &Visitor) -> Bytes {
    let mut members = web.rooms.group.status().members;
    members.retain(|member| member.is_edge());
    // Origins that flags name can't be matched to members.
    let known = &web.settings.origins;
    let edges = if known.named.is_empty() { known.urls_of(&members) } else { Vec::new() };
    encode(&json!({
        "type": "welcome", "version": VERSION, "node": web.rooms.group.node_id(),
        "origins": visitor.origins, "is_edge": web.rooms.group.is_edge(), "edges": edges,
    }))
}
