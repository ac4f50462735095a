//! Regrouping items, and the choice among the encodings of a song.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::Catalog;
use crate::answer::Count;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::library::{Item, ItemId, ItemState, Viewer};
use crate::shard::features::View;
use crate::wire::log::v1 as log;

impl<'a> View<'a> {
    /// Keeps one encoding of each song: the best of those that can be played now.
    pub(in crate::shard) fn keep_best_encodings(self, items: &mut Vec<&Arc<Item>>) {
        let encodings = &self.core.library.albums.encodings;
        let mut best = BTreeMap::new();
        for item in items.iter() {
            if let Some(encoding) = encodings.get(&item.id) {
                let known: &mut &Item = best.entry(encoding.song).or_insert(&***item);
                if self.encoding_rank(item) > self.encoding_rank(known) {
                    *known = item;
                }
            }
        }
        let best: BTreeMap<_, _> = best.into_iter().map(|(song, item)| (song, item.id)).collect();
        items.retain(|item| encodings.get(&item.id).is_none_or(|it| best[&it.song] == item.id));
    }

    /// False if the viewer sees a better encoding of the same song. Decodes nothing.
    pub(in crate::shard) fn is_best_encoding(self, viewer: &Viewer, item: &Item) -> bool {
        let mut all =
            self.core.library.encodings_of(item.id).filter_map(|id| self.core.library.item(id));
        !all.any(|other| viewer.sees(other) && self.encoding_rank(other) > self.encoding_rank(item))
    }

    /// The item itself or, while that can't be played, the best encoding of its song that can.
    pub(in crate::shard) fn playable_encoding(
        self,
        viewer: &Viewer,
        item: &'a Arc<Item>,
    ) -> &'a Arc<Item> {
        let can_play = |item: &Item| self.state_of(item).is_playable();
        let all =
            self.core.library.encodings_of(item.id).filter_map(|id| self.core.library.item(id));
        let others = all.filter(|other| !can_play(item) && can_play(other) && viewer.sees(other));
        others.max_by_key(|other| self.encoding_rank(other)).unwrap_or(item)
    }

    fn encoding_rank(self, item: &Item) -> (bool, bool, u32, Reverse<ItemId>) {
        let quality = self.core.library.albums.encodings.get(&item.id).map_or(0, |it| it.quality);
        let state = self.state_of(item);
        (state.is_playable(), state != ItemState::Missing, quality, Reverse(item.id))
    }
}

impl Catalog<'_> {
    /// Answers with the number of items that had changed since the proposer read them. Those are
    /// left alone.
    pub(super) fn regroup_items(&mut self, batch: &log::RegroupItems) -> Result<Count, Rejection> {
        let mut checked = Vec::with_capacity(batch.items.len());
        for new in &batch.items {
            let details = new.details.as_ref().ok_or(Malformed::Missing("the details"))?;
            checked.push((ItemId(new.item), new.if_hash, details.to_stored()?, details.explicit));
        }

        let mut outdated = 0;
        for (id, hash, details, is_explicit) in checked {
            if self.core.library.item(id).is_some_and(|item| item.details_hash() == hash) {
                self.core.edit_item(id, |item| {
                    item.details = details;
                    item.is_explicit = is_explicit;
                });
            } else {
                outdated += 1;
            }
        }
        Ok(Count(outdated))
    }
}
