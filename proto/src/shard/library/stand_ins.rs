//! Chooses the item that a viewer gets while the file of another is away.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::command::Rejection;
use crate::library::{Item, ItemId, Viewer};
use crate::shard::features::View;

impl<'a> View<'a> {
    /// Another file of the same recording, for an item that is gone or can't be played now.
    ///
    /// A file is preferred to the copy of one that is gone, which its owner may have replaced on
    /// purpose.
    pub(in crate::shard) fn stand_in(self, viewer: &Viewer, item: &Item) -> Option<&'a Arc<Item>> {
        let library = &self.core.library;
        let can_play = |item: &Item| !item.is_hidden && self.state_of(item).is_playable();
        let needs_one = library.is_gone(item) || (item.source.is_some() && !can_play(item));
        // A stand-in would reveal which song a restricted item is.
        if !needs_one || !passes_restrictions(viewer, item) {
            return None;
        }

        let is_better = |other: &Item| !library.is_gone(other) || !can_play(item);
        let accepts = |it: &Item| viewer.sees(it) && can_play(it) && is_better(it);
        self.rules.library.best_relative(library, item, &accepts)
    }

    /// Like [`Self::item_for`], but returns the stand-in of an item that has one.
    pub(in crate::shard) fn song_for(
        self,
        viewer: &Viewer,
        id: ItemId,
    ) -> Result<&'a Arc<Item>, Rejection> {
        let stand_in = self.core.library.item(id).and_then(|item| self.stand_in(viewer, item));
        stand_in.map_or_else(|| self.item_for(viewer, id), Ok)
    }

    /// The item that a new like, rating or playlist entry names. That is the one that was asked
    /// for, also while a stand-in plays for it.
    pub(in crate::shard) fn item_to_mark(
        self,
        viewer: &Viewer,
        id: ItemId,
    ) -> Result<&'a Arc<Item>, Rejection> {
        let stood_in_for =
            || self.core.library.item(id).filter(|it| self.stand_in(viewer, it).is_some());
        self.item_for(viewer, id).or_else(|rejection| stood_in_for().ok_or(rejection))
    }

    /// Whether an item is gone, and `is_shown` holds for one that is listed in its place.
    pub(super) fn is_replaced(self, item: &Item, is_shown: &dyn Fn(&Item) -> bool) -> bool {
        let library = &self.core.library;
        let replaces = |other: &&Arc<Item>| !library.is_gone(other) && is_shown(other);
        library.is_gone(item) && self.rules.library.relatives(library, item).iter().any(replaces)
    }

    /// Leaves out the items that are gone, if the list has another file of their recording.
    pub(super) fn drop_replaced(self, items: &mut Vec<&Arc<Item>>) {
        if !items.iter().any(|item| self.core.library.is_gone(item)) {
            return;
        }

        let ids: BTreeSet<ItemId> = items.iter().map(|item| item.id).collect();
        items.retain(|item| !self.is_replaced(item, &|other| ids.contains(&other.id)));
    }
}

fn passes_restrictions(viewer: &Viewer, item: &Item) -> bool {
    viewer.passes(item.source.as_slice())
        && viewer.passes(item.restricted_by())
        && viewer.is_in(&item.regions)
}
