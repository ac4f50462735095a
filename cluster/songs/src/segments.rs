//! Songs in segments, as listeners fetch them. Segments are cut from the originals and kept in
//! packs, and the hot ones also in memory.
//!
//! A song of ordinary size is cut into memory when it is requested, and gets a pack only if that
//! happens often. A larger one gets its pack when it is uploaded or first requested. Packs are only
//! a bounded cache. A segment is verified against the hash in the manifest when it is loaded into
//! memory, and a pack that fails this check is rebuilt.

mod cache;
mod cut;
mod pcm;
mod provisional;
mod serve;

use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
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

pub use provisional::ReadProvisional;
pub use serve::{Receipt, service};

use crate::blobs::{Blobs, SongError};
use crate::packs::{Pack, PackStore, Rendition, renditions};
use cache::SegmentCache;
use pcm::Decoded;

/// Serves the segments of a node's songs.
pub struct Segments {
    world: World,
    blobs: Arc<Blobs>,
    packs: Arc<PackStore>,
    cache: SegmentCache,
    /// Segments that are encoded as gRPC messages. The listeners of a room ask for the same ones,
    /// and share these bytes.
    messages: SegmentCache,
    decoded: Arc<Decoded>,
    opened: Mutex<LruCache<Rendition, OpenPack>>,
    /// How often each song was cut without a pack. It outlasts `opened`, which many rooms overflow.
    cuts: Mutex<LruCache<TrackId, u64>>,
    /// Locks that are striped by song, so that only one task at a time cuts a given song.
    song_locks: [tokio::sync::Mutex<()>; SONG_LOCKS],
    cutting: Semaphore,
    served: IntCounterVec,
    read_provisional: OnceLock<ReadProvisional>,
}

struct OpenPack {
    /// The hash of the committed file that the pack was made from.
    blob: ContentHash,
    pack: Arc<Pack>,
}

/// How many packs are kept open. Each holds a manifest, of at most 60 KB for two hours.
const OPENED_MAX: NonZeroUsize = NonZeroUsize::new(128).expect("it is not 0");
const SONG_LOCKS: usize = 16;
/// How many songs are cut at once. Cutting takes the disk and a core.
const CUT_AT_ONCE: usize = 2;
/// How long a list of qualities waits for renditions that are not in the cache.
const RENDITIONS_TIMEOUT: Duration = Duration::from_secs(1);
/// The memory limit is divided by this to get the share for encoded messages.
const MESSAGES_SHARE: u64 = 4;
/// A segment is read a second time if its pack was damaged and had to be rebuilt.
const READ_ATTEMPTS: usize = 2;

