//! The `Library` service: queueing from the catalog, sharing and removing uploads, and settings.

use std::collections::BTreeSet;
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_features::changes::{Changes, operation, viewer};
use jam_features::library::queueing::{Queueing, parse_id};
use jam_features::library::{details, rows};
use jam_people::{Requester, names};
use jam_proto::answer::Count;
use jam_proto::command::Rejection;
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::level::FeatureLevel;
use jam_proto::library::{Cursor, GroupKind, ItemId, Selection, Viewer};
use jam_proto::order::RowId;
use jam_proto::people::Denial;
use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::v1::library_server::Library;
use jam_proto::wire::v1::{
    ChangeRoomRequest, ConfigureLibraryReply, ConfigureLibraryRequest, KeepRequest, LocateReply,
    LocateRequest, PrepareReply, PrepareRequest, QueueReply, QueueRequest, RemoveItemsReply,
    RemoveItemsRequest, RestrictedSource, RoomCursor, RoomLibrary, Row, ShowRoomRequest,
};
use jam_songs::blobs::Blobs;
use tonic::{Request, Response, Status};

use super::locations;

/// Songs that one request removes. Their ids fit into one operation.
const REMOVED_MAX: usize = 10_000;
/// Each takes a look through all requests of the room.
const ALBUMS_LISTED_MAX: usize = 100;

pub struct LibraryService {
    pub queueing: Queueing,
    pub blobs: Arc<Blobs>,
}

#[tonic::async_trait]
impl Library for LibraryService {
    async fn queue(&self, request: Request<QueueRequest>) -> Result<Response<QueueReply>, Status> {
        let who = Requester::of(request.extensions());
        Ok(Response::new(self.queueing.queue(&who, request.into_inner()).await?))
    }

    async fn prepare(
        &self,
        request: Request<PrepareRequest>,
    ) -> Result<Response<PrepareReply>, Status> {
        let who = Requester::of(request.extensions());
        Ok(Response::new(self.queueing.prepare(&who, request.into_inner()).await?))
    }

    async fn locate(
        &self,
        request: Request<LocateRequest>,
    ) -> Result<Response<LocateReply>, Status> {
        let who = Requester::of(request.extensions());
        let headers = request.metadata().clone().into_headers();
        let ids = request.into_inner().ids;
        Ok(Response::new(locations::locate(self.changes(), &who, &headers, &ids).await?))
    }

    async fn show_room(
        &self,
        request: Request<ShowRoomRequest>,
    ) -> Result<Response<RoomLibrary>, Status> {
        let code = RoomCode::parse(&request.get_ref().room).map_err(ApiError::from)?;
        let who = Requester::of(request.extensions());
        who.expect_enter(&code).await?;
        let state = self.changes().read().await;
        Ok(Response::new(self.room_library(&state, &who, &code)?))
    }

    async fn change_room(
        &self,
        request: Request<ChangeRoomRequest>,
    ) -> Result<Response<RoomLibrary>, Status> {
        let who = Requester::of(request.extensions());
        let ChangeRoomRequest {
            room,
            user,
            guests_search,
            exclude_explicit,
            stop_cursor,
            autoplay,
            open_sources,
        } = request.into_inner();
        let (code, changes) = (RoomCode::parse(&room).map_err(ApiError::from)?, self.changes());
        if let Some(sources) = open_sources {
            let (needed, in_force) = (FeatureLevel::HOUSEHOLD, changes.current().await?.level());
            if in_force < needed {
                return Err(
                    ApiError::LevelNeeded { command: "open-sources", needed, in_force }.into()
                );
            }
            let open =
                Kind::OpenSources(log::OpenSources { room: room.clone(), names: sources.names });
            changes.commit(operation(Some(changes.caller(&who, &user, "")?), open)).await?;
        }
        let change = Kind::ChangeRoom(log::ChangeRoomLibrary {
            room,
            guests_search,
            exclude_explicit,
            stop_cursor,
            autoplay,
        });
        changes.commit(operation(Some(changes.caller(&who, &user, "")?), change)).await?;
        Ok(Response::new(self.room_library(&changes.group.read(Shard::clone), &who, &code)?))
    }

    async fn keep(&self, request: Request<KeepRequest>) -> Result<Response<Row>, Status> {
        let who = Requester::of(request.extensions());
        Ok(Response::new(self.keep_upload(&who, request.into_inner()).await?))
    }

