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
use jam_proto::level::FeatureLevel;
use jam_proto::library::{Item, ItemId, ItemState};
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::{EvictCopies, FolderChange, folder_change};
use jam_songs::blobs::{Blobs, Purpose, Space};
use tokio::time::{Instant, sleep};

use self::defer::DeferCopies;
use super::queueing::{Queueing, is_temporary};
use crate::changes::operation;

const GIB: u64 = 1 << 30;
const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// A new copy stays at least so long: the request that it was made for is about to queue it.
const FRESH: Flicks = Flicks::from_secs(5);
/// Songs that one round evicts or copies.
const AT_ONCE: usize = 64;
/// Copying ahead leaves a tenth of the budget free, so that it does not take turns with eviction.
const HEADROOM: u64 = 10;

/// A node's work on the copies of library songs.
pub struct Copies {
    pub queueing: Queueing,
    pub blobs: Arc<Blobs>,
    pub leader: Leader,
}

/// Items that were evicted, or could not be copied. Bounds the work for damaged files and for a
/// budget that is nearly used.
type Tried = Arc<BTreeSet<ItemId>>;

impl Copies {
    /// Runs for as long as the node does.
    pub async fn run(self) {
        let defer = DeferCopies::new(self.queueing.clone(), self.blobs.clone());
        let defer = self.leader.clone().repeat(defer);
        tokio::join!(self.keep_budget(), self.give_way(), self.restore_lost(), defer);
    }

    async fn keep_budget(&self) {
        let (mut tried, mut budget_bytes) = (Tried::default(), 0);
        loop {
            poll::pause(POLL_INTERVAL).await;
            let state = self.leader.group.read(Shard::clone);
            if budget_bytes != state.library().copy_budget_bytes() {
                (budget_bytes, tried) = (state.library().copy_budget_bytes(), Tried::default());
            }
            if let Err(error) = self.round(state, &mut tried).await {
                tracing::debug!(%error, "could not evict or copy songs");
            }
        }
    }

    async fn round(&self, state: Shard, tried: &mut Tried) -> Result<(), ApiError> {
        let (node, leads) = (self.leader.group.place(), self.leader.has(Needs::LeaseAndClock));
        let has_source = state.library().sources().any(|(_, it)| it.is_online && it.node == node);
        if !(has_source || leads && state.library().sources().any(|(_, it)| it.is_online)) {
            return Ok(());
        }
        let Some(space) = self.blobs.space().await else { return Ok(()) };
        let fitting = fitting_budget(space.for_songs);
        let library = state.library();
        let is_too_large = !library.has_copy_budget() && fitting < library.copy_budget_bytes();
        // Where songs live in a store, this disk is only a cache.
        let keeps_songs = !self.blobs.fetches_on_demand();
        if leads && keeps_songs && is_too_large && state.level() >= FeatureLevel::COLLECTION {
            // An upgrade must not evict the copies that an earlier release has made.
            let copied = state.copied_bytes().next_multiple_of(GIB);
            return self.set_budget(fitting.max(copied).min(library.copy_budget_bytes())).await;
        }
        if has_source && space.above_reserve() == 0 {
            self.restore_reserve().await?;
        }
        let (now, skipped) = (self.leader.clock.now(), tried.clone());
        let plan = move || {
            let (used, budget) = (state.copied_bytes(), state.library().copy_budget_bytes());
            if used > budget && leads {
                return (to_evict(&state, now, used - budget, |_| true).0, Vec::new());
            }
            let free = (budget - budget / HEADROOM).saturating_sub(used);
            (Vec::new(), to_copy(&state, node, free.min(space.above_reserve()), &skipped))
        };
        let (surplus, wanted) = self.queueing.changes.compute(plan).await?;
        let evicted = self.evict(&surplus, "to stay within the budget").await?;
        Arc::make_mut(tried).extend(evicted);
        self.copy(wanted, tried).await
    }

    /// The budget is in the log, so that no node copies what the leader would evict.
    async fn set_budget(&self, bytes: u64) -> Result<(), ApiError> {
        let change = FolderChange { kind: Some(folder_change::Kind::DefaultBudget(bytes)) };
        self.queueing.changes.propose(operation(None, Kind::Folder(change))).await?;
        tracing::info!(bytes, "lowered the budget for copies to fit this disk");
        Ok(())
    }

    /// Evicts copies once other files have taken half of the reserve.
    async fn restore_reserve(&self) -> Result<(), ApiError> {
        self.blobs.remove_released().await;
        match self.blobs.space().await.map(|space| space.short_of(space.reserve / 2)) {
            // A cache has a limit of its own.
            Some(bytes @ 1..) if !self.blobs.fetches_on_demand() => self.free(bytes, false).await,
            _ => Ok(()),
        }
    }

