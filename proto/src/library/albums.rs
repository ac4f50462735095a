//! The indexes for grouping songs into albums, and for playing one encoding of each.

use imbl::{OrdMap, OrdSet};

use super::{Group, GroupKind, Item, ItemId, Library};
use crate::author::Author;
use crate::wire::log::v1::{Credit, Encoding, ItemDetails};

/// Derived from the details of all items.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Albums {
    /// How many items have this title key and this album key.
    by_title: OrdMap<(u64, u64), usize>,
    /// Only of songs that have several.
    pub encodings: OrdMap<ItemId, Encoding>,
    by_song: OrdSet<(u32, ItemId)>,
}

impl Albums {
    pub(super) fn update(&mut self, id: ItemId, was: &ItemDetails, is: &ItemDetails) {
        let keys = |it: &ItemDetails| Some((it.grouping.as_ref()?.title_key, it.album_key));
        if let Some(keys) = keys(is) {
            *self.by_title.entry(keys).or_default() += 1;
        }
        if let Some(keys) = keys(was)
            && let Some(count @ 2..) = self.by_title.remove(&keys)
        {
            self.by_title.insert(keys, count - 1);
        }
        if let Some(encoding) = was.encoding {
            self.encodings.remove(&id);
            self.by_song.remove(&(encoding.song, id));
        }
        if let Some(encoding) = is.encoding {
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

    /// What all encodings of a song share. A list that is keyed by it keeps its position when
    /// another encoding takes over.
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

/// If the artist or genre `left` was split into several names, the first of them.
pub(super) fn first_part(left: Group, was: &ItemDetails, is: &ItemDetails) -> Option<Group> {
    fn credits(details: &ItemDetails, kind: GroupKind) -> Vec<&Credit> {
        match kind {
            GroupKind::Album => Vec::new(),
            GroupKind::Artist => details.artists.iter().chain(&details.album_artists).collect(),
            GroupKind::Genre => details.genres.iter().collect(),
        }
    }
    // Details have this from feature level 12 on, which the rule waits for.
    is.grouping.as_ref()?;
    let whole = credits(was, left.kind).into_iter().find(|it| it.key == left.key)?;
    let parts = credits(is, left.kind).into_iter().filter(|it| whole.name.starts_with(&it.name));
    parts.max_by_key(|it| it.name.len()).map(|it| Group { key: it.key, ..left })
}

impl Item {
    /// Who keeps it as one of their episodes.
    pub fn episode_owner(&self) -> Option<&Author> {
        self.uploader.as_ref().filter(|_| self.is_episode())
    }

    /// Identifies this version of its details.
    pub fn details_hash(&self) -> u64 {
        let hash = blake3::hash(&self.details);
        u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
    }
}
