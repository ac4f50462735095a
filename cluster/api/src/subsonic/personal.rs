//! A person's own data that apps store: stars, ratings, plays, the saved queue and bookmarks.

use std::collections::BTreeSet;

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
/// A time up to this value is taken as seconds. As seconds it is in the year 2286, and as
/// milliseconds in 1970.
const TIME_IN_SECS_MAX: u64 = 10_000_000_000;
/// The time of a play that stands for "now".
const PLAYED_NOW: i64 = 0;
/// Holds the position of an unknown song in a queue, until [`resolve_songs`] removes it.
const NO_ITEM: u32 = 0;
/// An app's last bookmark in an episode is at most this far from its end, since apps save about
/// every 30 s. A short episode's length divided by [`ENDING_DIVISOR`] is the limit instead.
const ENDING_MS: u32 = 60_000;
const ENDING_DIVISOR: u32 = 10;

/// Stars songs, albums and artists, or removes their stars.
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

/// Resolves an id to the library's id of something that can be starred or rated.
fn subject_id(view: &View, id: &str) -> Result<String, Failure> {
    let id = view.library_id(id);
    match Selection::parse(&id) {
        Some(Selection::Song(_) | Selection::Track(_) | Selection::Group(_)) => Ok(id),
        _ => Err(Failure::not_found("song, album or artist")),
    }
}

pub(super) async fn rate(call: &Call) -> Reply {
    let rating = call.parameters.number("rating")?.ok_or_else(|| Error::missing("rating"))?;
    let resolve_id = |view: &View| subject_id(view, view.parameters.required("id")?);
    let id = call.compute(Box::new(resolve_id)).await?;

    let rate = RateRequest { id, rating, ..RateRequest::default() };
    call.services().playlists.rate(call.request(rate)).await?;
    call.done()
}

