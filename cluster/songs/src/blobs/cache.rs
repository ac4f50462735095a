//! The disk as a cache, on an edge or while the song store is the songs' home: the least recently
//! used files are evicted.
//!
//! A voter keeps every queued song, and evicts a file only right after it has read the stored
//! object and checked its hash.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use jam_engine::group::shard::Group;
use jam_engine::metrics::Page;
use jam_engine::task::lock;
use jam_proto::ids::ContentHash;
use jam_proto::shard::Shard;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep};

use super::{Blobs, Gone, LockKind, SongError};
use crate::queued::queued_files;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// With many rooms or files, planning takes at most 5 % of a core.
const IDLE_FACTOR: u32 = 20;
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// A new song stays for this long, in which it is usually queued.
const RESIDENCE_MIN: Duration = Duration::from_secs(2);
/// A request to delete an object may still arrive after the song was added again. S3 refuses one
/// that is 15 minutes old.
const DELETE_IN_FLIGHT_MAX: Duration = Duration::from_secs(3600);
const FETCHED_AT_ONCE: usize = 16;
const EVICTED_AT_ONCE: usize = 8;

/// A file is not evicted while a lease on it exists.
pub(super) type Lease = Arc<()>;

pub(super) struct Cache {
    /// Fetches that readers wait for.
    pub demanded: Mutex<BTreeMap<ContentHash, watch::Receiver<()>>>,
    /// Limits how many of those run at once.
    pub fetching: Semaphore,
    used: Mutex<BTreeMap<ContentHash, Usage>>,
    /// Files whose object in the song store may be in the process of deletion, and since when.
    deleted: Mutex<BTreeMap<ContentHash, Instant>>,
    misses: AtomicU64,
    evicted: AtomicU64,
}

struct Usage {
    last_used: Instant,
    lease: Lease,
}

impl Usage {
    /// Whether anybody besides the cache holds the lease.
    fn is_leased(&self) -> bool {
        Arc::strong_count(&self.lease) > 1
    }
}

/// A file that may be evicted. Candidates sort from the least to the most recently used.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// `None` if this process has not used the file.
    last_used: Option<Instant>,
    id: ContentHash,
    bytes: u64,
}

impl Cache {
    pub fn new() -> Self {
        Self {
            demanded: Mutex::default(),
            fetching: Semaphore::new(FETCHED_AT_ONCE),
            used: Mutex::default(),
            deleted: Mutex::default(),
            misses: AtomicU64::new(0),
            evicted: AtomicU64::new(0),
        }
    }

    pub fn count_miss(&self) {
        self.misses.fetch_add(1, Relaxed);
    }

    /// Records that the leader is about to delete this file's object.
    pub fn note_deleted(&self, id: ContentHash) {
        lock(&self.deleted).insert(id, Instant::now());
    }

    pub fn expire_deletions(&self) {
        lock(&self.deleted).retain(|_, at| at.elapsed() < DELETE_IN_FLIGHT_MAX);
    }

    fn may_evict(&self, id: &ContentHash) -> bool {
        let is_idle = lock(&self.used).get(id).is_none_or(|usage| !usage.is_leased());
        is_idle && !lock(&self.deleted).contains_key(id)
    }

    pub fn write_metrics(&self, page: &mut Page) {
        let help = "Fetches of a file that a reader asked for and the cache lacked.";
        page.counter("jam_songs_cache_misses_total", help, self.misses.load(Relaxed));
        let help = "Files that were evicted from the cache of songs.";
        page.counter("jam_songs_cache_evicted_total", help, self.evicted.load(Relaxed));
    }
}

impl Blobs {
    /// Marks a file as used now, if the disk is a cache.
    pub(super) fn lease(&self, id: ContentHash) -> Option<Lease> {
        if !self.is_cache() {
            return None;
        }

        let now = Instant::now();
        let mut used = lock(&self.cache.used);
        let usage =
            used.entry(id).or_insert_with(|| Usage { last_used: now, lease: Lease::default() });
        usage.last_used = now;
        Some(usage.lease.clone())
    }

