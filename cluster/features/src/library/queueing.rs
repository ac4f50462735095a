//! Queues a song, or the first of many. The song is on a majority of the nodes before its entry is
//! proposed.

mod prepare;
mod reply;
mod reservations;
mod several;
mod waiting;

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::metrics::choices::Choices;
use jam_people::Requester;
use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::level::FeatureLevel;
use jam_proto::library::{GroupKind, Item, ItemId, ItemState, Selection, Viewer, in_play_order};
use jam_proto::playlists::{LIKES, User};
use jam_proto::shard::{Answer, Shard};
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{CursorPlan, QueueItem};
use jam_proto::wire::v1::{QueueReply, QueueRequest};
use tokio::time::Instant;

pub(crate) use self::reply::describe;
use self::reply::describe_rows;
use self::reservations::Adder;
pub use self::reservations::Reservations;
pub use self::waiting::Waits;
pub(crate) use self::waiting::{Wait, is_temporary};
use super::members::Members;
use super::rows;
use super::sources::Sources;
use crate::changes::{Changes, operation, viewer};

/// So many damaged files at the start of a selection are passed over before the request is refused.
const ATTEMPTS_MAX: usize = 8;
/// How often one song is proposed, if its copy is gone each time.
const PROPOSALS_MAX: usize = 3;
/// For a deferred song that is named by its hash.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(20);

/// Puts songs of the library into queues. Cheap to clone.
#[derive(Clone)]
pub struct Queueing {
    pub changes: Changes,
    pub sources: Arc<Sources>,
    pub members: Arc<Members>,
    pub waits: Arc<Waits>,
    pub reservations: Arc<Reservations>,
    pub choices: Arc<Choices>,
}

pub(crate) enum Begun {
    Queued(Answer, ItemId),
    /// Nothing was queued yet, and the copy has reached this percentage.
    Copying(ItemId, u32),
}

/// How a selection can begin.
#[derive(Default)]
pub(crate) struct Start {
    /// Each with the song that it needs copied. The first that works is taken.
    attempts: Vec<(ItemId, Kind)>,
    /// For a shuffle whose source does not answer.
    copied: Option<(ItemId, Kind)>,
    /// It replaces the room's list or radio.
    is_list: bool,
    /// What is known of the answer beforehand.
    pub reply: QueueReply,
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
        let choice = self.choices.begin(&caller.request, request.when == "now");
        let (code, state) = (RoomCode::parse(&request.room)?, self.changes.current().await?);
        let (viewer, earlier) = (viewer(&state, who, &request.room)?, state.answer_to(&caller));
        if request.id == LIKES {
            let likes = state.playlists().likes_of(&User::new(who.person(), &request.user));
            request.id =
                likes.ok_or_else(|| Rejection::item_unknown(&"liked songs"))?.id.to_string();
        }
        if let Some(Selection::Track(track)) = Selection::parse(&request.id)
            && who.person().is_none_or(|person| state.may_queue(person, &code, &track))
        {
            self.changes.forwarder.confirm(track, Instant::now() + CONFIRM_TIMEOUT).await?;
        }
        let (planner, members, now) =
            (viewer.clone(), self.members.clone(), self.changes.clock.now());
        let room = code.clone();
        let adder = Adder::new(who, &request.user, &request.room)?;
        let wait = self.waits.resume(&self.sources, &caller, request.report_progress);
        let now_unix = self.changes.people.now_unix();
        let plan = move || {
            let mut start = Start::of(&state, &members, &planner, &request, now_unix)?;
            if start.is_list && earlier.is_none() {
                start.reply.replaced = playing_from(&state, &room, now).unwrap_or_default();
            }
            Ok::<_, ApiError>(start)
        };
        let start = self.changes.compute(plan).await?;
        let mut reply = start.as_ref().map(|start| start.reply.clone()).unwrap_or_default();
        let op = |queue: &Kind| operation(Some(caller.clone()), queue.clone());
        let (answer, item) = match earlier {
            Some(answer) => (answer, None),
            None => match self.begin_for(&adder, op, start?, wait).await? {
                Begun::Queued(answer, item) => (answer, Some(item)),
                Begun::Copying(item, percent) => return Ok(self.preparing(&viewer, item, percent)),
            },
        };
        let state = self.changes.group.read(Shard::clone);
        let entry: EntryId = answer.decode();
        match state.room(&code).filter(|_| item.is_some()) {
            Some(room) => choice.applied(room, Some(entry), self.changes.clock.now()),
            None => choice.repeated(),
        }
        describe_rows(&state, &code, entry, &mut reply);
        let QueueReply { song, frames, sample_rate, .. } =
            describe(&state, &viewer, &code, entry, item).unwrap_or_default();
        Ok(QueueReply {
            entry: entry.0,
            revision: answer.revision,
            song,
            frames,
            sample_rate,
            ..reply
        })
    }

    pub(crate) async fn begin(
        &self,
        op: impl Fn(&Kind) -> Op + Send + Sync,
        start: Start,
        mut wait: Wait<'_>,
    ) -> Result<Begun, ApiError> {
        let mut failure = None;
        wait.has_fallback = start.copied.is_some();
        for &(item, ref queue) in &start.attempts {
            // The trial comes first, so that somebody who may not add songs causes no copy.
            let tried = self.changes.try_out(self.changes.group.read(Shard::clone), op(queue));
            let copied = match tried {
                Err(error) if error.code() == ErrorCode::NotCopied => wait.copy(item).await,
                tried => Ok(tried.map(|_| None)?),
            };
            match copied {
                Ok(None) => return Ok(Begun::Queued(self.propose(op(queue), item).await?, item)),
                Ok(Some(percent)) => return Ok(Begun::Copying(item, percent)),
                Err(error) => failure = Some(error),
            }
            let may_pass = failure.as_ref().is_some_and(is_temporary);
            if wait.has_given_up() || may_pass && !self.sources.is_passed_over(item) {
                break;
            }
        }
        match (start.copied, failure) {
            (Some((item, queue)), _) => {
                Ok(Begun::Queued(self.changes.commit(op(&queue)).await?, item))
            }
            (None, Some(error)) => Err(not_queued(error)),
            (None, None) => Err(still_copying()),
        }
    }

    /// Proposes an operation that queues `item`, which had a copy a moment ago. An entry ahead of
    /// it in the log may defer or evict that copy, or find its file changed. The song is then
    /// copied again.
    pub(crate) async fn propose(&self, op: Op, item: ItemId) -> Result<Answer, ApiError> {
        for _ in 0..PROPOSALS_MAX {
            match self.changes.propose(op.clone()).await {
                Err(error) if error.code() == ErrorCode::NotCopied => {}
                answer => return answer,
            }
            self.sources.copy(item).await.map_err(not_queued)?;
        }
        Err(still_copying())
    }
}

