//! Registers, renders and forgets tracks, and lists the blobs that nodes must keep.

use std::sync::Arc;

use super::features::View;
use super::features::deferred::DeferredTracks;
use super::features::lyrics::keeping_lyrics;
use super::{Applied, Core, Outcome, Shard, derived};
use crate::convert::{self, Malformed};
use crate::event::Song;
use crate::ids::{ContentHash, TrackId};
use crate::limits;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;
use crate::wire::v1::Track;

impl Core {
    /// Commits a track, unless one with its id exists, and answers with the committed one.
    pub(super) fn register_track(
        &mut self,
        deferred: &mut DeferredTracks,
        register: &log::RegisterTrack,
        stamp: SharedTime,
    ) -> Result<Outcome, Malformed> {
        let track = register.track.as_ref().ok_or(Malformed::Missing("the track"))?;
        let id = convert::check_track(track)?;
        self.rules.storage.check_tags(track)?;

        if !self.tracks.contains_key(&id) {
            if self.tracks.len() >= limits::TRACKS_MAX {
                return Ok(Outcome::TracksFull(limits::TRACKS_MAX));
            }
            self.tracks.insert(id, Arc::new(track.clone()));
            self.songs.insert(id, Arc::new(Song::of(id, track)));
            self.derived.add(id, track);
            self.index_provisional(id);
            self.uses.mark_unused(id, stamp);
        }

        // The node that registers it has its bytes.
        self.lost.remove(&id);
        deferred.remove(&id);
        let committed = self.tracks.get(&id).expect("it is there by now");
        Ok(Outcome::Track(Track::clone(committed)))
    }

    /// Forgets a track if it has been unused since `before` or earlier. The result lists the blobs
    /// that are no longer needed.
    pub(super) fn forget_unused(
        &mut self,
        deferred: &mut DeferredTracks,
        id: TrackId,
        before: SharedTime,
    ) -> Applied {
        if !self.uses.remove_if_unused(&id, before) {
            return Applied::only(Outcome::Nothing);
        }

        self.forget_copy(id);
        self.lost.remove(&id);
        deferred.remove(&id);
        self.songs.remove(&id);
        self.people.forget_track(id);

        let track = self.tracks.remove(&id);
        let mut gone = track.map_or(Vec::new(), |track| self.derived.remove_track(&id, &track));
        gone.push(id.into());
        Applied { gone, ..Applied::only(Outcome::Forgotten) }
    }

    /// A committed track.
    pub(super) fn track(&self, id: &TrackId) -> Option<&Track> {
        self.tracks.get(id).map(Arc::as_ref)
    }

    /// Whether a track is current or waiting in any room.
    pub(super) fn is_queued(&self, track: TrackId) -> bool {
        let mut rooms = self.uses.rooms_with(track).filter_map(|code| self.room(code));
        rooms.any(|room| room.queue_at(self.last_stamp).iter().any(|entry| entry.track == track))
    }
}

impl Shard {
    /// Forgets an unused track. If it was queued earlier in the log, it stays. A later attempt to
    /// queue it finds it gone.
    pub(super) fn forget_track(&mut self, forget: &log::ForgetTrack) -> Result<Applied, Malformed> {
        let id = TrackId::from_wire(&forget.track)?;
        let unused_before = SharedTime(forget.unused_before);
        Ok(self.core.forget_unused(&mut self.features.deferred, id, unused_before))
    }

    /// Replaces the derived blobs of a track, except for its lyrics, and marks it as rendered.
    pub(super) fn set_derived(&mut self, set: &log::SetDerived) -> Result<Applied, Malformed> {
        let id = TrackId::from_wire(&set.track)?;
        convert::check_derived(&set.derived)?;
        let Some(track) = self.core.tracks.get_mut(&id) else {
            return Ok(Applied::only(Outcome::Nothing));
        };

        let track = Arc::make_mut(track);
        let derived = keeping_lyrics(&track.derived, &set.derived);
        let before = std::mem::replace(&mut track.derived, derived);
        track.rendered = true;

        // Add before releasing, so that a blob in both lists is not reported as gone.
        self.core.derived.add(id, track);
        let gone = self.core.derived.release(&before);
        Ok(Applied { gone, ..Applied::only(Outcome::Track(track.clone())) })
    }

