//! Lists the backups in a folder, and in those of its subfolders that `jam host` writes to.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::attachments::SHARED_SONGS;

/// The folder itself, and those subfolders.
pub(super) fn folders_in(folder: &Path) -> Vec<PathBuf> {
    let mut folders = entries(folder);
    folders.retain(|it| it.ends_with("backups") || it.join(SHARED_SONGS).is_dir());
    folders.push(folder.to_owned());
    folders.sort();
    folders
}

pub(super) fn backups_in(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::from_iter(folders_in(folder).into_iter().flat_map(|it| entries(&it)));
    files.retain(|file| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let is_backup = name.ends_with(".jam") || name.ends_with(".jam.age");
        // macOS leaves a `._NAME` beside each file on a foreign disk.
        is_backup && !name.starts_with('.') && file.is_file()
    });
    files.sort();
    files
}

pub(crate) fn has_encrypted_backups(folder: &Path) -> bool {
    backups_in(folder).iter().any(|file| file.extension().is_some_and(|it| it == "age"))
}

/// Copying may change it, so it orders only files whose contents can't be read.
pub(super) fn modified(file: &Path) -> Option<SystemTime> {
    file.metadata().and_then(|it| it.modified()).ok()
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path()).collect()
}
