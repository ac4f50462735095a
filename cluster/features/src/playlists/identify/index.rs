//! The items by their keys. A large import takes hundreds of requests, which must not each read the
//! whole catalog.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hasher};

use jam_proto::library::{Item, ItemId, Library};

use super::clues::keys_of;

/// Empty until the first import.
#[derive(Default)]
pub struct KeyIndex {
    /// What is indexed.
    library: Library,
    /// A collision only adds a candidate.
    entries: BTreeSet<(u32, ItemId)>,
}

impl KeyIndex {
    pub(super) fn follow(&mut self, library: &Library) {
        let earlier = std::mem::replace(&mut self.library, library.clone());
        for (old, new) in library.changed_since(&earlier) {
            for entry in old.into_iter().flat_map(|item| entries(item)) {
                self.entries.remove(&entry);
            }
            self.entries.extend(new.into_iter().flat_map(|item| entries(item)));
        }
    }

    pub(super) fn items(&self, key: &str) -> Vec<ItemId> {
        let hash = hash(key);
        self.entries.range((hash, ItemId(0))..=(hash, ItemId(u32::MAX))).map(|it| it.1).collect()
    }
}

fn entries(item: &Item) -> Vec<(u32, ItemId)> {
    let keys = keys_of(&item.details());
    keys.iter().filter(|key| !key.is_empty()).map(|key| (hash(key), item.id)).collect()
}

fn hash(key: &str) -> u32 {
    let mut hasher = DefaultHasher::new();
    hasher.write(key.as_bytes());
    hasher.finish() as u32
}
