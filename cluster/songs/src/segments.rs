//! Songs in segments, as listeners fetch them: cut from the originals, kept in packs, the hot ones
//! in memory.
//!
//! A song of ordinary size is cut into memory when somebody asks for it, and gets a pack only if
//! that happens often. A larger one gets its pack when it is taken, or first asked for. Packs are a
//! bounded cache and no more. What is given away was checked against the hash in the manifest just
//! before it came into memory; a pack that does not pass is made again.

mod cache;
mod cut;
mod pcm;
mod serve;

use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use jam_engine::metrics::{Page, counters};
use jam_engine::task::on_runtime::in_own_task;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::quality::Quality;
use jam_proto::wire::v1::Track;
use jam_world::World;
use lru::LruCache;
use prometheus::IntCounterVec;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

pub use serve::{Receipt, service};

use crate::blobs::{Blobs, SongError};
use crate::packs::{Pack, PackStore, Rendition, renditions};
use cache::SegmentCache;
use pcm::Decoded;

/// What a node serves of songs in segments.
pub struct Segments {
    world: World,
    blobs: Arc<Blobs>,
    packs: Arc<PackStore>,
    cache: SegmentCache,
    /// Segments as gRPC's messages. The listeners of a room ask for the same ones, and share these
    /// bytes.
    messages: SegmentCache,
    decoded: Arc<Decoded>,
    /// With the bytes that they are of.
    opened: Mutex<LruCache<Rendition, (ContentHash, Arc<Pack>)>>,
    /// How often each song was cut without a pack. It outlasts `opened`, which many rooms overflow.
    cuts: Mutex<LruCache<TrackId, u64>>,
    /// Only one at a time makes a pack of a certain song.
    turns: [tokio::sync::Mutex<()>; TURNS],
    cutting: Semaphore,
    served: IntCounterVec,
}

/// Packs that are kept open: a manifest each, at most 60 KB for two hours.
const OPENED_MAX: NonZeroUsize = NonZeroUsize::new(128).expect("it is not 0");
const TURNS: usize = 16;
/// Packs that are made at once: it takes the disk, and a core.
const CUT_AT_ONCE: usize = 2;
/// How long a list of qualities waits for renditions that are not in the cache.
const RENDITIONS_TIMEOUT: Duration = Duration::from_secs(1);
/// One in so many of the bytes in memory are for messages.
const MESSAGES_SHARE: u64 = 4;

impl Segments {
    /// Of the songs of `blobs`, with packs in `packs`, and so many bytes of segments in memory.
    pub fn new(
        world: &World,
        blobs: Arc<Blobs>,
        packs: Arc<PackStore>,
        hot_bytes_max: u64,
    ) -> Arc<Self> {
        Arc::new(Self {
            world: world.clone(),
            blobs,
            packs,
            cache: SegmentCache::new(hot_bytes_max - hot_bytes_max / MESSAGES_SHARE),
            messages: SegmentCache::new(hot_bytes_max / MESSAGES_SHARE),
            decoded: Arc::default(),
            opened: Mutex::new(LruCache::new(OPENED_MAX)),
            cuts: Mutex::new(LruCache::unbounded()),
            turns: std::array::from_fn(|_| tokio::sync::Mutex::default()),
            cutting: Semaphore::new(CUT_AT_ONCE),
            served: counters(
                "jam_segments_served_total",
                "Segments that were given to listeners, but for decoded ones.",
                "rendition",
            ),
        })
    }

    /// What a song is cut into, made if need be.
    ///
    /// # Errors
    /// If there is no such song or rendition, or this node does not have it yet.
    pub async fn pack(self: &Arc<Self>, of: Rendition) -> Result<Arc<Pack>, SongError> {
        // Only what is committed is given away.
        match self.blobs.bytes_of(of).and_then(|blob| self.opened(of, &blob)) {
            Some(pack) => Ok(pack),
            // Seldom needed and large: each request for a segment would carry it along.
            None => Box::pin(in_own_task(self.clone().open_in_turn(of))).await,
        }
    }

    async fn open_in_turn(self: Arc<Self>, of: Rendition) -> Result<Arc<Pack>, SongError> {
        let track = self.blobs.committed(&of.track).await?;
        let blob = Blobs::bytes_in(&track, of).ok_or(SongError::ManifestChanged)?;
        // Before the turn: cached songs must not wait behind a slow fetch.
        if self.blobs.fetches_on_demand() && self.find(of).await?.is_none() {
            self.blobs.demand(blob).await?;
        }
        let _turn = self.turn(of).await;
        if let Some(pack) = self.opened(of, &blob) {
            return Ok(pack);
        }
        let pack = Arc::new(self.open(of, blob, &track).await?);
        self.lock_opened().put(of, (blob, pack.clone()));
        Ok(pack)
    }

    async fn open(
        &self,
        of: Rendition,
        blob: ContentHash,
        track: &Track,
    ) -> Result<Pack, SongError> {
        match of.quality {
            Quality::Original => match self.find(of).await? {
                Some(pack) => Ok(pack),
                None if self.blobs.needs_pack(track.bytes) || self.is_cut_too_often(of, track) => {
                    self.make(of, track).await
                }
                None => Ok(Pack::loose(self.cut_to_memory(of, track, 0).await?.manifest)),
            },
            Quality::Opus(_) => self.rendition(blob).await,
        }
    }

