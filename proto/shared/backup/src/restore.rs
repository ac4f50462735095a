//! Turns a backup into a data folder on which a node founds a new cluster.

use std::io::{self, Read};
use std::path::Path;

use crate::error::{At, BackupError};
use crate::read::{Contents, read, read_from};
use crate::songs;
use crate::write::Writer;

/// The file in a data folder that holds the state with which its node founds a cluster.
pub const SEED: &str = "restore.jam";
/// The name of that file until the restore has finished.
pub const UNFINISHED_SEED: &str = "restore.jam.part";

/// Checks a backup, and copies it into a data folder that is empty.
///
/// # Errors
/// If the folder is in use, or the backup is incomplete. The folder then has no [`SEED`].
pub fn restore(backup: &Path, data: &Path) -> Result<Contents, BackupError> {
    // Fail on a mistyped name before the data folder is created.
    backup.metadata().at(backup)?;

    let mut writer = seed_writer(data)?;
    let contents = read(backup, |piece| writer.add(piece))?;
    writer.finish(contents.state)
}

/// As [`restore`], for a backup file from a reader. `path` is used in errors.
///
/// # Errors
/// As [`restore`].
pub fn restore_from(source: impl Read, path: &Path, data: &Path) -> Result<Contents, BackupError> {
    let mut writer = seed_writer(data)?;
    let contents = read_from(source, path, |piece| writer.add(piece))?;
    writer.finish(contents.state)
}

/// Writes songs and a state into a data folder that is empty.
///
/// # Errors
/// If the folder is in use, or can't be written.
pub fn seed_writer(data: &Path) -> Result<Writer, BackupError> {
    expect_empty(data)?;
    Writer::in_folder(data, SEED)
}

/// Checks that a data folder is empty, apart from the remains of an earlier attempt and the
/// `lost+found` of a new file system.
///
/// # Errors
/// If it holds more.
pub fn expect_empty(data: &Path) -> Result<(), BackupError> {
    let entries = match data.read_dir() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        listed => listed.at(data)?,
    };

    let harmless = [songs::FOLDER, UNFINISHED_SEED, "lost+found"];
    for entry in entries {
        let name = entry.at(data)?.file_name();
        if harmless.iter().all(|harmless| name != *harmless) {
            return Err(BackupError::NotEmpty(data.to_owned()));
        }
    }
    Ok(())
}
