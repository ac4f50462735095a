//! Deferred tracks: copies of library songs that may be on fewer than a majority of the voters.
//!
//! A new node votes without them, and fetches them later. That is safe because no room queues one until a majority is confirmed to
//! hold it, and because its file is still in its source.

use crate::command::Rejection;
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::EventKind;
use crate::ids::TrackId;
use crate::level::FeatureLevel;
use crate::library::Item;
use crate::room::Room;
use crate::shard::{Outcome, Shard, Times};
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1 as log;

/// A copy that was just made or requested is about to be queued.
const FRESH: Flicks = Flicks::from_secs(5);

impl Shard {
    /// Whether copies may be deferred. A song store that is the home of songs has them all.
    pub fn defers_copies(&self) -> bool {
        self.level >= FeatureLevel::HOUSEHOLD && !self.settings.is_store_primary()
    }

    /// Whether a track has to be confirmed on a majority before it can be queued.
    pub fn is_deferred(&self, track: &TrackId) -> bool {
        self.deferred.contains(track) && self.defers_copies() && !self.is_lost(track)
    }

    /// The deferred tracks, by id.
    pub fn deferred(&self) -> impl Iterator<Item = TrackId> {
        self.deferred.iter().copied().filter(|track| self.is_deferred(track))
    }

    /// Whether a track is only a copy of files that can be read now, as far as the catalog knows.
    pub fn is_replaceable(&self, track: TrackId) -> bool {
        let mut items = self.library.items_of(track).peekable();
        items.peek().is_some()
            && items.all(|item| self.has_file(item, track) && self.is_online(item))
            && !self.people.is_uploaded(track)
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
            && !self.deferred.contains(&track)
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
    }

    pub(in crate::shard) fn set_deferred(
        &mut self,
        set: &log::SetDeferred,
        times: Times,
    ) -> Result<Outcome, Malformed> {
        let parse = |ids: &[Vec<u8>]| -> Result<Vec<_>, _> {
            ids.iter().map(|id| TrackId::from_wire(id)).collect()
        };
        let defer = parse(&set.defer)?;
        let confirm = parse(&set.confirm)?;
        for track in defer {
            if self.may_defer(track, times.stamp) {
                self.deferred.insert(track);
            }
        }
        for track in confirm {
            if self.deferred.remove(&track).is_some() && set.is_requested {
                for id in self.library.items_of(track).map(|item| item.id).collect::<Vec<_>>() {
                    self.edit_item(id, |item| item.used = times.aged);
                }
            }
        }
        let Some(track) = set.register.as_deref().filter(|_| self.defers_copies()) else {
            return Ok(Outcome::Nothing);
        };
        let id = TrackId::from_wire(&track.id)?;
        let is_confirmed = self.song(&id, "").is_some() || self.is_queued(id);
        let register = log::RegisterTrack { track: Some(track.clone()), holders: Vec::new() };
        let outcome = self.register(&register, times.aged)?;
        if !is_confirmed && self.tracks.contains_key(&id) {
            self.deferred.insert(id);
        }
        Ok(outcome)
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
