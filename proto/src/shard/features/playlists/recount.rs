//! Counts entries again after their songs have become uploads.
//!
//! An entry gives access to an upload, and keeps its audio, only if it names the upload by its own
//! id rather than by an alias.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::Holds;
use super::trash::hold_songs_of;
use crate::library::{ItemId, Library};
use crate::playlists::trash::Deleted;
use crate::playlists::{Entry, Playlist, Playlists};

impl Playlists {
    /// Makes all entries that lead to these uploads name them, also in deleted playlists. The
    /// entries keep their numbers and positions.
    pub(in crate::shard) fn recount_entries(
        &mut self,
        cx: &mut dyn Holds,
        uploads: &BTreeSet<ItemId>,
    ) {
        for list in self.clone().iter() {
            let entries = entries_of(list, &cx.library, uploads);
            if entries.is_empty() {
                continue;
            }

            // Some were not counted as entries of an upload, so all counts go to zero first.
            for RenamedEntry { old, .. } in &entries {
                self.discount_entry(cx, list.id, &list.owner, old.item);
            }
            for RenamedEntry { new, .. } in &entries {
                self.count_entry(cx, list.id, &list.owner, new.item);
            }
            self.revision += 1;
            replace(self.list_mut(list.id), &entries);
        }

        for deleted in self.trash.all.lists.clone().values() {
            let entries = entries_of(&deleted.list, &cx.library, uploads);
            if entries.is_empty() {
                continue;
            }

            let mut list = Playlist::clone(&deleted.list);
            replace(&mut list, &entries);
            hold_songs_of(cx, &list);
            self.remove_from_trash(cx, &deleted.list);
            self.trash.insert(Deleted { list: Arc::new(list), since: deleted.since });
        }
    }
}

struct RenamedEntry {
    old: Entry,
    new: Entry,
}

/// The entries of a list that lead to one of the uploads.
fn entries_of(list: &Playlist, library: &Library, uploads: &BTreeSet<ItemId>) -> Vec<RenamedEntry> {
    let renamed = |old: &Entry| {
        let upload = library.item(old.item).filter(|item| uploads.contains(&item.id))?;
        // A like is numbered by its item, and has been moved when that became an alias.
        let item = if list.is_likes { old.item } else { upload.id };
        Some(RenamedEntry { old: *old, new: Entry { item, ..*old } })
    };
    list.entries.iter().filter_map(renamed).collect()
}

fn replace(list: &mut Playlist, entries: &[RenamedEntry]) {
    for RenamedEntry { old, new } in entries.iter().filter(|entry| entry.old != entry.new) {
        let next = list.entries.starting_with(old.id).nth(1).map_or(0, |next| next.id);
        list.entries.remove(old.id);
        list.entries.insert(*new, next);
    }
}
