//! Queues a song, or the first of many. The song is on a majority of the nodes before its entry is proposed.

use std::sync::Arc;

use jam_proto::command::Rejection;
use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::library::{GroupKind, Item, ItemId, ItemState, Selection, Viewer, in_play_order};
use jam_proto::playlists::{LIKES, User};
use jam_proto::shard::{Answer, Shard};
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::{Caller, CursorPlan, QueueItem};
use jam_proto::wire::v1::{QueueReply, QueueRequest};

use super::changes::{Changes, operation, viewer};
use super::rows;
use super::sources::Sources;
use crate::error::api_error::ApiError;
use crate::people::Requester;

/// So many damaged files at the start of a selection are passed over before the request is refused.
const ATTEMPTS_MAX: usize = 8;

/// Puts songs of the library into queues. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Queueing {
    pub changes: Changes,
    pub sources: Arc<Sources>,
}

/// How a selection can begin.
struct Start {
    /// The first that works is taken.
    attempts: Vec<QueueItem>,
    /// For a shuffle whose source does not answer.
    copied: Option<QueueItem>,
    following: u32,
    unavailable: u32,
}

impl Queueing {
    pub async fn queue(
        &self,
        who: &Requester,
        mut request: QueueRequest,
    ) -> Result<QueueReply, ApiError> {
        // This node may itself repeat the proposal.
        if request.request.is_empty() {
            request.request = hex::encode(rand::random::<[u8; 16]>());
        }
        let caller = self.changes.caller(who, &request.user, &request.request)?;
        let (code, state) = (RoomCode::parse(&request.room)?, self.changes.current().await?);
        let (viewer, earlier) = (viewer(&state, who, &request.room)?, state.answer_to(&caller));
        if request.id == LIKES {
            let likes = state.playlists().likes_of(&User::new(who.person(), &request.user));
            request.id =
                likes.ok_or_else(|| Rejection::item_unknown(&"liked songs"))?.id.to_string();
        }
        let planner = viewer.clone();
        let start = self.changes.compute(move || Start::of(&state, &planner, &request)).await?;
        let (following, unavailable) =
            start.as_ref().map_or((0, 0), |it| (it.following, it.unavailable));
        let (answer, item) = match earlier {
            Some(answer) => (answer, None),
            None => self.begin(&caller, start?).await.map(|(answer, item)| (answer, Some(item)))?,
        };
        let reply = self
            .changes
            .group
            .read(|state| describe(state, &viewer, &code, EntryId(answer.value), item));
        Ok(QueueReply {
            entry: answer.value,
            revision: answer.revision,
            following,
            unavailable,
            ..reply.unwrap_or_default()
        })
    }

    async fn begin(&self, caller: &Caller, start: Start) -> Result<(Answer, ItemId), ApiError> {
        let op =
            |queue: &QueueItem| operation(Some(caller.clone()), Kind::QueueItem(queue.clone()));
        let mut failure = None;
        for queue in &start.attempts {
            let item = ItemId(queue.item);
            // The trial comes first, so that somebody who may not add songs causes no copy.
            let tried = self.changes.try_out(self.changes.group.read(Shard::clone), op(queue));
            let copied = match tried {
                Err(error) if error.code() == ErrorCode::NotCopied => {
                    self.sources.copy(item).await.map(drop)
                }
                tried => Ok(tried.map(drop)?),
            };
            match copied {
                Ok(()) => return Ok((self.changes.propose(op(queue)).await?, item)),
                Err(error) => failure = Some(error),
            }
            if failure.as_ref().is_some_and(is_temporary) {
                break;
            }
        }
        match (start.copied, failure) {
            (Some(queue), _) => Ok((self.changes.commit(op(&queue)).await?, ItemId(queue.item))),
            // Whatever became of the copy, nothing was queued.
            (None, None | Some(ApiError::Unknown)) => Err(ApiError::Unavailable(
                "the song is still being copied to the nodes; try again".to_owned(),
            )),
            (None, Some(error)) => Err(error),
        }
    }
}

/// Whether a copy failed for a reason other than its file.
pub(super) fn is_temporary(error: &ApiError) -> bool {
    error.kind() != ErrorKind::Refused
        || matches!(
            error.code(),
            ErrorCode::TooFewCopies
                | ErrorCode::DiskFull
                | ErrorCode::Incomplete
                | ErrorCode::TracksFull
        )
}

impl Start {
    fn of(state: &Shard, viewer: &Viewer, request: &QueueRequest) -> Result<Self, ApiError> {
        let (next, now) = match request.when.as_str() {
            "" | "end" => (false, false),
            "next" => (true, false),
            "now" => (false, true),
            _ => return Err(ApiError::Invalid("`when` must be end, next or now".to_owned())),
        };
        let queue = QueueItem { room: request.room.clone(), next, now, ..QueueItem::default() };
        let one =
            |queue| Self { attempts: vec![queue], copied: None, following: 0, unavailable: 0 };
        match parse_id(&request.id)? {
            Selection::Track(track) => Ok(one(QueueItem { track: track.to_wire(), ..queue })),
            Selection::Song(id) => {
                let item = state.item_for(viewer, id)?;
                expect_playable(state, item)?;
                Ok(one(QueueItem { item: item.id.0, ..queue }))
            }
            selection => Self::of_many(state, viewer, request, selection, &queue),
        }
    }

