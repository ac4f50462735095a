//! Returns to a song that a clip or a request has interrupted.
//!
//! The song goes on as a new entry. The room remembers which entry that continues, so that both
//! parts count as one play.

use std::collections::BTreeSet;

use super::{Context, LiveRooms};
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::limits::HISTORY_ENTRIES_MAX;
use crate::room::Room;
use crate::shard::features::Act;
use crate::time::SharedTime;
use crate::wire::log::v1::{DeferredSong, ResumedEntry};

/// This covers the room's history. Connected players report their plays long before that is over.
const RESUMED_MAX: usize = HISTORY_ENTRIES_MAX;

impl LiveRooms {
    /// The entry with which a song began, before any interruption.
    pub fn first_entry(&self, code: &RoomCode, entry: EntryId) -> EntryId {
        let mut resumed = self.0.get(code).into_iter().flat_map(|stored| &stored.resumed);
        let found = resumed.find(|resumed| resumed.entry == entry.0);
        found.map_or(entry, |resumed| EntryId(resumed.first_entry))
    }

    /// The entries of a room's history whose song went on in a later entry, or does so at `time`.
    /// A list of the played songs leaves them out.
    pub fn continued_entries(&self, room: &Room, time: SharedTime) -> BTreeSet<EntryId> {
        let entries = room.history_at(time).into_iter().chain(room.at(time).entry);
        let mut later_songs = BTreeSet::new();
        let latest_first = entries.rev().map(|entry| entry.id);
        latest_first.filter(|id| !later_songs.insert(self.first_entry(room.code(), *id))).collect()
    }

    /// Resumes the song that was deferred last, if it is current. Once it has returned or is gone,
    /// the one before it takes its place.
    pub(super) fn resume_deferred(&mut self, cx: &mut dyn Context, act: Act<'_>) -> Vec<Event> {
        let mut events = Vec::new();
        loop {
            let mut deferred = self.deferred_song(act.code).cloned();
            events.extend(self.resume_song(cx, &mut deferred, act));

            let is_waiting = deferred.is_some();
            self.edit_live(cx, act.code, |stored| {
                stored.deferred = deferred.or_else(|| stored.deferred_earlier.pop());
            });
            if is_waiting || self.deferred_song(act.code).is_none() {
                return events;
            }
        }
    }

    /// Seeks to the position of a deferred song once it is current again, and then clears
    /// `deferred`.
    pub(super) fn resume_song(
        &mut self,
        cx: &mut dyn Context,
        deferred: &mut Option<DeferredSong>,
        act: Act<'_>,
    ) -> Option<Event> {
        let interrupted = EntryId(deferred.as_ref()?.entry);
        let event = cx.return_to_deferred(deferred, act)?;

        // A stored song may name no entry.
        if let EventKind::Sought { entry, .. } = event.kind
            && interrupted.0 != 0
        {
            let first_entry = self.first_entry(act.code, interrupted).0;
            self.edit_live(cx, act.code, |stored| {
                stored.resumed.push(ResumedEntry { entry: entry.0, first_entry });
                keep_latest(&mut stored.resumed, RESUMED_MAX);
            });
        }
        Some(event)
    }
}

pub(super) fn keep_latest<T>(list: &mut Vec<T>, count: usize) {
    list.drain(..list.len().saturating_sub(count));
}
