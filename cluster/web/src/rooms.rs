//! Creating a room, and the lists that are too long for its socket.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use http::Extensions;
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{call, parse, respond};
use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::event::Entry;
use jam_proto::ids::RoomCode;
use jam_proto::phrase::Phrase;
use jam_proto::playing::listed;
use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::rooms_server::Rooms;
use jam_proto::wire::v1::{self as wire, OpenSessionRequest, SubmitRequest};
use serde::Deserialize;
use serde_json::{Value, json};

use super::library::look;
use super::messages::Person;
use super::view::EntryView;
use super::{Web, links};

const PAGE_ENTRIES: usize = 500;

#[derive(Deserialize)]
struct Create {
    name: String,
    #[serde(with = "hex")]
    session: [u8; 16],
    #[serde(default)]
    user: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Query {
    room: String,
    offset: usize,
    history: bool,
    entry: Option<u64>,
    title: Option<String>,
}

struct TimedEntry<'a> {
    index: usize,
    /// The total length of the entries before it.
    before_ms: i64,
    entry: &'a Entry,
}

/// The code follows from the session, so a retry makes no second room.
pub async fn create(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Create { name, session, user } = parse(&body)?;
    let mut bits = [0; 8];
    blake3::Hasher::new_derive_key("jam web room code")
        .update(&session)
        .finalize_xof()
        .fill(&mut bits);
    let room = RoomCode::from_random(u64::from_le_bytes(bits)).to_string();

    let open = OpenSessionRequest { session: session.to_vec(), user, deadline_ms: 0 };
    web.rooms.open_session(call(&extensions, open)).await?;
    let request = SubmitRequest {
        session: session.to_vec(),
        number: 1,
        room: room.clone(),
        command: Some(wire::Command { kind: Some(Kind::Create(wire::CreateRoom { name })) }),
        deadline_ms: 0,
    };

    match web.rooms.apply(&Requester::of(&extensions), request).await?.rejection {
        Some(rejection) => Err(rejection.into()),
        None => Ok(respond(&json!({"room": room}))),
    }
}

/// A page of the queue or the history. Each entry comes with its index and the total length of
/// those before it.
pub async fn queue(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Query { room, offset, history, entry: wanted_id, title } = parse(&body)?;
    let now = web.rooms.clock.now();

    read(&web, &extensions, &room, move |shard, room| {
        let at = now.max(room.last_effective());
        let all = if history {
            let continued = shard.live().continued_entries(room, at);
            let songs = listed(room.history_at(at).into_iter().rev());
            songs.filter(|entry| !continued.contains(&entry.id)).collect()
        } else {
            room.queue_at(at)
        };

        let timed = all.iter().enumerate().scan(0, |sum_ms, (index, entry)| {
            let before_ms = *sum_ms;
            *sum_ms += entry.length().as_nanos() / 1_000_000;
            Some(TimedEntry { index, before_ms, entry })
        });
        let matching = timed.filter(|TimedEntry { entry, .. }| {
            wanted_id.is_none_or(|id| id == entry.id.0)
                && title.as_ref().is_none_or(|title| *title == entry.title)
        });

        let page = matching.skip(offset).take(PAGE_ENTRIES).map(|timed| {
            let TimedEntry { index, before_ms, entry } = timed;
            let mut view = json!(EntryView::of(shard, room, entry));

            view["index"] = json!(index);
            view["before_ms"] = json!(before_ms);
            if history {
                let origin =
                    shard.evenings().origin_of(shard.core(), shard.orders(), room.code(), entry);
                view["requested"] = json!(!origin.by.is_empty());
                view["list"] = json!(origin.list);
                view["list_phrase"] = json!(Phrase::from_wire(&origin.list_phrase));
                view["is_client_list"] = json!(origin.is_client_list);
            }
            view
        });
        json!({"entries": Value::from_iter(page), "total": all.len()})
    })
    .await
}

/// All members and all banned people, as `jam room` lists them.
pub async fn members(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Query { room, .. } = parse(&body)?;
    read(&web, &extensions, &room, |shard, room| {
        let members = room.members().into_iter().map(|(member, role)| {
            let is_wall = links::is_wall(shard, member, room.code());
            json!({"person": Person::from(member), "role": role.as_str(), "is_wall": is_wall})
        });
        let banned: Vec<_> = room.banned().map(Person::from).collect();
        json!({"members": Value::from_iter(members), "banned": banned})
    })
    .await
}

/// Answers with what `read` makes of a room as the caller sees it. Fails unless they may enter it.
async fn read(
    web: &Web,
    extensions: &Extensions,
    room: &str,
    read: impl FnOnce(&Shard, &Room) -> Value + Send + 'static,
) -> Result<Response, HttpError> {
    let code = RoomCode::parse(room).map_err(ApiError::from)?;
    let who = Requester::of(extensions);
    who.expect_enter(&code).await?;

    let room = web
        .rooms
        .group
        .read(|shard| shard.guest_access().room_seen_by(shard.core(), who.person(), &code));
    let room = room.ok_or(ApiError::RoomUnknown(code))?;
    look(web, &who, move |shard, _| read(shard, &room)).await
}
