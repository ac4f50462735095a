//! What apps store about a person: stars, ratings, plays, the saved queue and bookmarks.

use jam_features::changes::operation;
use jam_features::downloads;
use jam_proto::command::Rejection;
use jam_proto::ids::device_label;
use jam_proto::library::{ItemId, Selection};
use jam_proto::playlists::BATCH_MAX;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{PlaylistChange, SetPosition, library_change, playlist_change};
use jam_proto::wire::v1::playlists_server::Playlists;
use jam_proto::wire::v1::ratings_server::Ratings;
use jam_proto::wire::v1::{LikeRequest, RateRequest, ReportedPlay, SavedPlayQueue};
use jam_subsonic::{Code, Element, Error};

use super::call::{Call, Reply};
use super::elements;
use super::failure::{Answer, Failure};
use super::view::View;

/// October 2002. ListenBrainz rejects earlier plays.
const EARLIEST_PLAY_UNIX: u64 = 1_033_430_400;
/// As seconds this is in the year 2286, and as milliseconds in 1970.
const TIME_IN_SECS_MAX: u64 = 10_000_000_000;

pub(super) async fn star(call: &Call, undo: bool) -> Reply {
    let ids = call.compute(Box::new(starred_ids)).await?;
    let like = LikeRequest { ids, undo, ..LikeRequest::default() };
    call.services().playlists.like(call.request(like)).await?;
    call.done()
}

fn starred_ids(view: &View) -> Result<Vec<String>, Failure> {
    let ids = ["id", "albumId", "artistId"].map(|name| view.parameters.all(name)).concat();
    if ids.is_empty() {
        return Err(Error::missing("id").into());
    }
    ids.into_iter().map(|id| subject_id(view, id)).collect()
}

fn subject_id(view: &View, id: &str) -> Result<String, Failure> {
    let id = view.library_id(id);
    match Selection::parse(&id) {
        Some(Selection::Song(_) | Selection::Track(_) | Selection::Group(_)) => Ok(id),
        _ => Err(Failure::not_found("song, album or artist")),
    }
}

pub(super) async fn rate(call: &Call) -> Reply {
    let rating = call.parameters.number("rating")?.ok_or_else(|| Error::missing("rating"))?;
    let rated = |view: &View| subject_id(view, view.parameters.required("id")?);
    let rate =
        RateRequest { id: call.compute(Box::new(rated)).await?, rating, ..RateRequest::default() };
    call.services().playlists.rate(call.request(rate)).await?;
    call.done()
}

pub(super) async fn scrobble(call: &Call) -> Reply {
    let view = call.view();
    let (plays, person) = (reported_plays(&view)?, view.author());
    // Without a submission, the song has only begun.
    if call.parameters.flag("submission")? != Some(false) {
        let caller = call.caller()?;
        downloads::scrobble(call.changes(), caller, &person, plays).await?;
    } else if let Some(id) = person.id()
        && let Some(item) = plays.last().and_then(|play| ItemId::parse(&play.id))
        && let Some(listen) = view.state.scrobbling().listen_of(view.state.core(), item)
    {
        call.services().now_playing.announce(&view.state, id, listen);
    }
    call.done()
}

/// One deleted song does not hold back the other plays that an app collected offline.
fn reported_plays(view: &View) -> Result<Vec<ReportedPlay>, Failure> {
    let (first, times_ms) =
        (view.parameters.required("id")?, view.parameters.numbers::<u64>("time")?);
    let play = |(at, id): (usize, &str)| {
        let at_unix = times_ms.get(at).copied().map_or(0, played_unix);
        Some(ReportedPlay {
            id: view.item(id).ok()?.id.to_string(),
            at_unix,
            ..ReportedPlay::default()
        })
    };
    let plays: Vec<_> =
        view.parameters.all("id").into_iter().enumerate().filter_map(play).collect();
    if plays.is_empty() {
        view.item(first)?;
    }
    Ok(plays)
}

/// Some apps send seconds instead of milliseconds. An impossible time gives 0, which stands for
/// now.
fn played_unix(time: u64) -> i64 {
    let secs = if time <= TIME_IN_SECS_MAX { time } else { time / 1000 };
    if secs < EARLIEST_PLAY_UNIX { 0 } else { secs as i64 }
}

