//! Reference counts of tracks: by entries that are queued, current or in a history, and by items of
//! the library.
//!
//! The counts change as entries come and go, so that no command looks beyond its own room. For an
//! unused track, the stamp at which it became unused is kept, and the leader may propose to forget
//! it.

use imbl::{OrdMap, OrdSet};

use crate::ids::{RoomCode, TrackId};
use crate::room::{Turnover, Usage};
use crate::time::SharedTime;

/// The references to each committed track.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Uses {
    /// How many entries of a room name a track. No key has `None` as its room. That value sorts
    /// before all rooms, so it is where a range over a track's rooms starts.
    entries: OrdMap<(TrackId, Option<RoomCode>), usize>,
    /// How many items of the library keep a track.
    pins: OrdMap<TrackId, usize>,
    /// How many of those pins are the clips of announcements.
    clips: OrdMap<TrackId, usize>,
    /// Committed tracks that no entry names and no item keeps, and since when.
    unused: OrdMap<TrackId, SharedTime>,
    /// The same tracks as in `unused`, the longest unused first.
    by_age: OrdSet<(SharedTime, TrackId)>,
}

/// Keeps the tracks of announcements, which would otherwise be forgotten between two plays.
pub(super) struct Clips<'a> {
    uses: &'a mut Uses,
    aged: SharedTime,
}

impl Clips<'_> {
    pub fn keep(&mut self, id: TrackId) {
        *self.uses.clips.entry(id).or_default() += 1;
        self.uses.pin(id);
    }

    /// Undoes one [`Self::keep`].
    pub fn release(&mut self, id: TrackId) {
        count_down(&mut self.uses.clips, &id);
        self.uses.unpin(id, self.aged);
    }
}

impl Uses {
    /// Returns a handle to keep and release clips. A track that loses its last clip is unused from
    /// `aged` on.
    pub(super) fn clips(&mut self, aged: SharedTime) -> Clips<'_> {
        Clips { uses: self, aged }
    }

    /// Whether any room keeps this track as a clip.
    pub fn is_clip(&self, id: &TrackId) -> bool {
        self.clips.contains_key(id)
    }

    /// Records that a track is unused from `since` on, unless an entry or an item refers to it.
    pub fn mark_unused(&mut self, id: TrackId, since: SharedTime) {
        if self.rooms_with(id).next().is_none() && !self.pins.contains_key(&id) {
            self.clear_unused(&id);
            self.unused.insert(id, since);
            self.by_age.insert((since, id));
        }
    }

    pub fn pin(&mut self, id: TrackId) {
        *self.pins.entry(id).or_default() += 1;
        self.clear_unused(&id);
    }

    pub fn unpin(&mut self, id: TrackId, stamp: SharedTime) {
        if count_down(&mut self.pins, &id) {
            self.mark_unused(id, stamp);
        }
    }

    /// The rooms in which an entry names a track.
    pub fn rooms_with(&self, id: TrackId) -> impl Iterator<Item = &RoomCode> {
        // `None` sorts first, so the range starts at the track's first key.
        let from_track = self.entries.range((id, None)..);
        from_track
            .map_while(move |((track, room), _)| if *track == id { room.as_ref() } else { None })
    }

    pub fn entries_in(&self, id: TrackId, room: &RoomCode) -> usize {
        self.entries.get(&(id, Some(room.clone()))).copied().unwrap_or(0)
    }

    /// Counts the entries that a room has gained and lost.
    pub fn count_turnover(&mut self, room: &RoomCode, turnover: &Turnover, stamp: SharedTime) {
        for &Usage { track, .. } in &turnover.added {
            *self.entries.entry((track, Some(room.clone()))).or_insert(0) += 1;
            self.clear_unused(&track);
        }
        for &Usage { track, .. } in &turnover.dropped {
            if count_down(&mut self.entries, &(track, Some(room.clone()))) {
                self.mark_unused(track, stamp);
            }
        }
    }

    /// Removes a track that has been unused since `before` or earlier. Returns whether it did.
    pub fn remove_if_unused(&mut self, id: &TrackId, before: SharedTime) -> bool {
        let is_removed = self.since(id).is_some_and(|since| since <= before);
        if is_removed {
            self.clear_unused(id);
        }
        is_removed
    }

    /// Since when a track has been unused.
    pub fn since(&self, id: &TrackId) -> Option<SharedTime> {
        self.unused.get(id).copied()
    }

    /// The tracks that have been unused since `time` or earlier, the longest unused first.
    pub fn unused_before(&self, time: SharedTime) -> impl Iterator<Item = TrackId> {
        self.by_age.iter().take_while(move |(since, _)| *since <= time).map(|(_, id)| *id)
    }

    /// All unused tracks, each with the stamp at which it became unused.
    pub fn unused(&self) -> impl Iterator<Item = (&TrackId, SharedTime)> {
        self.unused.iter().map(|(id, since)| (id, *since))
    }

    fn clear_unused(&mut self, id: &TrackId) {
        if let Some(since) = self.unused.remove(id) {
            self.by_age.remove(&(since, *id));
        }
    }
}

/// Decrements a count, and removes it when it reaches 0. Returns whether it was removed.
pub(super) fn count_down<K: Ord + Clone>(counts: &mut OrdMap<K, usize>, key: &K) -> bool {
    let Some(count) = counts.get_mut(key) else { return false };
    *count -= 1;
    if *count > 0 {
        return false;
    }
    counts.remove(key);
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_track_is_a_clip_and_in_use_until_its_last_clip_is_released() {
        let track = TrackId([1; 32]);
        let mut uses = Uses::default();
        uses.mark_unused(track, SharedTime(1));
        uses.clips(SharedTime(2)).keep(track);
        uses.clips(SharedTime(3)).keep(track);

        uses.clips(SharedTime(4)).release(track);
        assert!(uses.is_clip(&track));
        assert_eq!(uses.since(&track), None);

        uses.clips(SharedTime(5)).release(track);
        assert!(!uses.is_clip(&track));
        assert_eq!(uses.since(&track), Some(SharedTime(5)));
    }
}
