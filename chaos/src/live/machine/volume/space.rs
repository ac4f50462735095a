//! Fills and frees the space of a volume.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use anyhow::{Context, ensure};
use rustix::fs::{FallocateFlags, fallocate, statvfs, syncfs};
use rustix::io::Errno;

use super::Volume;
use crate::harness::cluster::wait_until;

/// The volume counts as full once less than this is free.
const BLOCK_BYTES: u64 = 4096;

impl Volume {
    /// Takes all free space, so that writes that need more fail with ENOSPC. Call it again to also
    /// take space that was freed since.
    pub fn fill(&self) -> anyhow::Result<()> {
        let path = self.filler();
        let failure = || format!("can't fill {}", self.mount.display());
        let mut file =
            File::options().create(true).append(true).open(&path).with_context(failure)?;

        // Allocate most of the space, which avoids writing it.
        let mut step = self.free_bytes()?;
        while step >= BLOCK_BYTES {
            let end = file.metadata()?.len();
            match fallocate(&file, FallocateFlags::empty(), end, step) {
                Ok(()) => step = step.min(self.free_bytes()?),
                Err(Errno::NOSPC) => step /= 2,
                Err(error) => return Err(error).with_context(failure),
            }
        }

        // The rest is too scattered for that, and is taken by writing.
        loop {
            match file.write(&[0; BLOCK_BYTES as usize]) {
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::StorageFull => break,
                Err(error) => return Err(error).with_context(failure),
            }
        }
        file.sync_all().with_context(failure)?;

        let free = self.free_bytes()?;
        ensure!(free < BLOCK_BYTES, "{} still has {free} bytes free", self.mount.display());
        Ok(())
    }

    /// Frees the space that [`Self::fill`] took. Does nothing if the filler file is already gone.
    pub fn drain(&self) -> anyhow::Result<()> {
        let path = self.filler();
        let taken = match fs::metadata(&path) {
            Ok(meta) => meta.len(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            Err(error) => {
                return Err(error).with_context(|| format!("can't find {}", path.display()));
            }
        };
        fs::remove_file(&path).with_context(|| format!("can't remove {}", path.display()))?;

        // Freed space becomes usable once the change is in ext4's journal.
        syncfs(File::open(&self.mount)?).context("can't sync the disk that was drained")?;
        wait_until("free space on the disk that was drained", || {
            Ok((taken == 0 || self.free_bytes()? > 0).then_some(()))
        })
    }

    /// The number of free bytes.
    pub fn free_bytes(&self) -> anyhow::Result<u64> {
        let stats = statvfs(&self.mount)
            .with_context(|| format!("can't read the free space on {}", self.mount.display()))?;
        Ok(stats.f_bavail * stats.f_frsize)
    }

    fn filler(&self) -> PathBuf {
        self.mount.join("filler")
    }
}
