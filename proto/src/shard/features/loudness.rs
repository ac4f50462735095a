//! The measured loudness of a long track, which replaces the estimate that it was registered with.
//!
//! Entries that were queued before keep their song and their gain, so no level changes while anybody listens.

use std::sync::Arc;

use super::export::Field;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::convert::Malformed;
use crate::event::Song;
use crate::ids::TrackId;
use crate::level::FeatureLevel;
use crate::shard::{Applied, Outcome, Shard};
use crate::wire::log::v1 as log;
use crate::wire::v1::Track;

/// It has no state of its own: the loudness is a field of the track.
pub(in crate::shard) struct MeasuredLoudness;

impl Feature for MeasuredLoudness {
    type Change<'a> = &'a log::SetLoudness;

    const STORED_SINCE: FeatureLevel = FeatureLevel::MASTERED;

    fn level(_: Self::Change<'_>) -> FeatureLevel {
        FeatureLevel::MASTERED
    }

    /// Only nodes propose it, and a repeat changes nothing.
    fn apply(shard: &mut Shard, change: Self::Change<'_>, _: Proposal<'_>) -> Applied {
        Applied::only(set_loudness(shard, change).map_or(Outcome::Nothing, Outcome::Track))
    }

    fn write(_: &Shard, _: &mut log::ShardSnapshot) {}

    fn read(_: &mut Shard, _: &log::ShardSnapshot) -> Result<(), Malformed> {
        Ok(())
    }

    fn rename_or_forget(_: &mut Shard, _: &Author, _: &Author) {}

    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl Shard {
    /// Tracks whose loudness is still to be measured.
    #[doc(hidden)]
    pub fn estimated_tracks(&self) -> impl Iterator<Item = TrackId> {
        self.derived.estimated.iter().copied()
    }
}

fn set_loudness(shard: &mut Shard, set: &log::SetLoudness) -> Option<Track> {
    let id = TrackId::from_wire(&set.track).ok()?;
    shard.derived.estimated.remove(&id)?;
    let track = Arc::make_mut(shard.tracks.get_mut(&id)?);
    track.loudness = set.loudness;
    track.estimated = false;
    shard.songs.insert(id, Arc::new(Song::of(id, track)));
    Some(track.clone())
}

#[cfg(test)]
mod tests {
    use log::library_change::Kind;
    use log::log_entry::Op;

    use super::*;
    use crate::loudness::Gain;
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
    fn an_estimate_is_replaced_once_and_waits_for_that_across_a_snapshot() {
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
        assert_eq!(shard.songs[&ID].own_gain, Some(Gain(-300)));

        measure(&mut shard, -900);
        measure(&mut shard, 0);
        assert_eq!(shard.estimated_tracks().count(), 0);
        assert_eq!(shard.songs[&ID].own_gain, Some(Gain(500)));
        assert_eq!(Shard::from_wire(&shard.to_wire()).expect("its own snapshot"), shard);
    }
}
