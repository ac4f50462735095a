//! The copies of items, which are made on demand and evicted when they exceed their budget.

use std::collections::BTreeSet;

use super::Catalog;
use crate::answer::Count;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::ids::TrackId;
use crate::library::{Item, ItemId, ItemState};
use crate::shard::features::View;
use crate::shard::{Applied, Core, Times};
use crate::wire::log::v1::{self as log, CopyState};

impl View<'_> {
    /// The track that plays an item, if a majority of the voters has one.
    pub(in crate::shard) fn copy_of(self, item: &Item) -> Option<TrackId> {
        item.current_track().filter(|track| self.is_on_majority(track))
    }

    /// Whether an item can be played.
    pub(in crate::shard) fn state_of(self, item: &Item) -> ItemState {
        if self.copy_of(item).is_some() {
            return ItemState::Copied;
        }

        let state = self.core.state_of_file(item);
        // A deferred track can be copied from the node that has it, even if the file is missing.
        if state == ItemState::Missing
            && item.track.is_some_and(|track| self.deferred.is_deferred(self.core, &track))
        {
            return ItemState::Indexed;
        }
        state
    }

    /// Counts the songs of the library whose audio only their source has, and which a backup
    /// therefore lacks.
    pub(in crate::shard) fn uncopied_count(self) -> usize {
        let items = self.core.library.items();
        items.filter(|item| !item.is_hidden && self.copy_of(item).is_none()).count()
    }
}

impl Core {
    /// The state that an item would have without a copy.
    fn state_of_file(&self, item: &Item) -> ItemState {
        if item.is_missing {
            return ItemState::Missing;
        }
        match item.source.and_then(|id| self.library.source(id)) {
            Some(source) if source.is_online && !self.library.is_unreachable(item.id) => {
                ItemState::Indexed
            }
            Some(_) => ItemState::Offline,
            None => ItemState::Missing,
        }
    }

    /// The bytes that a track takes on each node, including its derived blobs.
    pub(in crate::shard) fn stored_bytes(&self, track: &TrackId) -> u64 {
        let Some(track) = self.track(track) else { return 0 };
        let derived_bytes: u64 = track.derived.iter().map(|derived| derived.bytes).sum();
        track.bytes + derived_bytes
    }

    /// The bytes that count towards the budget, which are those of the copies of songs from
    /// sources. This visits all copies.
    pub(in crate::shard) fn copied_bytes(&self) -> u64 {
        let copies = self.library.copies().filter(|(_, item)| item.source.is_some());
        let tracks: BTreeSet<_> = copies.map(|(track, _)| track).collect();
        tracks.iter().map(|track| self.stored_bytes(track)).sum()
    }

    /// Whether an item's copy can be made again from its file, and no room needs it.
    pub(in crate::shard) fn is_evictable(&self, item: &Item) -> bool {
        self.state_of_file(item) == ItemState::Indexed
            && item.copy_state != CopyState::Moved
            && item.track.is_some_and(|track| self.uses.rooms_with(track).next().is_none())
    }

    /// Clears a forgotten track from its items. Only items that do not pin it can still refer to
    /// it.
    pub(in crate::shard) fn forget_copy(&mut self, track: TrackId) {
        self.library.provisional.remove(&track);
        let ids: Vec<ItemId> = self.library.items_of(track).map(|item| item.id).collect();
        for id in ids {
            self.edit_item(id, |item| item.track = None);
        }
    }

    /// Whether a track is only a copy of files that can be read now, as far as the catalog knows.
    pub(in crate::shard) fn is_replaceable(&self, track: TrackId) -> bool {
        let mut items = self.library.items_of(track).peekable();
        items.peek().is_some()
            && items.all(|item| self.has_file(item, track) && self.is_online(item))
            && !self.people.is_uploaded(track)
            && !self.uses.is_clip(&track)
    }

    /// Whether `track` is the current copy of an item whose file is still in its source.
    pub(in crate::shard) fn has_file(&self, item: &Item, track: TrackId) -> bool {
        let has_source = item.source.is_some_and(|id| self.library.source(id).is_some());
        has_source && !item.is_missing && !item.is_hidden && item.current_track() == Some(track)
    }

    fn is_online(&self, item: &Item) -> bool {
        item.source.and_then(|id| self.library.source(id)).is_some_and(|source| source.is_online)
            && !self.library.is_unreachable(item.id)
    }
}

impl Catalog<'_> {
    /// Records a track as the copy of an item, unless the item's file has changed since it was
    /// read.
    pub(super) fn set_copy(&mut self, copy: &log::SetCopy, times: Times) -> Result<(), Rejection> {
        let id = ItemId(copy.item);
        let track = TrackId::from_wire(&copy.track).map_err(Malformed::from)?;
        let item =
            self.core.library.item(id).filter(|item| item.source.is_some() && !item.is_hidden);
        let item = item.ok_or_else(|| Rejection::item_unknown(&id))?;
        if item.details().fingerprint() != copy.fingerprint {
            return Err(file_changed());
        }
        if self.core.track(&track).is_none() {
            return Err(Rejection::TrackGone(track));
        }

        self.core.edit_item(id, |item| {
            item.track = Some(track);
            item.used = times.aged;
        });
        Ok(())
    }

    /// Like [`Self::set_copy`], for a track that has the whole audio of one version of the file.
    /// The copy then counts as verified.
    pub(super) fn verify_copy(
        &mut self,
        verified: &log::VerifiedCopy,
        times: Times,
    ) -> Result<(), Rejection> {
        let copy = verified.copy.as_ref().ok_or(Malformed::Missing("the copy"))?;
        let id = ItemId(copy.item);
        let old =
            self.core.library.item(id).cloned().ok_or_else(|| Rejection::item_unknown(&id))?;
        if old.details().file_version() != verified.file_version {
            return Err(file_changed());
        }

        self.set_copy(copy, times)?;
        let is_same_track = self.core.library.item(id).is_some_and(|item| item.track == old.track);
        if !is_same_track && old.copy_state == CopyState::Moved {
            self.set_aside(&old, &old);
        }

        self.core.edit_item(id, |item| {
            item.copy_state = CopyState::Verified;
            if is_same_track {
                item.used = old.used;
            } else if old.track.is_some() || old.copy_state.is_suspect() {
                item.edition = verified.file_version;
            }
        });
        if !is_same_track && old.track.is_some() {
            self.core.library.radio.features.remove(&old.id);
        }
        Ok(())
    }

    /// Evicts the copies that are still evictable, and answers with their number.
    pub(super) fn evict_copies(
        &mut self,
        evict: &log::EvictCopies,
        times: Times,
        applied: &mut Applied,
    ) -> Count {
        let mut evicted = 0;
        for id in evict.items.iter().copied().map(ItemId) {
            let item = self.core.library.item(id).filter(|item| self.core.is_evictable(item));
            let Some(track) = item.and_then(|item| item.track) else { continue };
            self.core.edit_item(id, |item| item.track = None);
            evicted += 1;

            // Somebody who uploaded the same bytes was promised the usual grace period.
            if !self.core.people.is_uploaded(track) {
                let forgotten = self.core.forget_unused(self.deferred, track, times.aged);
                applied.gone.extend(forgotten.gone);
            }
        }
        Count(evicted)
    }
}

fn file_changed() -> Rejection {
    Rejection::other(ErrorCode::Unavailable, "the file changed while it was copied; try again")
}
