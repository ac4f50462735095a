//! Regroups items into albums, and chooses among the encodings of a song.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use prost::bytes::Bytes;

use super::Catalog;
use crate::answer::Count;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::library::{Item, ItemId, ItemState, Viewer};
use crate::shard::features::View;
use crate::wire::log::v1 as log;

/// How good an encoding of a song is. A greater rank is better, and the fields are compared in this
/// order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct EncodingRank {
    is_playable: bool,
    is_present: bool,
    quality: u32,
    /// The older item wins a tie.
    id: Reverse<ItemId>,
}

/// The validated new details of an item.
struct Regrouping {
    id: ItemId,
    /// The hash of the details that the proposer saw.
    expected_hash: u64,
    details: Bytes,
    is_explicit: bool,
}

impl<'a> View<'a> {
    /// Keeps one encoding of each song: the best of those that can be played now.
    pub(in crate::shard) fn keep_best_encodings(self, items: &mut Vec<&Arc<Item>>) {
        self.drop_replaced(items);

        let encodings = &self.core.library.albums.encodings;
        let mut best_by_song = BTreeMap::new();
        for &item in items.iter() {
            let Some(encoding) = encodings.get(&item.id) else { continue };
            let best: &mut &Arc<Item> = best_by_song.entry(encoding.song).or_insert(item);
            if self.encoding_rank(item) > self.encoding_rank(best) {
                *best = item;
            }
        }

        items.retain(|item| {
            encodings
                .get(&item.id)
                .is_none_or(|encoding| best_by_song[&encoding.song].id == item.id)
        });
    }

    /// Whether the viewer sees no better encoding of the same song. This decodes the details only
    /// of items that are gone.
    pub(in crate::shard) fn is_best_encoding(self, viewer: &Viewer, item: &Item) -> bool {
        let is_listed = |file: &Item| !self.is_replaced(file, &|other| viewer.sees(other));
        let is_better = |other: &Item| {
            viewer.sees(other) && self.encoding_rank(other) > self.encoding_rank(item)
        };

        let mut all =
            self.core.library.encodings_of(item.id).filter_map(|id| self.core.library.item(id));
        is_listed(item) && !all.any(|other| is_better(other) && is_listed(other))
    }

    /// Returns the item itself or, while that can't be played, the best encoding of its song that
    /// can.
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

    fn encoding_rank(self, item: &Item) -> EncodingRank {
        let encoding = self.core.library.albums.encodings.get(&item.id);
        let state = self.state_of(item);
        EncodingRank {
            is_playable: state.is_playable(),
            is_present: state != ItemState::Missing,
            quality: encoding.map_or(0, |encoding| encoding.quality),
            id: Reverse(item.id),
        }
    }
}

impl Catalog<'_> {
    /// Replaces the details of items. Items that have changed since the proposer read them are left
    /// alone, and their number is the answer.
    pub(super) fn regroup_items(&mut self, batch: &log::RegroupItems) -> Result<Count, Rejection> {
        // The whole batch is validated first, because a rejected change must change nothing.
        let mut regroupings = Vec::with_capacity(batch.items.len());
        for new in &batch.items {
            let details = new.details.as_ref().ok_or(Malformed::Missing("the details"))?;
            regroupings.push(Regrouping {
                id: ItemId(new.item),
                expected_hash: new.if_hash,
                details: details.to_stored()?,
                is_explicit: details.explicit,
            });
        }

        let mut outdated = 0;
        for Regrouping { id, expected_hash, details, is_explicit } in regroupings {
            if self.core.library.item(id).is_some_and(|item| item.details_hash() == expected_hash) {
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
