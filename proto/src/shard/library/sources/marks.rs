//! Anchors the marks on albums and artists before a scan or a removal changes their songs.

use std::collections::{BTreeMap, BTreeSet};

use crate::library::{Group, GroupKind, ItemId};
use crate::shard::library::Catalog;
use crate::wire::log::v1 as log;

impl Catalog<'_> {
    /// Gives an anchor to each saved, rated or followed group whose songs a batch changes.
    pub(in crate::shard) fn anchor_marks(&mut self, batch: &log::IndexFiles) {
        let marked = self.playlists.marked_groups();
        self.core.library.keep_anchors(&marked);
        if !marked.is_empty() {
            let changed = self.groups_changed_by(batch);
            self.anchor_changed(marked, &changed);
        }
    }

    /// Gives an anchor to each marked group that is about to lose the files of these items.
    pub(in crate::shard) fn anchor_marks_of(&mut self, items: &[u32]) {
        let items = items.iter().filter_map(|id| self.item_with_source(ItemId(*id)));
        let changed: BTreeSet<Group> = items.flat_map(|item| item.groups()).collect();
        let marked = self.playlists.marked_groups();
        self.anchor_changed(marked, &changed);
    }

    fn anchor_changed(&mut self, marked: BTreeSet<Group>, changed: &BTreeSet<Group>) {
        let mut anchors = BTreeMap::new();
        for group in marked {
            // The first test finds a name that a renamed group had, and that is now used again.
            let is_changed =
                changed.contains(&group) || changed.contains(&self.core.library.resolve(group));
            if !is_changed {
                continue;
            }

            let anchor = self.core.library.anchor(group);
            if anchor != group {
                anchors.insert(group, anchor);
            }
        }
        self.playlists.move_marks(&anchors);
    }

    /// The albums and artists that lose or gain a song. A new song of a known artist changes
    /// nothing about who that is.
    fn groups_changed_by(&self, batch: &log::IndexFiles) -> BTreeSet<Group> {
        let library = &self.core.library;
        let groups_of = |id: u32| library.item(ItemId(id)).map(|item| item.groups());

        let swapped = batch.swaps.iter().flat_map(|swap| [swap.item, swap.other]);
        let leaving = batch.missing.iter().copied().chain(swapped);
        let mut changed: BTreeSet<Group> = leaving.filter_map(groups_of).flatten().collect();

        for file in &batch.files {
            let new = BTreeSet::from_iter(file.details.iter().flat_map(log::ItemDetails::groups));
            match groups_of(file.item).map(BTreeSet::from_iter) {
                Some(old) => changed.extend(old.symmetric_difference(&new)),
                None => changed.extend(new.into_iter().filter(|group| {
                    group.kind == GroupKind::Album || library.resolve(*group) != *group
                })),
            }
        }
        changed
    }
}