/// Records plays. With `submission=false` the song has only begun, so it is announced as now
/// playing instead.
pub(super) async fn scrobble(call: &Call) -> Reply {
    let view = call.view();
    let plays = reported_plays(&view)?;
    let person = view.author();

    let is_submission = call.parameters.flag("submission")?.unwrap_or(true);
    if is_submission {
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

/// Reads the plays of a request. Unknown songs are skipped, so that one deleted song does not hold
/// back the other plays that an app collected offline.
fn reported_plays(view: &View) -> Result<Vec<ReportedPlay>, Failure> {
    let first_id = view.parameters.required("id")?;
    // Amperfy 1.2 calls the parameter `date`.
    let time_name = if view.parameters.get("time").is_some() { "time" } else { "date" };
    let times = view.parameters.numbers::<u64>(time_name)?;

    let mut plays = Vec::new();
    for (index, id) in view.parameters.all("id").into_iter().enumerate() {
        let Ok(item) = view.item(id) else { continue };
        let at_unix = times.get(index).copied().map_or(PLAYED_NOW, played_unix);
        plays.push(ReportedPlay { id: item.id.to_string(), at_unix, ..ReportedPlay::default() });
    }

    if plays.is_empty() {
        // No song is known, so this fails with the first one's error.
        view.item(first_id)?;
    }
    Ok(plays)
}

/// Converts the time of a play to seconds. Some apps send seconds instead of milliseconds. An
/// impossible time counts as now.
fn played_unix(time: u64) -> i64 {
    let secs = if time <= TIME_IN_SECS_MAX { time } else { time / 1000 };
    if secs < EARLIEST_PLAY_UNIX { PLAYED_NOW } else { secs as i64 }
}

/// Saves an app's play queue. With `is_by_index`, the request names the current song by its index,
/// and otherwise by its id.
pub(super) async fn save_queue(call: &Call, is_by_index: bool) -> Reply {
    let queue = queue_to_save(&call.view(), is_by_index)?;
    let change = PlaylistChange {
        caller: Some(call.caller()?),
        kind: Some(playlist_change::Kind::SavePlayQueue(queue)),
        ..PlaylistChange::default()
    };

    call.changes().commit(Op::Playlists(Box::new(change))).await?;
    call.done()
}

/// Reads the play queue that an app wants to save, without the songs that the caller can't use. The
/// current song is given by its index if `is_by_index`, and by its id otherwise.
fn queue_to_save(view: &View, is_by_index: bool) -> Result<SavedPlayQueue, Failure> {
    let parameters = &view.parameters;
    let ids = parameters.all("id");
    if ids.len() > BATCH_MAX {
        return Err(Rejection::batch_too_large().into());
    }

    let current = if is_by_index {
        parameters.number::<usize>("currentIndex")?
    } else {
        parameters.get("current").and_then(|current| ids.iter().position(|id| *id == current))
    };
    if current.is_some_and(|current| current >= ids.len().max(1)) {
        return Err(Failure::new(
            Code::MissingParameter,
            "`currentIndex` must be the index of one of the songs",
        ));
    }

    let queue = SavedPlayQueue {
        items: ids.iter().map(|id| view.item(id).map_or(NO_ITEM, |item| item.id.0)).collect(),
        current: current.unwrap_or(0) as u32,
        position_ms: parameters.decimal("position")?.unwrap_or(0.0) as u32,
        app: device_label(parameters.get("c").unwrap_or("app")),
        changed_unix: view.now_unix,
    };
    let queue = resolve_songs(queue, &|id| Some(view.usable(id)?.id));
    if queue.items.is_empty() && !ids.is_empty() {
        return Err(Failure::not_found("song"));
    }
    Ok(queue)
}

/// Replaces each song by what `resolve` returns, or removes it. If the current song is removed, the
/// next one becomes current, from its start.
fn resolve_songs(
    mut queue: SavedPlayQueue,
    resolve: &dyn Fn(ItemId) -> Option<ItemId>,
) -> SavedPlayQueue {
    let resolved: Vec<_> = queue.items.iter().map(|id| resolve(ItemId(*id))).collect();
    if resolved.get(queue.current as usize).is_none_or(Option::is_none) {
        queue.position_ms = 0;
    }

    let kept_before = resolved.iter().take(queue.current as usize).flatten().count();
    queue.items = resolved.iter().flatten().map(|id| id.0).collect();
    queue.current = kept_before.min(queue.items.len().saturating_sub(1)) as u32;
    queue
}

/// Describes the saved play queue. `is_by_index` is as for [`save_queue`].
pub(super) fn queue(view: &View, is_by_index: bool) -> Answer {
    let saved = view.state.playlists().play_queue_of(&view.user).cloned().unwrap_or_default();
    let saved = resolve_songs(saved, &|id| Some(view.present(id)?.id));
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

/// Saves the caller's position in a song.
pub(super) async fn create_bookmark(call: &Call) -> Reply {
    let ItemId(item) = call.item()?;
    let position =
        call.parameters.decimal("position")?.ok_or_else(|| Error::missing("position"))?;
    let comment = Some(call.parameters.get("comment").unwrap_or_default().to_owned());

    let set = SetPosition { item, position_ms: position as u32, comment, ..SetPosition::default() };
    commit_position(call, set).await?;
    call.done()
}

/// Deletes the caller's position in a song, and in the files that it stands in for. Apps also
/// do that when an episode has ended, which must not make it unplayed.
pub(super) async fn delete_bookmark(call: &Call) -> Reply {
    if let Some(ItemId(item)) = call.compute(Box::new(ended_episode)).await? {
        let end = SetPosition { item, position_ms: u32::MAX, ..SetPosition::default() };
        commit_position(call, end).await?;
        return call.done();
    }

    for ItemId(item) in call.compute(Box::new(bookmarked_files)).await? {
        commit_position(call, SetPosition { item, clear: true, ..SetPosition::default() }).await?;
    }
    call.done()
}

/// The episode that the parameter `id` names, if the caller's position is at its end.
fn ended_episode(view: &View) -> Result<Option<ItemId>, Failure> {
    let item = view.item(view.parameters.required("id")?)?;
    let library = view.state.library();
    let saved = library.positions().position_in(view.state.core(), &view.author(), item);

    let length_ms = item.details().length_ms;
    let ending_ms = length_ms - ENDING_MS.min(length_ms / ENDING_DIVISOR);
    let has_ended = length_ms > 0 && saved.is_some_and(|saved| saved.position_ms >= ending_ms);
    Ok((has_ended && library.is_spoken(item.id)).then_some(item.id))
}

/// The song that the parameter `id` names, and the items whose positions count for it.
fn bookmarked_files(view: &View) -> Result<BTreeSet<ItemId>, Failure> {
    let song = view.item(view.parameters.required("id")?)?.id;
    let saved = view.state.library().positions().of(&view.author());
    let files = saved.map(|position| ItemId(position.item));
    let of_song = files.filter(|file| view.marked(*file).is_some_and(|item| item.id == song));
    Ok(of_song.chain([song]).collect())
}

async fn commit_position(call: &Call, mut set: SetPosition) -> Result<(), Failure> {
    set.now_unix = call.changes().people.now_unix();
    let change = operation(Some(call.caller()?), library_change::Kind::SetPosition(set));
    call.changes().commit(change).await?;
    Ok(())
}

pub(super) fn bookmarks(view: &View) -> Answer {
    let bookmarks = view.bookmarks().iter().filter_map(|(id, position)| {
        let song = elements::song(view, view.usable(*id)?);
        let bookmark = Element::new()
            .number("position", position.position_ms)
            .text("username", view.name())
            .text("comment", &position.comment)
            .time("created", Some(position.created_unix))
            .time("changed", Some(position.changed_unix));
        Some(bookmark.child("entry", song))
    });
    Ok(Element::new().list("bookmark", bookmarks.collect()).named("bookmarks"))
}
