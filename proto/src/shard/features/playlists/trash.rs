//! Keeps, restores and erases deleted playlists.
//!
//! Deleted playlists do not count when a limit is checked. Instead, each change ends by erasing the
//! oldest ones that no longer fit. So the trash never causes a refusal, and every playlist in it
//! has space to be restored.

use std::sync::Arc;

use super::smart::{OWN_SMART_MAX, SMART_MAX};
use super::{Edit, Holds};
use crate::author::User;
use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::library::PlaylistId;
use crate::playlists::trash::{Deleted, KEEP_DAYS, Usage};
use crate::playlists::{
    OWN_ENTRIES_MAX, OWN_PLAYLISTS_MAX, PLAYLISTS_MAX, Playlist, Playlists, RECORDS_MAX, Visibility,
};
use crate::time::SharedTime;

const OWN_LIMITS: Usage =
    Usage { playlists: OWN_PLAYLISTS_MAX, smart: OWN_SMART_MAX, entries: OWN_ENTRIES_MAX };
const CLUSTER_LIMITS: Usage =
    Usage { playlists: PLAYLISTS_MAX, smart: SMART_MAX, entries: RECORDS_MAX };

impl Playlists {
    /// A deleted playlist, which only its owner may read, restore and erase.
    pub fn deleted_playlist_for(
        &self,
        user: &User,
        id: PlaylistId,
    ) -> Result<&Arc<Playlist>, Rejection> {
        let mut own = self.trash.of(user).map(|deleted| &deleted.list);
        own.find(|list| list.id == id).ok_or_else(|| {
            let message = format!(
                "{id} is not among the playlists of yours that were deleted in the last {KEEP_DAYS} days; `jam playlist deleted` lists them"
            );
            Rejection::other(ErrorCode::ItemUnknown, message)
        })
    }

    /// Keeps a copy of a playlist that the caller is about to drop.
    pub(in crate::shard) fn copy_to_trash(
        &mut self,
        cx: &mut dyn Holds,
        edit: &Edit,
        aged: SharedTime,
    ) {
        let Some(list) = self.lists.get(&edit.id) else { return };
        let list = Arc::new(Playlist {
            visibility: Visibility::Private,
            editors: Arc::default(),
            revision: self.revision,
            changed_unix: edit.now_unix,
            ..Playlist::clone(list)
        });

        hold_songs_of(cx, &list);
        self.trash.insert(Deleted { list, since: aged });
    }

    /// Moves a playlist from the trash back to its owner. Invitations from before its deletion end.
    pub(super) fn restore_playlist(
        &mut self,
        cx: &mut dyn Holds,
        edit: &Edit,
    ) -> Result<(), Rejection> {
        let deleted = self.deleted_playlist_for(&edit.user, edit.id)?.clone();
        self.expect_unused(edit.id)?;

        self.end_invitations_to(edit.id);
        self.insert(Playlist::clone(&deleted));
        for entry in deleted.entries.iter() {
            self.count_entry(cx, edit.id, &deleted.owner, entry.item);
        }

        self.remove_from_trash(cx, &deleted);
        self.list_mut(edit.id).changed_unix = edit.now_unix;
        Ok(())
    }

    pub(super) fn erase_playlist(
        &mut self,
        cx: &mut dyn Holds,
        edit: &Edit,
    ) -> Result<(), Rejection> {
        let deleted = self.deleted_playlist_for(&edit.user, edit.id)?.clone();
        self.remove_from_trash(cx, &deleted);
        self.trash.erasures = self.trash.erasures.saturating_add(1);
        Ok(())
    }

    /// Erases the playlists whose time in the trash is over. This runs before each log entry, and
    /// an idle leader commits one every hour.
    pub(in crate::shard) fn expire_trash(&mut self, cx: &mut dyn Holds, aged: SharedTime) {
        if self.trash.all.lists.is_empty() {
            return;
        }

        let oldest_first = self.trash.all.lists.values();
        let expired = oldest_first.take_while(|deleted| deleted.expires_at() <= aged);
        let expired: Vec<_> = expired.map(|deleted| deleted.list.clone()).collect();
        for list in &expired {
            self.remove_from_trash(cx, list);
        }
    }

    /// Erases the deleted playlists that no longer fit after a change: first within the owner's
    /// limits, and then within the cluster's.
    pub(super) fn trim_trash(&mut self, cx: &mut dyn Holds, edit: &Edit, adds_rules: bool) {
        if self.trash.all.lists.is_empty() {
            return;
        }

        // An editor uses the space of the playlist's owner.
        let edited = self.lists.get(&edit.id);
        let owner = edited.map_or(&edit.user, |list| &list.owner).clone();
        // Counting smart playlists looks at every playlist, so it is done only if the change may
        // have added one.
        let smart_owners: Vec<User> = if adds_rules {
            self.smart_playlists().map(|list| list.owner.clone()).collect()
        } else {
            Vec::new()
        };

        let own = self.collections.get(&owner);
        let used = Usage {
            playlists: own.map_or(0, |own| own.owned.len()),
            smart: smart_owners.iter().filter(|user| **user == owner).count(),
            entries: own.map_or(0, |own| own.entries),
        };
        let bin = self.trash.by_owner.get(&owner);
        let overflow = bin.map(|bin| bin.overflow(OWN_LIMITS.minus(used))).unwrap_or_default();
        for list in &overflow {
            self.remove_from_trash(cx, list);
        }

        let used =
            Usage { playlists: self.lists.len(), smart: smart_owners.len(), entries: self.records };
        let overflow = self.trash.all.overflow(CLUSTER_LIMITS.minus(used));
        for list in &overflow {
            self.remove_from_trash(cx, list);
        }
    }

    /// Erases a person's deleted playlists, and their name in those of others.
    pub(super) fn forget_in_trash(&mut self, cx: &mut dyn Holds, user: &User) {
        let own: Vec<_> = self.trash.of(user).map(|deleted| deleted.list.clone()).collect();
        for list in &own {
            self.remove_from_trash(cx, list);
        }
        self.trash.forget_contributor(user);
    }

    pub(super) fn remove_from_trash(&mut self, cx: &mut dyn Holds, list: &Playlist) {
        for entry in list.entries.iter() {
            cx.release_item(entry.item, list.owner.id());
        }
        self.trash.remove(list);
        let is_restored = self.lists.contains_key(&list.id);
        if !is_restored {
            self.forget_removals(&list.owner, list.id);
        }

        // `collection_mut` gives the owner's collection the new revision, so that an export that is
        // under way starts again.
        self.revision += 1;
        self.collection_mut(&list.owner);
    }
}

/// Holds the uploads and the catalog entries that a deleted playlist needs in order to be restored
/// in full.
pub(super) fn hold_songs_of(cx: &mut dyn Holds, list: &Playlist) {
    for entry in list.entries.iter() {
        cx.hold_item(entry.item, list.owner.id());
    }
}
