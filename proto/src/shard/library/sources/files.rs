//! Updates an item when its file changes or moves. The item keeps its restrictions, and any copy
//! that can't be made again.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::library::{Item, ItemId, Regions, SourceId};
use crate::shard::contexts::CoreEditor;
use crate::shard::library::Catalog;
use crate::wire::log::v1::CopyState;

/// What is known about the file of a merge.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Audio {
    Unknown,
    /// The file has the audio of the absent item's copy.
    Compared,
}

impl Catalog<'_> {
    /// Updates an item with the file that a scan has matched to it.
    pub(in crate::shard) fn follow_file(&mut self, id: ItemId, found: &Item) {
        let Some(old) = self.item_with_source(id) else { return };
        let has_moved = old.source != found.source;
        let new = self.with_file(&old, found, has_moved);
        if new.track.is_none() && new.copy_state == CopyState::Moved {
            self.set_aside(&old, &new);
        }

        self.core.library.set_unreachable(new.id, false);
        self.core.put_item(new);
    }

    /// Merges an item that has lost its file with the item that has that file now. The result has
    /// the older id.
    pub(super) fn merge_items(&mut self, absent: ItemId, present: ItemId, audio: Audio) {
        let is_compared = audio == Audio::Compared;
        let Some(absent) = self.item_with_source(absent) else { return };
        let Some(present) = self.item_with_source(present) else { return };
        let is_offline =
            self.core.library.source_of(&absent).is_some_and(|source| !source.is_online);
        let may_merge =
            absent.id != present.id && (absent.is_missing || (is_compared && is_offline));
        if !may_merge {
            return;
        }
        let Some(regions) = common_regions(&absent.regions, &present.regions) else { return };

        let mut new = Item { regions, ..self.with_moved_file(&absent, &present) };
        if is_compared && new.track.is_some() && new.track != present.track {
            new.copy_state = CopyState::Unchecked;
        } else if present.track.is_some() {
            new.track = present.track;
            new.copy_state = present.copy_state;
            new.edition = present.details().file_version();
        }
        if new.track != absent.track && !is_compared {
            self.set_aside(&absent, &new);
        }

        new.added_unix = absent.added_unix.min(present.added_unix);
        new.used = absent.used.max(present.used);

        let keep = absent.id.min(present.id);
        let drop = absent.id.max(present.id);
        // Both get the new details first, so that the id of the old album leads to the new one.
        self.core.put_item(Item { id: present.id, ..new.clone() });
        self.core.put_item(new);
        self.core.delete_item(drop);
        self.core.library.set_unreachable(keep, false);
        self.core.library.item_aliases.insert(drop, keep);
        self.core.library.positions.merge(keep, drop);
        self.playlists.merge_likes(&mut CoreEditor(self.core), keep, drop);
    }

    /// Returns an item unless it is an upload.
    pub(in crate::shard) fn item_with_source(&self, id: ItemId) -> Option<Arc<Item>> {
        self.core.library.item(id).filter(|item| item.source.is_some()).cloned()
    }

    /// As [`Self::with_file`], for a file at another place.
    pub(in crate::shard) fn with_moved_file(&self, old: &Item, found: &Item) -> Item {
        self.with_file(old, found, true)
    }

    /// Returns `old` with the file of `found`. It keeps its copy only if the audio seems unchanged.
    fn with_file(&self, old: &Item, found: &Item, has_moved: bool) -> Item {
        let old_details = old.details();
        let new_details = found.details();
        let is_same_sound = old_details.sound() == new_details.sound();
        let is_same_file =
            is_same_sound && old_details.file_version() == new_details.file_version();
        let copy_state = if is_same_file {
            old.copy_state
        } else if has_moved || old.copy_state == CopyState::Moved {
            CopyState::Moved
        } else {
            CopyState::Changed
        };

        // The restrictions of earlier sources stay with the song.
        let left_source =
            old.source.filter(|from| self.restriction_outlasts_move(*from, found.source));
        let earlier = old.earlier_sources.iter().chain(&found.earlier_sources).chain(&left_source);
        let earlier: BTreeSet<_> = earlier.filter(|id| Some(**id) != found.source).collect();

        Item {
            source: found.source,
            details: found.details.clone(),
            is_missing: found.is_missing,
            is_explicit: found.is_explicit,
            track: if is_same_sound { old.track } else { None },
            copy_state,
            earlier_sources: earlier.into_iter().copied().collect(),
            ..old.clone()
        }
    }

    /// Whether a song that moves between these sources has to carry the restriction of the old one.
    /// A source that was renamed has passed its restriction on as a whole, so its songs need not
    /// carry it.
    fn restriction_outlasts_move(&self, from: SourceId, to: Option<SourceId>) -> bool {
        let Some(old) = self.core.library.source(from).filter(|source| source.is_limited()) else {
            return false;
        };

        let is_passed_on = to.and_then(|id| self.core.library.source(id)).is_some_and(|new| {
            new.predecessor == Some(from)
                && new.accounts == old.accounts
                && new.regions == old.regions
        });
        !is_passed_on
    }

    /// Keeps the copy of `old` as a removed song beside `new`, unless the catalog is full.
    pub(in crate::shard::library) fn set_aside(&mut self, old: &Item, new: &Item) {
        let has_copy = old.track.is_some_and(|track| !self.core.is_lost(&track));
        if !has_copy || self.core.expect_space_for(1).is_err() {
            return;
        }

        let id = self.core.next_item_id();
        self.core.put_item(Item {
            id,
            track: old.track,
            is_hidden: true,
            is_missing: true,
            copy_state: CopyState::SetAside,
            ..new.clone()
        });
    }
}

/// Returns the intersection of two sets of regions, or `None` if they have no region in common. An
/// empty set limits nothing.
fn common_regions(one: &Regions, other: &Regions) -> Option<Regions> {
    if one.is_empty() {
        return Some(other.clone());
    }
    if other.is_empty() {
        return Some(one.clone());
    }

    let both: Vec<_> =
        one.names().filter(|name| other.names().any(|other_name| other_name == *name)).collect();
    (!both.is_empty()).then(|| Regions::from_wire(&both.join(",")))
}
