//! Rooms as playlists.
//!
//! Many apps save a playlist by sending all of it, from a copy that may be old, or by emptying and
//! refilling it. So a room's playlist only grows, and only by songs that its queue does not have.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::event::Entry;
use jam_proto::ids::{EntryId, RoomCode, TrackId};
use jam_proto::room::Room;
use jam_proto::wire::v1::{QueueRequest, Speaker};
use jam_search::fold;
use jam_subsonic::{Code, Element};

use super::call::Call;
use super::elements;
use super::failure::{Answer, Failure};
use super::view::View;

const ID_PREFIX: &str = "room-";
/// Songs that one request queues. Each is copied to the nodes before the answer.
const ADDED_MAX: usize = 500;

pub(super) fn code_of(id: &str) -> Option<RoomCode> {
    RoomCode::parse(id.strip_prefix(ID_PREFIX)?).ok()
}

/// A room that the caller may enter.
pub(super) fn find<'a>(view: &'a View, code: &RoomCode) -> Result<&'a Room, Failure> {
    let room = view.state.room(code).filter(|_| view.state.may_enter(view.user.id(), code).is_ok());
    room.map(|room| &**room).ok_or_else(|| Failure::not_found("room"))
}

/// The queue once all events are in effect, the current entry first.
pub(super) fn queue_of(view: &View, room: &Room) -> Vec<Entry> {
    room.queue_at(view.now.max(room.last_effective()))
}

/// The caller's running players, with their rooms.
pub(super) fn speakers(view: &View) -> Vec<(&Speaker, &Room)> {
    let account = view.user.id().and_then(|id| view.state.speakers().of(id));
    let all = account.into_iter().flat_map(|account| &account.speakers);
    all.filter_map(|it| Some((it, find(view, &RoomCode::parse(&it.room).ok()?).ok()?))).collect()
}

/// Those that `jam rooms` shows, and those in which the caller listens.
pub(super) fn list(view: &View) -> Vec<Element> {
    let shown = view.state.rooms_shown_to(view.user.id()).map(|(_, room)| room);
    let all = shown.chain(speakers(view).into_iter().map(|(_, room)| room));
    let all: BTreeMap<_, &Room> =
        all.map(|room| ((fold(room.name()), room.code()), room)).collect();
    all.values().map(|room| describe(view, room, &queue_of(view, room))).collect()
}

pub(super) fn show(view: &View, code: &RoomCode) -> Answer {
    let room = find(view, code)?;
    let queue = queue_of(view, room);
    let entries = queue.iter().map(|entry| elements::queued(view, entry)).collect();
    Ok(describe(view, room, &queue).list("entry", entries).named("playlist"))
}

pub(super) async fn update(call: &Call, code: &RoomCode) -> Result<(), Failure> {
    let (view, ids) = (call.view(), call.ids("songIdToAdd"));
    let (room, removed) = (find(&view, code)?, call.parameters.all("songIndexToRemove").len());
    // Removing everything is the first half of a rewrite. An error would keep the app from sending
    // the second.
    let removes_some = (1..queue_of(&view, room).len()).contains(&removed);
    let renames = call.parameters.get("name").is_some_and(|name| name != title(room));
    if ids.is_empty() && (removes_some || renames) {
        let message =
            "this playlist is a room, and apps can only add songs to it; make other changes in Jam";
        return Err(Failure::new(Code::Forbidden, message));
    }
    add(call, code, ids, removed > 0).await
}

pub(super) async fn add(
    call: &Call,
    code: &RoomCode,
    ids: Vec<String>,
    is_rewrite: bool,
) -> Result<(), Failure> {
    let mut remote = call.shared.remotes.of(&call.who).lock_owned().await;
    let view = call.view();
    let room = find(&view, code)?;
    let new = new_songs(&view, room, ids, is_rewrite)?;
    remote.choose(code);
    for (done, id) in new.iter().enumerate() {
        // A retry at another node may overlap with this request. It has queued the song by now, or
        // proposes it under the same id.
        let view = call.view();
        let room = find(&view, code)?;
        if new_songs(&view, room, vec![id.clone()], false)?.is_empty() {
            continue;
        }
        let request = blake3::hash(format!("{code} {} {id}", room.revision().0).as_bytes());
        let queued = enqueue(call, code, id, "end", request.to_string()).await;
        queued.map_err(|failure| partly_done(failure, done))?;
    }
    Ok(())
}

/// Those that are not queued. A rewrite also leaves out what the room has played, which an old copy
/// of the list still has.
fn new_songs(
    view: &View,
    room: &Room,
    ids: Vec<String>,
    is_rewrite: bool,
) -> Result<Vec<String>, Failure> {
    let tracks: Vec<Option<TrackId>> =
        ids.iter().map(|id| view.track_of(id)).collect::<Result<_, _>>()?;
    let mut known: BTreeSet<TrackId> =
        queue_of(view, room).iter().map(|entry| entry.track).collect();
    if is_rewrite || tracks.iter().flatten().any(|track| known.contains(track)) {
        known.extend(
            room.history_at(view.now.max(room.last_effective())).iter().map(|entry| entry.track),
        );
    }
    let mut seen = BTreeSet::new();
    let new = ids.into_iter().zip(tracks).filter(|(id, track)| {
        seen.insert(id.clone()) && track.is_none_or(|track| known.insert(track))
    });
    let new: Vec<String> = new.map(|(id, _)| id).collect();
    expect_few(new.len())?;
    Ok(new)
}

pub(super) fn expect_few(songs: usize) -> Result<(), Failure> {
    if songs > ADDED_MAX {
        return Err(Failure::new(
            Code::Generic,
            format!("one request may queue {ADDED_MAX} songs; add fewer at a time"),
        ));
    }
    Ok(())
}

/// Queues one song under the room's rules.
pub(super) async fn enqueue(
    call: &Call,
    room: &RoomCode,
    id: &str,
    when: &str,
    request: String,
) -> Result<EntryId, Failure> {
    let (room, id, when) = (room.to_string(), id.to_owned(), when.to_owned());
    let asked = QueueRequest { room, id, when, request, ..QueueRequest::default() };
    Ok(EntryId(call.services().queueing.queue(&call.who, asked).await?.entry))
}

pub(super) fn partly_done(mut failure: Failure, done: usize) -> Failure {
    if done > 0 {
        failure.0.message =
            format!("queued {done} of the songs, then stopped: {}", failure.0.message);
    }
    failure
}

fn title(room: &Room) -> String {
    format!("Jam: {}", room.name())
}

/// Apps offer to add only to the user's own playlists, and reload one only when it has changed. A
/// queue changes as it plays.
fn describe(view: &View, room: &Room, queue: &[Entry]) -> Element {
    let seconds: f64 = queue.iter().map(|entry| entry.length().as_secs_f64()).sum();
    Element::new()
        .text("id", format!("{ID_PREFIX}{}", room.code()))
        .text("name", title(room))
        .text("comment", "The queue of a room. Add a song here to queue it for everybody.")
        .text("owner", view.name())
        .flag("public", false)
        .flag("readonly", false)
        .number("songCount", queue.len())
        .number("duration", seconds.round() as u64)
        .time("created", Some(view.now_unix))
        .time("changed", Some(view.now_unix))
}
