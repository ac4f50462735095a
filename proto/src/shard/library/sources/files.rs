//! An item follows its file, and keeps its restrictions and any copy that can't be made again.

use std::collections::BTreeSet;

use crate::library::{Item, ItemId, Regions, SourceId};
use crate::shard::contexts::CoreEditor;
use crate::shard::library::Catalog;
use crate::wire::log::v1::CopyState;

impl Catalog<'_> {
    /// Updates an item with the file that a scan has matched to it.
    pub(super) fn follow_file(&mut self, id: ItemId, found: &Item) {
        let Some(old) = self.core.library.item(id).filter(|it| it.source.is_some()).cloned() else {
            return;
        };
        let new = self.with_file(&old, found, old.source != found.source);
        if new.track.is_none() && new.copy_state == CopyState::Moved {
            self.set_aside(&old, &new);
        }
        self.core.library.set_unreachable(new.id, false);
        self.core.put_item(new);
    }

    /// Makes one item, with the older id, of one that has lost its file and the one that has it
    /// now. `is_compared`: the file has the sound of the first one's copy.
    pub(super) fn merge_items(&mut self, absent: ItemId, present: ItemId, is_compared: bool) {
        let item = |id| self.core.library.item(id).filter(|it| it.source.is_some()).cloned();
        let (Some(absent), Some(present)) = (item(absent), item(present)) else { return };
        let is_offline = self.core.library.source_of(&absent).is_some_and(|it| !it.is_online);
        let may_merge = absent.id != present.id && (absent.is_missing || is_compared && is_offline);
        if !may_merge {
            return;
        }

        let Some(regions) = common(&absent.regions, &present.regions) else { return };

        let mut new = Item { regions, ..self.with_file(&absent, &present, true) };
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

    fn with_file(&self, old: &Item, found: &Item, has_moved: bool) -> Item {
        let was = old.details();
        let is = found.details();
        let copy_state = match old.copy_state {
            state if (was.file_version(), was.sound()) == (is.file_version(), is.sound()) => state,
            state if has_moved || state == CopyState::Moved => CopyState::Moved,
            _ => CopyState::Changed,
        };

        let left = old.source.filter(|from| self.outlasts_move(*from, found.source));
        let earlier = old.restricted_by().iter().chain(found.restricted_by()).chain(&left);
        let earlier: BTreeSet<_> = earlier.filter(|id| Some(**id) != found.source).collect();
        Item {
            source: found.source,
            details: found.details.clone(),
            is_missing: found.is_missing,
            is_explicit: found.is_explicit,
            track: if was.sound() == is.sound() { old.track } else { None },
            copy_state,
            restricted_by: earlier.into_iter().copied().collect(),
            ..old.clone()
        }
    }

    /// A source that was renamed has passed its restriction on as a whole, so its songs need not
    /// carry it.
    fn outlasts_move(&self, from: SourceId, to: Option<SourceId>) -> bool {
        let Some(old) = self.core.library.source(from).filter(|it| it.is_limited()) else {
            return false;
        };
        !to.and_then(|id| self.core.library.source(id)).is_some_and(|new| {
            new.predecessor == Some(from)
                && (&new.accounts, &new.regions) == (&old.accounts, &old.regions)
        })
    }

    /// Keeps the copy of `old` as a removed song beside `new`, unless the catalog is full.
    pub(in crate::shard::library) fn set_aside(&mut self, old: &Item, new: &Item) {
        if old.track.is_none_or(|it| self.core.is_lost(&it))
            || self.core.expect_space_for(1).is_err()
        {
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

/// The regions in which both are available, or `None` if there are none.
fn common(one: &Regions, other: &Regions) -> Option<Regions> {
    if one.is_empty() || other.is_empty() {
        return Some(one.max(other).clone());
    }
    let both: Vec<_> = one.names().filter(|name| other.names().any(|it| it == *name)).collect();
    (!both.is_empty()).then(|| Regions::from_wire(&both.join(",")))
}