    /// The length of a blob that nodes must keep: a track, or a blob derived from one.
    pub fn blob(&self, hash: &ContentHash) -> Option<u64> {
        self.track(&hash.track()).map(|track| track.bytes).or_else(|| self.core.derived.bytes(hash))
    }

    /// Tracks whose renditions are still to be made.
    pub fn unrendered(&self) -> impl Iterator<Item = TrackId> {
        self.core.derived.unrendered()
    }

    /// A track from which this blob was derived. Looks at all tracks.
    pub fn made_of(&self, blob: &ContentHash) -> Option<TrackId> {
        // The index answers quickly for a blob that no track has.
        self.core.derived.bytes(blob)?;

        let has_blob = |track: &Track| {
            track.derived.iter().filter_map(derived::hash_and_length).any(|(hash, _)| hash == *blob)
        };
        self.tracks().find(|(_, track)| has_blob(track)).map(|(id, _)| *id)
    }

    /// All blobs that nodes must keep, with their lengths.
    pub fn blobs(&self) -> impl Iterator<Item = (ContentHash, u64)> {
        let originals = self.tracks().map(|(id, track)| (ContentHash::from(*id), track.bytes));
        originals.chain(self.core.derived.iter().map(|(hash, bytes)| (*hash, bytes)))
    }

    /// All committed tracks, by id.
    pub fn tracks(&self) -> impl Iterator<Item = (&TrackId, &Track)> {
        self.core.tracks.iter().map(|(id, track)| (id, track.as_ref()))
    }

    /// Committed tracks that have been unused since `time` or earlier, the longest unused first.
    pub fn unused_before(&self, time: SharedTime) -> impl Iterator<Item = TrackId> {
        self.core.uses.unused_before(time)
    }

    /// Tracks whose loudness is still to be measured.
    pub fn estimated_tracks(&self) -> impl Iterator<Item = TrackId> {
        self.core.derived.estimated.iter().copied()
    }
}

impl View<'_> {
    /// The song of a track, if it can be queued. A `title` that is not empty replaces the track's
    /// own.
    pub(super) fn song(self, track: &TrackId, title: &str) -> Option<Arc<Song>> {
        if !self.is_on_majority(track) {
            return None;
        }
        let song = self.core.songs.get(track)?;

        let has_own_title = !title.is_empty() && title != song.title;
        Some(if has_own_title { Arc::new(song.with_title(title)) } else { Arc::clone(song) })
    }

    /// Whether a committed track is on a majority of the voters.
    pub(super) fn is_on_majority(self, track: &TrackId) -> bool {
        !self.core.is_lost(track) && !self.deferred.is_deferred(self.core, track)
    }
}

#[cfg(test)]
mod tests {
    use log::log_entry::Op;

    use super::*;
    use crate::level::FeatureLevel;
    use crate::wire::v1::Derived;

    fn id(number: u8) -> TrackId {
        TrackId([number; 32])
    }

    fn hash(number: u8) -> ContentHash {
        id(number).into()
    }

    fn derived(name: &str, number: u8) -> Derived {
        Derived { name: name.to_owned(), id: id(number).to_wire(), bytes: u64::from(number) }
    }

    fn apply(shard: &mut Shard, op: Op) -> Applied {
        shard.apply(1, &log::LogEntry { op: Some(op), ..Default::default() })
    }

    fn register(shard: &mut Shard, number: u8, derived: &[Derived]) -> Applied {
        let sample_rate = 48_000;
        let frames = 48_000;
        let bytes = u64::from(number);
        let id = id(number).to_wire();
        let derived = derived.to_vec();
        let track = Track { id, frames, sample_rate, bytes, derived, ..Default::default() };
        apply(
            shard,
            Op::RegisterTrack(log::RegisterTrack { track: Some(track), ..Default::default() }),
        )
    }

    fn set(shard: &mut Shard, number: u8, derived: &[Derived]) -> Applied {
        let set = log::SetDerived { track: id(number).to_wire(), derived: derived.to_vec() };
        apply(shard, Op::SetDerived(set))
    }

    fn forget(shard: &mut Shard, number: u8) -> Applied {
        let unused_before = shard.last_stamp().0;
        let forget = log::ForgetTrack { track: id(number).to_wire(), unused_before };
        apply(shard, Op::ForgetTrack(forget))
    }

