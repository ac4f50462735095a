//! Sockets over plain HTTP, for pages whose WebSockets hang or are blocked.
//!
//! A `POST` of the `hello` to a socket's path opens it, and `/web/poll` carries its messages. Each
//! response is complete, so a proxy that buffers responses delays nothing. The node keeps nothing
//! for a `hello` that it refuses.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{Extensions, header};
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{encode, parse};
use jam_api::server::{RemoteAddress, Tasks};
use jam_api::services::admission::PendingAdmission;
use jam_engine::error::api_error::ApiError;
use jam_engine::net::send_budget::SendBudget;
use jam_engine::refuse;
use jam_proto::ids::PersonId;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::timeout;

use super::socket::mailbox::{Batch, Mailbox};
use super::socket::{BUFFER_BYTES, Conversation, Socket, Visitor};
use super::{MESSAGE_BYTES_MAX, Web};

/// Fits a few of the longest messages.
pub const REQUEST_BYTES_MAX: usize = 4 * MESSAGE_BYTES_MAX;
/// Shorter than the silence that ends a socket, and than the timeouts of proxies.
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);
/// A polled socket holds no connection, so the limit on connections does not bound it. A page needs
/// two, and on a bad network it abandons one every few seconds.
const SOCKETS_PER_PERSON_MAX: usize = 64;

/// A secret: it stands for the token of the `hello`.
type SocketId = [u8; 16];

/// The polled sockets of a node.
#[derive(Default)]
pub struct Mailboxes(Mutex<BTreeMap<SocketId, Entry>>);

struct Entry {
    person: Option<PersonId>,
    mailbox: Arc<Mailbox>,
}

/// Keeps a socket in [`Mailboxes`] until it is dropped.
struct Registration {
    mailboxes: Arc<Mailboxes>,
    id: SocketId,
}

#[derive(Deserialize)]
struct Poll {
    #[serde(with = "hex")]
    socket: SocketId,
    #[serde(default)]
    received: u64,
    #[serde(default)]
    first: u64,
    #[serde(default)]
    messages: Vec<Value>,
    /// Only a request that waits is sent messages, so a command does not fetch a second copy of
    /// them.
    #[serde(default)]
    wait: bool,
    #[serde(default)]
    close: bool,
}

/// Opens a socket, and answers with its id and its first messages.
pub async fn open<C: Conversation>(
    State(web): State<Arc<Web>>,
    mut extensions: Extensions,
    hello: Bytes,
) -> Result<Response, HttpError> {
    let missing = || ApiError::Internal("admission did not expect a hello here".to_owned());
    let tasks = extensions.remove::<Tasks>().ok_or_else(missing)?;
    let admission = extensions.remove::<PendingAdmission>().ok_or_else(missing)?;
    let line = web.rooms.send_budgets.of(RemoteAddress::of(&extensions));
    let visitor = Visitor::admit(&web, admission, extensions, hello).await?;

    let mailbox = Arc::new(Mailbox::default());
    let entry = Entry { person: visitor.admitted.who.person(), mailbox: mailbox.clone() };
    let registration = web.mailboxes.register(entry, web.rooms.watchers_max)?;
    let id = registration.id;
    let mut socket = Socket::polled(mailbox.clone(), line.clone());
    tokio::spawn(tasks.task(async move {
        let ended = socket.serve::<C>(&web, visitor).await;
        // The page may never fetch its `bye`, which must not keep the parts of a stopped node
        // alive.
        drop(web);
        socket.finish(ended).await;
        drop(registration);
    }));
    mailbox.wait_for_outgoing().await;
    Ok(respond(id, mailbox.outgoing(), line).await)
}

/// Takes a page's messages, and answers with the node's.
pub async fn poll(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Poll { socket, received, first, messages, wait, close } = parse(&body)?;
    let mailbox = web.mailboxes.find(socket)?;
    let messages = messages.into_iter().map(|message| encode(&message)).collect();
    mailbox.accept(Batch { received, first, messages })?;

    if close {
        mailbox.close();
    }
    if wait {
        // After the timeout, the response has no messages.
        let _ = timeout(WAIT_TIMEOUT, mailbox.wait_for_outgoing()).await;
    }

    let mut batch = mailbox.outgoing();
    if !wait {
        batch.messages.clear();
    }
    let line = web.rooms.send_budgets.of(RemoteAddress::of(&extensions));
    Ok(respond(socket, batch, line).await)
}

/// Until it is sent, a long response counts in the budgets of its connection and the node.
async fn respond(id: SocketId, batch: Batch, line: Arc<SendBudget>) -> Response {
    let bytes: usize = batch.messages.iter().map(Bytes::len).sum();
    let body = if bytes > BUFFER_BYTES {
        let share = line.piece(bytes).await;
        line.give(encode_batch(id, &batch), share)
    } else {
        encode_batch(id, &batch)
    };
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
    (headers, body).into_response()
}

/// The messages are JSON already, and are not parsed again.
fn encode_batch(id: SocketId, batch: &Batch) -> Bytes {
    let Batch { received, first, messages } = batch;
    let id = hex::encode(id);
    let head = format!(r#"{{"socket":"{id}","received":{received},"first":{first},"messages":["#);
    let mut json = head.into_bytes();
    for (index, message) in messages.iter().enumerate() {
        if index > 0 {
            json.push(b',');
        }
        json.extend_from_slice(message);
    }
    json.extend_from_slice(b"]}");
    json.into()
}

impl Mailboxes {
    /// Adds a socket under a random id, unless the node or the person is at their limit.
    fn register(self: &Arc<Self>, entry: Entry, limit: usize) -> Result<Registration, ApiError> {
        let mut entries = self.lock();
        if entries.len() >= limit {
            return Err(ApiError::Unavailable(format!(
                "this node serves {limit} polled sockets, its limit (--max-connections); try another node"
            )));
        }

        let own = entries.values().filter(|it| it.person.is_some() && it.person == entry.person);
        if own.count() >= SOCKETS_PER_PERSON_MAX {
            return Err(refuse!(
                Unavailable::too_many_pages,
                "you have too many pages open at this node; close some"
            ));
        }

        let id: SocketId = rand::random();
        entries.insert(id, entry);
        Ok(Registration { mailboxes: self.clone(), id })
    }

    fn find(&self, id: SocketId) -> Result<Arc<Mailbox>, ApiError> {
        let mailbox = self.lock().get(&id).map(|entry| entry.mailbox.clone());
        let why = "this socket has ended, or belongs to another node; open a new one";
        mailbox.ok_or_else(|| ApiError::Unavailable(why.to_owned()))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<SocketId, Entry>> {
        // Nothing that holds it can panic half-way through a change.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let entry = self.mailboxes.lock().remove(&self.id);
        if let Some(entry) = entry {
            // This releases the requests that still wait.
            entry.mailbox.close();
        }
    }
}
