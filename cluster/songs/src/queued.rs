//! The order in which rooms need songs, for work that should serve listeners first.

use std::collections::BTreeSet;

use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::shard::Shard;
use jam_proto::time::Flicks;

/// How many entries of each room's queue are considered. They are hours of music, and later entries
/// move up.
const ENTRIES: usize = 100;
/// How many songs of each room's history are considered. `back` and a repeating room play them
/// again.
const PLAYED: usize = 10;
/// A paused room counts as if it resumed after this time.
pub(super) const PAUSE: Flicks = Flicks::from_secs(600);

/// The files of all songs in any queue, unless they are lost. Looks at every room.
pub(super) fn queued_files(state: &Shard) -> BTreeSet<ContentHash> {
    let mut tracks = BTreeSet::new();
    for (_, room) in state.rooms() {
        let now = state.last_stamp().max(room.last_effective());
        tracks.extend(room.queue_at(now).iter().map(|entry| entry.track));
    }

    let kept = tracks.iter().filter(|id| !state.is_lost(id)).filter_map(|id| state.track(id));
    let files = kept.flat_map(|track| {
        let derived = track.derived.iter().map(|file| &file.id);
        std::iter::once(&track.id).chain(derived)
    });
    files.filter_map(|id| ContentHash::from_wire(id).ok()).collect()
}

/// The tracks of all rooms, ordered by the time until they play, and then the recently played ones.
/// A track may appear twice. Looks at every room.
pub fn soonest_first(state: &Shard) -> Vec<TrackId> {
    let mut queued = Vec::new();
    let mut played = Vec::new();
    for (_, room) in state.rooms() {
        // While a room plays, the log gets a stamp every few seconds.
        let now = state.last_stamp().max(room.last_effective());
        let sounding = room.at(now);

        let mut starts_in = if sounding.playing { Flicks::ZERO - sounding.position } else { PAUSE };
        for entry in room.queue_head_at(now, ENTRIES) {
            queued.push((starts_in, entry.track));
            starts_in += Flicks::from_frames(entry.frames, entry.sample_rate);
        }
        played.extend(room.history_at(now).iter().rev().take(PLAYED).map(|entry| entry.track));
    }

    queued.sort_unstable();
    queued.into_iter().map(|(_, track)| track).chain(played).collect()
}
