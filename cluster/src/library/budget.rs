//! The leader keeps the copies of songs within their disk budget, and uses what is left of it to copy songs ahead.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jam_proto::library::{Item, ItemId, ItemState};
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::EvictCopies;
use jam_proto::wire::log::v1::library_change::Kind;
use tokio::time::{Instant, sleep};

use super::changes::operation;
use super::queueing::{Queueing, is_temporary};
use crate::error::api_error::ApiError;
use crate::time::leader_jobs::{Job, Leader, Needs};

const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// A new copy stays at least so long: the request that it was made for is about to queue it.
const FRESH: Flicks = Flicks::from_secs(5);
/// Songs that one round evicts or copies.
const AT_ONCE: usize = 64;
/// Copying ahead leaves a tenth of the budget free, so that it does not take turns with eviction.
const HEADROOM: u64 = 10;

/// Evicts copies, or makes some.
pub(crate) struct KeepBudget {
    queueing: Queueing,
    /// Items that were evicted, or could not be copied. Bounds the work for damaged files and for a budget that is nearly used.
    tried: Arc<BTreeSet<ItemId>>,
    /// The budget under which they were.
    budget_bytes: u64,
}

enum Work {
    Evict(Vec<ItemId>),
    Copy(Vec<ItemId>),
}

impl Job for KeepBudget {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        if let Err(error) = self.round(leader).await {
            tracing::debug!(%error, "could not evict or copy songs");
        }
    }
}

impl KeepBudget {
    pub fn new(queueing: Queueing) -> Self {
        Self { queueing, tried: Arc::default(), budget_bytes: 0 }
    }

    async fn round(&mut self, leader: &Leader) -> Result<(), ApiError> {
        let (state, now) = (leader.group.read(Shard::clone), leader.clock.now());
        if !state.library().sources().any(|(_, source)| source.is_online) {
            return Ok(());
        }
        if self.budget_bytes != state.library().copy_budget_bytes() {
            (self.budget_bytes, self.tried) = (state.library().copy_budget_bytes(), Arc::default());
        }
        let tried = self.tried.clone();
        match self.queueing.changes.compute(move || Work::of(&state, now, &tried)).await? {
            Work::Evict(items) if items.is_empty() => Ok(()),
            Work::Evict(items) => self.evict(&items).await,
            Work::Copy(items) => self.copy(leader, items).await,
        }
    }

    /// The catalog may not know yet that a file is gone, so the source looks first.
    async fn evict(&mut self, items: &[ItemId]) -> Result<(), ApiError> {
        let items: Vec<_> =
            self.queueing.sources.verify(items).await.iter().map(|id| id.0).collect();
        Arc::make_mut(&mut self.tried).extend(items.iter().copied().map(ItemId));
        if !items.is_empty() {
            let evict = operation(None, Kind::EvictCopies(EvictCopies { items }));
            let songs = self.queueing.changes.propose(evict).await?.value;
            tracing::info!(songs, "evicted copies to stay within the budget");
        }
        Ok(())
    }

    async fn copy(&mut self, leader: &Leader, items: Vec<ItemId>) -> Result<(), ApiError> {
        for item in items.into_iter().take_while(|_| leader.has(Self::NEEDS)) {
            let began = Instant::now();
            match self.queueing.sources.copy(item).await {
                Err(error) if is_temporary(&error) => return Err(error),
                Err(error) => tracing::warn!(song = %item, %error, "could not copy a song"),
                Ok(_) => {}
            }
            // A song that loses its copy later, as when its file is replaced, is copied again.
            if leader.group.read(|state| state.copy_of(state.library().item(item)?)).is_none() {
                Arc::make_mut(&mut self.tried).insert(item);
            }
            // Half of the time is left to those who listen.
            sleep(began.elapsed()).await;
        }
        Ok(())
    }
}

impl Work {
    fn of(state: &Shard, now: SharedTime, tried: &BTreeSet<ItemId>) -> Self {
        let (used, budget) = (state.copied_bytes(), state.library().copy_budget_bytes());
        if used > budget {
            return Self::Evict(to_evict(state, used - budget, state.aged(now) - FRESH));
        }
        Self::Copy(to_copy(state, (budget - budget / HEADROOM).saturating_sub(used), tried))
    }
}

/// The least recently queued first, and those in playlists and likes last.
fn to_evict(state: &Shard, mut excess: u64, before: SharedTime) -> Vec<ItemId> {
    let library = state.library();
    let mut copies: Vec<_> = library
        .copies()
        .filter(|(_, item)| item.used <= before && state.is_evictable(item))
        .collect();
    copies.sort_by_cached_key(|(_, item)| (library.is_held(item.id), item.used));
    let needed = copies.into_iter().take(AT_ONCE).take_while(|(track, _)| {
        let is_needed = excess > 0;
        excess = excess.saturating_sub(state.stored_bytes(track));
        is_needed
    });
    needed.map(|(_, item)| item.id).collect()
}

/// Songs in playlists and likes first, and then those of sources that copy everything.
fn to_copy(state: &Shard, mut free: u64, tried: &BTreeSet<ItemId>) -> Vec<ItemId> {
    let library = state.library();
    let whole = library.sources().filter(|(_, source)| source.copies_all && source.is_online);
    let whole =
        whole.flat_map(|(id, _)| library.items().filter(move |item| item.source == Some(id)));
    let mut seen = BTreeSet::new();
    let is_wanted = |item: &&Arc<Item>| {
        !item.is_hidden
            && state.state_of(item) == ItemState::Indexed
            && !tried.contains(&item.id)
            && seen.insert(item.id)
    };
    let fitting = library.held().chain(whole).filter(is_wanted).take(AT_ONCE).filter_map(|item| {
        free = free.checked_sub(item.details().file?.bytes)?;
        Some(item.id)
    });
    fitting.collect()
}
