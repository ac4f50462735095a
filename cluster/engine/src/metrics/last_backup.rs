//! Records when a backup from this node last succeeded. Only the operator's `jam` knows that the
//! backup file is durable, so it notifies the node.

use std::io;
use std::path::Path;

use jam_world::{Disk, replace_secret};

/// The file in the data folder that holds the time, as Unix seconds in text form.
const FILE: &str = "last-backup";
/// The same for the last backup that was sent to a browser. A browser does not report whether it
/// saved the file.
const DOWNLOAD_FILE: &str = "last-download";

/// Records the time of a successful backup. Blocks.
pub fn record(disk: &dyn Disk, data: &Path, now_unix: i64) -> io::Result<()> {
    replace_secret(disk, &data.join(FILE), format!("{now_unix}\n").as_bytes())
}

/// Returns the time of the last backup, or `None` if this node knows of none. Blocks.
pub fn read(disk: &dyn Disk, data: &Path) -> Option<i64> {
    read_time(disk, &data.join(FILE))
}

/// Records the time of a backup download. Blocks.
pub fn record_download(disk: &dyn Disk, data: &Path, now_unix: i64) -> io::Result<()> {
    replace_secret(disk, &data.join(DOWNLOAD_FILE), format!("{now_unix}\n").as_bytes())
}

/// Returns the time of the last backup download, if there was one. Blocks.
pub fn read_download(disk: &dyn Disk, data: &Path) -> Option<i64> {
    read_time(disk, &data.join(DOWNLOAD_FILE))
}

fn read_time(disk: &dyn Disk, file: &Path) -> Option<i64> {
    String::from_utf8(disk.read(file).ok()?).ok()?.trim().parse().ok()
}