    /// Fetches queued songs and evicts others, whenever the disk is a cache.
    pub async fn run_cache(self: Arc<Self>, group: Group, bytes_max: u64) {
        let mut home = self.home.subscribe();
        loop {
            if !self.is_cache() {
                // This cannot fail, because `self` holds the sender.
                let _ = home.changed().await;
                continue;
            }

            let blobs = self.clone();
            let state = group.read(Shard::clone);
            let plan = move || {
                let began_ns = blobs.world.clock.processor_ns();
                let queued = blobs.fetch_queued(&state);
                let surplus = blobs.surplus(&state, &queued, bytes_max);
                let took_ns = blobs.world.clock.processor_ns().abs_diff(began_ns);
                (surplus, Duration::from_nanos(took_ns))
            };
            // If planning panics, nothing is evicted in this round.
            let (surplus, took) = self.world.blocking(plan).await.unwrap_or_default();

            let pause = POLL_INTERVAL.max(took * IDLE_FACTOR);
            let next_plan = Instant::now() + pause;
            if let Err(error) = self.evict_until(&surplus, next_plan).await {
                tracing::warn!(%error, "the cache of songs stays above its size for now");
                sleep(RETRY_AFTER).await;
            }
            tokio::time::sleep_until(next_plan).await;
        }
    }

    /// Returns the files that must stay, and has the missing ones fetched.
    fn fetch_queued(&self, state: &Shard) -> BTreeSet<ContentHash> {
        if self.is_edge {
            self.keep_wants(|_, _| false);
            return BTreeSet::new();
        }

        let queued = queued_files(state);
        // A file that the store lacks is looked for until it is repaired or lost.
        self.keep_wants(|id, want| {
            queued.contains(id) || want.gone != Gone::No || self.owes_store(id)
        });

        for id in &queued {
            if self.store.held(id).is_none() {
                self.prefetch(*id);
            }
        }
        queued
    }

    /// The files to evict, least recently used first. Uncommitted ones are left to the garbage
    /// collection.
    fn surplus(
        &self,
        state: &Shard,
        queued: &BTreeSet<ContentHash>,
        bytes_max: u64,
    ) -> Vec<ContentHash> {
        self.cache.expire_deletions();
        lock(&self.cache.used)
            .retain(|id, usage| usage.is_leased() || self.store.held(id).is_some());
        if self.store.total_bytes() <= bytes_max || self.store_outage().is_some() {
            return Vec::new();
        }

        let mut total = 0_u64;
        let mut candidates = Vec::new();
        for id in self.store.all_held() {
            let Some(bytes) = state.blob(&id) else { continue };
            total += bytes;

            let last_used = lock(&self.cache.used).get(&id).map(|usage| usage.last_used);
            let is_new = last_used.is_some_and(|at| at.elapsed() < RESIDENCE_MIN);
            if !is_new && !queued.contains(&id) && self.cache.may_evict(&id) {
                candidates.push(Candidate { last_used, id, bytes });
            }
        }
        candidates.sort_unstable();

        let mut surplus = Vec::new();
        for candidate in candidates {
            if total <= bytes_max {
                break;
            }
            total -= candidate.bytes;
            surplus.push(candidate.id);
        }
        surplus
    }

    /// Evicts these files in batches. A voter first verifies each one in the song store. Stops at
    /// the deadline, because the queues change.
    async fn evict_until(
        self: &Arc<Self>,
        surplus: &[ContentHash],
        deadline: Instant,
    ) -> Result<(), SongError> {
        for batch in surplus.chunks(EVICTED_AT_ONCE) {
            let mut checks = Vec::new();
            if !self.is_edge {
                for id in batch {
                    checks.push(self.ensure_stored(*id));
                }
            }
            let mut checked = join_all(checks).await.into_iter();
            if !self.is_edge {
                // A node that lags may not know that an object is being deleted, or that the
                // setting has changed.
                self.cluster.catch_up().await.map_err(SongError::Relayed)?;
            }

            let mut outcome = Ok(());
            for id in batch {
                if let Some(Err(error)) = checked.next() {
                    // Marking the file as used lets other files be tried first next time.
                    self.lease(*id);
                    outcome = Err(error);
                } else {
                    self.evict(*id).await?;
                }
            }

            if outcome.is_err() || Instant::now() >= deadline {
                return outcome;
            }
        }
        Ok(())
    }

    /// Removes a committed file from the disk, if under its lock the disk is still a cache and the
    /// file may still be evicted.
    async fn evict(&self, id: ContentHash) -> Result<(), SongError> {
        let song_lock = self.store.lock_blob(id, LockKind::Song).await;
        let Some(bytes) = self.cluster.blob(&id) else { return Ok(()) };
        if !self.is_cache() || !self.cache.may_evict(&id) {
            return Ok(());
        }
        let was_held = self.store.remove(&id);
        if !was_held {
            return Ok(());
        }

        // Has the file fetched again if the setting has just changed back.
        self.want(&id, bytes);
        let remove = move || song_lock.store.disk().remove(&song_lock.store.path_of(&id));
        self.world.try_blocking(remove).await?;

        self.cache.evicted.fetch_add(1, Relaxed);
        tracing::debug!(song = %id, bytes, "evicted a file from the cache");
        Ok(())
    }
}
