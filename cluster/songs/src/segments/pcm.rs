//! Segments as PCM samples, for browsers that have no decoder. Each segment is decoded once for all
//! clients that ask for it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use bytes::Bytes;
use jam_engine::metrics::Page;
use jam_engine::task::on_runtime::in_own_task;
use jam_media::{Manifest, SegmentDecoder};
use tokio::sync::{Mutex, Semaphore};

use super::Segments;
use super::cache::SegmentCache;
use crate::blobs::SongError;
use crate::packs::Rendition;

/// Two channels of 16 bits.
const FRAME_BYTES: usize = 4;
/// Six minutes at 44.1 kHz: the guests who come late find the current song still there.
const CACHE_BYTES_MAX: u64 = 64 << 20;
const DECODED_AT_ONCE: usize = 2;
/// Further requests are refused, and have to be retried.
const WAITING_MAX: usize = 64;

/// The decoded segments, and the limits on decoding.
pub(super) struct Decoded {
    cache: SegmentCache,
    /// A segment always maps to the same lock, so a second request for it finds it in the cache.
    locks: [Arc<Mutex<()>>; DECODED_AT_ONCE],
    waiting: Semaphore,
    count: AtomicU64,
}

impl Default for Decoded {
    fn default() -> Self {
        Self {
            cache: SegmentCache::new(CACHE_BYTES_MAX),
            locks: Default::default(),
            waiting: Semaphore::new(WAITING_MAX),
            count: AtomicU64::new(0),
        }
    }
}

impl Decoded {
    pub(super) fn write_metrics(&self, page: &mut Page) {
        let help = "Segments that were decoded for browsers without a decoder.";
        page.counter("jam_pcm_segments_total", help, self.count.load(Relaxed));
        page.gauge("jam_pcm_bytes", "Bytes of these in memory.", self.cache.bytes() as f64);
    }
}

impl Segments {
    /// The length of a decoded segment in bytes, or 0 if there is no such segment.
    ///
    /// # Errors
    /// As [`Segments::pack`].
    pub async fn pcm_length(
        self: &Arc<Self>,
        rendition: Rendition,
        index: usize,
    ) -> Result<usize, SongError> {
        let pack = self.pack(rendition).await?;
        let info = pack.manifest().segments().get(index);
        Ok(info.map_or(0, |info| info.frames as usize * FRAME_BYTES))
    }

    /// A segment's frames: stereo, 16 bits, little-endian.
    ///
    /// # Errors
    /// As [`Segments::segment`]; and [`SongError::Busy`] while too many wait.
    pub async fn pcm(
        self: &Arc<Self>,
        rendition: Rendition,
        index: usize,
        hash: [u8; 32],
    ) -> Result<Bytes, SongError> {
        if let Some(samples) = self.decoded.cache.find(rendition, index, &hash) {
            return Ok(samples);
        }

        let _waiting = self.decoded.waiting.try_acquire().map_err(|_| SongError::Busy)?;
        let bytes = self.segment(rendition, index, &hash).await?;
        in_own_task(self.clone().decode_under_lock(rendition, index, hash, bytes)).await
    }

    /// Decodes a segment and caches its samples, unless another request has done so during the wait
    /// for the lock. Segments share `DECODED_AT_ONCE` locks, which also bounds the parallel work.
    async fn decode_under_lock(
        self: Arc<Self>,
        rendition: Rendition,
        index: usize,
        hash: [u8; 32],
        bytes: Bytes,
    ) -> Result<Bytes, SongError> {
        let decoded = self.decoded.clone();
        let stripe = usize::from(hash[0]) % DECODED_AT_ONCE;
        let guard = decoded.locks[stripe].clone().lock_owned().await;
        if let Some(samples) = decoded.cache.find(rendition, index, &hash) {
            return Ok(samples);
        }

        let pack = self.pack(rendition).await?;
        let decode = move || {
            // The lock is held until the work is done, even if the request is cancelled.
            let _guard = guard;
            let samples = decode(pack.manifest(), index, &bytes)?;
            decoded.cache.keep(rendition, index, hash, samples.clone());
            decoded.count.fetch_add(1, Relaxed);
            Ok(samples)
        };
        self.world.awaited(decode).await?
    }
}

fn decode(manifest: &Manifest, index: usize, bytes: &[u8]) -> Result<Bytes, SongError> {
    let mut decoder = SegmentDecoder::new(Arc::new(manifest.clone()))?;
    decoder.take(index, bytes.to_vec()).map_err(|_| SongError::ManifestChanged)?;
    Ok(decoder.read_s16().into())
}
