//! How several songs begin from feature level 12 on: as the room's list, or as requests.

mod filtered;

use jam_engine::error::api_error::ApiError;
use jam_proto::author::Author;
use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{RoomCode, check_text};
use jam_proto::library::{Item, ItemId, Selection, Viewer};
use jam_proto::limits::{QUEUE_ENTRIES_MAX, TAG_BYTES_MAX};
use jam_proto::order::{List, Order, RowId, Slot};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::{
    ChangeOrder, ListPlan, QueueItem, RequestGroup, RequestSongs, StartList, change_order,
};
use jam_proto::wire::v1::{QueueReply, QueueRequest};

use super::{ATTEMPTS_MAX, Start, expect_first_playable, no_songs, not_in, parse_id, seed, title};
use crate::library::catalog::Query;
use crate::library::members::Members;

/// `queue` has the room, and when the songs are to play.
pub(super) fn start(
    state: &Shard,
    members: &Members,
    viewer: &Viewer,
    request: &QueueRequest,
    queue: &QueueItem,
    now_unix: i64,
) -> Result<Start, ApiError> {
    let (code, by) = (RoomCode::parse(&request.room)?, Author::new(viewer.person(), &request.user));
    state.may_enter(by.id(), &code)?;
    let seed = if request.shuffle { seed(&request.request) } else { 0 };
    let mut list = List::new(plan(request)?, by, seed, 0);
    let selection = Selection::parse(&list.plan.selection);
    if let Some(Selection::Playlist(id)) = selection
        && state
            .playlists()
            .playlist_seen_by(state.view(), viewer, id)
            .is_some_and(|it| it.rules.is_some())
    {
        // Only nodes know the songs of a smart playlist, as of any list with an arrangement.
        list.plan.arrangement.get_or_insert_default();
        list.plan.started_unix = u32::try_from(now_unix).unwrap_or(u32::MAX);
    }
    let all = members.of(state, &code, &list, seed == 0);
    expect_offered(
        state,
        viewer,
        &state.orders().list_viewer(state.view(), &code, &list),
        request,
        &all,
    )?;
    let first = first_key(state, viewer, request, &all)?;
    let item = |slot: &Slot| state.library().item(slot.item);
    let some = all.first().and_then(item).ok_or_else(|| no_songs(state, viewer, selection))?;
    if let Some(selection) = selection {
        list.plan.title = title(state, viewer, selection, some);
        if let Some(how) = request.arrangement.as_deref() {
            let genre = Selection::parse(&how.genre).map(|it| title(state, viewer, it, some));
            let is_library = selection == Selection::Library;
            list.plan.title = filtered::title(&list.plan.title, is_library, genre.as_deref(), how);
        }
    }
    let list = List::new(list.plan, list.by, seed, first);
    let songs = list.play_order(all.to_vec());
    let songs = &songs[songs.iter().position(|slot| slot.key == first).unwrap_or(0)..];
    let whole = state.orders().whole_list(state.view(), &list, &all, false);
    let is_list = super::starts_list(request, selection);
    let attempt = |slot: &Slot| {
        let change = match is_list {
            true => as_list(&whole, *slot, queue),
            false => as_requests(&list, songs, *slot, queue),
        };
        (slot.item, Kind::ChangeOrder(change))
    };
    let is_playable = |slot: &&Slot| item(slot).is_some_and(|it| state.state_of(it).is_playable());
    let playable: Vec<&Slot> = songs.iter().filter(is_playable).collect();
    if playable.is_empty() {
        expect_first_playable(state, songs.first().and_then(item).unwrap_or(some), songs.len())?;
    }
    // An unshuffled list does not return to the offline songs before its first one.
    let passed = songs.iter().take_while(|it| is_list && seed == 0 && !is_playable(it)).count();
    let songs = &songs[passed..];
    let is_copied = |slot: &&Slot| item(slot).is_some_and(|it| state.copy_of(it).is_some());
    Ok(Start {
        attempts: playable.iter().copied().take(ATTEMPTS_MAX).map(attempt).collect(),
        copied: songs.iter().take_while(|_| request.shuffle).find(is_copied).map(attempt),
        is_list,
        reply: QueueReply {
            following: songs.len().saturating_sub(1) as u32,
            unavailable: (songs.len() - playable.len()) as u32,
            title: list.plan.title.clone(),
            ..QueueReply::default()
        },
    })
}

