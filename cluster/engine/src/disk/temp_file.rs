//! Temporary files, which are renamed once they are complete.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use jam_proto::ids::ContentHash;
use jam_world::{Disk, File, Open};

/// A folder in which temporary files are created.
#[derive(Debug)]
pub struct TempFiles {
    disk: Arc<dyn Disk>,
    folder: PathBuf,
    extension: &'static str,
    begun: AtomicU64,
}

impl TempFiles {
    /// Creates temporary files in `folder`, with names that end in `extension`.
    pub fn new(disk: Arc<dyn Disk>, folder: PathBuf, extension: &'static str) -> Self {
        Self { disk, folder, extension, begun: AtomicU64::new(0) }
    }

    /// Creates an empty file, replacing any file of that name that an earlier process left. Blocks.
    ///
    /// # Errors
    /// Returns any I/O error.
    pub fn begin(&self) -> io::Result<TempFile> {
        let number = self.begun.fetch_add(1, Ordering::Relaxed);
        let path = self.folder.join(format!("{number}.{}", self.extension));
        let file = self.disk.open(&path, Open::Anew)?;
        Ok(TempFile { disk: self.disk.clone(), path, file, hasher: blake3::Hasher::new() })
    }
}

/// A file that is being written. Dropping it deletes the file, unless it was renamed.
#[derive(Debug)]
pub struct TempFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Arc<dyn File>,
    hasher: blake3::Hasher,
}

impl TempFile {
    /// Appends bytes. Blocks.
    ///
    /// # Errors
    /// Returns any I/O error.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_at(bytes, self.hasher.count())?;
        self.hasher.update(bytes);
        Ok(())
    }

    /// Returns the hash of the bytes written so far.
    pub fn hash(&self) -> ContentHash {
        ContentHash(*self.hasher.finalize().as_bytes())
    }

    /// Returns the number of bytes written so far.
    pub fn bytes(&self) -> u64 {
        self.hasher.count()
    }

    /// Returns the path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        // After a rename there is no file of that name. If the removal fails, the folder's owner
        // cleans the file up.
        let _ = self.disk.remove(&self.path);
    }
}