    fn of_many(
        state: &Shard,
        viewer: &Viewer,
        request: &QueueRequest,
        selection: Selection,
        queue: &QueueItem,
    ) -> Result<Self, ApiError> {
        let members = state.members_to_play(viewer, selection, request.shuffle);
        let nothing = || {
            state
                .restriction_in(viewer, selection)
                .unwrap_or_else(|| Rejection::item_unknown(&format_args!("songs in `{selection}`")))
        };
        let wanted = ItemId::parse(&request.first).and_then(|id| state.library().item(id));
        let first =
            members.iter().find(|member| wanted.is_some_and(|item| item.id == member.item.id));
        if first.is_none() && !request.first.is_empty() {
            if let Some(reason) =
                wanted.and_then(|it| state.restriction_in(viewer, Selection::Song(it.id)))
            {
                return Err(reason.into());
            }
            return Err(Rejection::item_unknown(&format_args!("such song in `{selection}`")).into());
        }
        let plan = CursorPlan {
            selection: selection.to_string(),
            title: title(state, viewer, selection, members.first().ok_or_else(nothing)?.item),
            seed: if request.shuffle { seed(&request.request) } else { 0 },
            first: first.map_or(0, |member| member.key),
            background: queue.now || selection == Selection::Library,
        };
        let members = in_play_order(&plan, members);
        let with_state = |wanted: fn(ItemState) -> bool| {
            members.iter().filter(move |it| wanted(state.state_of(it.item)))
        };
        let queues = |wanted| {
            with_state(wanted).map(|it| QueueItem {
                item: it.item.id.0,
                member: it.key,
                plan: Some(plan.clone()),
                ..queue.clone()
            })
        };
        let attempts: Vec<_> = queues(ItemState::is_playable).take(ATTEMPTS_MAX).collect();
        if attempts.is_empty() {
            expect_playable(state, members[0].item)?;
        }
        Ok(Self {
            attempts,
            copied: queues(|state| state == ItemState::Copied).next().filter(|_| request.shuffle),
            following: members.len() as u32 - 1,
            unavailable: with_state(|state| !state.is_playable()).count() as u32,
        })
    }
}

/// An id from a request.
pub(crate) fn parse_id(id: &str) -> Result<Selection, Rejection> {
    Selection::parse(id).ok_or_else(|| Rejection::item_unknown(&"such id"))
}

/// A retry shuffles the same way, and so finds the copy that the first attempt began.
fn seed(request: &str) -> u64 {
    let mut seed = [0; 8];
    blake3::Hasher::new().update(request.as_bytes()).finalize_xof().fill(&mut seed);
    u64::from_le_bytes(seed).max(1)
}

pub(super) fn title(state: &Shard, viewer: &Viewer, selection: Selection, member: &Item) -> String {
    let group = match selection {
        Selection::Group(group) => state.library().resolve(group),
        Selection::Playlist(id) => {
            return state
                .playlist_seen_by(viewer, id)
                .map(|it| it.name.clone())
                .unwrap_or_default();
        }
        Selection::Mix(id) => {
            let mix = state.library().radio().mix(viewer, id);
            return mix.map(|mix| mix.title.clone()).unwrap_or_default();
        }
        _ => return "All songs".to_owned(),
    };
    let details = member.details();
    let credits = match group.kind {
        GroupKind::Album => return details.album,
        GroupKind::Artist => [details.artists, details.album_artists].concat(),
        GroupKind::Genre => details.genres,
    };
    credits
        .into_iter()
        .find(|credit| credit.key == group.key)
        .map_or(details.artist, |credit| credit.name)
}

fn expect_playable(state: &Shard, item: &Item) -> Result<(), Rejection> {
    let why = match state.state_of(item) {
        ItemState::Copied | ItemState::Indexed => return Ok(()),
        ItemState::Offline => {
            "its music folder or server is offline; choose another song, or try again when that is back"
        }
        ItemState::Missing => "its file is missing; choose another song, or put the file back",
    };
    Err(Rejection::other(
        ErrorCode::NotCopied,
        format!("this song has no copy on the nodes, and {why}"),
    ))
}

/// The song of a new entry, unless that has left the room again.
pub(super) fn describe(
    state: &Shard,
    viewer: &Viewer,
    room: &RoomCode,
    entry: EntryId,
    item: Option<ItemId>,
) -> Option<QueueReply> {
    let entry = state.room(room)?.entry(entry)?;
    let items = state.library().items_of(entry.track).filter(|it| state.may_use(viewer, it));
    let song = match items.max_by_key(|it| Some(it.id) == item) {
        Some(item) => rows::song(state, item),
        None => rows::track(entry.track, state.track(&entry.track)?),
    };
    Some(QueueReply {
        song: Some(song),
        frames: entry.frames,
        sample_rate: entry.sample_rate,
        ..QueueReply::default()
    })
}
