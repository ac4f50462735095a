//! What earlier scans have learned about each folder, so that the next can skip the unchanged ones.
//!
//! A folder has an entry only while it and all below it are watched, were read without a problem,
//! and have not been reported since. With an empty layout, a scan lists everything.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::path::{Path, PathBuf};

use jam_files::names;

use super::pictures::File;
use crate::library::sources::notifications::Scope;
use crate::library::sources::stamp;

#[derive(Default)]
pub struct Layout(BTreeMap<PathBuf, Listed>);

pub(super) struct Listed {
    /// The stamp of the cover that the folder got from above, or from an earlier folder.
    inherited: Option<u64>,
    pub cover: Option<File>,
    /// The number of files, without those of its subfolders.
    files: u32,
}

impl Layout {
    pub fn without(mut self, scope: &Scope) -> Self {
        match scope {
            Scope::Everything => self.0.clear(),
            Scope::Paths(paths) => {
                for path in paths {
                    self.forget(path);
                }
            }
        }
        self
    }

    /// Makes the next scan list a path, all below it, and the folders that lead to it.
    pub fn forget(&mut self, path: &Path) {
        let subtree = Vec::from_iter(subtree(&self.0, path).map(|(folder, _)| folder.clone()));
        for folder in subtree {
            self.0.remove(&folder);
        }
        self.forget_ancestors(path);
    }

    /// Makes the next scan list a folder, and those that lead to it.
    pub(super) fn forget_ancestors(&mut self, folder: &Path) {
        for ancestor in folder.ancestors() {
            self.0.remove(ancestor);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn insert(
        &mut self,
        folder: &Path,
        inherited: Option<&File>,
        cover: Option<File>,
        files: u32,
    ) {
        let listed = Listed { inherited: inherited.map(stamp_of), cover, files };
        self.0.insert(folder.to_owned(), listed);
    }

    /// `None`: the folder must be listed. A disc's folder always must, since its cover may be in
    /// the folder of its album or of another disc.
    pub(super) fn unchanged(&self, folder: &Path, inherited: Option<&File>) -> Option<&Listed> {
        let listed = self.0.get(folder)?;
        let is_disc = folder.file_name().and_then(names::disc_number).is_some();
        (!is_disc && listed.inherited == inherited.map(stamp_of)).then_some(listed)
    }

    /// The number of files in a folder and its subfolders.
    pub(super) fn files_in(&self, folder: &Path) -> u32 {
        subtree(&self.0, folder).map(|(_, listed)| listed.files).sum()
    }
}

/// The entries at and below a path. Paths sort by their components, so these are adjacent.
pub(super) fn subtree<'a, T>(
    by_path: &'a BTreeMap<PathBuf, T>,
    top: &'a Path,
) -> impl Iterator<Item = (&'a PathBuf, &'a T)> {
    let rest = by_path.range::<Path, _>((Bound::Included(top), Bound::Unbounded));
    rest.take_while(move |(path, _)| path.starts_with(top))
}

fn stamp_of(file: &File) -> u64 {
    stamp::with_path(&file.path, &file.stat)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reported_path_is_forgotten_with_the_folders_above_and_below_it() {
        let mut layout = Layout::default();
        for folder in ["", "a", "a b", "a/b", "a/b/c", "a/b c", "a/bc", "d"] {
            layout.insert(Path::new(folder), None, None, 1);
        }
        assert_eq!(layout.files_in(Path::new("a")), 5);

        let layout = layout.without(&Scope::Paths([PathBuf::from("a/b")].into()));
        let kept = Vec::from_iter(layout.0.keys().map(PathBuf::as_path));
        assert_eq!(kept, ["a/b c", "a/bc", "a b", "d"].map(Path::new));
        assert!(layout.without(&Scope::Everything).is_empty());
    }
}
