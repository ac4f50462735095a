//! Playlists. The protocol names entries by their position among those that the caller sees.
//! Entries that the caller can't see stay untouched.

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
    /// The ids of the songs to append.
    add: Vec<String>,
    /// The ids of the entries to remove.
    remove: Vec<u32>,
    /// All entries, if their order changes. `None` stands for the next of the added ones.
    order: Vec<Option<u32>>,
}

/// An entry of a playlist that the caller sees.
struct VisibleEntry {
    id: u32,
    song: ItemId,
}

/// Lists the caller's rooms, and then their playlists by name.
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
    let songs: Vec<_> = visible_entries(view, list).iter().map(|entry| entry.song).collect();
    Ok(describe(view, list).list("entry", elements::songs(view, &songs)).named("playlist"))
}

/// Creates a playlist. With a `playlistId`, it replaces the songs of that playlist instead.
pub(super) async fn create(call: &Call) -> Reply {
    let mut id = call.parameters.get("playlistId").unwrap_or_default().to_owned();
    if let Some(code) = rooms::code_of(&id) {
        rooms::add(call, &code, call.ids("songId"), rooms::Meant::AsWholeList).await?;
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

/// Applies the edit that `plan` computes. It adds before it removes, so that a failure in between
/// loses no song.
async fn edit(
    call: &Call,
    id: &str,
    plan: fn(&View) -> Result<Edit, Failure>,
) -> Result<(), Failure> {
    let _one_at_a_time = call.shared.remotes.of(&call.requester).lock_owned().await;
    let Edit { mut settings, add, remove, order } = call.compute(Box::new(plan)).await?;
    if remove.len() > BATCH_MAX {
        return Err(Rejection::batch_too_large().into());
    }

    let service = &call.services().playlists;
    if settings != wire::ChangePlaylistRequest::default() {
        settings.playlist = id.into();
        service.change(call.request(settings)).await?;
    }

    let mut first_added = 0;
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
        // The added entries have consecutive ids.
        let mut added = first_added..;
        let entries =
            order.into_iter().filter_map(|entry| entry.or_else(|| added.next())).collect();
        let order =
            wire::MoveInPlaylistRequest { playlist: id.into(), entries, ..Default::default() };
        service.r#move(call.request(order)).await?;
    }
    Ok(())
}

/// Plans `updatePlaylist`, which appends songs and removes entries by position.
fn plan_update(view: &View) -> Result<Edit, Failure> {
    let list = requested_playlist(view)?;
    let visible = visible_entries(view, &list);
    let indexes = view.parameters.numbers::<usize>("songIndexToRemove")?;
    let remove: Option<Vec<u32>> = indexes.iter().map(|at| Some(visible.get(*at)?.id)).collect();

    Ok(Edit {
        settings: changed_settings(view, &list)?,
        add: song_ids(view, "songIdToAdd")?,
        remove: remove.ok_or_else(|| {
            Error::invalid("songIndexToRemove", "a position in the playlist; reload it")
        })?,
        order: Vec::new(),
    })
}

/// Plans the replacement of all songs. Songs that stay keep their entries, which record who added
/// them and when.
fn plan_rewrite(view: &View) -> Result<Edit, Failure> {
    /// The old position of a song that is added. It is past all others, because songs are appended.
    const APPENDED: usize = usize::MAX;

    let list = requested_playlist(view)?;
    let mut edit = Edit { settings: changed_settings(view, &list)?, ..Edit::default() };

    let visible = visible_entries(view, &list);
    let mut unused = BTreeMap::<ItemId, VecDeque<usize>>::new();
    for (position, entry) in visible.iter().enumerate() {
        unused.entry(entry.song).or_default().push_back(position);
    }

    let mut old_positions = Vec::new();
    for id in song_ids(view, "songId")? {
        // A track without a usable item matches no entry, so it is added.
        let kept = view.item(&id).ok().and_then(|item| unused.get_mut(&item.id)?.pop_front());
        match kept {
            Some(position) => old_positions.push(position),
            None => {
                old_positions.push(APPENDED);
                edit.add.push(id);
            }
        }
    }

    edit.remove = unused.values().flatten().map(|at| visible[*at].id).collect();
    if !old_positions.is_sorted() {
        edit.order = old_positions.iter().map(|at| Some(visible.get(*at)?.id)).collect();
    }
    Ok(edit)
}

/// The playlist that the parameter `playlistId` names, with its songs.
fn requested_playlist(view: &View) -> Result<Arc<Playlist>, Failure> {
    let id = view.parameters.required("playlistId")?;
    Ok(view.filled(find(view, id)?))
}

/// Returns the settings that the request changes. Apps send the unchanged settings with each edit,
/// and that must neither need the owner's rights nor end sharing by link.
fn changed_settings(view: &View, list: &Playlist) -> Result<wire::ChangePlaylistRequest, Failure> {
    let parameters = &view.parameters;
    let name = parameters.get("name").filter(|name| *name != list.name);
    let description = parameters.raw("comment").filter(|text| *text != list.description);

    let is_public = list.visibility == Visibility::Public;
    let visibility = match parameters.flag("public")? {
        Some(true) if !is_public => Some(Visibility::Public),
        Some(false) if is_public => Some(Visibility::Private),
        _ => None,
    };

    Ok(wire::ChangePlaylistRequest {
        name: name.map(str::to_owned),
        description: description.map(str::to_owned),
        visibility: visibility.map(|visibility| visibility.as_str().to_owned()),
        ..Default::default()
    })
}

/// The values of the parameter `name`, each of which must be the id of a song.
fn song_ids(view: &View, name: &str) -> Result<Vec<String>, Failure> {
    let ids = view.parameters.all(name);
    if ids.len() > BATCH_MAX {
        return Err(Rejection::batch_too_large().into());
    }

    for id in &ids {
        view.track_of(id)?;
    }
    Ok(ids.into_iter().map(str::to_owned).collect())
}

fn find<'a>(view: &'a View, id: &str) -> Result<&'a Arc<Playlist>, Failure> {
    match Selection::parse(id) {
        Some(Selection::Playlist(id)) => {
            Ok(view.state.playlists().playlist_for(view.state.view(), &view.user, id)?)
        }
        _ => Err(Failure::not_found("playlist")),
    }
}

fn visible_entries(view: &View, list: &Playlist) -> Vec<VisibleEntry> {
    list.entries
        .iter()
        .filter_map(|entry| Some(VisibleEntry { id: entry.id, song: view.marked(entry.item)?.id }))
        .collect()
}

/// Describes a playlist, without its songs.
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
        .number("songCount", visible_entries(view, list).len())
        .number("duration", elements::seconds(row.length_ms))
        .time("created", Some(list.created_unix))
        .time("changed", Some(changed_unix))
        .text_if_any("coverArt", row.cover)
}
