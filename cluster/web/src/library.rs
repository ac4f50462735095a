//! The routes that list rooms, search for songs, and take uploads.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use http::{Extensions, HeaderMap, header};
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{call, parse, respond};
use jam_api::services::origin;
use jam_engine::error::api_error::ApiError;
use jam_features::library::catalog::extras::known_to;
use jam_features::library::titles;
use jam_people::Requester;
use jam_proto::ids::{PersonId, RoomCode, TrackId};
use jam_proto::playing::Playing;
use jam_proto::rules::Switch;
use jam_proto::shard::Shard;
use jam_proto::time::Flicks;
use percent_encoding::percent_decode;
use serde::Deserialize;
use serde_json::{Value, json};
use tonic::Status;

use super::Web;
use super::messages::Person;
use super::view::EntryView;

const ROOMS_LISTED_MAX: usize = 100;
const SONGS_FOUND_MAX: usize = 30;
const WORDS_MAX: usize = 8;

#[derive(Deserialize)]
struct Search {
    room: String,
    words: String,
    #[serde(default)]
    offset: usize,
}

/// The caller's own rooms, and the listed ones.
pub async fn rooms(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
) -> Result<Response, HttpError> {
    let now = web.rooms.clock.now();
    look(&web, &Requester::of(&extensions), move |shard, person| {
        let rooms = shard.rooms_shown_to(person).take(ROOMS_LISTED_MAX);
        let rooms = rooms.map(|(code, room)| {
            let playing = Playing::settled(room, now);
            let current = playing.queue.entry.as_ref();
            json!({
                "room": code.to_string(),
                "name": room.name(),
                "name_phrase": titles::of_room(shard, room.code(), room.name()),
                "owner": room.owner().map(Person::from),
                "personal": room.settings().is_on(Switch::Personal),
                "playing": room.is_sounding() && playing.has_sound(),
                "live": playing.sound.live().map(|live| &live.name),
                "current": current.map(|entry| EntryView::of(shard, room, entry)),
            })
        });
        json!({"rooms": Value::from_iter(rooms)})
    })
    .await
}

/// The songs that have all the words in their title, artist or album.
pub async fn search(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Search { room, words, offset } = parse(&body)?;
    let who = Requester::of(&extensions);
    let room = RoomCode::parse(&room).map_err(ApiError::from)?;
    who.expect_enter(&room).await?;

    look(&web, &who, move |shard, person| {
        let words = jam_search::fold(&words);
        let found = known_to(shard, person, Some(&room)).filter_map(|id| {
            let track = shard.track(&id)?;
            let text =
                jam_search::fold(&format!("{} {} {}", track.title, track.artist, track.album));
            if !words.split_whitespace().take(WORDS_MAX).all(|word| text.contains(word)) {
                return None;
            }

            let length = Flicks::from_frames(track.frames, track.sample_rate);
            Some(json!({
                "track": id.to_string(),
                "title": track.title,
                "artist": track.artist,
                "length_ms": length.as_nanos() / 1_000_000,
            }))
        });

        let mut found = found.skip(offset);
        let songs = Value::from_iter(found.by_ref().take(SONGS_FOUND_MAX));
        json!({"songs": songs, "more": found.next().is_some()})
    })
    .await
}

/// Answers with the result of a read that may visit every room. It runs off the threads that serve
/// clients.
pub(super) async fn look(
    web: &Web,
    who: &Requester,
    look: impl FnOnce(&Shard, Option<PersonId>) -> Value + Send + 'static,
) -> Result<Response, HttpError> {
    let person = who.person();
    let state = web.rooms.group.read(Shard::clone);
    web.accounts.directory.limits.account.take(person)?;
    let found = web.rooms.encoder.prepare(move || look(&state, person)).await;
    Ok(respond(&found.map_err(|error| ApiError::Unavailable(error.to_string()))?))
}

/// Takes a file, and answers when a majority of the nodes has it. The page queues it by a command
/// then.
pub async fn upload(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, HttpError> {
    let bytes = headers.get(header::CONTENT_LENGTH).and_then(|it| it.to_str().ok()?.parse().ok());
    let unknown_length = || ApiError::bad_request("an upload needs a Content-Length");
    let bytes = bytes.ok_or_else(unknown_length)?;
    let who = Requester::of(&extensions);
    who.expect_upload(bytes).await?;

    let name = headers
        .get("jam-file-name")
        .map(|name| percent_decode(name.as_bytes()).decode_utf8_lossy());
    let name = name.unwrap_or_default().into_owned();
    let from = origin::address_prefix(&call(&extensions, ()));
    let added = web.blobs.upload_unnamed((bytes, name), from, body.into_data_stream()).await;
    let track = added.map_err(Status::from)?.track;

    let id = TrackId::from_wire(&track.id).map_err(ApiError::from)?;
    if !who.may_hear(id) {
        who.uploaded(id).await?;
    }
    Ok(respond(&json!({"track": id.to_string(), "title": track.title})))
}
