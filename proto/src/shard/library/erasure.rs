//! Deletes the audio and the titles that a deleted account leaves behind.

use imbl::OrdSet;

use super::Catalog;
use crate::ids::{ContentHash, TrackId};
use crate::library::{Item, ItemId};
use crate::shard::Core;
use crate::time::SharedTime;

impl Catalog<'_> {
    /// Forgets the `uploads` of an account that was just deleted, unless a room, the library or
    /// another uploader needs them. Returns the blobs that are no longer needed.
    ///
    /// Their items go too, and so do removed episodes, unless somebody's data refers to them. A
    /// removed episode does not say whose it was, so those of other accounts are included.
    pub(in crate::shard) fn erase_leftovers(
        &mut self,
        uploads: &OrdSet<TrackId>,
    ) -> Vec<ContentHash> {
        let episodes = self.core.library.spoken().filter(|item| is_leftover(self.core, item));
        let mut items: Vec<ItemId> = episodes.map(|item| item.id).collect();

        let mut gone = Vec::new();
        for &track in uploads {
            if self.core.uses.since(&track).is_none() || self.core.people.is_uploaded(track) {
                continue;
            }
            let own = self.core.library.items_of(track).filter(|item| is_leftover(self.core, item));
            items.extend(own.map(|item| item.id));
            gone.extend(self.core.forget_unused(self.deferred, track, SharedTime(i64::MAX)).gone);
        }

        // Finding the references reads all plays.
        if !items.is_empty() {
            let referenced = self.referenced_items();
            items.retain(|id| !referenced.contains(id));
            items.sort_unstable();
            items.dedup();
            for id in items {
                self.core.delete_item(id);
            }
        }
        gone
    }
}

/// Whether an item is an upload that nobody keeps, and that is in no room's queue or history.
fn is_leftover(core: &Core, item: &Item) -> bool {
    let is_kept = !item.is_hidden || item.uploader.is_some() || item.is_set_aside();
    let is_in_room = item.track.is_some_and(|track| core.uses.rooms_with(track).next().is_some());
    item.source.is_none() && !is_kept && !is_in_room
}
