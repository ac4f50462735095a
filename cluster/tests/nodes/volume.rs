//! A small private disk for a test: ext4 on a loop device.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

pub use jam_testkit::not_run;
use rustix::fs::{FallocateFlags, fallocate};
use tempfile::TempDir;

/// Songs must leave 128 MiB free.
const BYTES: u64 = 200 << 20;

/// It is unmounted when this is dropped.
pub struct Volume {
    folder: TempDir,
}

impl Volume {
    /// Returns `None` and prints a notice if no volume can be mounted.
    pub fn mount(test: &str) -> Option<Self> {
        let volume = Self { folder: tempfile::tempdir().expect("a folder") };
        let (image, mount) = (volume.folder.path().join("image"), volume.path(""));
        File::create(&image).and_then(|file| file.set_len(BYTES)).expect("an image");
        fs::create_dir(&mount).expect("a folder");
        let is_mounted = succeeds(Command::new("mkfs.ext4").args(["-q", "-m", "0"]).arg(&image))
            && succeeds(Command::new("mount").args(["-o", "loop"]).arg(&image).arg(&mount));
        if !is_mounted {
            not_run(test, "root, mkfs.ext4 and a loop device");
        }
        is_mounted.then_some(volume)
    }

    /// A path on the volume.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join("mount").join(name)
    }

    /// Makes `link` point to a new folder on the volume.
    pub fn hold(&self, link: &Path) {
        fs::create_dir(self.path("data")).expect("a folder");
        std::os::unix::fs::symlink(self.path("data"), link).expect("a link");
    }

    /// Uses up all free space.
    pub fn fill(&self) {
        let file = File::options().create(true).append(true).open(self.path("filler"));
        let mut file = file.expect("a file");
        for step in [16 << 20, 1 << 20, 64 << 10, 1 << 10] {
            let end = || file.metadata().expect("a length").len();
            while fallocate(&file, FallocateFlags::empty(), end(), step).is_ok() {}
        }
        while file.write_all(&[0; 1024]).is_ok() {}
    }

    /// Gives back what [`Self::fill`] took.
    pub fn free(&self) {
        fs::remove_file(self.path("filler")).expect("it was filled");
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        succeeds(Command::new("umount").arg("--lazy").arg(self.path("")));
    }
}

pub fn succeeds(command: &mut Command) -> bool {
    command.output().is_ok_and(|output| output.status.success())
}
