//! When a backup from this node last succeeded. Only the operator's `jam` knows that its file is durable, so it tells the node.

use std::io;
use std::path::Path;

use jam_world::{Disk, replace_secret};

/// In the data folder: seconds since 1970, as text.
const FILE: &str = "last-backup";
/// The same for the last one that was sent to a browser, which does not say whether it saved the file.
const DOWNLOAD_FILE: &str = "last-download";

/// Writes the time down. Blocks.
pub fn note(disk: &dyn Disk, data: &Path, now_unix: i64) -> io::Result<()> {
    replace_secret(disk, &data.join(FILE), format!("{now_unix}\n").as_bytes())
}

/// `None`: this node knows of no backup. Blocks.
pub fn read(disk: &dyn Disk, data: &Path) -> Option<i64> {
    read_time(disk, &data.join(FILE))
}

/// Blocks.
pub fn note_download(disk: &dyn Disk, data: &Path, now_unix: i64) -> io::Result<()> {
    replace_secret(disk, &data.join(DOWNLOAD_FILE), format!("{now_unix}\n").as_bytes())
}

/// Blocks.
pub fn read_download(disk: &dyn Disk, data: &Path) -> Option<i64> {
    read_time(disk, &data.join(DOWNLOAD_FILE))
}

fn read_time(disk: &dyn Disk, file: &Path) -> Option<i64> {
    String::from_utf8(disk.read(file).ok()?).ok()?.trim().parse().ok()
}
