//! The files that the catalog has of one source, by folder. They follow the library change by
//! change, so a scan decodes no song whose file is unchanged.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jam_proto::library::{Item, ItemId, Library, SourceId};

use super::layout::subtree;
use crate::library::details::hash;
use crate::library::sources::stamp;

/// An item that has a file.
#[derive(Clone, Copy)]
pub(super) struct Known {
    pub id: ItemId,
    pub stamp: u64,
    path_hash: u64,
    is_cue_track: bool,
}

#[derive(Default)]
pub struct KnownFiles {
    source: Option<SourceId>,
    library: Library,
    /// No list is empty.
    by_folder: BTreeMap<PathBuf, Vec<Known>>,
}

impl KnownFiles {
    /// Applies the library's changes since the last call.
    pub fn follow(&mut self, library: &Library, source: SourceId) {
        if self.source != Some(source) {
            *self = Self { source: Some(source), ..Self::default() };
        }
        let earlier = std::mem::replace(&mut self.library, library.clone());
        let has_file = |item: &&Arc<Item>| item.source == Some(source) && !item.is_missing;
        let changes = || {
            let all = library.changed_since(&earlier);
            let own = all.map(|(old, new)| (old.filter(has_file), new.filter(has_file)));
            own.filter(|(old, new)| old.zip(*new).is_none_or(|(old, new)| !old.has_details_of(new)))
        };

        // One folder may hold the whole library, so each is filtered only once.
        let mut outdated = BTreeMap::<PathBuf, BTreeSet<ItemId>>::new();
        for old in changes().filter_map(|(old, _)| old) {
            let (folder, known) = locate(old);
            outdated.entry(folder).or_default().insert(known.id);
        }
        for (folder, ids) in outdated {
            let mut items = self.by_folder.remove(&folder).unwrap_or_default();
            items.retain(|known| !ids.contains(&known.id));
            if !items.is_empty() {
                self.by_folder.insert(folder, items);
            }
        }

        for new in changes().filter_map(|(_, new)| new) {
            let (folder, known) = locate(new);
            self.by_folder.entry(folder).or_default().push(known);
        }
    }

    /// The first and last sectors of the tracks of each cue image, by its path.
    pub(super) fn images(&self) -> BTreeMap<Vec<u8>, BTreeSet<(u32, u32)>> {
        let mut images = BTreeMap::<_, BTreeSet<_>>::new();
        let tracks = self.by_folder.values().flatten().filter(|known| known.is_cue_track);
        for file in tracks.filter_map(|known| self.library.item(known.id)?.details().file) {
            images.entry(file.path).or_default().insert((file.cue_start, file.cue_end));
        }
        images
    }

    pub(super) fn unseen(&self) -> Unseen {
        Unseen { by_folder: self.by_folder.clone(), ..Unseen::default() }
    }
}

/// The items whose files a walk has not met yet.
#[derive(Default)]
pub(super) struct Unseen {
    /// The items in folders that the walk has not entered.
    by_folder: BTreeMap<PathBuf, Vec<Known>>,
    /// The items in the current folder, by the hash of their path.
    by_file: BTreeMap<u64, Vec<Known>>,
    /// The items that were not found in the folders that the walk has left.
    gone: Vec<Known>,
}

impl Unseen {
    pub fn ids(&self) -> impl Iterator<Item = ItemId> {
        let ahead = self.by_file.values().chain(self.by_folder.values()).flatten();
        self.gone.iter().chain(ahead).map(|known| known.id)
    }

    /// Makes this the current folder.
    pub fn enter(&mut self, folder: &Path) {
        self.gone.extend(std::mem::take(&mut self.by_file).into_values().flatten());
        for known in self.by_folder.remove(folder).unwrap_or_default() {
            self.by_file.entry(known.path_hash).or_default().push(known);
        }
    }

    /// Whether a file of the current folder has items.
    pub fn has_file(&self, path: &Path) -> bool {
        self.by_file.contains_key(&hash_path(path))
    }

    /// Removes and returns the items of a file in the current folder.
    pub fn take_file(&mut self, path: &Path) -> Vec<Known> {
        self.by_file.remove(&hash_path(path)).unwrap_or_default()
    }

    /// Removes and returns the items of a folder that was not entered, and of its subfolders.
    pub fn take_folder(&mut self, folder: &Path) -> Vec<Known> {
        let paths = Vec::from_iter(subtree(&self.by_folder, folder).map(|(path, _)| path.clone()));
        paths.iter().filter_map(|path| self.by_folder.remove(path)).flatten().collect()
    }
}

/// The folder of an item's file, and the item's entry there.
fn locate(item: &Item) -> (PathBuf, Known) {
    let file = item.details().file.unwrap_or_default();
    let path = stamp::path(&file.path);
    let known = Known {
        id: item.id,
        stamp: file.stamp,
        path_hash: hash_path(path),
        is_cue_track: (file.cue_start, file.cue_end) != (0, 0),
    };
    (path.parent().map(Path::to_owned).unwrap_or_default(), known)
}

fn hash_path(path: &Path) -> u64 {
    hash(&[path.as_os_str().as_encoded_bytes()])
}
