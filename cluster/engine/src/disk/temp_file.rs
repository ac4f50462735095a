//! Files that are written before they have a name of their own.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use jam_proto::ids::ContentHash;
use jam_world::{Disk, File, Open};

/// Where temp_files are written.
#[derive(Debug)]
pub struct TempFiles {
    disk: Arc<dyn Disk>,
    folder: PathBuf,
    extension: &'static str,
    begun: AtomicU64,
}

impl TempFiles {
    /// In `folder`, with names that end in `extension`.
    pub fn new(disk: Arc<dyn Disk>, folder: PathBuf, extension: &'static str) -> Self {
        Self { disk, folder, extension, begun: AtomicU64::new(0) }
    }

    /// Begins an empty one, instead of one that an earlier process left. Blocks.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn begin(&self) -> io::Result<TempFile> {
        let number = self.begun.fetch_add(1, Ordering::Relaxed);
        let path = self.folder.join(format!("{number}.{}", self.extension));
        let file = self.disk.open(&path, Open::Anew)?;
        Ok(TempFile { disk: self.disk.clone(), path, file, hasher: blake3::Hasher::new() })
    }
}

/// A file that is being written. If it is dropped before it was renamed, it is gone.
#[derive(Debug)]
pub struct TempFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Arc<dyn File>,
    hasher: blake3::Hasher,
}

impl TempFile {
    /// Adds bytes. Blocks.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_at(bytes, self.hasher.count())?;
        self.hasher.update(bytes);
        Ok(())
    }

    /// Of what was written so far.
    pub fn hash(&self) -> ContentHash {
        ContentHash(*self.hasher.finalize().as_bytes())
    }

    /// How much was written so far.
    pub fn bytes(&self) -> u64 {
        self.hasher.count()
    }

    /// Where it is.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TempFile {
    fn drop(&mut self) {
        // After a rename there is none of that name. Whoever owns the folder clears away one that can't be removed.
        let _ = self.disk.remove(&self.path);
    }
}
