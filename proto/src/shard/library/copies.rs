//! The copies of items: made on demand, and evicted when they exceed their budget.

use std::collections::BTreeSet;

use crate::command::Rejection;
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::ids::TrackId;
use crate::library::{Item, ItemId, ItemState};
use crate::shard::answers::Answer;
use crate::shard::{Applied, Shard, Times};
use crate::wire::log::v1::{self as log, CopyState};

impl Shard {
    /// The track that plays an item, if a majority of the voters has one.
    pub fn copy_of(&self, item: &Item) -> Option<TrackId> {
        item.current_track().filter(|track| !self.is_lost(track) && !self.is_deferred(track))
    }

    /// Whether an item can be played.
    pub fn state_of(&self, item: &Item) -> ItemState {
        if self.copy_of(item).is_some() {
            return ItemState::Copied;
        }
        match self.state_of_file(item) {
            // It can be copied from the node that has it.
            ItemState::Missing if item.track.is_some_and(|it| self.is_deferred(&it)) => {
                ItemState::Indexed
            }
            state => state,
        }
    }

    fn state_of_file(&self, item: &Item) -> ItemState {
        match item.source.filter(|_| !item.is_missing).and_then(|id| self.library.source(id)) {
            Some(source) if source.is_online && !self.library.is_unreachable(item.id) => {
                ItemState::Indexed
            }
            Some(_) => ItemState::Offline,
            None => ItemState::Missing,
        }
    }

    /// What a track takes on each node, with its renditions.
    pub fn stored_bytes(&self, track: &TrackId) -> u64 {
        self.track(track)
            .map_or(0, |it| it.bytes + it.derived.iter().map(|made| made.bytes).sum::<u64>())
    }

    /// What counts towards the budget: the copies of songs from sources. Looks at all of them.
    pub fn copied_bytes(&self) -> u64 {
        let copies = self.library.copies().filter(|(_, item)| item.source.is_some());
        let tracks: BTreeSet<_> = copies.map(|(track, _)| track).collect();
        tracks.iter().map(|track| self.stored_bytes(track)).sum()
    }

    /// The songs of the library whose sound only their source has, and which a backup therefore lacks.
    pub fn uncopied_count(&self) -> usize {
        self.library.items().filter(|item| !item.is_hidden && self.copy_of(item).is_none()).count()
    }

    /// Whether an item's copy can be made again from its file, and no room needs it.
    pub fn is_evictable(&self, item: &Item) -> bool {
        self.state_of_file(item) == ItemState::Indexed
            && item.copy_state != CopyState::Moved
            && item.track.is_some_and(|track| self.uses.rooms_with(track).next().is_none())
    }

    pub(super) fn set_copy(
        &mut self,
        copy: &log::SetCopy,
        times: Times,
    ) -> Result<Answer, Rejection> {
        let id = ItemId(copy.item);
        let track = TrackId::from_wire(&copy.track).map_err(Malformed::from)?;
        let item = self.library.item(id).filter(|item| item.source.is_some() && !item.is_hidden);
        if item.ok_or_else(|| Rejection::item_unknown(&id))?.details().fingerprint()
            != copy.fingerprint
        {
            return Err(file_changed());
        }
        self.track(&track).ok_or(Rejection::TrackGone(track))?;
        self.edit_item(id, |item| (item.track, item.used) = (Some(track), times.aged));
        Ok(Answer::default())
    }

    /// As [`Self::set_copy`], for a track that has the whole sound of one version of the file.
    pub(super) fn verify_copy(
        &mut self,
        verified: &log::VerifiedCopy,
        times: Times,
    ) -> Result<Answer, Rejection> {
        let copy = verified.copy.as_ref().ok_or(Malformed::Missing("the copy"))?;
        let id = ItemId(copy.item);
        let old = self.library.item(id).cloned().ok_or_else(|| Rejection::item_unknown(&id))?;
        if old.details().file_version() != verified.file_version {
            return Err(file_changed());
        }
        self.set_copy(copy, times)?;
        let is_same = self.library.item(id).is_some_and(|item| item.track == old.track);
        if !is_same && old.copy_state == CopyState::Moved {
            self.set_aside(&old, &old);
        }
        self.edit_item(id, |item| {
            item.copy_state = CopyState::Verified;
            if is_same {
                item.used = old.used;
            } else if old.track.is_some() || old.copy_state.is_suspect() {
                item.edition = verified.file_version;
            }
        });
        if !is_same && old.track.is_some() {
            self.library.radio.features.remove(&old.id);
        }
        Ok(Answer::default())
    }

    /// Answers with the number of copies that went.
    pub(super) fn evict_copies(
        &mut self,
        evict: &log::EvictCopies,
        times: Times,
        applied: &mut Applied,
    ) -> Answer {
        let mut evicted = 0u64;
        for id in evict.items.iter().copied().map(ItemId) {
            let item = self.library.item(id).filter(|item| self.is_evictable(item));
            let Some(track) = item.and_then(|item| item.track) else { continue };
            self.edit_item(id, |item| item.track = None);
            evicted += 1;
            // Somebody who uploaded the same bytes was promised the usual time.
            if !self.people.is_uploaded(track) {
                applied.gone.extend(self.forget_unused(track, times.aged).gone);
            }
        }
        Answer::of(evicted)
    }

    /// Clears a forgotten track from its items. Only items that do not pin it can still refer to it.
    pub(in crate::shard) fn forget_copy(&mut self, track: TrackId) {
        for id in self.library.items_of(track).map(|item| item.id).collect::<Vec<_>>() {
            self.edit_item(id, |item| item.track = None);
        }
    }
}

fn file_changed() -> Rejection {
    Rejection::other(ErrorCode::Unavailable, "the file changed while it was copied; try again")
}
