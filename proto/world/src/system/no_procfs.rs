//! For systems without Linux's `/proc`.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

/// Knows none. On macOS, the watch of a tree reports its mounts.
pub fn mounts_around(_folder: &Path) -> io::Result<Vec<u8>> {
    Ok(Vec::new())
}

/// Knows none.
pub fn files_open_for_writing(_folder: &Path) -> BTreeSet<PathBuf> {
    BTreeSet::new()
}
