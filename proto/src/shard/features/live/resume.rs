//! Returns to a song that a clip or a request has interrupted.
//!
//! The song goes on as a new entry. The room remembers which entry that continues, so that both
//! parts count as one play.

use super::{Context, LiveRooms};
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::shard::features::Act;
use crate::wire::log::v1::{DeferredSong, ResumedEntry};

/// Connected players report their plays within minutes, so only the latest ones are needed.
const RESUMED_MAX: usize = 32;

impl LiveRooms {
    /// The entry with which a song began, before any interruption.
    pub(in crate::shard) fn first_entry(&self, code: &RoomCode, entry: EntryId) -> EntryId {
        let mut resumed = self.0.get(code).into_iter().flat_map(|stored| &stored.resumed);
        let found = resumed.find(|resumed| resumed.entry == entry.0);
        found.map_or(entry, |resumed| EntryId(resumed.first_entry))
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

        // A song that was deferred at a lower feature level names no entry.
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
