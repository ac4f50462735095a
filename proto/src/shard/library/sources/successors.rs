//! Keeps an item with its audio.
//!
//! An item follows a file only if that has its sound or its path. Any other file that a scan has
//! matched to it becomes its *successor*: a new item, which stands in for it.

use std::collections::BTreeSet;

use crate::library::{Item, ItemId};
use crate::shard::library::Catalog;
use crate::wire::log::v1::CopyState;

impl Catalog<'_> {
    /// Updates an item with the file that a scan has matched to it, or gives it a successor.
    pub(in crate::shard) fn follow_or_succeed(&mut self, id: ItemId, found: &Item) {
        let Some(old) = self.item_with_source(id) else { return };
        if self.is_same_file(&old, found) {
            self.follow(&old, found);
        } else {
            self.succeed(&old, found);
        }
    }

    /// Gives an item its changed file, and records what that hides.
    pub(in crate::shard) fn follow(&mut self, old: &Item, found: &Item) {
        let related = self.core.library.evident_relatives(old);
        self.follow_file(old.id, found);
        self.remember_move(old);
        self.remember_sound(old);
        self.keep_relatives(old.id, &related);
    }

    /// Whether `found` has the sound of an item, or is its file before or after an edit.
    pub(in crate::shard) fn is_same_file(&self, item: &Item, found: &Item) -> bool {
        let old_details = item.details();
        let new_details = found.details();
        let is_original = || item.former_sound.is_some() && item.former_sound == sound_of(found);
        if old_details.sound() == new_details.sound() || is_original() {
            return true;
        }

        let old = old_details.file.unwrap_or_default();
        let new = new_details.file.unwrap_or_default();
        let predecessor = self.core.library.source_of(found).and_then(|source| source.predecessor);
        let is_same_folder = item.source == found.source || item.source == predecessor;
        let is_same_on_server = !old.remote_id.is_empty() && old.remote_id == new.remote_id;
        is_same_folder && (old.path == new.path || is_same_on_server)
    }

    /// Gives an item back the file at a path that it has left. `finder` is the item that has that
    /// file now, and gets the other one.
    pub(super) fn swap_files(&mut self, owner: ItemId, finder: ItemId) {
        let Some(owner) = self.item_with_source(owner) else { return };
        let Some(finder) = self.item_with_source(finder) else { return };
        if finder.is_missing || !owner.was_at_file_of(&finder) {
            return;
        }

        let restrictions = [&owner, &finder].map(|item| item.earlier_sources());
        for (item, file) in [(&owner, &finder), (&finder, &owner)] {
            let mut new = self.with_moved_file(item, file);
            // The owner's stay in another source was a mistake, and does not restrict it.
            if item.id == owner.id {
                let earlier = restrictions.iter().flat_map(|sources| sources.iter().copied());
                let earlier: BTreeSet<_> = earlier.filter(|id| Some(*id) != new.source).collect();
                new.earlier_sources = earlier.into_iter().collect();
            }
            self.core.library.set_unreachable(new.id, false);
            self.core.put_item(new);
            self.remember_sound(item);
        }
        self.remember_move(&owner);
    }

    /// Returns the id of the successor, which has the date of the old item, and is hidden if that
    /// is. As a newer relative, it has its restrictions until the old file returns.
    pub(in crate::shard) fn succeed(&mut self, old: &Item, found: &Item) -> ItemId {
        let id = self.core.next_item_id();
        let successor = Item {
            id,
            earlier_sources: found.earlier_sources.clone(),
            exempt_from: Box::default(),
            copy_state: CopyState::Unchecked,
            edition: 0,
            former_places: Box::default(),
            former_sound: None,
            ..self.with_moved_file(old, found)
        };

        self.core.put_item(successor);
        self.core.edit_item(old.id, |item| item.is_missing = true);
        self.core.rules.library.link_successor(self, id, old.id);
        id
    }

    /// Records the path that an item has just left. `old` is the item before that.
    fn remember_move(&mut self, old: &Item) {
        let place = |item: &Item| item.likeness().map(|likeness| likeness.place());
        let to = self.core.library.item(old.id).and_then(|new| place(new));
        if let Some((from, to)) = place(old).zip(to).filter(|(from, to)| from != to) {
            let places = old.places_after_move(from, to);
            self.core.edit_item(old.id, |item| item.former_places = places);
        }
    }

    /// Records the audio that an item's file has just lost. `old` is the item before that.
    fn remember_sound(&mut self, old: &Item) {
        let before = sound_of(old);
        if self.core.library.item(old.id).is_some_and(|new| sound_of(new) != before) {
            self.core.edit_item(old.id, |item| item.former_sound = before);
        }
    }

    /// Links an item with those of its earlier relatives that its new tags or path do not show.
    pub(in crate::shard) fn keep_relatives(&mut self, id: ItemId, earlier: &[ItemId]) {
        if earlier.is_empty() {
            return;
        }

        let Some(item) = self.item_with_source(id) else { return };
        let evident = self.core.library.evident_relatives(&item);
        for other in earlier.iter().filter(|other| !evident.contains(other)) {
            self.core.library.recordings.link(id, *other);
        }
    }
}

fn sound_of(item: &Item) -> Option<u64> {
    item.likeness()?.sound()
}