/// The error of a copy, for a request that has queued nothing. Its outcome is known, whatever
/// became of the copy.
pub(crate) fn not_queued(error: ApiError) -> ApiError {
    match error {
        ApiError::Unknown => still_copying(),
        error => error,
    }
}

fn still_copying() -> ApiError {
    ApiError::Unavailable("the song is still being copied to the nodes; try again".to_owned())
}

impl Start {
    pub fn of(
        state: &Shard,
        members: &Members,
        viewer: &Viewer,
        request: &QueueRequest,
        now_unix: i64,
    ) -> Result<Self, ApiError> {
        let (next, now) = match request.when.as_str() {
            "" | "end" | "list" => (false, false),
            "next" => (true, false),
            "now" => (false, true),
            _ => return Err(ApiError::Invalid("`when` must be end, next, now or list".to_owned())),
        };
        let queue = QueueItem { room: request.room.clone(), next, now, ..QueueItem::default() };
        let one = |queue| Self { attempts: vec![attempt(queue)], ..Self::default() };
        let (needed, in_force) = (FeatureLevel::LISTS, state.level());
        if request.arrangement.is_some() && in_force < FeatureLevel::DAILY {
            let (command, needed) = ("a sorted or filtered list", FeatureLevel::DAILY);
            return Err(ApiError::LevelNeeded { command, needed, in_force });
        }
        let several = || several::start(state, members, viewer, request, &queue, now_unix);
        if !request.ids.is_empty() {
            let too_low =
                ApiError::LevelNeeded { command: "a list of chosen songs", needed, in_force };
            return if in_force < needed { Err(too_low) } else { several() };
        }
        match parse_id(&request.id)? {
            Selection::Track(track) => Ok(one(QueueItem { track: track.to_wire(), ..queue })),
            Selection::Song(id) => {
                let item = state.item_for(viewer, id)?;
                expect_playable(state, item)?;
                Ok(one(QueueItem { item: item.id.0, ..queue }))
            }
            _ if in_force >= needed => several(),
            selection => Self::of_many(state, viewer, request, selection, &queue),
        }
    }

