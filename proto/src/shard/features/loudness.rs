//! The measured loudness of a long track, which replaces the estimate that it was registered with.
//!
//! Entries that were queued before keep their song and their gain, so no level changes while
//! anybody listens. This feature has no state of its own: the loudness is a field of the track.

use std::sync::Arc;

use super::TrackTable;
use crate::event::Song;
use crate::ids::TrackId;
use crate::wire::log::v1 as log;
use crate::wire::v1::Track;

/// Replaces a track's estimated loudness. Returns the track, or `None` if it had no estimate.
///
/// Only nodes propose this change, and applying it again changes nothing.
pub(in crate::shard) fn set_loudness(
    table: TrackTable<'_>,
    set: &log::SetLoudness,
) -> Option<Track> {
    let id = TrackId::from_wire(&set.track).ok()?;
    table.derived.estimated.remove(&id)?;

    let track = Arc::make_mut(table.tracks.get_mut(&id)?);
    track.loudness = set.loudness;
    track.estimated = false;
    table.songs.insert(id, Arc::new(Song::of(id, track)));
    Some(track.clone())
}

#[cfg(test)]
mod tests {
    use log::library_change::Kind;
    use log::log_entry::Op;

    use super::*;
    use crate::level::FeatureLevel;
    use crate::loudness::Gain;
    use crate::shard::Shard;
    use crate::wire::v1::Loudness;

    const ID: TrackId = TrackId([1; 32]);

    fn apply(shard: &mut Shard, op: Op) {
        let level = FeatureLevel::MASTERED.0;
        shard.apply(1, &log::LogEntry { op: Some(op), level, ..Default::default() });
    }

    fn measure(shard: &mut Shard, true_peak: i32) {
        let loudness = Some(Loudness { integrated: -2300, true_peak });
        let kind = Some(Kind::SetLoudness(log::SetLoudness { track: ID.to_wire(), loudness }));
        apply(shard, Op::Library(Box::new(log::LibraryChange { caller: None, kind })));
    }

    #[test]
    fn an_estimate_survives_a_snapshot_and_is_replaced_only_once() {
        let mut shard = Shard::default();
        let raise = log::RaiseLevel { level: FeatureLevel::MASTERED.0 };
        apply(&mut shard, Op::RaiseLevel(raise));

        let track = Some(Track {
            id: ID.to_wire(),
            frames: 48_000,
            sample_rate: 48_000,
            bytes: 1,
            loudness: Some(Loudness { integrated: -2300, true_peak: 200 }),
            estimated: true,
            ..Default::default()
        });
        apply(&mut shard, Op::RegisterTrack(log::RegisterTrack { track, holders: vec![1] }));

        let mut shard = Shard::from_wire(&shard.to_wire()).expect("its own snapshot");
        assert_eq!(Vec::from_iter(shard.estimated_tracks()), [ID]);
        assert_eq!(shard.core.songs[&ID].own_gain, Some(Gain(-300)));

        measure(&mut shard, -900);
        measure(&mut shard, 0);
        assert_eq!(shard.estimated_tracks().count(), 0);
        assert_eq!(shard.core.songs[&ID].own_gain, Some(Gain(500)));
        assert_eq!(Shard::from_wire(&shard.to_wire()).expect("its own snapshot"), shard);
    }
}
