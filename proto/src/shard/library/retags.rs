//! Updates the tags of playing and waiting entries when those of their songs change in the catalog.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Catalog;
use crate::author::Author;
use crate::event::{Entry, EventKind};
use crate::ids::{RoomCode, TrackId};
use crate::library::{Item, ItemId};
use crate::shard::features::Rooms as _;
use crate::shard::{Applied, Times};

impl Catalog<'_> {
    /// Makes a change that may give these items other tags, and passes those on to the rooms that
    /// have queued them.
    pub(super) fn with_retags<T>(
        &mut self,
        items: impl Iterator<Item = ItemId>,
        times: Times,
        applied: &mut Applied,
        change: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let mut provisional = BTreeMap::<ItemId, Vec<TrackId>>::new();
        for (track, item) in &self.core.library.provisional {
            provisional.entry(*item).or_default().push(*track);
        }

        // Remember the items as they were, and the rooms that have their tracks.
        let mut before = BTreeMap::<TrackId, Vec<Arc<Item>>>::new();
        let mut rooms = BTreeSet::<RoomCode>::new();
        for item in items.filter_map(|id| self.core.library.item(id)) {
            let uncopied = provisional.remove(&item.id).unwrap_or_default();
            for track in uncopied.into_iter().chain(item.track) {
                rooms.extend(self.core.uses.rooms_with(track).cloned());
                before.entry(track).or_default().push(Arc::clone(item));
            }
        }

        let result = change(self);

        let times = times.without_lead();
        let by = Author::upkeep();
        for code in rooms {
            let Some(room) = self.core.room(&code) else { continue };
            // The history is left out, because a guest may not see all of it.
            let queue = room.queue_at(times.effective_in(room));
            let retagged = |entry: &Entry| {
                before
                    .get(&entry.track)?
                    .iter()
                    .find_map(|old| self.core.rules.library.retagged_entry(self, entry, old))
            };
            let entries: Vec<Entry> = queue.iter().filter_map(retagged).collect();

            let mut events = Vec::new();
            for entry in entries {
                let kind = EventKind::Retagged { entry };
                events.push(self.room_editor().append(&code, kind, &by, times));
            }
            if !events.is_empty() {
                applied.events.push((code, events));
            }
        }
        result
    }

    /// Returns the entry with the current tags of the item that was `old`. Returns `None` if the
    /// tags are the same, the file has other audio now, or the entry has a title that `old` did not
    /// give it.
    pub(in crate::shard) fn retagged_entry(&self, entry: &Entry, old: &Item) -> Option<Entry> {
        let new = self.core.library.item(old.id).filter(|new| new.track == old.track)?;
        let old_song = old.retagged(Arc::clone(&entry.song));
        let song = new.retagged(Arc::clone(&old_song));

        let has_item_title = old_song.title == entry.title;
        (has_item_title && song != old_song).then(|| Entry { song, ..entry.clone() })
    }
}
