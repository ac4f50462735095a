//! Segments as plain samples, for browsers that have no decoder. One decoding serves all who ask
//! for a segment.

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
/// Further requests are told to try again.
const WAITING_MAX: usize = 64;

/// What was decoded, and who decodes.
pub(super) struct Decoded {
    cache: SegmentCache,
    /// A segment always has the same one, so whoever comes second finds it in the cache.
    turns: [Arc<Mutex<()>>; DECODED_AT_ONCE],
    waiting: Semaphore,
    count: AtomicU64,
}

impl Default for Decoded {
    fn default() -> Self {
        Self {
            cache: SegmentCache::new(CACHE_BYTES_MAX),
            turns: Default::default(),
            waiting: Semaphore::new(WAITING_MAX),
            count: AtomicU64::new(0),
        }
    }
}

impl Decoded {
    pub(super) fn tell(&self, page: &mut Page) {
        let help = "Segments that were decoded for browsers without a decoder.";
        page.counter("jam_pcm_segments_total", help, self.count.load(Relaxed));
        page.gauge("jam_pcm_bytes", "Bytes of these in memory.", self.cache.bytes() as f64);
    }
}

impl Segments {
    /// How many bytes a segment has when it is decoded; 0: there is no such segment.
    ///
    /// # Errors
    /// As [`Segments::pack`].
    pub async fn pcm_length(
        self: &Arc<Self>,
        of: Rendition,
        index: usize,
    ) -> Result<usize, SongError> {
        let pack = self.pack(of).await?;
        let info = pack.manifest().segments().get(index);
        Ok(info.map_or(0, |info| info.frames as usize * FRAME_BYTES))
    }

    /// A segment's frames: stereo, 16 bits, little-endian.
    ///
    /// # Errors
    /// As [`Segments::segment`]; and [`SongError::Busy`] while too many wait.
    pub async fn pcm(
        self: &Arc<Self>,
        of: Rendition,
        index: usize,
        hash: [u8; 32],
    ) -> Result<Bytes, SongError> {
        if let Some(samples) = self.decoded.cache.find(of, index, &hash) {
            return Ok(samples);
        }
        let _waiting = self.decoded.waiting.try_acquire().map_err(|_| SongError::Busy)?;
        let bytes = self.segment(of, index, &hash).await?;
        in_own_task(self.clone().decode_in_turn(of, index, hash, bytes)).await
    }

    async fn decode_in_turn(
        self: Arc<Self>,
        of: Rendition,
        index: usize,
        hash: [u8; 32],
        bytes: Bytes,
    ) -> Result<Bytes, SongError> {
        let decoded = self.decoded.clone();
        let turn = decoded.turns[usize::from(hash[0]) % DECODED_AT_ONCE].clone().lock_owned().await;
        if let Some(samples) = decoded.cache.find(of, index, &hash) {
            return Ok(samples);
        }
        let pack = self.pack(of).await?;
        let decode = move || {
            // It lasts until the work is done, also if the request is given up.
            let _turn = turn;
            let samples = decode(pack.manifest(), index, &bytes)?;
            decoded.cache.keep(of, index, hash, samples.clone());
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
