//! Undoes the changes that faults make to the machine. Every step is idempotent.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context;
use rustix::process::{Signal, geteuid};

use super::journal::{Leftover, MARK};
use super::process::{Process, all};
use super::throttle;
use super::tool::{LOSETUP, UMOUNT};
use crate::harness::cluster::wait_until;

/// How long strace may take to detach. It normally takes a few milliseconds.
const STRACE_TIMEOUT: Duration = Duration::from_secs(5);

/// Undoes one change. Returns a description of what was done, or `None` if nothing had to be.
/// `mark` is the mark of the run that made the change.
pub(super) fn undo(left: &Leftover, mark: &str) -> anyhow::Result<Option<String>> {
    match left {
        Leftover::File(path) => removed(path, fs::remove_file(path)),
        Leftover::Folder(path) => removed(path, fs::remove_dir(path)),
        Leftover::Loop(image) => detach(image),
        Leftover::Mount(at) => unmount(at),
        Leftover::Throttle { file, device, limit } => lift(file, device, *limit),
        Leftover::Stopped(process) => resume(process),
        Leftover::Traced(process) => untrace(process, mark),
        Leftover::Started(process) => kill(process),
        Leftover::FakedTime { since_s } => sweep_faked_time(*since_s),
    }
}

/// Kills every process that carries the mark, except the current one.
pub(super) fn kill_marked(mark: &str) -> Vec<anyhow::Result<Option<String>>> {
    let marked = all().into_iter().filter(|pid| *pid != std::process::id() && carries(*pid, mark));
    let mut results = Vec::new();
    for pid in marked {
        // The lookup fails if the process has exited meanwhile.
        if let Ok(process) = Process::of(pid) {
            results.push(kill(&process));
        }
    }
    results
}

/// Whether a file system is mounted at this path.
pub(super) fn is_mounted(at: &Path) -> anyhow::Result<bool> {
    let mounts = fs::read_to_string("/proc/self/mountinfo")
        .context("can't tell what is mounted; is /proc mounted?")?;
    // The mount point is the fifth field.
    let mut points = mounts.lines().filter_map(|line| line.split(' ').nth(4));
    Ok(points.any(|point| Path::new(&unescaped(point)) == at))
}

/// The loop devices that are backed by this file.
pub(super) fn loop_devices(image: &Path) -> Vec<PathBuf> {
    let devices = fs::read_dir("/sys/block").into_iter().flatten().flatten();
    let backed = devices.filter(|device| {
        let about = device.path().join("loop");
        // Other kinds of device lack these files.
        let read = |name: &str| fs::read_to_string(about.join(name)).unwrap_or_default();
        let file = read("backing_file");
        // A device with autoclear detaches by itself once nobody has it open, so it counts as
        // detached.
        Path::new(file.trim().trim_end_matches(" (deleted)")) == image
            && read("autoclear").trim() != "1"
    });
    backed.map(|device| Path::new("/dev").join(device.file_name())).collect()
}

/// Describes the outcome of removing a path. A path that did not exist is no error.
fn removed(path: &Path, done: io::Result<()>) -> anyhow::Result<Option<String>> {
    match done {
        Ok(()) => Ok(Some(format!("removed {}", path.display()))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("can't remove {}", path.display())),
    }
}

fn unmount(at: &Path) -> anyhow::Result<Option<String>> {
    let mut message = None;
    while is_mounted(at)? {
        if UMOUNT.run(UMOUNT.command().arg(at)).is_err() {
            // A process has files open there. A lazy unmount hides the file system from all others,
            // and completes when the last of those files is closed.
            UMOUNT.run(UMOUNT.command().arg("--lazy").arg(at))?;
        }
        message = Some(format!("unmounted {}", at.display()));
    }
    Ok(message)
}

fn detach(image: &Path) -> anyhow::Result<Option<String>> {
    let mut message = None;
    for device in loop_devices(image) {
        LOSETUP.run(LOSETUP.command().arg("--detach").arg(&device))?;
        message = Some(format!("detached {} from {}", image.display(), device.display()));
    }
    Ok(message)
}

