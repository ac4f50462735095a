//! The songs that people have taken out of playlists and likes. Imports leave them out, whichever
//! machine or file they come from.

use super::{Playlists, User};
use crate::library::{ItemId, PlaylistId};

/// Removals that are remembered for one owner. Further ones still take effect.
const REMOVALS_MAX: usize = 100_000;

impl Playlists {
    /// The songs that were removed from a playlist of `owner`, and not added again.
    pub fn removed_songs(
        &self,
        owner: &User,
        id: PlaylistId,
    ) -> impl Iterator<Item = ItemId> + use<'_> {
        let all = (id, ItemId(0))..=(id, ItemId(u32::MAX));
        let own = self.collections.get(owner).into_iter();
        own.flat_map(move |own| own.removed_songs.range(all.clone())).map(|(_, item)| *item)
    }

    /// Whether a person has unliked a song, and not liked it again.
    pub(crate) fn has_unliked(&self, user: &User, item: ItemId) -> bool {
        let Some(own) = self.collections.get(user) else { return false };
        own.likes.is_some_and(|likes| own.removed_songs.contains(&(likes, item)))
    }

    /// The record takes the place of the removed entry, so the cluster has space for it.
    pub(crate) fn remember_removal(&mut self, owner: &User, id: PlaylistId, item: ItemId) {
        let removed = &mut self.collections.entry(owner.clone()).or_default().removed_songs;
        if removed.len() < REMOVALS_MAX && removed.insert((id, item)).is_none() {
            self.records += 1;
        }
    }

    pub(crate) fn forget_removal(&mut self, owner: &User, id: PlaylistId, item: ItemId) {
        if let Some(own) = self.collections.get_mut(owner)
            && own.removed_songs.remove(&(id, item)).is_some()
        {
            self.records -= 1;
        }
    }

    /// Forgets the removals from a playlist that is gone for good.
    pub(crate) fn forget_removals(&mut self, owner: &User, id: PlaylistId) {
        let items: Vec<_> = self.removed_songs(owner, id).collect();
        for item in items {
            self.forget_removal(owner, id, item);
        }
    }
}