    async fn remove(
        &self,
        request: Request<RemoveItemsRequest>,
    ) -> Result<Response<RemoveItemsReply>, Status> {
        let (who, changes) = (Requester::of(request.extensions()), self.changes());
        let RemoveItemsRequest { ids, user, request } = request.into_inner();
        let (caller, state) = (changes.caller(&who, &user, &request)?, changes.current().await?);
        let answer = match state.answer_to(&caller) {
            Some(first) => first,
            None => {
                let items = items_to_remove(&state, &viewer(&state, &who, "")?.unlimited(), &ids)?;
                changes
                    .commit(operation(Some(caller), Kind::RemoveItems(log::RemoveItems { items })))
                    .await?
            }
        };
        Ok(Response::new(RemoveItemsReply { removed: answer.decode::<Count>().0 }))
    }

    async fn configure(
        &self,
        request: Request<ConfigureLibraryRequest>,
    ) -> Result<Response<ConfigureLibraryReply>, Status> {
        let (who, changes) = (Requester::of(request.extensions()), self.changes());
        let (caller, state) = (changes.caller(&who, "", "")?, changes.current().await?);
        // Before any name is looked up, so that a refusal tells nothing about sources or accounts.
        if !who.operates(&state) {
            return Err(ApiError::from(Denial::NeedsOperator).into());
        }
        let change = Kind::Configure(configuration(&state, request.into_inner())?);
        let record = changes.people.record(who.actor(), "configure library");
        let committed = changes.commit(operation(Some(caller), change)).await;
        let code = committed.as_ref().err().map(ApiError::code);
        changes.people.audit.write(&record, code.as_ref().map_or("ok", |code| code.as_str())).await;
        Ok(committed.map(|_| Response::new(ConfigureLibraryReply {}))?)
    }
}

impl LibraryService {
    fn changes(&self) -> &Changes {
        &self.queueing.changes
    }

    fn room_library(
        &self,
        state: &Shard,
        who: &Requester,
        code: &RoomCode,
    ) -> Result<RoomLibrary, ApiError> {
        let room = state.room(code).ok_or_else(|| ApiError::RoomUnknown(code.clone()))?;
        let library = state.library().room(code).cloned().unwrap_or_default();
        let now = self.changes().clock.now();
        let shown = |cursor: &Cursor| {
            let entries: Vec<_> = cursor.queued(room, now).map(|(entry, _)| entry.0).collect();
            (!cursor.has_ended || !entries.is_empty()).then(|| RoomCursor {
                cursor: cursor.id.0,
                id: rows::shown_id(&cursor.plan.selection),
                title: cursor.plan.title.clone(),
                shuffle: cursor.plan.seed != 0,
                background: cursor.plan.background,
                by: cursor.by.to_string(),
                entries,
            })
        };
        let radio = state.library().radio().room(code).cloned().unwrap_or_default();
        let station = radio.station.as_ref().map(|station| RoomCursor {
            cursor: station.id.0,
            title: format!("{} radio", station.title),
            background: true,
            by: station.by.to_string(),
            entries: radio.queued(room, now).into_iter().map(|(_, entry)| entry.0).collect(),
            ..RoomCursor::default()
        });
        let restricted =
            state.guest_access().restricted_sources(state.view(), who.person(), code).into_iter();
        Ok(RoomLibrary {
            restricted_sources: restricted
                .map(|(_, source, open)| RestrictedSource { name: source.name.clone(), open })
                .collect(),
            autoplay: radio.autoplay,
            guests_search: library.guests_search,
            exclude_explicit: library.excludes_explicit,
            region: library.region.to_string(),
            cursors: library
                .cursors
                .iter()
                .filter_map(shown)
                .chain(cursors_of_order(state, room, now))
                .chain(station)
                .collect(),
        })
    }

    async fn keep_upload(&self, who: &Requester, request: KeepRequest) -> Result<Row, ApiError> {
        let (changes, KeepRequest { track, folder, user, path }) = (self.changes(), request);
        let id = TrackId::from_wire(&hex::decode(track).unwrap_or_default())?;
        let (caller, state) = (changes.caller(who, &user, "")?, changes.current().await?);
        who.expect_hear(id).await?;
        let track = state.track(&id).cloned().ok_or(Denial::TrackGone)?;
        let absent =
            || ApiError::Unavailable("this node does not have the song yet; try again".to_owned());
        let file = self.blobs.file(&id.into()).await.ok_or_else(absent)?;
        let read = move || details::of_upload_at(file, &track, &folder, &path);
        let details = Some(details::albums::for_log(&state, None, changes.compute(read).await?));
        let keep =
            log::KeepUpload { track: id.to_wire(), details, now_unix: changes.people.now_unix() };
        let item: ItemId =
            changes.commit(operation(Some(caller), Kind::KeepUpload(keep))).await?.decode();
        if let Err(error) = details::albums::regroup(changes, state.library().clone()).await {
            tracing::debug!(%error, "leaving an upload's album to the leader");
        }
        changes
            .group
            .read(|state| Some(rows::song(state, state.library().item(item)?)))
            .ok_or(ApiError::Unknown)
    }
}