/// Explains why a list lacks the chosen song, or all songs, if the room's guests are the reason.
fn expect_offered(
    state: &Shard,
    own: &Viewer,
    of_list: &Viewer,
    request: &QueueRequest,
    all: &[Slot],
) -> Result<(), ApiError> {
    let is_withheld = |item: &Item| own.sees(item) && !of_list.sees(item);
    let first = ItemId::parse(&request.first).and_then(|id| state.library().item(id));
    if own.person().is_some()
        && (first.is_some_and(|it| is_withheld(it))
            || all.is_empty() && state.library().items().any(|it| is_withheld(it)))
    {
        let why = "this room has guests, so this list leaves out restricted and dropped sources; add the song or its album, or have the owner run `jam room open-sources NAME`";
        return Err(Rejection::other(ErrorCode::Restricted, why).into());
    }
    Ok(())
}

fn plan(request: &QueueRequest) -> Result<ListPlan, ApiError> {
    if request.ids.is_empty() {
        let (selection, sort) = (parse_id(&request.id)?.to_string(), request.order.clone());
        let arrangement = request.arrangement.clone();
        let plan = ListPlan {
            selection,
            sort,
            sort_seed: request.order_seed,
            arrangement,
            ..ListPlan::default()
        };
        return Query::of_plan(&plan).map(|_| plan);
    }
    if request.arrangement.is_some() {
        return Err(ApiError::Invalid("`arrangement` can't be used with `ids`".to_owned()));
    }
    if request.ids.len() > List::CHOSEN_MAX {
        let limit = List::CHOSEN_MAX;
        return Err(ApiError::Limit(format!(
            "name {limit} songs at most, or put them into a playlist"
        )));
    }
    let items = request.ids.iter().map(|id| ItemId::parse(id).map(|item| item.0));
    let items =
        items.collect::<Option<_>>().filter(|_| request.id.is_empty()).ok_or_else(|| {
            ApiError::Invalid(
                "`ids` takes songs of the library, and can't be used with `id`".to_owned(),
            )
        })?;
    let title = if request.title.is_empty() { "Chosen songs" } else { &request.title };
    check_text("the title of a list", TAG_BYTES_MAX, title)?;
    Ok(ListPlan { items, title: title.to_owned(), ..ListPlan::default() })
}

/// 0: the caller has chosen none.
fn first_key(
    state: &Shard,
    viewer: &Viewer,
    request: &QueueRequest,
    all: &[Slot],
) -> Result<u32, Rejection> {
    let wanted =
        ItemId::parse(&request.first).and_then(|id| state.library().item(id)).map(|it| it.id);
    let song = |id| state.library().song_key(id);
    let other_encoding = || all.iter().find(|slot| Some(song(slot.item)) == wanted.map(song));
    let found = match request.first_entry {
        0 if request.first.is_empty() => return Ok(0),
        0 => all.iter().find(|slot| Some(slot.item) == wanted).or_else(other_encoding),
        key => all.iter().find(|slot| slot.key == key),
    };
    found
        .map(|slot| slot.key)
        .ok_or_else(|| not_in(state, viewer, wanted, Selection::parse(&request.id)))
}

fn as_list(whole: &List, first: Slot, queue: &QueueItem) -> ChangeOrder {
    let excerpt = Some(Order::default().excerpt(whole, &[RowId::List(first.key)]));
    let plan = Some(whole.plan.clone());
    let start = StartList { plan, seed: whole.seed, first: first.key, now: queue.now };
    ChangeOrder {
        room: queue.room.clone(),
        excerpt,
        undoes: 0,
        kind: Some(change_order::Kind::StartList(start)),
    }
}

/// Songs ahead of `first` can't be copied now, and follow it.
fn as_requests(list: &List, songs: &[Slot], first: Slot, queue: &QueueItem) -> ChangeOrder {
    let songs = [first].into_iter().chain(songs.iter().copied().filter(|slot| *slot != first));
    let items = songs.take(QUEUE_ENTRIES_MAX).map(|slot| slot.item.0).collect();
    let ListPlan { selection, title, .. } = list.plan.clone();
    let group = Some(RequestGroup { id: 0, selection, title, shuffle: list.seed != 0 });
    let kind = change_order::Kind::RequestSongs(RequestSongs { group, items, next: queue.next });
    ChangeOrder { room: queue.room.clone(), excerpt: None, undoes: 0, kind: Some(kind) }
}
