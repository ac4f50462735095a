//! Playlists. The protocol names entries by position, among those that the caller sees; all others
//! stay untouched.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use jam_features::library::rows;
use jam_proto::command::Rejection;
use jam_proto::library::{ItemId, Selection};
use jam_proto::playlists::{BATCH_MAX, Playlist, Visibility};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::playlists_server::Playlists;
use jam_search::fold;
use jam_subsonic::{Code, Element, Error};

use super::call::{Call, Reply, request_id};
use super::failure::{Answer, Failure};
use super::view::View;
use super::{elements, rooms, system};

/// The changes that one request makes to a playlist.
#[derive(Default)]
struct Edit {
    settings: wire::ChangePlaylistRequest,
    add: Vec<String>,
    remove: Vec<u32>,
    /// All entries, if their order changes. `None` stands for the next of the added ones.
    order: Vec<Option<u32>>,
}

pub(super) fn list(view: &View) -> Answer {
    system::expect_own_name(view)?;
    let mut lists = view.state.playlists().playlists_listed_for(view.state.view(), &view.user);
    lists.sort_by_cached_key(|list| fold(&list.name));
    let mut all = rooms::list(view);
    all.extend(lists.into_iter().map(|list| describe(view, &view.listed_playlist(list))));
    Ok(Element::new().list("playlist", all).named("playlists"))
}

pub(super) fn show(view: &View, id: &str) -> Answer {
    if let Some(code) = rooms::code_of(id) {
        return rooms::show(view, &code);
    }
    let list = &view.filled(find(view, id)?);
    let songs: Vec<_> = list.entries.iter().map(|entry| entry.item).collect();
    Ok(describe(view, list).list("entry", elements::songs(view, &songs)).named("playlist"))
}

/// With a `playlistId`, this rewrites that playlist.
pub(super) async fn create(call: &Call) -> Reply {
    let mut id = call.parameters.get("playlistId").unwrap_or_default().to_owned();
    if let Some(code) = rooms::code_of(&id) {
        rooms::add(call, &code, call.ids("songId"), true).await?;
    } else if id.is_empty() {
        let name = call.parameters.required("name")?.to_owned();
        let ids = song_ids(&call.view(), "songId")?;
        let create =
            wire::CreatePlaylistRequest { name, ids, request: request_id(), ..Default::default() };
        let created = call.services().playlists.create(call.request(create)).await?.into_inner();
        id = created.playlist.and_then(|list| list.row).unwrap_or_default().id;
    } else {
        edit(call, &id, plan_rewrite).await?;
    }
    call.show(Box::new(move |view: &View| show(view, &id))).await
}

pub(super) async fn update(call: &Call) -> Reply {
    let id = call.parameters.required("playlistId")?;
    match rooms::code_of(id) {
        Some(code) => rooms::update(call, &code).await?,
        None => edit(call, id, plan_update).await?,
    }
    call.done()
}

pub(super) async fn delete(call: &Call) -> Reply {
    let id = call.parameters.required("id")?;
    if rooms::code_of(id).is_some() {
        return Err(Failure::new(
            Code::Forbidden,
            "this playlist is a room; its owner can close it with `jam close`",
        ));
    }
    let playlist = find(&call.view(), id)?.id.to_string();
    let delete =
        wire::DeletePlaylistRequest { playlist, request: request_id(), ..Default::default() };
    call.services().playlists.delete(call.request(delete)).await?;
    call.done()
}

/// Adds before it removes, so that a failure in between loses no song.
async fn edit(
    call: &Call,
    id: &str,
    plan: fn(&View) -> Result<Edit, Failure>,
) -> Result<(), Failure> {
    let _one_at_a_time = call.shared.remotes.of(&call.who).lock_owned().await;
    let Edit { mut settings, add, remove, order } = call.compute(Box::new(plan)).await?;
    if remove.len() > BATCH_MAX {
        return Err(Rejection::batch_too_large().into());
    }
    let (service, mut first_added) = (&call.services().playlists, 0);
    if settings != wire::ChangePlaylistRequest::default() {
        settings.playlist = id.into();
        service.change(call.request(settings)).await?;
    }
    if !add.is_empty() {
        let add = wire::AddToPlaylistRequest {
            playlist: id.into(),
            ids: add,
            request: request_id(),
            ..Default::default()
        };
        first_added = service.add(call.request(add)).await?.into_inner().first_entry;
    }
    if !remove.is_empty() {
        let remove = wire::RemoveFromPlaylistRequest {
            playlist: id.into(),
            entries: remove,
            ..Default::default()
        };
        service.remove(call.request(remove)).await?;
    }
    if !order.is_empty() {
        let mut added = first_added..;
        let entries =
            order.into_iter().filter_map(|entry| entry.or_else(|| added.next())).collect();
        let order =
            wire::MoveInPlaylistRequest { playlist: id.into(), entries, ..Default::default() };
        service.r#move(call.request(order)).await?;
    }
    Ok(())
}

