//! What both WebSockets share: the upgrade, the hello with the token, bounds on what comes and goes, and the last word.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use http::{Extensions, StatusCode};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use jam_api::calls::json::{VERSION, encode, parse};
use jam_api::server::{RemoteAddress, Tasks};
use jam_api::services::admission::{Entered, Entrance};
use jam_engine::error::api_error::ApiError;
use jam_engine::error::http_error::HttpError;
use jam_engine::group::drain;
use jam_engine::net::send_budget::Line;
use jam_proto::author::Author;
use jam_proto::ids::{RoomCode, check_user_name};
use serde::Deserialize;
use serde_json::json;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::messages::Failure;
use super::{MESSAGE_BYTES_MAX, Web};

/// A page that takes nothing for so long is dropped, as a watcher is.
const SLOW_TIMEOUT: Duration = Duration::from_secs(10);
/// A page from which nothing comes for so long, not even a pong, is gone.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
const PING_EVERY: Duration = Duration::from_secs(10);
/// A long message goes in fragments, so that no socket keeps a larger buffer.
const FRAGMENT_BYTES: usize = 8 << 10;
const READ_BUFFER_BYTES: usize = 512;

/// Why a socket ends.
pub enum End {
    /// Nothing reaches the page any more.
    Gone,
    /// The page is told.
    Refused(ApiError),
}

impl<E: Into<ApiError>> From<E> for End {
    fn from(error: E) -> Self {
        Self::Refused(error.into())
    }
}

/// Who is at a socket, and for which room.
pub struct Visitor {
    pub entered: Entered,
    /// Those of the request, with who has come in.
    pub extensions: Extensions,
    pub room: RoomCode,
    /// What somebody without a login goes by.
    pub user: String,
    /// It understands the message `change`.
    pub takes_changes: bool,
    /// The nodes that it was told of.
    pub origins: Vec<String>,
}