    /// Evicts copies when a wanted song does not fit.
    async fn give_way(&self) {
        let mut shortages = self.blobs.shortages();
        while let Some((bytes, _done)) = shortages.recv().await {
            if let Err(error) = self.free(bytes, true).await {
                tracing::warn!(%error, "could not evict copies to free disk space");
            }
        }
    }

    /// With `needs_all`, nothing is evicted unless that frees all of `bytes`.
    async fn free(&self, bytes: u64, needs_all: bool) -> Result<(), ApiError> {
        let (state, now) = (self.leader.group.read(Shard::clone), self.leader.clock.now());
        let blobs = self.blobs.clone();
        let choose = move || to_evict(&state, now, bytes, |id| blobs.holds_every([&id.into()]));
        let (items, is_enough) = self.queueing.changes.compute(choose).await?;
        if is_enough || !needs_all {
            self.evict(&items, "to free disk space").await?;
            self.blobs.remove_released().await;
        }
        Ok(())
    }

    /// The catalog may not know yet that a file is gone, so the source looks first.
    async fn evict(&self, items: &[ItemId], why: &str) -> Result<Vec<ItemId>, ApiError> {
        let mut evicted = Vec::new();
        for batch in items.chunks(AT_ONCE) {
            let present = self.queueing.sources.verify(batch).await;
            if !present.is_empty() {
                let items = present.iter().map(|id| id.0).collect();
                let evict = operation(None, Kind::EvictCopies(EvictCopies { items }));
                let Count(songs) = self.queueing.changes.propose(evict).await?.decode();
                tracing::info!(songs, "evicted copies {why}");
            }
            evicted.extend(present);
        }
        Ok(evicted)
    }

    async fn copy(&self, items: Vec<ItemId>, tried: &mut Tried) -> Result<(), ApiError> {
        let lacks_copy = |id| {
            let group = &self.leader.group;
            group.read(|state| state.library().item(id).is_some_and(|it| needs_copy(state, it)))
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
            // Half of the time is left to those who listen.
            sleep(began.elapsed()).await;
        }
        Ok(())
    }
}

/// A quarter of the space for songs in whole GiB, and at least one.
fn fitting_budget(space_bytes: u64) -> u64 {
    (space_bytes / 4 / GIB).max(1) * GIB
}

/// The least recently queued first, and those in playlists and likes last. Also returns whether
/// they make up the excess.
fn to_evict(
    state: &Shard,
    now: SharedTime,
    mut excess: u64,
    counts: impl Fn(TrackId) -> bool,
) -> (Vec<ItemId>, bool) {
    let (library, before) = (state.library(), state.aged(now) - FRESH);
    let mut copies: Vec<_> = library
        .copies()
        .filter(|(track, item)| item.used <= before && state.is_evictable(item) && counts(*track))
        .collect();
    copies.sort_by_cached_key(|(_, item)| (library.is_held(item.id), item.used));
    let needed = copies.into_iter().take_while(|(track, _)| {
        let is_needed = excess > 0;
        excess = excess.saturating_sub(state.stored_bytes(track));
        is_needed
    });
    (needed.map(|(_, item)| item.id).collect(), excess == 0)
}

/// Songs in playlists and likes first, and then those of sources that copy everything.
fn to_copy(state: &Shard, node: u64, mut free: u64, tried: &BTreeSet<ItemId>) -> Vec<ItemId> {
    let library = state.library();
    let whole = library.sources().filter(|(_, source)| source.copies_all && source.is_online);
    let whole =
        whole.flat_map(|(id, _)| library.items().filter(move |item| item.source == Some(id)));
    let mut seen = BTreeSet::new();
    let is_wanted = |item: &&Arc<Item>| {
        is_read_by(state, item, node)
            && needs_copy(state, item)
            && !tried.contains(&item.id)
            && seen.insert(item.id)
    };
    let fitting = library.held().chain(whole).filter(is_wanted).take(AT_ONCE).filter_map(|item| {
        free = free.checked_sub(item.details().file?.bytes)?;
        Some(item.id)
    });
    fitting.collect()
}

fn needs_copy(state: &Shard, item: &Item) -> bool {
    state.state_of(item) == ItemState::Indexed
        && item
            .current_track()
            .is_none_or(|track| !state.deferred_tracks().is_deferred(state.core(), &track))
}

/// Whether the node with this `--id` can read an item's file now.
fn is_read_by(state: &Shard, item: &Item, node: u64) -> bool {
    let source = item.source.and_then(|id| state.library().source(id));
    !item.is_hidden && !item.is_missing && source.is_some_and(|it| it.is_online && it.node == node)
}
