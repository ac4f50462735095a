//! An in-memory cache of the most recently requested segments.

use std::sync::Mutex;

use bytes::Bytes;
use jam_engine::task::lock;
use lru::LruCache;

use crate::packs::Rendition;

/// Holds a bounded number of bytes, and evicts the least recently used segment first.
pub(super) struct SegmentCache {
    bytes_max: u64,
    inner: Mutex<Inner>,
}

struct Inner {
    segments: LruCache<(Rendition, usize), Segment>,
    bytes: u64,
}

struct Segment {
    hash: [u8; 32],
    bytes: Bytes,
}

impl SegmentCache {
    pub(super) fn new(bytes_max: u64) -> Self {
        Self { bytes_max, inner: Mutex::new(Inner { segments: LruCache::unbounded(), bytes: 0 }) }
    }

    /// Returns the segment, if it is cached with this hash.
    pub(super) fn find(
        &self,
        rendition: Rendition,
        index: usize,
        hash: &[u8; 32],
    ) -> Option<Bytes> {
        let mut inner = lock(&self.inner);
        let found = inner.segments.get(&(rendition, index))?;
        (found.hash == *hash).then(|| found.bytes.clone())
    }

    /// Adds a verified segment.
    pub(super) fn keep(&self, rendition: Rendition, index: usize, hash: [u8; 32], bytes: Bytes) {
        let mut inner = lock(&self.inner);
        inner.bytes += bytes.len() as u64;
        if let Some((_, before)) = inner.segments.push((rendition, index), Segment { hash, bytes })
        {
            inner.bytes -= before.bytes.len() as u64;
        }

        while inner.bytes > self.bytes_max {
            let Some((_, oldest)) = inner.segments.pop_lru() else { break };
            inner.bytes -= oldest.bytes.len() as u64;
        }
    }

    pub(super) fn bytes_max(&self) -> u64 {
        self.bytes_max
    }

    /// The total size of the cached segments.
    pub(super) fn bytes(&self) -> u64 {
        lock(&self.inner).bytes
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::ids::TrackId;
    use jam_proto::quality::Quality;

    use super::*;

    #[test]
    fn the_least_recently_used_segment_is_evicted_and_a_wrong_hash_is_a_miss() {
        let cache = SegmentCache::new(20);
        let rendition = Rendition { track: TrackId([1; 32]), quality: Quality::Original };
        let bytes = || Bytes::from_static(&[0; 8]);
        cache.keep(rendition, 0, [0; 32], bytes());
        cache.keep(rendition, 1, [1; 32], bytes());
        assert!(cache.find(rendition, 0, &[0; 32]).is_some());

        cache.keep(rendition, 2, [2; 32], bytes());
        assert!(cache.find(rendition, 1, &[1; 32]).is_none());
        assert!(cache.find(rendition, 0, &[0; 32]).is_some());
        assert!(cache.find(rendition, 2, &[9; 32]).is_none());
        assert_eq!(cache.bytes(), 16);

        cache.keep(rendition, 2, [3; 32], bytes());
        assert_eq!(cache.bytes(), 16);
    }
}
