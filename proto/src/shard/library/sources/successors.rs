//! Keeps an item with its audio.
//!
//! An item follows a file only if that has its sound or its path. Any other file that a scan has
//! matched to it becomes its *successor*: a new item, which stands in for it.

use std::collections::BTreeSet;

use crate::library::{Item, ItemId, SourceId};
use crate::shard::library::Catalog;
use crate::wire::log::v1::CopyState;

impl Catalog<'_> {
    /// Updates an item with the file that a scan has matched to it, or gives it a successor.
    pub(in crate::shard) fn follow_or_succeed(&mut self, id: ItemId, found: &Item) {
        let Some(old) = self.item_with_source(id) else { return };
        if !self.is_same_file(&old, found) {
            self.succeed(&old, found);
            return;
        }

        let related = self.core.library.evident_relatives(&old);
        self.follow_file(old.id, found);
        self.remember_move(&old);
        self.remember_sound(&old);
        self.keep_relatives(old.id, &related);
        if old.is_missing {
            self.take_restrictions_back(&old);
            self.core.rules.library.restrict_like_missing_relatives(self, old.id);
        }
    }

    /// Whether `found` has the sound of an item, or is its file before or after an edit.
    pub(super) fn is_same_file(&self, item: &Item, found: &Item) -> bool {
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

    /// Marks an item as missing. Its file may have been moved by a copy and a deletion, so the
    /// newer files of its recording get its restrictions until it returns.
    pub(in crate::shard) fn lose_file(&mut self, id: ItemId) {
        let Some(item) = self.item_with_source(id) else { return };
        self.core.edit_item(item.id, |item| item.is_missing = true);
        if self.restrictions_of(&item).is_empty() {
            return;
        }

        let library = self.core.library.clone();
        let newer = library.relatives(&item).into_iter().filter(|other| other.id > item.id);
        for other in newer.filter(|other| !other.is_missing) {
            self.lend_restrictions(&item, other.id);
        }
    }

    /// Does what [`Self::lose_file`] would have done if this item's file had been there. Two nodes
    /// may scan both ends of a move at once, or a file may move to the path of a deleted copy.
    pub(in crate::shard) fn restrict_like_missing_relatives(&mut self, id: ItemId) {
        let has_limits = self.core.library.all_sources().any(|(_, source)| source.is_limited());
        if !has_limits {
            return;
        }

        let Some(item) = self.item_with_source(id) else { return };
        let relatives = self.core.library.relatives(&item).into_iter();
        let older = relatives.filter(|other| other.id < item.id);
        let missing: Vec<_> = older.filter(|other| other.is_missing).cloned().collect();
        for lender in missing {
            self.lend_restrictions(&lender, id);
        }
    }

    /// Gives an item the restrictions of a missing one, until that one's file returns.
    fn lend_restrictions(&mut self, lender: &Item, borrower: ItemId) {
        let Some(borrower) = self.item_with_source(borrower) else { return };
        let lent = self.restrictions_of(lender);
        if lent.is_empty() || lender.is_hidden {
            return;
        }

        let own = self.restrictions_of(&borrower);
        // Where the two overlap, it would be unclear what to take back.
        if own.is_disjoint(&lent) {
            self.core.library.recordings.add_loan(lender.id, borrower.id);
        }
        let all = borrower.restricted_by().iter().chain(lent.difference(&own));
        let all: BTreeSet<SourceId> = all.copied().collect();
        self.core.edit_item(borrower.id, |item| item.restricted_by = all.into_iter().collect());
    }

    /// Gives an item back the file at a path that it has left. `finder` is the item that has that
    /// file now, and gets the other one.
    pub(super) fn swap_files(&mut self, owner: ItemId, finder: ItemId) {
        let Some(owner) = self.item_with_source(owner) else { return };
        let Some(finder) = self.item_with_source(finder) else { return };
        if finder.is_missing || !owner.was_at_file_of(&finder) {
            return;
        }

        let restrictions = [&owner, &finder].map(|item| item.restricted_by());
        for (item, file) in [(&owner, &finder), (&finder, &owner)] {
            let mut new = self.with_moved_file(item, file);
            // The owner's stay in another source was a mistake, and does not restrict it.
            if item.id == owner.id {
                let earlier = restrictions.iter().flat_map(|sources| sources.iter().copied());
                let earlier: BTreeSet<_> = earlier.filter(|id| Some(*id) != new.source).collect();
                new.restricted_by = earlier.into_iter().collect();
            }
            self.core.library.set_unreachable(new.id, false);
            self.core.put_item(new);
            self.remember_sound(item);
        }
        self.remember_move(&owner);
    }

    /// The successor has the date of the old item, and is hidden if that is. It has its
    /// restrictions until the old file returns.
    fn succeed(&mut self, old: &Item, found: &Item) {
        let successor = Item {
            id: self.core.next_item_id(),
            copy_state: CopyState::Unchecked,
            edition: 0,
            former_places: Box::default(),
            former_sound: None,
            ..self.with_moved_file(old, found)
        };
        let lent = self.restrictions_of(old);
        if !lent.is_empty() && lent.is_disjoint(&self.restrictions_of(found)) {
            self.core.library.recordings.add_loan(old.id, successor.id);
        }

        let id = successor.id;
        self.core.put_item(successor);
        self.core.edit_item(old.id, |item| item.is_missing = true);
        self.core.rules.library.link_successor(self, id, old.id);
        // The scan may have matched an open copy, and not known that the original is gone too.
        if lent.is_empty() {
            self.core.rules.library.restrict_like_missing_relatives(self, id);
        }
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

    /// Undoes what [`Self::lose_file`] did to other items.
    fn take_restrictions_back(&mut self, lender: &Item) {
        let lent = BTreeSet::from_iter(lender.source.iter().chain(lender.restricted_by()));
        for id in self.core.library.recordings.take_loans(lender.id) {
            self.core.edit_item(id, |item| {
                let kept = item.restricted_by().iter().filter(|source| !lent.contains(source));
                item.restricted_by = kept.copied().collect();
            });
        }
    }

    /// The sources that limit an item, which may include its own.
    fn restrictions_of(&self, item: &Item) -> BTreeSet<SourceId> {
        let is_limited =
            self.core.library.source_of(item).is_some_and(|source| source.is_limited());
        let own = if is_limited { item.source } else { None };
        item.restricted_by().iter().copied().chain(own).collect()
    }
}

fn sound_of(item: &Item) -> Option<u64> {
    item.likeness()?.sound()
}
