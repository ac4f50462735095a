//! Deferred tracks: copies of library songs that may be on fewer than a majority of the voters.
//!
//! A new node votes without them, and fetches them later. That is safe because no room queues one until a majority is confirmed to
//! hold it, and because its file is still in its source.

use imbl::OrdSet;

use super::export::Field;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::EventKind;
use crate::ids::TrackId;
use crate::level::FeatureLevel;
use crate::library::Item;
use crate::room::Room;
use crate::shard::{Applied, Outcome, Shard, Times};
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1 as log;

/// A copy that was made or requested this recently is about to be queued, so it is not deferred.
const FRESH: Flicks = Flicks::from_secs(5);

/// Committed tracks that may be on no majority of the voters.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::shard) struct DeferredTracks(OrdSet<TrackId>);

impl Feature for DeferredTracks {
    type Change<'a> = &'a log::SetDeferred;

    const STORED_SINCE: FeatureLevel = FeatureLevel::FIRST;

    fn level(_: Self::Change<'_>) -> FeatureLevel {
        FeatureLevel::HOUSEHOLD
    }

    /// The caller is not checked, and the outcome is not kept for retries.
    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        Applied::only(set_deferred(shard, change, proposal.times).unwrap_or(Outcome::Nothing))
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        snapshot.deferred = shard.features.deferred.0.iter().map(|id| id.to_wire()).collect();
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        for track in &snapshot.deferred {
            shard.features.deferred.0.insert(TrackId::from_wire(track)?);
        }
        Ok(())
    }

    /// Deferred tracks name nobody.
    fn rename_or_forget(_: &mut Shard, _: &Author, _: &Author) {}

    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl DeferredTracks {
    /// Returns whether the track was deferred.
    pub fn remove(&mut self, track: &TrackId) -> bool {
        self.0.remove(track).is_some()
    }
}

impl Shard {
    /// Whether copies may be deferred. A song store that is the home of songs has them all.
    pub fn defers_copies(&self) -> bool {
        self.level >= FeatureLevel::HOUSEHOLD && !self.settings.is_store_primary()
    }

    /// Whether a track has to be confirmed on a majority before it can be queued.
    pub fn is_deferred(&self, track: &TrackId) -> bool {
        self.features.deferred.0.contains(track) && self.defers_copies() && !self.is_lost(track)
    }

    /// The deferred tracks, by id.
    pub fn deferred(&self) -> impl Iterator<Item = TrackId> {
        self.features.deferred.0.iter().copied().filter(|track| self.is_deferred(track))
    }

    /// Whether a track is only a copy of files that can be read now, as far as the catalog knows.
    pub fn is_replaceable(&self, track: TrackId) -> bool {
        let mut items = self.library.items_of(track).peekable();
        items.peek().is_some()
            && items.all(|item| self.has_file(item, track) && self.is_online(item))
            && !self.people.is_uploaded(track)
            && !self.is_clip(track)
    }

    /// Whether a node needs a track before it may vote: all but lost tracks, and deferred ones whose files still exist.
    pub fn is_essential(&self, track: TrackId) -> bool {
        let lacks_file = || self.library.items_of(track).any(|item| !self.has_file(item, track));
        !self.is_lost(&track) && (!self.is_deferred(&track) || lacks_file())
    }

    /// Whether a track is current or waiting in any room.
    pub fn is_queued(&self, track: TrackId) -> bool {
        let mut rooms = self.uses.rooms_with(track).filter_map(|code| self.room(code));
        rooms.any(|room| room.queue_at(self.last_stamp).iter().any(|entry| entry.track == track))
    }

    /// Whether the log would defer a track at `now`.
    pub fn may_defer(&self, track: TrackId, now: SharedTime) -> bool {
        self.defers_copies()
            && !self.features.deferred.0.contains(&track)
            && self.is_replaceable(track)
            && self.library.items_of(track).all(|item| item.used <= self.aged(now) - FRESH)
            && !self.is_queued(track)
    }

    fn has_file(&self, item: &Item, track: TrackId) -> bool {
        let has_source = item.source.is_some_and(|id| self.library.source(id).is_some());
        has_source && !item.is_missing && !item.is_hidden && item.current_track() == Some(track)
    }

    fn is_online(&self, item: &Item) -> bool {
        item.source.and_then(|id| self.library.source(id)).is_some_and(|source| source.is_online)
            && !self.library.is_unreachable(item.id)
    }

    /// Going back queues a song of the history, which may have been deferred since it played.
    pub(in crate::shard) fn expect_confirmed(
        &self,
        room: &Room,
        kind: &EventKind,
    ) -> Result<(), Rejection> {
        let EventKind::WentBack { entry } = kind else { return Ok(()) };
        if room.entry(*entry).is_some_and(|entry| self.is_deferred(&entry.track)) {
            let message = "that song is not on a majority of the nodes yet; try again";
            return Err(Rejection::other(ErrorCode::NotCopied, message));
        }
        Ok(())
    }
}

fn set_deferred(
    shard: &mut Shard,
    set: &log::SetDeferred,
    times: Times,
) -> Result<Outcome, Malformed> {
    let parse = |ids: &[Vec<u8>]| -> Result<Vec<_>, _> {
        ids.iter().map(|id| TrackId::from_wire(id)).collect()
    };
    let defer = parse(&set.defer)?;
    let confirm = parse(&set.confirm)?;
    for track in defer {
        if shard.may_defer(track, times.stamp) {
            shard.features.deferred.0.insert(track);
        }
    }
    for track in confirm {
        if shard.features.deferred.remove(&track) && set.is_requested {
            for id in shard.library.items_of(track).map(|item| item.id).collect::<Vec<_>>() {
                shard.edit_item(id, |item| item.used = times.aged);
            }
        }
    }
    let Some(track) = set.register.as_deref().filter(|_| shard.defers_copies()) else {
        return Ok(Outcome::Nothing);
    };
    let id = TrackId::from_wire(&track.id)?;
    let is_confirmed = shard.song(&id, "").is_some() || shard.is_queued(id);
    let register = log::RegisterTrack { track: Some(track.clone()), holders: Vec::new() };
    let outcome = shard.register_track(&register, times.aged)?;
    if !is_confirmed && shard.tracks.contains_key(&id) {
        shard.features.deferred.0.insert(id);
    }
    Ok(outcome)
}
