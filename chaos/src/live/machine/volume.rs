//! A disk that can lose its power, fail, fill up and be slow: ext4 in a sparse file on a loop
//! device.

mod shutdown;
mod space;
#[cfg(test)]
mod tests;

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use rustix::process::geteuid;

use super::journal::{Journal, Leftover, Note};
use super::process::all;
use super::throttle;
use super::tool::{LOSETUP, MKFS, MOUNT, Needs, UMOUNT};
use super::undo::is_mounted;
use shutdown::{How, shut_down};

const RETRY: Duration = Duration::from_millis(5);

/// A mounted disk. Dropping it removes everything that it left on the machine.
#[derive(Debug)]
pub struct Volume {
    journal: Arc<Journal>,
    mount: PathBuf,
    device: PathBuf,
    /// The journal's notes about its parts, in the order in which they were created.
    notes: Vec<Note>,
    throttle: Option<Note>,
}

impl Volume {
    /// Creates a volume of this size (8 MiB or more), and mounts it at `dir/name`. Its image is the
    /// file `dir/name.img`. Needs root.
    pub fn create(
        dir: &Path,
        name: &str,
        bytes: u64,
        journal: &Arc<Journal>,
    ) -> anyhow::Result<Self> {
        ensure!(geteuid().is_root(), Needs::Root);

        // The kernel lists mounts by their canonical paths.
        let dir = fs::canonicalize(dir).with_context(|| format!("no folder {}", dir.display()))?;
        let image = dir.join(format!("{name}.img"));
        let mut volume = Self {
            journal: journal.clone(),
            mount: dir.join(name),
            device: PathBuf::new(),
            notes: Vec::new(),
            throttle: None,
        };

        volume.note(Leftover::File(image.clone()))?;
        File::create_new(&image)
            .and_then(|file| file.set_len(bytes))
            .with_context(|| format!("can't make {}", image.display()))?;
        // No blocks are reserved for root, and nothing is left for the kernel to initialise in the
        // background.
        let options = ["-q", "-F", "-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0"];
        MKFS.run(MKFS.command().args(options).arg(&image))?;

        volume.note(Leftover::Folder(volume.mount.clone()))?;
        fs::create_dir(&volume.mount)
            .with_context(|| format!("can't make {}", volume.mount.display()))?;

        volume.note(Leftover::Loop(image.clone()))?;
        let attach = LOSETUP.run(LOSETUP.command().args(["--find", "--show"]).arg(&image));
        volume.device = PathBuf::from(attach.context("no loop device is available")?);

        volume.note(Leftover::Mount(volume.mount.clone()))?;
        volume.mount()?;

        let data = volume.path();
        fs::create_dir(&data)
            .and_then(|()| File::open(&volume.mount)?.sync_all())
            .with_context(|| format!("can't make {}", data.display()))?;
        Ok(volume)
    }

    /// The folder for a node's data. The volume's own files are stored beside it.
    pub fn path(&self) -> PathBuf {
        self.mount.join("data")
    }

    /// Cuts the power. Unsynced writes are lost, and every access fails with EIO until
    /// [`Self::remount`]. Kill the processes afterwards, so that their last writes are lost as
    /// well.
    pub fn cut_power(&self) -> anyhow::Result<()> {
        self.shut_down(How::LoseUnsynced)
    }

    /// Makes the disk fail. Earlier writes are kept as far as possible, and every access fails with
    /// EIO until [`Self::remount`].
    pub fn fail(&self) -> anyhow::Result<()> {
        self.shut_down(How::KeepLog)
    }

    /// Makes the disk work again after [`Self::cut_power`] or [`Self::fail`]. ext4 replays its
    /// journal, as it does at boot. No process may have files open on it; if some still do after
    /// `timeout`, the error names them.
    pub fn remount(&self, timeout: Duration) -> anyhow::Result<()> {
        let begun = Instant::now();
        while is_mounted(&self.mount)? {
            let Err(error) = UMOUNT.run(UMOUNT.command().arg(&self.mount)) else { continue };
            if begun.elapsed() > timeout {
                let holders = holders(&self.mount);
                return Err(error.context(format!("end these processes first: {holders:?}")));
            }
            std::thread::sleep(RETRY);
        }

        self.mount()?;
        // A mount namespace that was made meanwhile keeps the failed file system alive, and that is
        // mounted again.
        let probe = File::create(self.mount.join("probe"));
        if probe.is_err_and(|error| error.raw_os_error() == Some(libc::EIO)) {
            bail!("{} still fails; run no tests or containers beside this", self.mount.display());
        }

        let data = self.path();
        fs::read_dir(&data).map(drop).with_context(|| format!("{} is gone", data.display()))
    }

