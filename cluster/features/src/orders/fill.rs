//! The leader copies the songs that each room's order has next, and keeps the excerpt of its list
//! up to date.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::ids::{EntryId, Revision, RoomCode};
use jam_proto::level::FeatureLevel;
use jam_proto::library::{ItemId, ItemState};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{ChangeOrder, Excerpt, FillOrder, change_order, library_change};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout};

use crate::changes::operation;
use crate::library::members::playlist_revision;
use crate::library::queueing::{Queueing, is_temporary};

/// Also how often a running copy is compared with what the room needs by then.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A scan changes the library all the time, and each look at it may read whole lists.
const LIBRARY_INTERVAL: Duration = Duration::from_secs(2);
/// After a failure that may pass.
const BACKOFF: Duration = Duration::from_secs(2);

/// Fills each room in a task of its own, so that a slow source holds up no other room.
pub struct FillOrders {
    queueing: Queueing,
    /// Each returns its room if it failed.
    tasks: JoinSet<Option<RoomCode>>,
    /// The last task of each room, and what it started from.
    rooms: BTreeMap<RoomCode, (Inputs, AbortHandle)>,
    /// The library's generation, and when that was read.
    library: (u64, Instant),
}

/// All that a room's needs depend on.
#[derive(PartialEq)]
struct Inputs {
    room: (Revision, Option<EntryId>),
    /// The library's generation, and the playlist's revision.
    songs: (u64, u64),
}

impl FillOrders {
    pub fn new(queueing: Queueing) -> Self {
        Self {
            queueing,
            tasks: JoinSet::new(),
            rooms: BTreeMap::new(),
            library: (0, Instant::now()),
        }
    }
}

impl Job for FillOrders {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    fn clean_up(&mut self) {
        while let Some(ended) = self.tasks.try_join_next() {
            ended.ok().flatten().and_then(|failed| self.rooms.remove(&failed));
        }
    }

    async fn run(&mut self, leader: &Leader) {
        let (state, now) = (leader.group.read(Shard::clone), leader.clock.now());
        if state.level() < FeatureLevel::LISTS {
            return;
        }
        if self.library.1.elapsed() >= LIBRARY_INTERVAL {
            self.library = (self.queueing.members.generation(state.library()), Instant::now());
        }
        let codes = state.orders().ordered_rooms(state.core());
        self.rooms.retain(|code, _| codes.contains(code));
        for room in codes.into_iter().filter_map(|code| state.room(code)) {
            let (code, heard) = (room.code(), room.at(now).entry.map(|entry| entry.id));
            let list = state.orders().stored_order(code).and_then(|order| order.list());
            let playlist = list.map_or(0, |list| playlist_revision(&state, code, list));
            let inputs =
                Inputs { room: (room.revision(), heard), songs: (self.library.0, playlist) };
            let last = self.rooms.get(code);
            if last.is_none_or(|(before, task)| *before != inputs && task.is_finished()) {
                let filling = Filling {
                    queueing: self.queueing.clone(),
                    room: code.clone(),
                    generation: self.library.0,
                    recounts: last.is_none_or(|(before, _)| before.songs != inputs.songs),
                    only_copied: false,
                };
                let task = self.tasks.spawn(filling.run(leader.clone()));
                self.rooms.insert(code.clone(), (inputs, task));
            }
        }
    }
}

/// Works until one room needs nothing more.
#[derive(Clone)]
struct Filling {
    queueing: Queueing,
    room: RoomCode,
    generation: u64,
    /// Whether a new length of the list is worth a log entry by itself.
    recounts: bool,
    /// A shuffle goes on with the songs that have copies, because its source does not answer.
    only_copied: bool,
}