/// The room's list, and the albums among its requests that are not yet queued in full.
fn cursors_of_order(state: &Shard, room: &Room, now: SharedTime) -> Vec<RoomCursor> {
    let order = state
        .orders()
        .stored_order(room.code())
        .and_then(|_| state.orders().order_at(state.view(), room.code(), now));
    let Some(order) = order else { return Vec::new() };
    let queue = room.queue_at(now.max(room.last_effective()));
    let entries_of = |is_own: &dyn Fn(RowId) -> bool| -> Vec<u64> {
        queue
            .iter()
            .filter(|it| order.row_of(it.id).is_some_and(is_own))
            .map(|it| it.id.0)
            .collect()
    };
    let list = order.list().map(|list| RoomCursor {
        cursor: list.id,
        id: rows::shown_id(&list.plan.selection),
        title: list.plan.title.clone(),
        shuffle: list.seed != 0,
        background: true,
        by: list.by.to_string(),
        entries: entries_of(&|row| row.key().is_some()),
    });
    let albums = order.groups.iter().take(ALBUMS_LISTED_MAX).filter_map(|group| {
        let own = || order.current.iter().chain(&order.requests).filter(|it| it.group == group.id);
        let (ids, by) = (BTreeSet::from_iter(own().map(|row| row.id)), &own().next()?.by);
        let entries = entries_of(&|row| ids.contains(&row));
        (entries.len() < ids.len()).then(|| RoomCursor {
            cursor: group.id,
            id: rows::shown_id(&group.selection),
            title: group.title.clone(),
            shuffle: group.shuffle,
            background: false,
            by: by.to_string(),
            entries,
        })
    });
    let mut cursors: Vec<_> = list.into_iter().chain(albums).collect();
    cursors.sort_by_key(|cursor| cursor.cursor);
    cursors
}

fn items_to_remove(state: &Shard, viewer: &Viewer, ids: &[String]) -> Result<Vec<u32>, ApiError> {
    let mut items = BTreeSet::new();
    for id in ids.iter().collect::<BTreeSet<_>>() {
        let named: Vec<_> = match parse_id(id)? {
            Selection::Song(song) => state.library().item(song).into_iter().collect(),
            Selection::Group(album) if album.kind == GroupKind::Album => {
                state.library().items_in(album).collect()
            }
            _ => {
                return Err(ApiError::Invalid(
                    "only songs and albums of the library can be removed".to_owned(),
                ));
            }
        };
        let mut seen = named.into_iter().filter(|item| viewer.sees(item)).peekable();
        seen.peek().ok_or_else(|| Rejection::item_unknown(id))?;
        items.extend(seen.map(|item| item.id.0));
        if items.len() > REMOVED_MAX {
            return Err(ApiError::Limit(format!(
                "one request removes {REMOVED_MAX} songs at most; name fewer"
            )));
        }
    }
    Ok(items.into_iter().collect())
}

fn configuration(
    state: &Shard,
    request: ConfigureLibraryRequest,
) -> Result<log::ConfigureLibrary, ApiError> {
    let ConfigureLibraryRequest {
        copy_budget_bytes,
        source,
        copy_all,
        restricted,
        accounts,
        restore,
        forget,
    } = request;
    let source = match state.library().source_named(&source) {
        Some((id, _)) => id.0,
        None if source.is_empty() && copy_all.or(restricted).is_none() && !restore && !forget => 0,
        None => {
            return Err(ApiError::Invalid(
                "there is no such source; `jam library status` lists them".to_owned(),
            ));
        }
    };
    let account = |name: &String| Some(state.people().named(&names::fold(name))?.id.to_wire());
    let accounts =
        accounts.iter().map(account).collect::<Option<_>>().ok_or(Denial::PersonUnknown)?;
    Ok(log::ConfigureLibrary {
        copy_budget_bytes,
        source,
        copy_all,
        restricted,
        accounts,
        restore,
        forget,
    })
}