    /// Limits the writes per second of this process's control group, which includes its children. A
    /// sync takes about two writes. A limit of 20 resembles a busy network disk.
    pub fn slow(&mut self, writes_per_s: u64) -> anyhow::Result<()> {
        self.full_speed()?;

        let file = throttle::find().ok_or(Needs::Blkio)?;
        let device = self.device_number()?;
        let left =
            Leftover::Throttle { file: file.clone(), device: device.clone(), limit: writes_per_s };
        self.throttle = Some(self.journal.note(left)?);

        throttle::set(&file, &device, writes_per_s)
            .with_context(|| format!("can't slow {}", self.device.display()))?;
        ensure!(
            throttle::limit(&file, &device) == Some(writes_per_s),
            "the kernel did not take the limit {device} {writes_per_s}"
        );
        Ok(())
    }

    /// Ends [`Self::slow`].
    pub fn full_speed(&mut self) -> anyhow::Result<()> {
        if let Some(note) = &self.throttle {
            self.journal.undo(note)?;
        }
        self.throttle = None;
        Ok(())
    }

    /// Unmounts the volume, even while processes have files open on it, and removes all its parts.
    pub fn remove(mut self) -> anyhow::Result<()> {
        self.clean_up()
    }

    fn device_number(&self) -> anyhow::Result<String> {
        let number = fs::metadata(&self.device)?.rdev();
        Ok(format!("{}:{}", rustix::fs::major(number), rustix::fs::minor(number)))
    }

    fn clean_up(&mut self) -> anyhow::Result<()> {
        self.full_speed()?;
        while let Some(note) = self.notes.last() {
            self.journal.undo(note)?;
            self.notes.pop();
        }
        Ok(())
    }

    fn note(&mut self, left: Leftover) -> anyhow::Result<()> {
        self.notes.push(self.journal.note(left)?);
        Ok(())
    }

    fn mount(&self) -> anyhow::Result<()> {
        let mut command = MOUNT.command();
        MOUNT.run(command.args(["-t", "ext4"]).arg(&self.device).arg(&self.mount)).map(drop)
    }

    /// Shuts the file system down, and verifies that writes now fail.
    fn shut_down(&self, how: How) -> anyhow::Result<()> {
        let name = self.mount.display();
        let root = File::open(&self.mount).with_context(|| format!("can't open {name}"))?;
        shut_down(&root, how).with_context(|| format!("can't shut down {name}"))?;

        match File::create(self.mount.join("probe")) {
            Err(error) if error.raw_os_error() == Some(libc::EIO) => Ok(()),
            Err(error) => Err(error).with_context(|| format!("{name} fails, but not with EIO")),
            Ok(_) => bail!("{name} still takes writes after it was shut down"),
        }
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        if let Err(error) = self.clean_up() {
            let name = self.mount.display();
            tracing::warn!("{name} was not cleaned up; its journal still has it: {error:#}");
        }
    }
}

/// The processes that have something open under a folder. Processes that can't be inspected are
/// left out.
fn holders(folder: &Path) -> Vec<u32> {
    let below = |link: PathBuf| fs::read_link(link).is_ok_and(|target| target.starts_with(folder));
    let holds = |pid: &u32| {
        let process = PathBuf::from(format!("/proc/{pid}"));
        let mut descriptors = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
        ["cwd", "root", "exe"].iter().any(|name| below(process.join(name)))
            || descriptors.any(|descriptor| below(descriptor.path()))
    };

    let mut holders: Vec<u32> = all().into_iter().filter(holds).collect();
    holders.sort_unstable();
    holders
}
