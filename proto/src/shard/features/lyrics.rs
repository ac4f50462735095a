//! Lyrics that are stored beside a track. The log has only their hash and length.
//!
//! They have no state of their own, because they are among the track's derived blobs.

use std::sync::Arc;

use super::TrackTable;
use crate::convert::{self, Malformed};
use crate::ids::TrackId;
use crate::library::{ATTACHED_LYRICS, LOOKED_UP_LYRICS, SOURCE_LYRICS};
use crate::limits::DERIVED_MAX;
use crate::shard::{Applied, Outcome};
use crate::wire::log::v1 as log;
use crate::wire::v1::Derived;

impl Derived {
    /// Whether these bytes are an encoded `SongLyrics`.
    pub fn is_lyrics(&self) -> bool {
        [ATTACHED_LYRICS, SOURCE_LYRICS, LOOKED_UP_LYRICS].contains(&self.name.as_str())
    }
}

/// Sets or removes one kind of a track's lyrics. The outcome is the track, so that every node
/// fetches the bytes.
///
/// The caller is not checked, and the outcome is not kept for retries.
pub(in crate::shard) fn set_lyrics(
    table: TrackTable<'_>,
    set: &log::SetLyrics,
) -> Result<Applied, Malformed> {
    let id = TrackId::from_wire(&set.track)?;
    let lyrics = Derived { name: set.name.clone(), id: set.blob.clone(), bytes: set.bytes };
    if !lyrics.is_lyrics() {
        return Err(Malformed::Contradiction("the name of lyrics"));
    }

    let track = Arc::make_mut(table.tracks.get_mut(&id).ok_or(Malformed::Missing("the track"))?);
    let mut derived = track.derived.clone();
    derived.retain(|blob| blob.name != lyrics.name);
    // An empty blob only removes the lyrics.
    if !set.blob.is_empty() {
        derived.push(lyrics);
    }
    convert::check_derived(&derived)?;

    let before = std::mem::replace(&mut track.derived, derived);
    table.derived.add(id, track);
    let gone = table.derived.release(&before);
    Ok(Applied { gone, ..Applied::only(Outcome::Track(track.clone())) })
}

/// The derived blobs that a track has after it was rendered. Its lyrics may have changed meanwhile,
/// so they are taken from the blobs that it has `now`.
pub(in crate::shard) fn keeping_lyrics(now: &[Derived], rendered: &[Derived]) -> Vec<Derived> {
    let lyrics = now.iter().filter(|blob| blob.is_lyrics());
    let others = rendered.iter().filter(|blob| !blob.is_lyrics());
    lyrics.chain(others).take(DERIVED_MAX).cloned().collect()
}