impl Visitor {
    /// What the room calls them now.
    pub fn author(&self) -> Result<Author, ApiError> {
        Ok(self.entered.who.author()?.unwrap_or_else(|| self.user.as_str().into()))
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

/// Upgrades a connection, and holds a conversation on it until one side ends it or the node takes no more clients.
pub fn accept<C: Conversation>(web: Arc<Web>, mut request: Request) -> Response {
    let response = create_response_with_body(&request, Body::empty);
    let upgrading = hyper::upgrade::on(&mut request);
    let mut extensions = request.into_parts().0.extensions;
    let (Ok(response), Some(tasks), Some(entrance)) =
        (response, extensions.remove::<Tasks>(), extensions.remove::<Entrance>())
    else {
        // A page makes this request before it moves to a node, and must not move to one that would send it away.
        let intake = *web.rooms.intake.borrow();
        if intake != drain::Intake::Open {
            return HttpError::from(intake.refusal()).into_response();
        }
        let sentence = "this is a WebSocket: connect with an HTTP/1.1 upgrade request\n";
        return (StatusCode::UPGRADE_REQUIRED, sentence).into_response();
    };
    let line = web.rooms.lines.of(RemoteAddress::of(&extensions));
    tokio::spawn(tasks.task(async move {
        let Ok(upgraded) = upgrading.await else { return };
        let (mut socket, mut intake) =
            (Socket::new(upgraded, line).await, web.rooms.intake.clone());
        let talk = async {
            // Also at a drained node: the welcome names the other nodes.
            let visitor = socket.welcome(&web, entrance, extensions).await?;
            let _connected = visitor.entered.who.guest().map(|it| web.rooms.presence.connect(it));
            tokio::select! {
                biased;
                farewell = drain::closed(&mut intake) => Err(farewell.into()),
                ended = C::hold(&web, &mut socket, visitor) => ended,
            }
        };
        let ended = talk.await;
        if let Err(End::Refused(error)) = ended {
            socket.say_bye(error).await;
        }
    }));
    response
}

/// One WebSocket.
pub struct Socket {
    stream: WebSocketStream<TokioIo<Upgraded>>,
    line: Arc<Line>,
    heard: Instant,
    pinged: Instant,
}

impl Socket {
    async fn new(upgraded: Upgraded, line: Arc<Line>) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BUFFER_BYTES)
            .write_buffer_size(0)
            .max_write_buffer_size(2 * FRAGMENT_BYTES)
            .max_message_size(Some(MESSAGE_BYTES_MAX))
            .max_frame_size(Some(MESSAGE_BYTES_MAX));
        let stream =
            WebSocketStream::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config));
        Self { stream: stream.await, line, heard: Instant::now(), pinged: Instant::now() }
    }

    async fn welcome(
        &mut self,
        web: &Web,
        entrance: Entrance,
        mut extensions: Extensions,
    ) -> Result<Visitor, End> {
        let First::Hello { version, token, room, user, changes } = parse(&self.receive().await?)?;
        if version != VERSION {
            let other =
                format!("this node speaks version {VERSION} of the web API; load the page again");
            return Err(ApiError::Invalid(other).into());
        }
        let (entered, room) = (entrance.enter(&token)?, RoomCode::parse(&room)?);
        if entered.who.person().is_none() {
            check_user_name(&user)?;
        }
        entered.who.expect_enter(&room).await?;
        extensions.insert(entered.who.clone());
        let (node, origins) = (web.rooms.group.place(), web.node_urls());
        let mut members = web.rooms.group.status().members;
        members.retain(|member| member.is_edge());
        // Origins that flags name can't be matched to members.
        let known = &web.settings.origins;
        let edges = if known.named.is_empty() { known.urls_of(&members) } else { Vec::new() };
        let welcome = json!({
            "type": "welcome", "version": VERSION, "node": node, "origins": origins,
            "is_edge": web.rooms.group.is_edge(), "edges": edges,
        });
        self.send(encode(&welcome)).await?;
        Ok(Visitor { entered, extensions, room, user, takes_changes: changes, origins })
    }

    /// The next message. Nothing is lost if this is cancelled.
    pub async fn receive(&mut self) -> Result<Bytes, End> {
        loop {
            let invalid = |what: &str| Err(ApiError::Invalid(what.to_owned()).into());
            match timeout_at(self.heard + SILENCE_TIMEOUT, self.stream.next()).await {
                Ok(Some(Ok(Message::Text(text)))) => {
                    self.heard = Instant::now();
                    return Ok(text.into());
                }
                Ok(Some(Ok(Message::Binary(_)))) => return invalid("a message must be JSON text"),
                Ok(Some(Err(Error::Capacity(_)))) => {
                    return invalid("a message must be at most 4 KiB");
                }
                Ok(Some(Ok(_))) => self.heard = Instant::now(),
                Ok(Some(Err(_)) | None) | Err(_) => return Err(End::Gone),
            }
        }
    }

    /// Sends a message in JSON. Until it is taken, a long one counts in the budgets of the connection and the node.
    pub async fn send(&mut self, mut json: Bytes) -> Result<(), End> {
        let sending = async {
            let _share = match json.len() > FRAGMENT_BYTES {
                true => Some(self.line.source(json.len()).await),
                false => None,
            };
            let mut kind = Data::Text;
            while !json.is_empty() {
                let fragment = json.split_to(json.len().min(FRAGMENT_BYTES));
                let frame = Frame::message(fragment, OpCode::Data(kind), json.is_empty());
                self.stream.send(Message::Frame(frame)).await?;
                kind = Data::Continue;
            }
            if self.pinged.elapsed() >= PING_EVERY && self.heard.elapsed() >= PING_EVERY {
                self.pinged = Instant::now();
                self.stream.send(Message::Ping(Bytes::new())).await?;
            }
            Ok::<_, Error>(())
        };
        timeout(SLOW_TIMEOUT, sending).await.ok().and_then(Result::ok).ok_or(End::Gone)
    }

    async fn say_bye(mut self, error: ApiError) {
        let bye = json!({"type": "bye", "error": Failure::from(HttpError::from(error))});
        if self.send(encode(&bye)).await.is_ok() {
            // The connection ends either way.
            let _ = timeout(SLOW_TIMEOUT, self.stream.close(None)).await;
        }
    }
}
