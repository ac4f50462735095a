//! Tracks that are marked as lost: no member has their bytes any more.
//!
//! A lost track stays in the state, because entries refer to it. No room queues it again, and a new
//! node may vote without it. Registering the same bytes again clears the mark.

use super::{Applied, Core, Outcome, Shard, Times, derived};
use crate::author::Author;
use crate::convert::Malformed;
use crate::event::EventKind;
use crate::ids::{ContentHash, TrackId};
use crate::wire::log::v1 as log;

impl Shard {
    /// Marks a track as lost, and removes its upcoming entries from all rooms. A current entry
    /// stays, because listeners play it from their caches.
    pub(super) fn mark_lost(
        &mut self,
        mark: &log::MarkLost,
        times: Times,
    ) -> Result<Applied, Malformed> {
        let id = TrackId::from_wire(&mark.track)?;
        if !self.core.tracks.contains_key(&id) || self.core.lost.insert(id).is_some() {
            return Ok(Applied::only(Outcome::Nothing));
        }

        let mut applied = Applied::only(Outcome::Lost);
        // A track that this operation frees counts as unused from the stamp, not from the aged
        // stamp. Changing that needs a feature level.
        let times = Times { aged: times.stamp, ..times };
        for (code, room) in &self.core.rooms.clone() {
            let mut events = Vec::new();
            for entry in room.upcoming_of(&id, times.effective_in(room)) {
                let kind = EventKind::Removed { entry };
                events.push(self.append(code, kind, &Author::default(), times));
            }
            if !events.is_empty() {
                applied.events.push((code.clone(), events));
            }
        }
        Ok(applied)
    }

    /// The tracks that are marked as lost, by id.
    pub fn lost(&self) -> impl Iterator<Item = TrackId> {
        self.core.lost.iter().copied()
    }

    /// The blobs that every voter eventually holds: all tracks that are not lost, and their derived
    /// blobs. There may be duplicates.
    pub fn needed(&self) -> impl Iterator<Item = ContentHash> {
        let kept = self.core.tracks.iter().filter(|(id, _)| !self.is_lost(id));
        kept.flat_map(|(id, track)| {
            let blobs = track.derived.iter().filter_map(derived::hash_and_length);
            std::iter::once((*id).into()).chain(blobs.map(|(hash, _)| hash))
        })
    }
}

impl Core {
    /// Whether a track is marked as lost.
    pub(super) fn is_lost(&self, id: &TrackId) -> bool {
        self.lost.contains(id)
    }
}

#[cfg(test)]
mod tests {
    use log::log_entry::Op;

    use super::*;
    use crate::level::FeatureLevel;
    use crate::wire::v1::{Derived, Track};

    fn id(number: u8) -> TrackId {
        TrackId([number; 32])
    }

    fn apply(shard: &mut Shard, level: FeatureLevel, op: Op) -> Outcome {
        shard
            .apply(1, &log::LogEntry { level: level.0, op: Some(op), ..Default::default() })
            .outcome
    }

    fn register(shard: &mut Shard, number: u8, cover: u8) {
        let derived = Derived { name: "cover".to_owned(), id: id(cover).to_wire(), bytes: 5 };
        let track = Track {
            id: id(number).to_wire(),
            frames: 48_000,
            sample_rate: 48_000,
            bytes: 9,
            derived: vec![derived],
            ..Default::default()
        };
        let register = log::RegisterTrack { track: Some(track), ..Default::default() };
        apply(shard, FeatureLevel::FIRST, Op::RegisterTrack(register));
    }

    fn mark(shard: &mut Shard, number: u8) -> Outcome {
        let mark = log::MarkLost { track: id(number).to_wire() };
        apply(shard, FeatureLevel::GUARDED, Op::MarkLost(mark))
    }

    fn needed(shard: &Shard) -> Vec<ContentHash> {
        let mut needed: Vec<_> = shard.needed().collect();
        needed.sort_unstable();
        needed.dedup();
        needed
    }

    #[test]
    fn a_new_node_needs_every_blob_except_those_of_lost_tracks() {
        let mut shard = Shard::default();
        register(&mut shard, 1, 50);
        register(&mut shard, 2, 50);
        register(&mut shard, 3, 51);

        assert_eq!(mark(&mut shard, 1), Outcome::Nothing, "the level is not in force yet");
        assert_eq!(needed(&shard), [1, 2, 3, 50, 51].map(|number| id(number).into()));

        let raise = log::RaiseLevel { level: FeatureLevel::GUARDED.0 };
        apply(&mut shard, FeatureLevel::GUARDED, Op::RaiseLevel(raise));
        assert_eq!(mark(&mut shard, 1), Outcome::Lost);
        assert_eq!(mark(&mut shard, 1), Outcome::Nothing, "it is marked already");
        assert_eq!(mark(&mut shard, 9), Outcome::Nothing, "there is no such track");
        // Another track still has the cover.
        assert_eq!(needed(&shard), [2, 3, 50, 51].map(|number| id(number).into()));
        mark(&mut shard, 3);
        assert_eq!(needed(&shard), [2, 50].map(|number| id(number).into()));
        assert_eq!(shard.lost().collect::<Vec<_>>(), [1, 3].map(id));
        let restored = Shard::from_wire(&shard.to_wire()).expect("its own snapshot");
        assert_eq!(restored, shard);

        register(&mut shard, 1, 50);
        let unused_before = shard.last_stamp().0;
        let forget = log::ForgetTrack { track: id(3).to_wire(), unused_before };
        apply(&mut shard, FeatureLevel::GUARDED, Op::ForgetTrack(forget));
        assert_eq!(shard.lost().count(), 0, "one came again, and one is forgotten");
        assert_eq!(needed(&shard), [1, 2, 50].map(|number| id(number).into()));
    }
}
