//! Deferred tracks: copies of library songs that may be on fewer than a majority of the voters.
//!
//! A new node votes without them, and fetches them later. That is safe because no room queues one
//! until a majority is confirmed to hold it, and because its file is still in its source.

use std::ops::Deref;

use imbl::OrdSet;

use super::export::Field;
use super::{Feature, Upkeep};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::event::EventKind;
use crate::ids::TrackId;
use crate::library::ItemId;
use crate::reject;
use crate::room::Room;
use crate::shard::{Core, Outcome, Times};
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1 as log;

/// A copy that was made or requested this recently is about to be queued, so it is not deferred.
const FRESH: Flicks = Flicks::from_secs(5);

/// The committed tracks that may be on fewer than a majority of the voters.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DeferredTracks(OrdSet<TrackId>);

/// What deferring may ask of the rest of the shard.
pub(in crate::shard) trait Context: Deref<Target = Core> {
    /// Commits a track. It is not deferred afterwards.
    fn register_track(
        &mut self,
        deferred: &mut DeferredTracks,
        register: &log::RegisterTrack,
        aged: SharedTime,
    ) -> Result<Outcome, Malformed>;

    fn mark_item_used(&mut self, item: ItemId, aged: SharedTime);
}

impl Feature for DeferredTracks {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        snapshot.deferred = self.0.iter().map(|id| id.to_wire()).collect();
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        for track in &snapshot.deferred {
            self.0.insert(TrackId::from_wire(track)?);
        }
        Ok(())
    }

    /// Deferred tracks name nobody.
    fn rename_or_forget(&mut self, _: &Author, _: &Author, _: &mut Upkeep<'_>) {}

    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl DeferredTracks {
    /// Whether a track has to be confirmed on a majority before it can be queued.
    pub fn is_deferred(&self, core: &Core, track: &TrackId) -> bool {
        self.0.contains(track) && core.defers_copies() && !core.is_lost(track)
    }

    /// The deferred tracks, by id.
    pub fn iter(&self, core: &Core) -> impl Iterator<Item = TrackId> {
        self.0.iter().copied().filter(move |track| self.is_deferred(core, track))
    }

    /// Whether a node needs a track before it may vote. It needs every track except the lost ones,
    /// and the deferred ones whose files still exist.
    pub fn is_essential(&self, core: &Core, track: TrackId) -> bool {
        let lacks_file = || core.library.items_of(track).any(|item| !core.has_file(item, track));
        !core.is_lost(&track) && (!self.is_deferred(core, &track) || lacks_file())
    }

    /// Whether the log would defer a track at `now`.
    pub fn may_defer(&self, core: &Core, track: TrackId, now: SharedTime) -> bool {
        core.defers_copies()
            && !self.0.contains(&track)
            && core.is_replaceable(track)
            && core.library.items_of(track).all(|item| item.used <= core.aged(now) - FRESH)
            && !core.is_queued(track)
    }

    /// Refuses an event that goes back to a deferred track. Going back queues a song of the
    /// history, which may have been deferred since it played.
    pub(in crate::shard) fn expect_confirmed(
        &self,
        core: &Core,
        room: &Room,
        kind: &EventKind,
    ) -> Result<(), Rejection> {
        let EventKind::WentBack { entry } = kind else { return Ok(()) };
        if room.entry(*entry).is_some_and(|entry| self.is_deferred(core, &entry.track)) {
            return Err(reject!(
                NotCopied::still_copying,
                "that song is not on a majority of the nodes yet; try again"
            ));
        }
        Ok(())
    }

    /// Returns whether the track was deferred.
    pub(in crate::shard) fn remove(&mut self, track: &TrackId) -> bool {
        self.0.remove(track).is_some()
    }

    /// Defers tracks, confirms tracks, or registers a new track that only one node holds.
    ///
    /// The caller is not checked, and the outcome is not kept for retries.
    pub(in crate::shard) fn apply(
        &mut self,
        cx: &mut dyn Context,
        set: &log::SetDeferred,
        times: Times,
    ) -> Result<Outcome, Malformed> {
        let parse = |ids: &[Vec<u8>]| -> Result<Vec<_>, _> {
            ids.iter().map(|id| TrackId::from_wire(id)).collect()
        };
        let defer = parse(&set.defer)?;
        let confirm = parse(&set.confirm)?;

        for track in defer {
            if self.may_defer(cx, track, times.stamp) {
                self.0.insert(track);
            }
        }

        for track in confirm {
            let was_deferred = self.remove(&track);
            if was_deferred && set.is_requested {
                // The track is about to be queued, so it must not be deferred again at once.
                let items: Vec<ItemId> = cx.library.items_of(track).map(|item| item.id).collect();
                for id in items {
                    cx.mark_item_used(id, times.aged);
                }
            }
        }

        if !cx.defers_copies() {
            return Ok(Outcome::Nothing);
        }
        let Some(track) = set.register.as_deref() else { return Ok(Outcome::Nothing) };

        let id = TrackId::from_wire(&track.id)?;
        let is_on_majority =
            cx.songs.contains_key(&id) && !cx.is_lost(&id) && !self.is_deferred(cx, &id);
        let is_confirmed = is_on_majority || cx.is_queued(id);

        let register = log::RegisterTrack { track: Some(track.clone()), holders: Vec::new() };
        let outcome = cx.register_track(self, &register, times.aged)?;
        if !is_confirmed && cx.tracks.contains_key(&id) {
            self.0.insert(id);
        }
        Ok(outcome)
    }
}

impl Core {
    /// Whether copies may be deferred. They may not if a song store is the primary storage, because
    /// that must have all songs.
    pub(in crate::shard) fn defers_copies(&self) -> bool {
        !self.settings.is_store_primary()
    }
}