fn plan_update(view: &View) -> Result<Edit, Failure> {
    let list = &view.filled(find(view, view.parameters.required("playlistId")?)?);
    let (seen, indexes) =
        (seen(view, list), view.parameters.numbers::<usize>("songIndexToRemove")?);
    let remove: Option<Vec<u32>> = indexes.iter().map(|at| Some(seen.get(*at)?.0)).collect();
    Ok(Edit {
        settings: changed_settings(view, list)?,
        add: song_ids(view, "songIdToAdd")?,
        remove: remove.ok_or_else(|| {
            Error::invalid("songIndexToRemove", "a position in the playlist; reload it")
        })?,
        order: Vec::new(),
    })
}

/// Songs that stay keep their entries, and so who added them and when.
fn plan_rewrite(view: &View) -> Result<Edit, Failure> {
    let list = &view.filled(find(view, view.parameters.required("playlistId")?)?);
    let mut edit = Edit { settings: changed_settings(view, list)?, ..Edit::default() };
    let (seen, mut unused) = (seen(view, list), BTreeMap::<ItemId, VecDeque<usize>>::new());
    for (at, (_, item)) in seen.iter().enumerate() {
        unused.entry(*item).or_default().push_back(at);
    }
    let mut positions = Vec::new();
    for id in song_ids(view, "songId")? {
        let kept = view.item(&id).ok().and_then(|item| unused.get_mut(&item.id)?.pop_front());
        positions.push(kept.unwrap_or(usize::MAX));
        edit.add.extend(kept.is_none().then_some(id));
    }
    edit.remove = unused.values().flatten().map(|at| seen[*at].0).collect();
    if !positions.is_sorted() {
        edit.order = positions.iter().map(|at| Some(seen.get(*at)?.0)).collect();
    }
    Ok(edit)
}

/// Apps send the unchanged settings with each edit. Those must not need the owner's rights, nor end
/// sharing by link.
fn changed_settings(view: &View, list: &Playlist) -> Result<wire::ChangePlaylistRequest, Failure> {
    let (asked, is_public) = (&view.parameters, list.visibility == Visibility::Public);
    let other = if is_public { Visibility::Private } else { Visibility::Public };
    Ok(wire::ChangePlaylistRequest {
        name: asked.get("name").filter(|name| *name != list.name).map(str::to_owned),
        description: asked
            .raw("comment")
            .filter(|text| *text != list.description)
            .map(str::to_owned),
        visibility: (asked.flag("public")? == Some(!is_public)).then(|| other.as_str().to_owned()),
        ..Default::default()
    })
}

fn song_ids(view: &View, name: &str) -> Result<Vec<String>, Failure> {
    let ids = view.parameters.all(name);
    if ids.len() > BATCH_MAX {
        return Err(Rejection::batch_too_large().into());
    }
    ids.into_iter().map(|id| view.track_of(id).map(|_| id.to_owned())).collect()
}

fn find<'a>(view: &'a View, id: &str) -> Result<&'a Arc<Playlist>, Failure> {
    match Selection::parse(id) {
        Some(Selection::Playlist(id)) => {
            Ok(view.state.playlists().playlist_for(view.state.view(), &view.user, id)?)
        }
        _ => Err(Failure::not_found("playlist")),
    }
}

/// The entries that the caller sees, with their songs.
fn seen(view: &View, list: &Playlist) -> Vec<(u32, ItemId)> {
    list.entries.iter().filter_map(|entry| Some((entry.id, view.usable(entry.item)?.id))).collect()
}

fn describe(view: &View, list: &Playlist) -> Element {
    let row = rows::playlist(&view.state, &view.viewer, list);
    let is_smart = list.rules.is_some();
    // Apps reload a playlist when this is newer than their copy, and the songs of a smart one may
    // change at any time.
    let changed_unix = if is_smart { view.now_unix } else { list.changed_unix };
    Element::new()
        .text("id", row.id)
        .text("name", row.title)
        .text("comment", &list.description)
        .text("owner", row.artist)
        .flag("public", list.visibility == Visibility::Public)
        .flag("readonly", is_smart || !list.has_member(&view.user))
        .number("songCount", seen(view, list).len())
        .number("duration", elements::seconds(row.length_ms))
        .time("created", Some(list.created_unix))
        .time("changed", Some(changed_unix))
        .text_if_any("coverArt", row.cover)
}
