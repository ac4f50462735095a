//! Keeps the copies of songs within their budget and the free disk space, and uses what is left to
//! copy songs ahead.
//!
//! The leader enforces the budget. Each node copies from its own sources, and looks after its own
//! disk.

mod defer;
mod restore;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::task::poll;
use jam_engine::time::leader_jobs::{Leader, Needs};
use jam_proto::answer::Count;
use jam_proto::ids::TrackId;
use jam_proto::library::{Item, ItemId, ItemState};
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::{EvictCopies, FolderChange, folder_change};
use jam_songs::blobs::{Blobs, Purpose, Space};
use tokio::time::{Instant, sleep};

use self::defer::DeferCopies;
use super::queueing::{Queueing, is_temporary};
use crate::changes::{NO_CALLER, operation};

const GIB: u64 = 1 << 30;
const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// A new copy is not evicted for this long, because the request that caused it is about to queue
/// it.
const COPY_AGE_MIN: Flicks = Flicks::from_secs(5);
/// The most songs that one operation evicts, or that one round copies.
const BATCH_SONGS_MAX: usize = 64;
/// Copying ahead leaves a tenth of the budget free, so that it does not alternate with eviction.
const HEADROOM_DIVISOR: u64 = 10;

/// A node's work on the copies of library songs.
pub struct Copies {
    pub queueing: Queueing,
    pub blobs: Arc<Blobs>,
    pub leader: Leader,
}

/// The items that were evicted or could not be copied, and are not copied ahead again. This bounds
/// the work for damaged files and for a budget that is nearly used.
type Tried = Arc<BTreeSet<ItemId>>;

/// What one round does.
#[derive(Default)]
struct Plan {
    evict: Vec<ItemId>,
    copy: Vec<ItemId>,
}

/// The copies that were chosen to free a number of bytes.
struct Eviction {
    items: Vec<ItemId>,
    /// Whether they free all of those bytes.
    is_enough: bool,
}

/// How much of the space that is asked for an eviction must free.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Goal {
    AsMuchAsPossible,
    AllOrNothing,
}

impl Copies {
    /// Runs for as long as the node does.
    pub async fn run(self) {
        let defer = DeferCopies::new(self.queueing.clone(), self.blobs.clone());
        let defer = self.leader.clone().repeat(defer);
        tokio::join!(self.keep_budget(), self.relieve_shortages(), self.restore_lost(), defer);
    }

    /// Runs a round at each interval. After a change of the budget, every song is tried again.
    async fn keep_budget(&self) {
        let mut tried = Tried::default();
        let mut budget_bytes = 0;
        loop {
            poll::pause(POLL_INTERVAL).await;

            let state = self.leader.group.read(Shard::clone);
            if budget_bytes != state.library().copy_budget_bytes() {
                budget_bytes = state.library().copy_budget_bytes();
                tried = Tried::default();
            }

            if let Err(error) = self.round(state, &mut tried).await {
                tracing::debug!(%error, "could not evict or copy songs");
            }
        }
    }