impl Segments {
    /// Serves the songs of `blobs`, with their packs in `packs` and up to `hot_bytes_max` of
    /// segments in memory.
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
            song_locks: std::array::from_fn(|_| tokio::sync::Mutex::default()),
            cutting: Semaphore::new(CUT_AT_ONCE),
            served: counters(
                "jam_segments_served_total",
                "Segments that were given to listeners, but for decoded ones.",
                "rendition",
            ),
            read_provisional: OnceLock::new(),
        })
    }

    /// Returns the pack of a rendition, and creates it if necessary.
    ///
    /// # Errors
    /// If there is no such song or rendition, or this node does not have it yet.
    pub async fn pack(self: &Arc<Self>, rendition: Rendition) -> Result<Arc<Pack>, SongError> {
        // Only committed songs are served.
        match self.blobs.bytes_of(rendition).and_then(|blob| self.opened(rendition, &blob)) {
            Some(pack) => Ok(pack),
            // This future is large and seldom needed. Unboxed, it would enlarge each request for a
            // segment.
            None => Box::pin(in_own_task(self.clone().open_under_lock(rendition))).await,
        }
    }

    /// Opens a rendition's pack under its song's lock, so that concurrent requests open it only
    /// once. If the disk is a cache, the file is fetched first.
    async fn open_under_lock(
        self: Arc<Self>,
        rendition: Rendition,
    ) -> Result<Arc<Pack>, SongError> {
        let track = self.blobs.committed(&rendition.track).await?;
        let blob = Blobs::bytes_in(&track, rendition).ok_or(SongError::ManifestChanged)?;
        if track.provisional.is_some() {
            return self.renew_provisional(rendition, None).await;
        }

        // This comes before the lock, because cached songs must not wait behind a slow fetch.
        if self.blobs.fetches_on_demand() && self.find(rendition).await?.is_none() {
            self.blobs.demand(blob).await?;
        }

        let _song_lock = self.lock_song(rendition).await;
        if let Some(pack) = self.opened(rendition, &blob) {
            return Ok(pack);
        }

        let pack = Arc::new(self.open(rendition, blob, &track).await?);
        self.lock_opened().put(rendition, OpenPack { blob, pack: pack.clone() });
        Ok(pack)
    }

    /// Opens or makes a rendition's pack. An original that needs none on disk is cut into memory
    /// instead.
    async fn open(
        &self,
        rendition: Rendition,
        blob: ContentHash,
        track: &Track,
    ) -> Result<Pack, SongError> {
        match rendition.quality {
            Quality::Original => match self.find(rendition).await? {
                Some(pack) => Ok(pack),
                None if self.blobs.needs_pack(track.bytes)
                    || self.is_cut_too_often(rendition, track) =>
                {
                    self.make(rendition, track).await
                }
                None => {
                    let cut = self.cut_to_memory(rendition, track, 0).await?;
                    Ok(Pack::loose(cut.manifest))
                }
            },
            Quality::Opus(_) => self.open_transcoded(blob).await,
        }
    }

    /// Returns a song's packs at every quality that this node has, starting with the original.
    ///
    /// # Errors
    /// As [`Segments::pack`], for the original.
    pub async fn packs(
        self: &Arc<Self>,
        track: TrackId,
    ) -> Result<Vec<(Quality, Arc<Pack>)>, SongError> {
        let original = Rendition { track, quality: Quality::Original };
        let original_pack = self.pack(original).await?;
        let mut packs = vec![(Quality::Original, original_pack)];

        let song = self.blobs.committed(&track).await?;
        let deadline = Instant::now() + RENDITIONS_TIMEOUT;
        for quality in renditions(&song) {
            if self.blobs.fetches_on_demand()
                && let Some(blob) = Blobs::bytes_in(&song, Rendition { track, quality })
                && !matches!(timeout_at(deadline, self.blobs.demand(blob)).await, Ok(Ok(())))
            {
                continue;
            }

            // A rendition that has not arrived here yet is left out.
            if let Ok(pack) = self.pack(Rendition { track, quality }).await {
                packs.push((quality, pack));
            }
        }
        Ok(packs)
    }

    /// The length of a segment in bytes, or 0 if there is no such segment.
    ///
    /// # Errors
    /// As [`Segments::pack`].
    pub async fn length(
        self: &Arc<Self>,
        rendition: Rendition,
        index: usize,
    ) -> Result<usize, SongError> {
        let pack = self.pack(rendition).await?;
        Ok(pack.manifest().segments().get(index).map_or(0, |info| info.bytes as usize))
    }

    /// Returns the verified bytes of a segment.
    ///
    /// # Errors
    /// As [`Segments::pack`]; and if there is no such segment, or its hash is not the one that is
    /// asked for.
    pub async fn segment(
        self: &Arc<Self>,
        rendition: Rendition,
        index: usize,
        hash: &[u8],
    ) -> Result<Bytes, SongError> {
        for _ in 0..READ_ATTEMPTS {
            let pack = self.pack(rendition).await?;
            if pack.is_provisional() {
                return Box::pin(self.provisional_segment(rendition, pack, index, hash)).await;
            }

            let Some(info) = pack.manifest().segments().get(index) else {
                let count = pack.manifest().segments().len();
                return Err(SongError::Invalid(format!(
                    "it has {count} segments, so index {index} is out of range"
                )));
            };
            if info.hash != hash {
                return Err(SongError::ManifestChanged);
            }

            if let Some(bytes) = self.cache.find(rendition, index, &info.hash) {
                return Ok(bytes);
            }
            if pack.is_uncached() {
                let cut = self.clone().cut_again(rendition, pack.clone(), index);
                return Box::pin(in_own_task(cut)).await;
            }

            let source = pack.clone();
            if let Some(bytes) = self.world.try_blocking(move || source.read(index)).await? {
                self.cache.keep(rendition, index, info.hash, bytes.clone());
                return Ok(bytes);
            }

            tracing::warn!(song = %rendition.track, quality = %rendition.quality, index, "a segment on the disk is corrupt; regenerating it");
            self.drop_pack(rendition).await?;
        }
        Err(SongError::NotHere(rendition.track.into()))
    }

    /// Returns the encoded messages of the segment with this hash, from memory or else from `make`.
    fn messages(
        &self,
        rendition: Rendition,
        index: usize,
        hash: &[u8],
        make: impl FnOnce() -> Bytes,
    ) -> Bytes {
        let Ok(hash) = hash.try_into() else { return make() };
        self.messages.find(rendition, index, &hash).unwrap_or_else(|| {
            let messages = make();
            self.messages.keep(rendition, index, hash, messages.clone());
            messages
        })
    }

    /// Counts that a segment, or a part of one, is sent to a listener.
    pub fn count_served(&self, rendition: Rendition) {
        self.served.with_label_values(&[rendition.quality.to_string()]).inc();
    }

    /// Writes the metrics of the packs and of the segments in memory.
    pub fn tell(&self, page: &mut Page) {
        let (packs, bytes) = self.packs.total();
        page.gauge("jam_packs", "Packs of segments on the disk.", packs as f64);
        page.gauge("jam_packs_bytes", "Bytes of these packs.", bytes as f64);

        let cache = (self.cache.bytes() + self.messages.bytes()) as f64;
        page.gauge("jam_hot_segments_bytes", "Bytes of segments in memory.", cache);
        page.add(&self.served);
        self.decoded.write_metrics(page);
    }

    async fn lock_song(&self, rendition: Rendition) -> tokio::sync::MutexGuard<'_, ()> {
        // A track's id is a hash, so its first byte spreads songs evenly over the locks.
        let stripe = usize::from(rendition.track.0[0]) % SONG_LOCKS;
        self.song_locks[stripe].lock().await
    }

    /// The open pack of a rendition, if it was made from this file.
    fn opened(&self, rendition: Rendition, blob: &ContentHash) -> Option<Arc<Pack>> {
        let mut opened = self.lock_opened();
        opened.get(&rendition).filter(|open| open.blob == *blob).map(|open| open.pack.clone())
    }

    fn lock_opened(&self) -> MutexGuard<'_, LruCache<Rendition, OpenPack>> {
        self.opened.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Discards a damaged pack. Fails unless this node can rebuild it from the original.
    async fn drop_pack(&self, rendition: Rendition) -> Result<(), SongError> {
        let dropped = self.lock_opened().pop(&rendition);
        if rendition.quality != Quality::Original {
            // A transcoded pack can't be rebuilt here, so it is repaired like any other file.
            if let Some(open) = dropped {
                self.blobs.report_corrupt(&open.blob);
            }
            return Err(SongError::NotHere(rendition.track.into()));
        }

        let packs = self.packs.clone();
        Ok(self.world.try_blocking(move || packs.remove(rendition)).await?)
    }
}