pub(super) async fn save_queue(call: &Call, is_by_index: bool) -> Reply {
    let kind = playlist_change::Kind::SavePlayQueue(queue_to_save(&call.view(), is_by_index)?);
    let change = PlaylistChange {
        caller: Some(call.caller()?),
        kind: Some(kind),
        ..PlaylistChange::default()
    };
    call.changes().commit(Op::Playlists(Box::new(change))).await?;
    call.done()
}

fn queue_to_save(view: &View, is_by_index: bool) -> Result<SavedPlayQueue, Failure> {
    let (asked, ids) = (&view.parameters, view.parameters.all("id"));
    if ids.len() > BATCH_MAX {
        return Err(Rejection::batch_too_large().into());
    }
    let current = match is_by_index {
        true => asked.number::<usize>("currentIndex")?,
        false => asked.get("current").and_then(|current| ids.iter().position(|id| *id == current)),
    };
    if current.is_some_and(|current| current >= ids.len().max(1)) {
        return Err(Failure::new(
            Code::MissingParameter,
            "`currentIndex` must be the index of one of the songs",
        ));
    }
    let queue = SavedPlayQueue {
        items: ids.iter().map(|id| view.item(id).map_or(0, |item| item.id.0)).collect(),
        current: current.unwrap_or(0) as u32,
        position_ms: asked.decimal("position")?.unwrap_or(0.0) as u32,
        app: device_label(asked.get("c").unwrap_or("app")),
        changed_unix: view.now_unix,
    };
    let queue = only_usable(view, queue);
    if queue.items.is_empty() && !ids.is_empty() {
        return Err(Failure::not_found("song"));
    }
    Ok(queue)
}

/// If the current song is gone, the next one is current, from its start.
fn only_usable(view: &View, mut queue: SavedPlayQueue) -> SavedPlayQueue {
    let is_usable = |id: &u32| view.usable(ItemId(*id)).is_some();
    if !queue.items.get(queue.current as usize).is_some_and(is_usable) {
        queue.position_ms = 0;
    }
    let before = queue.items.iter().copied().take(queue.current as usize).filter(is_usable).count();
    queue.items.retain(is_usable);
    queue.current = before.min(queue.items.len().saturating_sub(1)) as u32;
    queue
}

pub(super) fn queue(view: &View, is_by_index: bool) -> Answer {
    let saved = only_usable(
        view,
        view.state.playlists().play_queue_of(&view.user).cloned().unwrap_or_default(),
    );
    let songs: Vec<_> = saved.items.iter().copied().map(ItemId).collect();
    let queue = match songs.get(saved.current as usize).and_then(|id| view.usable(*id)) {
        None => Element::new(),
        Some(_) if is_by_index => Element::new().number("currentIndex", saved.current),
        Some(item) => Element::new().text("current", item.id.to_string()),
    };
    Ok(queue
        .number("position", saved.position_ms)
        .text("username", view.name())
        .time("changed", Some(saved.changed_unix))
        .text("changedBy", saved.app)
        .list("entry", elements::songs(view, &songs))
        .named(if is_by_index { "playQueueByIndex" } else { "playQueue" }))
}

pub(super) async fn set_bookmark(call: &Call, clear: bool) -> Reply {
    let (item, asked) = (call.item()?.0, &call.parameters);
    let position = asked.decimal("position")?.or(clear.then_some(0.0));
    let set = SetPosition {
        item,
        position_ms: position.ok_or_else(|| Error::missing("position"))? as u32,
        comment: (!clear).then(|| asked.get("comment").unwrap_or_default().to_owned()),
        clear,
        now_unix: call.changes().people.now_unix(),
    };
    let change = operation(Some(call.caller()?), library_change::Kind::SetPosition(set));
    call.changes().commit(change).await?;
    call.done()
}

pub(super) fn bookmarks(view: &View) -> Answer {
    let person = view.author();
    let unfinished = view.state.library().positions().of(&person).filter(|it| !it.finished);
    let all = unfinished.filter_map(|it| {
        let bookmark = Element::new()
            .number("position", it.position_ms)
            .text("username", view.name())
            .text("comment", &it.comment)
            .time("created", Some(it.created_unix))
            .time("changed", Some(it.changed_unix));
        let song = elements::song(view, view.usable(ItemId(it.item))?);
        Some(bookmark.child("entry", song.number("bookmarkPosition", it.position_ms)))
    });
    Ok(Element::new().list("bookmark", all.collect()).named("bookmarks"))
}