    /// What a song is cut into at every quality that this node has: the original first.
    ///
    /// # Errors
    /// As [`Segments::pack`], for the original.
    pub async fn packs(
        self: &Arc<Self>,
        track: TrackId,
    ) -> Result<Vec<(Quality, Arc<Pack>)>, SongError> {
        let original = Rendition { track, quality: Quality::Original };
        let mut packs = vec![(Quality::Original, self.pack(original).await?)];
        let (song, deadline) =
            (self.blobs.committed(&track).await?, Instant::now() + RENDITIONS_TIMEOUT);
        for quality in renditions(&song) {
            if self.blobs.fetches_on_demand()
                && let Some(blob) = Blobs::bytes_in(&song, Rendition { track, quality })
                && !matches!(timeout_at(deadline, self.blobs.demand(blob)).await, Ok(Ok(())))
            {
                continue;
            }
            // One that is still on its way is not promised.
            if let Ok(pack) = self.pack(Rendition { track, quality }).await {
                packs.push((quality, pack));
            }
        }
        Ok(packs)
    }

    /// How many bytes a segment has; 0: there is no such segment.
    ///
    /// # Errors
    /// As [`Segments::pack`].
    pub async fn length(self: &Arc<Self>, of: Rendition, index: usize) -> Result<usize, SongError> {
        let pack = self.pack(of).await?;
        Ok(pack.manifest().segments().get(index).map_or(0, |info| info.bytes as usize))
    }

    /// A segment's bytes, checked.
    ///
    /// # Errors
    /// As [`Segments::pack`]; and if there is no such segment, or its hash is not the one that is
    /// asked for.
    pub async fn segment(
        self: &Arc<Self>,
        of: Rendition,
        index: usize,
        hash: &[u8],
    ) -> Result<Bytes, SongError> {
        // Twice, since a pack may be found damaged once.
        for _ in 0..2 {
            let pack = self.pack(of).await?;
            let Some(info) = pack.manifest().segments().get(index) else {
                let count = pack.manifest().segments().len();
                return Err(SongError::Invalid(format!(
                    "it has {count} segments, so index {index} is out of range"
                )));
            };
            if info.hash != hash {
                return Err(SongError::ManifestChanged);
            }
            if let Some(bytes) = self.cache.find(of, index, &info.hash) {
                return Ok(bytes);
            }
            if pack.is_uncached() {
                let cut = self.clone().cut_again(of, pack.clone(), index);
                return Box::pin(in_own_task(cut)).await;
            }
            let from = pack.clone();
            if let Some(bytes) = self.world.try_blocking(move || from.read(index)).await? {
                self.cache.keep(of, index, info.hash, bytes.clone());
                return Ok(bytes);
            }
            tracing::warn!(song = %of.track, quality = %of.quality, index, "a segment on the disk is corrupt; regenerating it");
            self.drop_pack(of).await?;
        }
        Err(SongError::NotHere(of.track.into()))
    }

    /// The messages of the segment that has `hash`, from memory or from `make`.
    fn messages(
        &self,
        of: Rendition,
        index: usize,
        hash: &[u8],
        make: impl FnOnce() -> Bytes,
    ) -> Bytes {
        let Ok(hash) = hash.try_into() else { return make() };
        self.messages.find(of, index, &hash).unwrap_or_else(|| {
            let messages = make();
            self.messages.keep(of, index, hash, messages.clone());
            messages
        })
    }

    /// A listener is given a segment, or a part of one.
    pub fn count_served(&self, of: Rendition) {
        self.served.with_label_values(&[of.quality.to_string()]).inc();
    }

    /// Writes what is kept.
    pub fn tell(&self, page: &mut Page) {
        let (packs, bytes) = self.packs.total();
        page.gauge("jam_packs", "Packs of segments on the disk.", packs as f64);
        page.gauge("jam_packs_bytes", "Bytes of these packs.", bytes as f64);
        let cache = (self.cache.bytes() + self.messages.bytes()) as f64;
        page.gauge("jam_hot_segments_bytes", "Bytes of segments in memory.", cache);
        page.add(&self.served);
        self.decoded.tell(page);
    }

    async fn turn(&self, of: Rendition) -> tokio::sync::MutexGuard<'_, ()> {
        self.turns[usize::from(of.track.0[0]) % TURNS].lock().await
    }

    fn opened(&self, of: Rendition, blob: &ContentHash) -> Option<Arc<Pack>> {
        let mut opened = self.lock_opened();
        opened.get(&of).filter(|(same, _)| same == blob).map(|(_, pack)| pack.clone())
    }

    fn lock_opened(&self) -> MutexGuard<'_, LruCache<Rendition, (ContentHash, Arc<Pack>)>> {
        self.opened.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn drop_pack(&self, of: Rendition) -> Result<(), SongError> {
        let dropped = self.lock_opened().pop(&of);
        if of.quality != Quality::Original {
            // It can't be made again here: it is repaired like any other bytes.
            if let Some((blob, _)) = dropped {
                self.blobs.doubt(&blob);
            }
            return Err(SongError::NotHere(of.track.into()));
        }
        let packs = self.packs.clone();
        Ok(self.world.try_blocking(move || packs.remove(of)).await?)
    }
}
