//! The `Browse` service: sorted and filtered lists, top songs, the files of a song, and duplicates
//! in a playlist.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::command::Rejection;
use jam_proto::library::{Group, Item, ItemId, Selection, Viewer};
use jam_proto::playlists::{BATCH_MAX, LIKES, User};
use jam_proto::shard::Shard;
use jam_proto::wire::v1::browse_server::Browse;
use jam_proto::wire::v1::{
    BrowseItemRequest, BrowsePage, BrowseRequest, DuplicatesReply, DuplicatesRequest, Listing, Row,
    SongFile, SongFiles,
};
use jam_search::fold;
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use super::lists::{Query, SmartLists};
use super::search::Asker;
use super::{CatalogService, invalid, page};
use crate::changes::{browsing_viewer, viewer};
use crate::library::{encodings, rows};

const TOP_SONGS_MAX: usize = 10;

type Reply<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl Browse for CatalogService {
    async fn page(&self, request: Request<BrowseRequest>) -> Reply<BrowsePage> {
        let (who, asked) = (Requester::of(request.extensions()), request.into_inner());
        let state = self.changes.read().await;
        let viewer = browsing_viewer(&state, &who, &asked.room)?;
        let user = User::new(who.person(), &asked.user);
        let Some(within) = readable_id(&state, &user, &asked.within)? else {
            return Ok(Response::new(BrowsePage::default()));
        };
        let how = asked.arrangement.clone().unwrap_or_default();
        let query = Query::parse(&asked.r#type, &within, &asked.role, &how)?;
        let query = query.at(self.changes.people.now_unix());
        let found = self.with_lists(move |lists, state| {
            lists.page(state, &viewer, &asked.user, &query, page(asked.offset, asked.limit))
        });
        Ok(Response::new(found.await?))
    }

    async fn top_songs(&self, request: Request<BrowseItemRequest>) -> Reply<Listing> {
        let (who, asked) = (Requester::of(request.extensions()), request.into_inner());
        let Some(group) = Group::parse(&asked.id) else {
            return Err(invalid("`id` must be that of an artist, an album or a genre".to_owned()));
        };
        let viewer = browsing_viewer(&self.changes.read().await, &who, &asked.room)?;
        let now = Instant::now();
        let found = self.with(&self.searcher, move |searcher, state| {
            let asker = Asker { state, viewer: &viewer, name: &asked.user, now };
            let mut songs = searcher.popular_songs(asker, group);
            songs.sort_by_key(|(plays, _)| Reverse(*plays));
            let mut titles = BTreeSet::new();
            let songs = songs.into_iter().map(|(_, item)| rows::song(state, item));
            songs
                .filter(|row| titles.insert(fold(&row.title)))
                .take(TOP_SONGS_MAX)
                .collect::<Vec<Row>>()
        });
        let rows = found.await?;
        Ok(Response::new(Listing { total: rows.len() as u32, rows }))
    }

    async fn files(&self, request: Request<BrowseItemRequest>) -> Reply<SongFiles> {
        let (who, asked) = (Requester::of(request.extensions()), request.into_inner());
        let Some(id) = ItemId::parse(&asked.id) else {
            return Err(invalid("`id` must be that of a song of the library".to_owned()));
        };
        let state = self.changes.read().await;
        let viewer = browsing_viewer(&state, &who, &asked.room)?;
        let id = state.item_for(&viewer, id).map_err(ApiError::from)?.id;
        let items = encodings::all(&state, id).filter_map(|id| state.item_for(&viewer, id).ok());
        let files = items.map(|item| song_file(&state, &viewer, item)).collect();
        Ok(Response::new(SongFiles { files }))
    }

    async fn duplicates(&self, request: Request<DuplicatesRequest>) -> Reply<DuplicatesReply> {
        let (who, asked) = (Requester::of(request.extensions()), request.into_inner());
        let viewer = viewer(&self.changes.read().await, &who, "")?;
        let smart = self.smart.clone();
        let found = self.with_lists(move |_, state| duplicates(&smart, state, &viewer, &asked));
        Ok(Response::new(found.await??))
    }
}

/// Resolves `likes`, and refuses a playlist that the user may not read. `None`: they have never
/// liked a song.
fn readable_id(state: &Shard, user: &User, id: &str) -> Result<Option<String>, ApiError> {
    if id == LIKES {
        return Ok(state.playlists().likes_of(user).map(|likes| likes.id.to_string()));
    }
    if let Some(Selection::Playlist(id)) = Selection::parse(id) {
        state.playlists().playlist_for(state.view(), user, id)?;
    }
    Ok(Some(id.to_owned()))
}

fn song_file(state: &Shard, viewer: &Viewer, item: &Item) -> SongFile {
    let details = item.details();
    let (file, track) = (details.file, state.copy_of(item).and_then(|id| state.track(&id)));
    SongFile {
        song: Some(rows::song(state, item)),
        path: rows::path(state, viewer, item),
        codec: match track {
            Some(track) if details.codec.is_empty() => track.codec.clone(),
            _ => details.codec,
        },
        bytes: file.as_ref().map(|it| it.bytes).or(track.map(|it| it.bytes)).unwrap_or(0),
        cue: file.is_some_and(|it| it.cue_start != 0 || it.cue_end != 0),
        sample_rate: track.map_or(0, |it| it.sample_rate),
        channels: track.map_or(0, |it| it.channels),
        loudness: track.and_then(|it| it.loudness.as_ref()).map(|it| it.integrated),
    }
}

fn duplicates(
    smart: &SmartLists,
    state: &Shard,
    viewer: &Viewer,
    asked: &DuplicatesRequest,
) -> Result<DuplicatesReply, ApiError> {
    let (library, user) = (state.library(), User::new(viewer.person(), &asked.user));
    let Some(Selection::Playlist(playlist)) = Selection::parse(&asked.playlist) else {
        return Err(ApiError::Invalid("`playlist` must be the id of a playlist".to_owned()));
    };
    let entries = state.playlists().playlist_for(state.view(), &user, playlist)?.entries.iter();
    let items = entries.filter_map(|entry| state.item_for(viewer, entry.item).ok());
    let present: BTreeSet<u32> = items.map(|item| library.song_key(item.id)).collect();
    let is_present = |id: ItemId| present.contains(&library.song_key(id));
    let mut songs: Vec<(String, bool)> = Vec::new();
    for id in &asked.ids {
        let Some(id) = readable_id(state, &user, id)? else { continue };
        match Selection::parse(&id).ok_or_else(|| Rejection::item_unknown(&"such id"))? {
            Selection::Track(track) => {
                songs.push((id, library.items_of(track).any(|it| is_present(it.id))))
            }
            Selection::Song(song) => songs.push((id, is_present(state.item_for(viewer, song)?.id))),
            many => {
                let members = smart.members(state, viewer, many, true);
                if members.is_empty() {
                    return Err(Rejection::item_unknown(&format!("songs in `{many}`")).into());
                }
                songs.extend(
                    members.iter().map(|it| (it.item.id.to_string(), is_present(it.item.id))),
                );
            }
        }
        if songs.len() > BATCH_MAX {
            return Err(Rejection::batch_too_large().into());
        }
    }
    let duplicates = songs.iter().filter(|it| it.1).count() as u32;
    let new_ids = songs.into_iter().filter(|it| !it.1).map(|it| it.0).collect();
    Ok(DuplicatesReply { duplicates, new_ids })
}
