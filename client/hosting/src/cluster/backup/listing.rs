//! Lists the backups in a folder, and in those of its subfolders that `jam host` writes to.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use jam_listener::print::text;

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

/// A warning for the folder, and for each subfolder, if it can't be listed. It may hold the newest
/// backup.
pub(super) fn warn_of_unlisted(folder: &Path) -> Vec<String> {
    let mut paths = entries(folder);
    // Only root may read this folder, which many disks have.
    paths.retain(|path| !path.ends_with("lost+found"));
    paths.push(folder.to_owned());

    let mut warnings = Vec::new();
    for path in paths {
        let listed = fs::read_dir(&path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        if let Err(error) = listed
            && !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
        {
            warnings.push(format!("Can't look for backups in {}: {error}.", text::path(&path)));
        }
    }
    warnings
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
/// [`warn_of_unlisted`] reports both.
pub(super) fn entries(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    entries.filter_map(Result::ok).map(|entry| entry.path()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subfolder_that_cannot_be_listed_is_warned_of() {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join("a.jam"), b"").expect("written");
        assert!(warn_of_unlisted(folder.path()).is_empty());

        std::os::unix::fs::symlink("backups", folder.path().join("backups")).expect("a loop");
        let warnings = warn_of_unlisted(folder.path());
        assert!(matches!(&warnings[..], [only] if only.contains("/backups: ")), "{warnings:?}");
    }
}
