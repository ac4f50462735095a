//! Lists the backups in a folder, and in those of its subfolders that `jam host` writes to.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::attachments::SHARED_SONGS;

/// The folder itself, and the subfolders that `jam host` writes to.
pub(super) fn folders_in(folder: &Path) -> Vec<PathBuf> {
    let mut folders = entries(folder);
    folders.retain(|path| path.ends_with("backups") || path.join(SHARED_SONGS).is_dir());
    folders.push(folder.to_owned());
    folders.sort();
    folders
}

pub(super) fn backups_in(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::from_iter(folders_in(folder).iter().flat_map(|folder| entries(folder)));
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
    backups_in(folder)
        .iter()
        .any(|file| file.extension().is_some_and(|extension| extension == "age"))
}

/// The modification time. Copying may change it, so it is used only to order files whose contents
/// can't be read.
pub(super) fn modified(file: &Path) -> Option<SystemTime> {
    file.metadata().and_then(|metadata| metadata.modified()).ok()
}

/// A folder that can't be listed counts as empty, and entries that can't be read are left out.
fn entries(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    entries.filter_map(Result::ok).map(|entry| entry.path()).collect()
}
