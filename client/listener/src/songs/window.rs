//! The segments that a listener holds on to. They are admitted by urgency until the cache is full,
//! and all others may be evicted.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;

use super::local::{LocalRendition, LocalSong};

/// Identifies a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SegmentId {
    pub track: TrackId,
    pub quality: Quality,
    pub index: usize,
}

/// Segments that are here or are to be fetched.
#[derive(Debug, Default)]
pub(super) struct Window {
    hashes: BTreeMap<SegmentId, [u8; 32]>,
    bytes: u64,
    /// Whether a segment did not fit. Nothing less urgent then takes the remaining space, since it
    /// would soon be evicted again.
    is_full: bool,
}

impl Window {
    /// Admits a song's frames at `quality`, and what is here of them at other qualities, while the
    /// window stays within `bytes_max`. Returns the frame up to which they are admitted.
    pub(super) fn admit(
        &mut self,
        song: &LocalSong,
        quality: Quality,
        from: u64,
        to: u64,
        bytes_max: u64,
    ) -> u64 {
        let renditions = song.renditions();
        // Until its manifest is here, another quality stands in for the chosen one.
        let Some(chosen) = song.rendition(quality).or_else(|| renditions.first().cloned()) else {
            return if self.is_full { from } else { to };
        };

        let mut at = from;
        while at < to {
            let Some(index) = chosen.segment_within(at) else { return at };
            let end = chosen.segment_end(index).max(at + 1);
            let mut segments = vec![(&*chosen, index)];
            for other in renditions.iter().filter(|other| other.quality != chosen.quality) {
                segments.extend(ready_within(other, at, end).map(|index| (&**other, index)));
            }
            if !self.insert(song.track, &segments, bytes_max) {
                return at;
            }
            at = end;
        }
        to
    }

    /// Inserts all of these segments, or none.
    fn insert(
        &mut self,
        track: TrackId,
        segments: &[(&LocalRendition, usize)],
        bytes_max: u64,
    ) -> bool {
        let id = |rendition: &LocalRendition, index| SegmentId {
            track,
            quality: rendition.quality,
            index,
        };
        let added: u64 = segments
            .iter()
            .filter(|(rendition, index)| !self.contains(id(rendition, *index)))
            .map(|(rendition, index)| u64::from(rendition.manifest.segments()[*index].bytes))
            .sum();
        if added > 0 && (self.is_full || self.bytes + added > bytes_max) {
            self.is_full = true;
            return false;
        }

        self.bytes += added;
        for (rendition, index) in segments {
            let hash = rendition.manifest.segments()[*index].hash;
            self.hashes.insert(id(rendition, *index), hash);
        }
        true
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn contains(&self, segment: SegmentId) -> bool {
        self.hashes.contains_key(&segment)
    }

    pub(super) fn hashes(&self) -> BTreeSet<[u8; 32]> {
        self.hashes.values().copied().collect()
    }

    /// Marks a song's segments outside the window as not ready, so that the player does not count
    /// on them. This must come before they are evicted.
    pub(super) fn release_others(&self, song: &LocalSong) {
        for rendition in song.renditions().iter() {
            for index in 0..rendition.manifest.segments().len() {
                let segment = SegmentId { track: song.track, quality: rendition.quality, index };
                if !self.contains(segment) {
                    rendition.release(index);
                }
            }
        }
    }
}

/// The ready segments that hold any of the frames `from..to`.
fn ready_within(rendition: &LocalRendition, from: u64, to: u64) -> impl Iterator<Item = usize> {
    let ends = rendition.segment_at(from).zip(rendition.segment_at(to - 1));
    let indexes = ends.into_iter().flat_map(|(first, last)| first..=last);
    indexes.filter(move |index| rendition.is_ready(*index))
}