    /// With a cursor, at feature level 11.
    fn of_many(
        state: &Shard,
        viewer: &Viewer,
        request: &QueueRequest,
        selection: Selection,
        queue: &QueueItem,
    ) -> Result<Self, ApiError> {
        let members = state.members_to_play(viewer, selection, request.shuffle);
        let nothing = || no_songs(state, viewer, Some(selection));
        let wanted = ItemId::parse(&request.first).and_then(|id| state.library().item(id));
        let first =
            members.iter().find(|member| wanted.is_some_and(|item| item.id == member.item.id));
        if first.is_none() && !request.first.is_empty() {
            return Err(not_in(state, viewer, wanted.map(|it| it.id), Some(selection)).into());
        }
        let plan = CursorPlan {
            selection: selection.to_string(),
            title: title(state, viewer, selection, members.first().ok_or_else(nothing)?.item),
            seed: if request.shuffle { seed(&request.request) } else { 0 },
            first: first.map_or(0, |member| member.key),
            background: starts_list(request, Some(selection)),
        };
        let members = in_play_order(&plan, members);
        let with_state = |wanted: fn(ItemState) -> bool| {
            members.iter().filter(move |it| wanted(state.state_of(it.item)))
        };
        let queues = |wanted| {
            with_state(wanted)
                .map(|it| QueueItem {
                    item: it.item.id.0,
                    member: it.key,
                    plan: Some(plan.clone()),
                    ..queue.clone()
                })
                .map(attempt)
        };
        let attempts: Vec<_> = queues(ItemState::is_playable).take(ATTEMPTS_MAX).collect();
        if attempts.is_empty() {
            expect_first_playable(state, members[0].item, members.len())?;
        }
        Ok(Self {
            attempts,
            copied: queues(|state| state == ItemState::Copied).next().filter(|_| request.shuffle),
            is_list: plan.background,
            reply: QueueReply {
                following: members.len() as u32 - 1,
                unavailable: with_state(|state| !state.is_playable()).count() as u32,
                title: plan.title.clone(),
                ..QueueReply::default()
            },
        })
    }
}

/// Whether several songs become the room's list, rather than requests.
fn starts_list(request: &QueueRequest, selection: Option<Selection>) -> bool {
    matches!(request.when.as_str(), "now" | "list") || selection == Some(Selection::Library)
}

fn attempt(queue: QueueItem) -> (ItemId, Kind) {
    (ItemId(queue.item), Kind::QueueItem(queue))
}

/// `selection` is `None` for songs that the request names.
fn no_songs(state: &Shard, viewer: &Viewer, selection: Option<Selection>) -> Rejection {
    let Some(selection) = selection else { return Rejection::item_unknown(&"such songs") };
    let reason = state.restriction_in(viewer, selection);
    reason.unwrap_or_else(|| Rejection::item_unknown(&format_args!("songs in `{selection}`")))
}

/// Why a selection can't begin with this song.
fn not_in(
    state: &Shard,
    viewer: &Viewer,
    song: Option<ItemId>,
    selection: Option<Selection>,
) -> Rejection {
    let within = selection.map(|it| format!(" in `{it}`")).unwrap_or_default();
    let reason = song.and_then(|id| state.restriction_in(viewer, Selection::Song(id)));
    reason.unwrap_or_else(|| Rejection::item_unknown(&format_args!("such song{within}")))
}

/// The title of a room's list or radio.
pub(crate) fn playing_from(state: &Shard, room: &RoomCode, now: SharedTime) -> Option<String> {
    match state.library().radio().room(room).and_then(|radio| radio.station.as_ref()) {
        Some(station) => Some(format!("{} radio", station.title)),
        None => Some(rows::list_title(
            state,
            room,
            state.orders().order_at(state.view(), room, now)?.list()?,
        )),
    }
}

/// An id from a request.
pub fn parse_id(id: &str) -> Result<Selection, Rejection> {
    Selection::parse(id).ok_or_else(|| Rejection::item_unknown(&"such id"))
}

/// A retry shuffles the same way, and so finds the copy that the first attempt began.
pub(crate) fn seed(request: &str) -> u64 {
    let mut seed = [0; 8];
    blake3::Hasher::new().update(request.as_bytes()).finalize_xof().fill(&mut seed);
    u64::from_le_bytes(seed).max(1)
}

pub(crate) fn title(state: &Shard, viewer: &Viewer, selection: Selection, member: &Item) -> String {
    let group = match selection {
        Selection::Group(group) => state.library().resolve(group),
        Selection::Playlist(id) => {
            return state
                .playlists()
                .playlist_seen_by(state.view(), viewer, id)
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

pub(crate) fn expect_playable(state: &Shard, item: &Item) -> Result<(), Rejection> {
    explain_unplayable(state, item, "this song")
}

/// For the first of `count` songs of which none is playable.
fn expect_first_playable(state: &Shard, first: &Item, count: usize) -> Result<(), Rejection> {
    match count {
        0 | 1 => expect_playable(state, first),
        _ => explain_unplayable(state, first, "none of these songs can be played: the first"),
    }
}

fn explain_unplayable(state: &Shard, item: &Item, subject: &str) -> Result<(), Rejection> {
    let why = match state.state_of(item) {
        ItemState::Copied | ItemState::Indexed => return Ok(()),
        ItemState::Offline => {
            "its music folder or server is offline, or its file can't be read now; choose another song, or try again when that is back"
        }
        ItemState::Missing => {
            "its file is missing or damaged; choose another song, or put the file back"
        }
    };
    Err(Rejection::other(
        ErrorCode::NotCopied,
        format!("{subject} has no copy on the nodes, and {why}"),
    ))
}