    /// Evicts the copies that exceed the budget, or else copies songs ahead.
    async fn round(&self, state: Shard, tried: &mut Tried) -> Result<(), ApiError> {
        let node = self.leader.group.node_id();
        let is_leader = self.leader.has(Needs::LeaseAndClock);
        let library = state.library();
        let has_source =
            library.sources().any(|(_, source)| source.is_online && source.node == node);
        let enforces_budget = is_leader && library.sources().any(|(_, source)| source.is_online);
        if !has_source && !enforces_budget {
            return Ok(());
        }

        let Some(space) = self.blobs.space().await else { return Ok(()) };
        let fitting = fitting_budget(space.for_songs);
        let is_default_too_large =
            !library.has_copy_budget() && fitting < library.copy_budget_bytes();
        // If songs are kept in a song store, this disk is only a cache.
        let keeps_songs = !self.blobs.fetches_on_demand();
        if is_leader && keeps_songs && is_default_too_large {
            // An upgrade must not evict the copies that an earlier release has made.
            let copied = state.copied_bytes().next_multiple_of(GIB);
            return self.set_budget(fitting.max(copied).min(library.copy_budget_bytes())).await;
        }

        if has_source && space.above_reserve() == 0 {
            self.restore_reserve().await?;
        }

        let now = self.leader.clock.now();
        let skipped = tried.clone();
        let make_plan = move || {
            let used = state.copied_bytes();
            let budget = state.library().copy_budget_bytes();
            if used > budget && is_leader {
                let evict = to_evict(&state, now, used - budget, |_| true).items;
                return Plan { evict, ..Plan::default() };
            }

            let free = (budget - budget / HEADROOM_DIVISOR).saturating_sub(used);
            let copy = to_copy(&state, node, free.min(space.above_reserve()), &skipped);
            Plan { copy, ..Plan::default() }
        };
        let plan = self.queueing.changes.compute(make_plan).await?;

        let evicted = self.evict(&plan.evict, "to stay within the budget").await?;
        Arc::make_mut(tried).extend(evicted);
        self.copy_ahead(plan.copy, tried).await
    }

    /// The budget is in the log, so that no node copies what the leader would evict.
    async fn set_budget(&self, bytes: u64) -> Result<(), ApiError> {
        let change = FolderChange { kind: Some(folder_change::Kind::DefaultBudget(bytes)) };
        self.queueing.changes.propose(operation(NO_CALLER, Kind::Folder(change))).await?;
        tracing::info!(bytes, "lowered the budget for copies to fit this disk");
        Ok(())
    }

    /// Evicts copies once other files have taken half of the reserve.
    async fn restore_reserve(&self) -> Result<(), ApiError> {
        self.blobs.remove_released().await;
        match self.blobs.space().await.map(|space| space.short_of(space.reserve / 2)) {
            // A cache has a limit of its own.
            Some(bytes @ 1..) if !self.blobs.fetches_on_demand() => {
                self.free(bytes, Goal::AsMuchAsPossible).await
            }
            _ => Ok(()),
        }
    }

    /// Evicts copies when a wanted song does not fit.
    async fn relieve_shortages(&self) {
        let mut shortages = self.blobs.shortages();
        // Dropping `_done` tells the waiting writer that the eviction has ended.
        while let Some((bytes, _done)) = shortages.recv().await {
            if let Err(error) = self.free(bytes, Goal::AllOrNothing).await {
                tracing::warn!(%error, "could not evict copies to free disk space");
            }
        }
    }

    /// Evicts copies to free `bytes` on this node's disk.
    async fn free(&self, bytes: u64, goal: Goal) -> Result<(), ApiError> {
        let state = self.leader.group.read(Shard::clone);
        let now = self.leader.clock.now();
        let blobs = self.blobs.clone();
        let choose = move || to_evict(&state, now, bytes, |id| blobs.holds_every([&id.into()]));
        let Eviction { items, is_enough } = self.queueing.changes.compute(choose).await?;

        if is_enough || goal == Goal::AsMuchAsPossible {
            self.evict(&items, "to free disk space").await?;
            self.blobs.remove_released().await;
        }
        Ok(())
    }

    /// Evicts the copies of those items whose files still exist, and returns those items. The
    /// sources check the files first, because the catalog may not know yet that one is gone.
    async fn evict(&self, items: &[ItemId], why: &str) -> Result<Vec<ItemId>, ApiError> {
        let mut evicted = Vec::new();
        for batch in items.chunks(BATCH_SONGS_MAX) {
            let present = self.queueing.sources.verify(batch).await;
            if !present.is_empty() {
                let items = present.iter().map(|id| id.0).collect();
                let evict = operation(NO_CALLER, Kind::EvictCopies(EvictCopies { items }));
                let Count(songs) = self.queueing.changes.propose(evict).await?.decode();
                tracing::info!(songs, "evicted copies {why}");
            }
            evicted.extend(present);
        }
        Ok(evicted)
    }