    fn kept(shard: &Shard) -> Vec<ContentHash> {
        let mut kept: Vec<_> = shard.blobs().map(|(hash, _)| hash).collect();
        kept.sort_unstable();
        kept
    }

    #[test]
    fn a_derived_blob_is_kept_while_any_track_has_it() {
        let mut shard = Shard::default();
        let cover = derived("cover", 50);
        register(&mut shard, 1, &[cover.clone(), derived("waveform", 51)]);
        register(&mut shard, 2, std::slice::from_ref(&cover));
        assert_eq!(kept(&shard), [1, 2, 50, 51].map(hash));
        assert_eq!(
            (shard.blob(&hash(2)), shard.blob(&hash(51)), shard.blob(&hash(9))),
            (Some(2), Some(51), None)
        );
        assert_eq!(shard.made_of(&hash(51)), Some(id(1)));
        assert_eq!(shard.unrendered().collect::<Vec<_>>(), [id(1), id(2)]);

        let rendered = set(&mut shard, 1, &[cover.clone(), derived("opus-24", 60)]);
        assert!(matches!(&rendered.outcome, Outcome::Track(track) if track.rendered));
        assert_eq!(rendered.gone, [hash(51)]);
        assert_eq!(shard.unrendered().collect::<Vec<_>>(), [id(2)]);
        // It is rendered again, first with different bytes and then with the same.
        assert_eq!(set(&mut shard, 1, &[cover.clone(), derived("opus-24", 61)]).gone, [hash(60)]);
        assert_eq!(set(&mut shard, 1, &[cover, derived("opus-24", 61)]).gone, []);

        let restored = Shard::from_wire(&shard.to_wire()).expect("its own snapshot");
        assert_eq!(restored, shard);

        assert_eq!(forget(&mut shard, 1).gone, [hash(61), hash(1)]);
        assert_eq!(kept(&shard), [2, 50].map(hash));
        assert_eq!(forget(&mut shard, 2).gone, [hash(50), hash(2)]);
        assert_eq!((kept(&shard), shard.unrendered().count()), (Vec::new(), 0));
        assert_eq!(set(&mut shard, 1, &[derived("opus-24", 60)]).outcome, Outcome::Nothing);
    }

    #[test]
    fn the_renditions_of_mp3s_are_dropped_once_when_their_level_is_reached() {
        let mut shard = Shard::default();
        let track = Some(Track {
            id: id(1).to_wire(),
            frames: 48_000,
            sample_rate: 48_000,
            bytes: 1,
            codec: "mp3".to_owned(),
            ..Default::default()
        });

        apply(&mut shard, Op::RegisterTrack(log::RegisterTrack { track, ..Default::default() }));
        set(&mut shard, 1, &[derived("cover", 50), derived("opus-24", 60)]);
        register(&mut shard, 2, &[derived("opus-24", 61)]);
        let raise = |shard: &mut Shard, FeatureLevel(level)| {
            let op = Some(Op::RaiseLevel(log::RaiseLevel { level }));
            shard.apply(1, &log::LogEntry { level, op, ..Default::default() }).gone
        };

        assert_eq!(raise(&mut shard, FeatureLevel::TRUST), []);
        assert_eq!(raise(&mut shard, FeatureLevel::MASTERED), [hash(60)]);
        assert_eq!(kept(&shard), [1, 2, 50, 61].map(hash));
        set(&mut shard, 1, &[derived("opus-24", 62)]);
        assert_eq!(raise(&mut shard, FeatureLevel::MASTERED), []);
    }

    #[test]
    fn invalid_derived_blobs_change_nothing() {
        let mut shard = Shard::default();
        register(&mut shard, 1, &[]);
        let before = shard.track(&id(1)).cloned();
        let too_many = vec![derived("opus-24", 60); limits::DERIVED_MAX + 1];
        let too_long = derived(&"x".repeat(limits::DERIVED_NAME_BYTES_MAX + 1), 60);
        let short_hash = Derived { id: vec![1; 31], ..derived("cover", 60) };

        for wrong in [too_many, vec![too_long], vec![short_hash]] {
            assert_eq!(set(&mut shard, 1, &wrong).outcome, Outcome::Nothing);
        }
        assert_eq!(shard.track(&id(1)).cloned(), before);
    }
}
