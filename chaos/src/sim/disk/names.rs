//! The directory tree of a disk, both as processes see it and as it would be after a power cut.
//!
//! Names are created, renamed and removed in the cache, and these changes are journaled in order.
//! Syncing a folder makes the changes in it durable. It affects another folder only if a rename
//! between the two links them. A power cut loses each folder's unsynced changes from some point on,
//! so a later change never survives an earlier one in the same folder.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use crate::history::seed::Stream;

/// A power cut draws one of these, and then loses one unsynced change in that many. So it loses all
/// changes, none, or those from some point on.
const LOSS_ONE_IN: [u64; 4] = [1, u64::MAX, 2, 6];

/// What a path refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entry {
    Folder,
    /// The file with this inode.
    File(u64),
    /// The database with this inode.
    Database(u64),
}

type Tree = BTreeMap<PathBuf, Entry>;

/// An atomic change of the tree. A rename both removes and creates a name.
#[derive(Clone, Debug)]
struct Change {
    removed: Option<PathBuf>,
    created: Option<(PathBuf, Entry)>,
}

/// All paths on a disk.
#[derive(Debug)]
pub(super) struct Names {
    /// What a process sees.
    cached: Tree,
    durable: Tree,
    unsynced: Vec<Change>,
}

impl Names {
    pub(super) fn new() -> Self {
        let root = BTreeMap::from([(PathBuf::from("/"), Entry::Folder)]);
        Self { cached: root.clone(), durable: root, unsynced: Vec::new() }
    }

    pub(super) fn find(&self, path: &Path) -> Option<Entry> {
        self.cached.get(&normalize(path)).copied()
    }

    /// The direct children of a folder, sorted by name.
    pub(super) fn list(&self, folder: &Path) -> Vec<(PathBuf, Entry)> {
        let folder = normalize(folder);
        let following = self.cached.range(folder.clone()..).skip(1);
        let descendants = following.take_while(|(path, _)| path.starts_with(&folder));
        let children = descendants.filter(|(path, _)| path.parent() == Some(&folder));
        children.map(|(path, entry)| (path.clone(), *entry)).collect()
    }

    pub(super) fn has_parent_folder(&self, path: &Path) -> bool {
        normalize(path)
            .parent()
            .is_some_and(|folder| self.cached.get(folder) == Some(&Entry::Folder))
    }

    pub(super) fn make(&mut self, path: &Path, entry: Entry) {
        self.change(Change { removed: None, created: Some((normalize(path), entry)) });
    }

    pub(super) fn remove(&mut self, path: &Path) {
        self.change(Change { removed: Some(normalize(path)), created: None });
    }

    pub(super) fn rename(&mut self, from: &Path, to: &Path, entry: Entry) {
        self.change(Change {
            removed: Some(normalize(from)),
            created: Some((normalize(to), entry)),
        });
    }

    /// Creates a folder and its missing parents. Returns `false` if a file is in the way.
    pub(super) fn make_folders(&mut self, folder: &Path) -> bool {
        let folder = normalize(folder);
        let mut missing: Vec<&Path> = Vec::new();
        for ancestor in folder.ancestors() {
            match self.cached.get(ancestor) {
                None => missing.push(ancestor),
                Some(Entry::Folder) => break,
                Some(_) => return false,
            }
        }

        for folder in missing.into_iter().rev() {
            self.make(folder, Entry::Folder);
        }
        true
    }

    /// Makes the names in a folder durable.
    pub(super) fn sync(&mut self, folder: &Path) {
        // Syncing a rename between two folders also syncs the earlier changes in the other folder,
        // so the journal is searched backwards.
        let mut synced_folders = BTreeSet::from([normalize(folder)]);
        let mut is_synced_newest_first = Vec::new();
        for change in self.unsynced.iter().rev() {
            let is_synced = change.folders().any(|folder| synced_folders.contains(folder));
            if is_synced {
                synced_folders.extend(change.folders().map(Path::to_owned));
            }
            is_synced_newest_first.push(is_synced);
        }

        let durable = &mut self.durable;
        self.unsynced.retain(|change| {
            let is_synced = is_synced_newest_first.pop().unwrap_or(false);
            if is_synced {
                change.apply(durable);
            }
            !is_synced
        });
    }

    /// Keeps the durable names, and a random prefix of each folder's unsynced changes. Returns how
    /// many changes were lost.
    pub(super) fn cut_power(&mut self, draws: &mut Stream) -> u64 {
        let loss_one_in = LOSS_ONE_IN[draws.below(LOSS_ONE_IN.len() as u64) as usize];
        let mut folders_with_loss = BTreeSet::new();
        let mut lost = 0;
        for change in self.unsynced.drain(..) {
            let follows_loss = change.folders().any(|folder| folders_with_loss.contains(folder));
            if follows_loss || draws.one_in(loss_one_in) {
                folders_with_loss.extend(change.folders().map(Path::to_owned));
                lost += 1;
            } else {
                change.apply(&mut self.durable);
            }
        }

        // The contents of a lost folder are unreachable. One pass finds them all, because a folder
        // sorts before its contents.
        let mut reachable = Tree::new();
        for (path, entry) in std::mem::take(&mut self.durable) {
            if path.parent().is_none_or(|parent| reachable.get(parent) == Some(&Entry::Folder)) {
                reachable.insert(path, entry);
            } else {
                lost += 1;
            }
        }

        self.durable = reachable;
        self.cached.clone_from(&self.durable);
        lost
    }

    /// Every entry that has a name now, or could have one again after a power cut.
    pub(super) fn referenced_entries(&self) -> impl Iterator<Item = Entry> {
        let created = self.unsynced.iter().filter_map(|change| change.created.as_ref());
        let named = self.cached.values().chain(self.durable.values());
        named.copied().chain(created.map(|(_, entry)| *entry))
    }

    /// Every path that a process sees, with its entry.
    pub(super) fn all(&self) -> impl Iterator<Item = (&Path, Entry)> {
        self.cached.iter().map(|(path, entry)| (path.as_path(), *entry))
    }

    fn change(&mut self, change: Change) {
        change.apply(&mut self.cached);
        self.unsynced.push(change);
    }
}

impl Change {
    fn apply(&self, tree: &mut Tree) {
        if let Some(removed) = &self.removed {
            tree.remove(removed);
        }
        if let Some((path, entry)) = &self.created {
            tree.insert(path.clone(), *entry);
        }
    }

    /// The folders that this change modifies.
    fn folders(&self) -> impl Iterator<Item = &Path> {
        let created = self.created.as_ref().map(|(path, _)| path);
        self.removed.iter().chain(created).filter_map(|path| path.parent())
    }
}

/// Makes a path absolute, and resolves `.` and `..`. Relative paths start at the root.
pub(super) fn normalize(path: &Path) -> PathBuf {
    let mut normalized = PathBuf::from("/");
    for component in path.components() {
        match component {
            Component::Normal(name) => normalized.push(name),
            Component::ParentDir => {
                normalized.pop();
            }
            Component::CurDir | Component::RootDir | Component::Prefix(_) => {}
        }
    }
    normalized
}