    /// Copies the items one by one while the disk has space. Adds those that fail to `tried`.
    async fn copy_ahead(&self, items: Vec<ItemId>, tried: &mut Tried) -> Result<(), ApiError> {
        let lacks_copy = |id| {
            let group = &self.leader.group;
            group.read(|state| state.library().item(id).is_some_and(|item| needs_copy(state, item)))
        };

        for item in items {
            if !lacks_copy(item) || self.blobs.space().await.map_or(0, Space::above_reserve) == 0 {
                continue;
            }

            let began = Instant::now();
            match self.queueing.sources.copy_for(item, Purpose::Ahead).await {
                Err(error) if is_temporary(&error) => return Err(error),
                Err(error) => tracing::warn!(song = %item, %error, "could not copy a song"),
                Ok(_) => {}
            }

            // A song that loses its copy later, as when its file is replaced, is copied again.
            if lacks_copy(item) {
                Arc::make_mut(tried).insert(item);
            }

            // Pausing as long as the copy took leaves half of the time to serving listeners.
            sleep(began.elapsed()).await;
        }
        Ok(())
    }
}

/// A quarter of the space for songs in whole GiB, and at least one.
fn fitting_budget(space_bytes: u64) -> u64 {
    (space_bytes / 4 / GIB).max(1) * GIB
}

/// Chooses copies that add up to `excess` bytes, among the tracks that `is_candidate` accepts. The
/// least recently queued come first, and those in playlists and likes last.
fn to_evict(
    state: &Shard,
    now: SharedTime,
    mut excess: u64,
    is_candidate: impl Fn(TrackId) -> bool,
) -> Eviction {
    let library = state.library();
    let unused_since = state.aged(now) - COPY_AGE_MIN;
    let mut copies: Vec<_> = library
        .copies()
        .filter(|(track, item)| {
            item.used <= unused_since && state.is_evictable(item) && is_candidate(*track)
        })
        .collect();
    copies.sort_by_cached_key(|(_, item)| (library.is_held(item.id), item.used));

    let mut items = Vec::new();
    for (track, item) in copies {
        if excess == 0 {
            break;
        }
        excess = excess.saturating_sub(state.stored_bytes(&track));
        items.push(item.id);
    }
    Eviction { items, is_enough: excess == 0 }
}

/// Chooses songs of this node's sources that fit into `free` bytes. Those in playlists and likes
/// come first, and then those of sources that copy everything.
fn to_copy(state: &Shard, node: u64, mut free: u64, tried: &BTreeSet<ItemId>) -> Vec<ItemId> {
    let library = state.library();
    let whole_sources =
        library.sources().filter(|(_, source)| source.copies_all && source.is_online);
    let of_whole_sources = whole_sources
        .flat_map(|(id, _)| library.items().filter(move |item| item.source == Some(id)));

    let mut considered = BTreeSet::new();
    let mut chosen = Vec::new();
    let held = library.held().map(|item| library.replacement(item).unwrap_or(item));
    for item in held.chain(of_whole_sources) {
        let is_wanted =
            is_read_by(state, item, node) && needs_copy(state, item) && !tried.contains(&item.id);
        if !is_wanted || !considered.insert(item.id) {
            continue;
        }

        if let Some(file) = item.details().file
            && file.bytes <= free
        {
            free -= file.bytes;
            chosen.push(item.id);
        }
        if considered.len() == BATCH_SONGS_MAX {
            break;
        }
    }
    chosen
}

/// Whether an item has a readable file and no copy. A deferred copy counts as a copy.
fn needs_copy(state: &Shard, item: &Item) -> bool {
    state.state_of(item) == ItemState::Indexed
        && item
            .current_track()
            .is_none_or(|track| !state.deferred_tracks().is_deferred(state.core(), &track))
}

/// Whether the node with this `--id` can read an item's file now.
fn is_read_by(state: &Shard, item: &Item, node: u64) -> bool {
    let source = item.source.and_then(|id| state.library().source(id));
    !item.is_hidden
        && !item.is_missing
        && source.is_some_and(|source| source.is_online && source.node == node)
}