type Copying = (ItemId, BoxFuture<'static, Result<(), ApiError>>);

impl Filling {
    async fn run(mut self, leader: Leader) -> Option<RoomCode> {
        let error = self.fill_and_copy(&leader).await.err()?;
        tracing::debug!(%error, "could not fill a queue");
        sleep(POLL_INTERVAL).await;
        Some(self.room)
    }

    async fn fill_and_copy(&mut self, leader: &Leader) -> Result<(), ApiError> {
        let (mut copying, mut stalled): (Option<Copying>, Option<ItemId>) = (None, None);
        let mut has_passed_over = false;
        while leader.has(FillOrders::NEEDS) {
            let (state, now) = (leader.group.read(Shard::clone), leader.clock.now());
            let item = stalled.and_then(|id| state.library().item(id));
            stalled = item.filter(|it| state.state_of(it) == ItemState::Indexed).map(|it| it.id);
            let is_last = state.room(&self.room).is_some_and(|room| room.queue_len_at(now) <= 1);
            self.only_copied = stalled.is_some() && (self.only_copied || is_last);
            // A mark that comes and goes between two looks at the library must still count as a
            // change.
            if state.library().unreachable_items().next().is_some() {
                self.queueing.members.generation(state.library());
            }
            let needed = self.fill(state).await?;
            let Some(item) = needed.or(stalled.filter(|_| self.only_copied)) else {
                self.sort_ahead();
                return Ok(());
            };
            // A copy that is no longer awaited goes on by itself.
            let running = copying.take().filter(|(running, _)| *running == item);
            let (_, mut copy) = running.unwrap_or_else(|| self.copy(item, stalled == Some(item)));
            match timeout(POLL_INTERVAL, &mut copy).await {
                Err(_) => copying = Some((item, copy)),
                Ok(Ok(())) => has_passed_over = false,
                Ok(Err(error)) if self.queueing.sources.is_passed_over(item) => {
                    tracing::debug!(song = %item, %error, "passing over a song until its file is back");
                    stalled = None;
                    if std::mem::replace(&mut has_passed_over, true) {
                        self.end_silence(leader).await?;
                    }
                }
                Ok(Err(error)) if is_temporary(&error) => {
                    tracing::debug!(song = %item, %error, "could not copy a song yet");
                    stalled = Some(item);
                }
                Ok(Err(error)) => {
                    tracing::warn!(song = %item, %error, "skipping a song that can't be copied");
                    stalled = None;
                    self.propose(None, item.0).await?;
                }
            }
        }
        Err(ApiError::Unavailable("this node no longer leads".to_owned()))
    }

    /// Starts a copied song of a shuffle in a silent room. The songs before that one may all fail
    /// in turn.
    async fn end_silence(&mut self, leader: &Leader) -> Result<(), ApiError> {
        let state = leader.group.read(Shard::clone);
        let now = leader.clock.now();
        if state.room(&self.room).is_some_and(|room| room.queue_len_at(now) == 0) {
            self.only_copied = true;
            self.fill(state).await?;
        }
        Ok(())
    }

    /// Brings the room up to date, and returns the song that it needs copied.
    async fn fill(&mut self, state: Shard) -> Result<Option<ItemId>, ApiError> {
        let (changes, this) = (&self.queueing.changes, self.clone());
        let needs = |this: &Self, state: &Shard| {
            state.order_needs(&this.room, this.queueing.changes.clock.now())
        };
        let (excerpt, (is_due, uncopied)) =
            changes.compute(move || (this.new_excerpt(&state), needs(&this, &state))).await?;
        self.recounts = false;
        if excerpt.is_none() && !is_due {
            return Ok(uncopied);
        }
        self.propose(excerpt, 0).await?;
        let (this, state) = (self.clone(), changes.group.read(Shard::clone));
        changes.compute(move || needs(&this, &state).1).await
    }

    fn new_excerpt(&self, state: &Shard) -> Option<Excerpt> {
        let order =
            state.orders().order_at(state.view(), &self.room, self.queueing.changes.clock.now())?;
        let list = order.list()?;
        let members = self.queueing.members.of(state, &self.room, list, list.seed == 0);
        let whole = state.orders().whole_list(
            state.view(),
            list,
            &members,
            self.only_copied && list.seed != 0,
        );
        let (new, old) = (order.excerpt(&whole, &[]), list.to_excerpt());
        let total = if self.recounts { old.total } else { new.total };
        (new != Excerpt { version: new.version, total, ..old }).then_some(new)
    }

    /// Sorts a shuffled list while the library is at rest, so that turning the shuffle off need not
    /// wait for that.
    fn sort_ahead(&self) {
        let Self { queueing: Queueing { changes, members, .. }, room, generation, .. } =
            self.clone();
        let state = changes.group.read(Shard::clone);
        let list = state.orders().stored_order(&room).and_then(|order| order.list()).cloned();
        if let Some(list) = list.filter(|list| list.seed != 0)
            && members.generation(state.library()) == generation
        {
            tokio::spawn(async move {
                changes.compute(move || members.of(&state, &room, &list, true)).await
            });
        }
    }

    fn copy(&self, item: ItemId, has_failed: bool) -> Copying {
        let sources = Arc::clone(&self.queueing.sources);
        let copy = async move {
            if has_failed {
                sleep(BACKOFF).await;
            }
            sources.copy(item).await.map(drop)
        };
        (item, copy.boxed())
    }

    async fn propose(&self, excerpt: Option<Excerpt>, unplayable: u32) -> Result<(), ApiError> {
        let kind = Some(change_order::Kind::Fill(FillOrder { unplayable }));
        let change = ChangeOrder { room: self.room.to_string(), excerpt, undoes: 0, kind };
        let op = operation(None, library_change::Kind::ChangeOrder(change));
        self.queueing.changes.propose(op).await.map(drop)
    }
}