fn lift(file: &Path, device: &str, limit: u64) -> anyhow::Result<Option<String>> {
    if throttle::limit(file, device) != Some(limit) {
        return Ok(None);
    }
    throttle::lift(file, device)
        .with_context(|| format!("can't lift the limit of device {device}"))?;
    Ok(Some(format!("lifted the limit of device {device}")))
}

fn resume(process: &Process) -> anyhow::Result<Option<String>> {
    if !process.is_there() || !process.states().contains(&'T') {
        return Ok(None);
    }

    process.signal(Signal::CONT)?;
    wait_until(&format!("process {} to resume", process.pid), || {
        Ok((!process.is_there() || !process.states().contains(&'T')).then_some(()))
    })?;
    Ok(Some(format!("continued process {}", process.pid)))
}

/// Detaches this run's strace from a process.
fn untrace(process: &Process, mark: &str) -> anyhow::Result<Option<String>> {
    // Somebody else's debugger is left alone.
    let our_tracer = |process: &Process| {
        process.tracers().into_iter().find(|tracer| *tracer > 0 && carries(*tracer, mark))
    };
    let Some(tracer) = our_tracer(process) else { return Ok(None) };
    if !process.is_there() {
        return Ok(None);
    }

    let tracer = Process::of(tracer)?;
    let begun = Instant::now();
    // SIGINT asks strace to detach.
    let mut signal = Signal::INT;
    tracer.signal(signal)?;

    wait_until(&format!("strace to detach from process {}", process.pid), || {
        if !process.is_there() || our_tracer(process).is_none() {
            return Ok(Some(()));
        }
        // strace waits forever for a process that is between vfork and exec, because that process
        // waits for its child, which strace has stopped. Killing a tracer makes the kernel detach
        // all its tracees.
        if begun.elapsed() > STRACE_TIMEOUT && signal != Signal::KILL && tracer.is_there() {
            signal = Signal::KILL;
            tracer.signal(signal)?;
        }
        Ok(None)
    })?;
    Ok(Some(format!("detached strace from process {}", process.pid)))
}

fn kill(process: &Process) -> anyhow::Result<Option<String>> {
    if !process.is_there() {
        return Ok(None);
    }
    process.signal(Signal::KILL)?;
    wait_until(&format!("process {} to exit", process.pid), || {
        Ok((!process.is_there()).then_some(()))
    })?;
    Ok(Some(format!("killed process {}", process.pid)))
}

/// Removes libfaketime's files of killed processes. The library creates a semaphore and shared
/// memory for each process, named after its id, and removes them only on a normal exit.
fn sweep_faked_time(since_s: u64) -> anyhow::Result<Option<String>> {
    let mut swept = 0_usize;
    // Without a readable `/dev/shm`, there is nothing that could be removed.
    for entry in fs::read_dir("/dev/shm").into_iter().flatten().flatten() {
        let name = entry.file_name();
        let pid = name.to_str().and_then(|name| {
            let pid = name.strip_prefix("faketime_shm_");
            pid.or_else(|| name.strip_prefix("sem.faketime_sem_"))?.parse::<u32>().ok()
        });
        let (Some(pid), Ok(meta)) = (pid, entry.metadata()) else { continue };

        let is_ours = meta.uid() == geteuid().as_raw() && meta.mtime() >= since_s as i64;
        if is_ours && Process::of(pid).is_err() {
            let path = entry.path();
            if removed(&path, fs::remove_file(&path))?.is_some() {
                swept += 1;
            }
        }
    }

    Ok((swept > 0).then(|| format!("removed {swept} files of libfaketime from /dev/shm")))
}

/// Whether a process was started by the run of this mark.
fn carries(pid: u32, mark: &str) -> bool {
    let wanted = format!("{MARK}={mark}");
    // The environment is unreadable if the process has exited or belongs to another user.
    let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
    environment.split(|byte| *byte == 0).any(|variable| variable == wanted.as_bytes())
}

/// Decodes a path from mountinfo, which writes spaces, tabs, newlines and backslashes in octal.
fn unescaped(point: &str) -> String {
    let octal = [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")];
    octal.iter().fold(point.to_owned(), |text, (code, plain)| text.replace(code, plain))
}
