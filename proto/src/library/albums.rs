//! The indexes for grouping songs into albums, and for playing one encoding of each.

use imbl::{OrdMap, OrdSet};

use super::{Group, GroupKind, Item, ItemId, Library};
use crate::author::Author;
use crate::wire::log::v1::{Credit, Encoding, ItemDetails};

/// Indexes that are derived from the details of all items.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Albums {
    /// The number of items for each pair of a title key and an album key.
    by_title: OrdMap<(u64, u64), usize>,
    /// Only songs that have several encodings are listed.
    pub encodings: OrdMap<ItemId, Encoding>,
    /// Pairs of a song key and one of the song's encodings.
    by_song: OrdSet<(u32, ItemId)>,
}

impl Albums {
    /// Updates the indexes after an item's details have changed.
    pub(super) fn update(&mut self, id: ItemId, old: &ItemDetails, new: &ItemDetails) {
        if let Some(grouping) = &new.grouping {
            *self.by_title.entry((grouping.title_key, new.album_key)).or_default() += 1;
        }
        if let Some(grouping) = &old.grouping {
            let keys = (grouping.title_key, old.album_key);
            let count = self.by_title.remove(&keys).unwrap_or(0);
            if count > 1 {
                self.by_title.insert(keys, count - 1);
            }
        }

        if let Some(encoding) = old.encoding {
            self.encodings.remove(&id);
            self.by_song.remove(&(encoding.song, id));
        }
        if let Some(encoding) = new.encoding {
            self.encodings.insert(id, encoding);
            self.by_song.insert((encoding.song, id));
        }
    }
}

impl Library {
    /// The albums that have an item with this title key.
    pub fn albums_titled(&self, title_key: u64) -> impl Iterator<Item = Group> {
        let found = self.albums.by_title.range((title_key, 1)..=(title_key, u64::MAX));
        found.map(|((_, key), _)| Group { kind: GroupKind::Album, key: *key })
    }

    /// The key that all encodings of a song share. A list that uses this key keeps its position
    /// when another encoding takes over.
    pub fn song_key(&self, id: ItemId) -> u32 {
        self.albums.encodings.get(&id).map_or(id.0, |encoding| encoding.song)
    }

    /// All encodings of an item's song, itself included. Empty if there is no other.
    pub fn encodings_of(&self, id: ItemId) -> impl Iterator<Item = ItemId> {
        let song = self.albums.encodings.get(&id).map(|encoding| encoding.song);
        let all = |song| self.albums.by_song.range((song, ItemId::MIN)..=(song, ItemId::MAX));
        song.into_iter().flat_map(all).map(|(_, id)| *id)
    }
}

/// If the new details split the artist or genre `left` into several names, returns the first of
/// them.
pub(super) fn first_part(left: Group, old: &ItemDetails, new: &ItemDetails) -> Option<Group> {
    fn credits(details: &ItemDetails, kind: GroupKind) -> Vec<&Credit> {
        match kind {
            GroupKind::Album => Vec::new(),
            GroupKind::Artist => details.artists.iter().chain(&details.album_artists).collect(),
            GroupKind::Genre => details.genres.iter().collect(),
        }
    }

    // This rule applies only to details that have a grouping.
    new.grouping.as_ref()?;

    let whole = credits(old, left.kind).into_iter().find(|credit| credit.key == left.key)?;
    let prefixes =
        credits(new, left.kind).into_iter().filter(|credit| whole.name.starts_with(&credit.name));
    let longest = prefixes.max_by_key(|credit| credit.name.len())?;
    Some(Group { key: longest.key, ..left })
}

impl Item {
    /// The person who keeps this item as one of their episodes, if it is an episode.
    pub fn episode_owner(&self) -> Option<&Author> {
        if self.is_episode() { self.uploader.as_ref() } else { None }
    }

    /// Identifies this version of its details.
    pub fn details_hash(&self) -> u64 {
        let hash = blake3::hash(&self.details);
        u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
    }
}
