//! Derived blobs: data that was computed from tracks, stored by the nodes under its hash. Tracks
//! may share a blob, such as the cover of an album.

use imbl::{OrdMap, OrdSet};

use crate::ids::{ContentHash, TrackId};
use crate::wire::v1::{Derived, Track};

/// An index of the derived blobs of all tracks.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Blobs {
    blobs: OrdMap<ContentHash, Blob>,
    /// Tracks whose renditions are still to be made.
    unrendered: OrdSet<TrackId>,
    /// Tracks whose loudness is still to be measured.
    pub estimated: OrdSet<TrackId>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Blob {
    bytes: u64,
    /// The number of tracks that refer to the blob.
    tracks: u64,
}

impl Blobs {
    /// Counts a reference to each derived blob of a track that is new or has changed.
    pub fn add(&mut self, id: TrackId, track: &Track) {
        if track.rendered {
            self.unrendered.remove(&id);
        } else {
            self.unrendered.insert(id);
        }
        if track.estimated {
            self.estimated.insert(id);
        }

        for (hash, bytes) in track.derived.iter().filter_map(hash_and_length) {
            let blob = self.blobs.entry(hash).or_insert(Blob { bytes, tracks: 0 });
            blob.tracks += 1;
        }
    }

    /// Removes a track. Returns the blobs that no other track has.
    pub fn remove_track(&mut self, id: &TrackId, track: &Track) -> Vec<ContentHash> {
        self.unrendered.remove(id);
        self.estimated.remove(id);
        self.release(&track.derived)
    }

    /// Drops one reference to each of these blobs. Returns those that no track has any more.
    pub fn release(&mut self, derived: &[Derived]) -> Vec<ContentHash> {
        let mut gone = Vec::new();
        for (hash, _) in derived.iter().filter_map(hash_and_length) {
            let Some(Blob { tracks, .. }) = self.blobs.get_mut(&hash) else { continue };
            *tracks -= 1;
            if *tracks == 0 {
                self.blobs.remove(&hash);
                gone.push(hash);
            }
        }
        gone
    }

    /// The length of a blob, if any track has it.
    pub fn bytes(&self, hash: &ContentHash) -> Option<u64> {
        self.blobs.get(hash).map(|blob| blob.bytes)
    }

    /// Tracks whose renditions are still to be made.
    pub fn unrendered(&self) -> impl Iterator<Item = TrackId> {
        self.unrendered.iter().copied()
    }

    /// All blobs, with their lengths.
    pub fn iter(&self) -> impl Iterator<Item = (&ContentHash, u64)> {
        self.blobs.iter().map(|(id, blob)| (id, blob.bytes))
    }
}

/// The hash and length of a blob. The hash was validated when it entered the state.
pub(super) fn hash_and_length(derived: &Derived) -> Option<(ContentHash, u64)> {
    Some((ContentHash::from_wire(&derived.id).ok()?, derived.bytes))
}
