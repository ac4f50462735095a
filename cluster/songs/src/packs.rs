//! Packs: songs cut into segments, one file for each song and quality, in a bounded folder.
//!
//! A pack can be rebuilt from its song at any time. So the folder is a cache, from which the least
//! recently used packs are evicted.

mod cut;
mod pack;
mod store;

use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;
use jam_proto::wire::v1::{Derived, Track};

pub use cut::CutError;
pub(crate) use cut::{cut, cut_into, cut_new};
pub use pack::Pack;
pub(crate) use pack::tail as pack_tail;
pub use store::{LOOSE_BYTES_MAX, PackStore};

/// A song at one quality.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Rendition {
    /// The song.
    pub track: TrackId,
    /// The original, or a transcoded bitrate.
    pub quality: Quality,
}

/// Whether a derived file is a rendition. Renditions are committed under the names of their
/// qualities.
pub(crate) fn is_rendition(derived: &Derived) -> bool {
    derived.name.parse::<Quality>().is_ok()
}

/// The qualities that a song has besides the original, from low to high.
pub fn renditions(track: &Track) -> Vec<Quality> {
    let mut all: Vec<Quality> =
        track.derived.iter().filter_map(|file| file.name.parse().ok()).collect();
    all.sort_unstable();
    all
}
