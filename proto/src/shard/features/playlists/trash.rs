//! Keeping, restoring and erasing deleted playlists.
//!
//! No check of a limit counts them. Instead, each change ends by erasing the oldest ones that no
//! longer fit. So the trash never causes a refusal, and whatever is in it has space to return.

use std::sync::Arc;

use super::Edit;
use super::smart::{OWN_SMART_MAX, SMART_MAX};
use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::level::FeatureLevel;
use crate::library::PlaylistId;
use crate::playlists::trash::{Deleted, KEEP_DAYS, Usage};
use crate::playlists::{
    OWN_ENTRIES_MAX, OWN_PLAYLISTS_MAX, PLAYLISTS_MAX, Playlist, RECORDS_MAX, User, Visibility,
};
use crate::shard::Shard;
use crate::time::SharedTime;

const OWN_LIMITS: Usage =
    Usage { playlists: OWN_PLAYLISTS_MAX, smart: OWN_SMART_MAX, entries: OWN_ENTRIES_MAX };
const CLUSTER_LIMITS: Usage =
    Usage { playlists: PLAYLISTS_MAX, smart: SMART_MAX, entries: RECORDS_MAX };

impl Shard {
    /// A deleted playlist, which only its owner may read, restore and erase.
    #[doc(hidden)]
    pub fn deleted_playlist_for(
        &self,
        user: &User,
        id: PlaylistId,
    ) -> Result<&Arc<Playlist>, Rejection> {
        let mut own = self.playlists.trash.of(user).map(|deleted| &deleted.list);
        own.find(|list| list.id == id).ok_or_else(|| {
            let message = format!(
                "{id} is not among the playlists of yours that were deleted in the last {KEEP_DAYS} days; `jam playlist deleted` lists them"
            );
            Rejection::other(ErrorCode::ItemUnknown, message)
        })
    }

    /// Keeps a copy of a playlist that the caller is about to drop.
    pub(super) fn copy_to_trash(&mut self, edit: &Edit, aged: SharedTime) {
        if self.level < FeatureLevel::TRASH {
            return;
        }
        let Some(list) = self.playlists.lists.get(&edit.id) else { return };
        let list = Arc::new(Playlist {
            visibility: Visibility::Private,
            editors: Arc::default(),
            revision: self.playlists.revision,
            changed_unix: edit.now_unix,
            ..Playlist::clone(list)
        });

        self.hold_songs_of(&list);
        self.playlists.trash.insert(Deleted { list, since: aged });
    }

    pub(super) fn restore_playlist(&mut self, edit: &Edit) -> Result<(), Rejection> {
        let deleted = self.deleted_playlist_for(&edit.user, edit.id)?.clone();
        self.expect_unused(edit.id)?;

        self.end_invitations_to(edit.id);
        self.playlists.insert(Playlist::clone(&deleted));
        for entry in deleted.entries.iter() {
            self.count_entry(edit.id, &deleted.owner, entry.item);
        }
        self.remove_from_trash(&deleted);
        self.playlists.list_mut(edit.id).changed_unix = edit.now_unix;
        Ok(())
    }

    pub(super) fn erase_playlist(&mut self, edit: &Edit) -> Result<(), Rejection> {
        let deleted = self.deleted_playlist_for(&edit.user, edit.id)?.clone();
        self.remove_from_trash(&deleted);
        self.playlists.trash.erasures = self.playlists.trash.erasures.saturating_add(1);
        Ok(())
    }

    /// Runs before each log entry. An idle leader commits one every hour.
    pub(in crate::shard) fn expire_trash(&mut self, aged: SharedTime) {
        if self.playlists.trash.all.lists.is_empty() {
            return;
        }
        let oldest_first = self.playlists.trash.all.lists.values();
        let expired = oldest_first.take_while(|deleted| deleted.expires_at() <= aged);
        let expired: Vec<_> = expired.map(|deleted| deleted.list.clone()).collect();
        expired.iter().for_each(|list| self.remove_from_trash(list));
    }

    /// Erases what a change has left no space for.
    pub(super) fn trim_trash(&mut self, edit: &Edit, adds_rules: bool) {
        if self.playlists.trash.all.lists.is_empty() {
            return;
        }
        // An editor uses the space of the playlist's owner.
        let edited = self.playlists.lists.get(&edit.id);
        let owner = edited.map_or(&edit.user, |list| &list.owner).clone();
        // Counting them looks at every playlist, so it is done only if there may be more of them.
        let smart_owners: Vec<User> = if adds_rules {
            self.smart_playlists().map(|list| list.owner.clone()).collect()
        } else {
            Vec::new()
        };

        let own = self.playlists.collections.get(&owner);
        let used = Usage {
            playlists: own.map_or(0, |own| own.owned.len()),
            smart: smart_owners.iter().filter(|it| **it == owner).count(),
            entries: own.map_or(0, |own| own.entries),
        };
        let bin = self.playlists.trash.by_owner.get(&owner);
        let overflow = bin.map(|bin| bin.overflow(OWN_LIMITS.minus(used))).unwrap_or_default();
        overflow.iter().for_each(|list| self.remove_from_trash(list));

        let used = Usage {
            playlists: self.playlists.lists.len(),
            smart: smart_owners.len(),
            entries: self.playlists.records,
        };
        let overflow = self.playlists.trash.all.overflow(CLUSTER_LIMITS.minus(used));
        overflow.iter().for_each(|list| self.remove_from_trash(list));
    }

    /// Erases a person's deleted playlists, and their name in those of others.
    pub(super) fn forget_in_trash(&mut self, user: &User) {
        let own: Vec<_> = self.playlists.trash.of(user).map(|it| it.list.clone()).collect();
        own.iter().for_each(|list| self.remove_from_trash(list));
        self.playlists.trash.forget_contributor(user);
    }

    /// Keeps the uploads and the catalog entries that a deleted playlist needs to return whole.
    pub(super) fn hold_songs_of(&mut self, list: &Playlist) {
        list.entries.iter().for_each(|entry| self.hold_item(entry.item, list.owner.id()));
    }

    fn remove_from_trash(&mut self, list: &Playlist) {
        list.entries.iter().for_each(|entry| self.release_item(entry.item, list.owner.id()));
        self.playlists.trash.remove(list);

        // The owner's revision rises, so that an export that is under way starts again.
        self.playlists.revision += 1;
        self.playlists.collection_mut(&list.owner);
    }
}
