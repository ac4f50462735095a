//! A write-ahead journal of everything that a run could leave behind on the machine.
//!
//! It consists of JSON lines, each of which is synced. All runs of one user keep their journals in
//! one folder. A journal's name identifies the process that owns it, so that the next run can find
//! the journals whose process is gone ([`super::tidy`]).

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::Context;
use serde::{Deserialize, Serialize};

use super::process::Process;
use super::undo::undo;

/// The environment variable that marks the processes of a run. Its value is [`Journal::mark`].
pub const MARK: &str = "JAM_CHAOS_RUN";

/// The number of the next journal that this process creates.
static JOURNALS: AtomicU32 = AtomicU32::new(0);

/// A change to the machine that persists until it is undone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Leftover {
    /// A file, to be removed.
    File(PathBuf),
    /// A folder, to be removed once it is empty.
    Folder(PathBuf),
    /// An image file whose loop devices are to be detached.
    Loop(PathBuf),
    /// A mount point, to be unmounted.
    Mount(PathBuf),
    /// A limit on the writes to a device, to be lifted.
    Throttle {
        /// The cgroup file that holds the limits.
        file: PathBuf,
        /// The device, `MAJOR:MINOR`.
        device: String,
        /// The limit that was set, in writes per second.
        limit: u64,
    },
    /// A stopped process, to be continued.
    Stopped(Process),
    /// A process from which this run's strace is to be detached.
    Traced(Process),
    /// A process to be killed. A process that carries the run's mark needs no such note.
    Started(Process),
    /// The files that libfaketime leaves in `/dev/shm` for killed processes, to be removed.
    FakedTime {
        /// The earliest time at which such a process may have started, in Unix seconds.
        since_s: u64,
    },
}

/// One line of a journal.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum JournalLine {
    /// The change with this number is about to be made.
    Left(u64, Leftover),
    /// The change with this number was undone.
    Undone(u64),
}

/// A journalled change, which must be passed to [`Journal::undo`] eventually.
#[derive(Debug)]
#[must_use = "what is noted must be undone"]
pub struct Note {
    number: u64,
    left: Leftover,
}

/// An open journal. Dropping it removes its file if every change was undone.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    mark: String,
    writer: Mutex<Writer>,
}

#[derive(Debug)]
struct Writer {
    file: File,
    last_number: u64,
    /// The numbers of the changes that were not undone yet.
    pending: BTreeSet<u64>,
}

/// The folder of this user's journals: `jam-chaos/active` in the state folder, which survives the
/// end of a login as mounts do.
pub fn folder() -> anyhow::Result<PathBuf> {
    let named = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let state = named("XDG_STATE_HOME").or_else(|| Some(named("HOME")?.join(".local/state")));
    let state = state.context("set HOME or XDG_STATE_HOME: active faults are noted there")?;
    Ok(state.join("jam-chaos/active"))
}

impl Journal {
    /// Creates a journal for this process in `folder`, which is created if necessary.
    pub fn begin(folder: &Path) -> anyhow::Result<Arc<Self>> {
        let failure = || format!("can't keep a journal of faults in {}", folder.display());
        fs::create_dir_all(folder).with_context(failure)?;
        let own = Process::own()?;

        // The mark must be unique within this process, even across folders, because tidying a
        // journal kills every process that carries its mark.
        let (path, mark, file) = loop {
            let number = JOURNALS.fetch_add(1, Relaxed);
            let mark = format!("{}-{}-{number}", own.pid, own.started_ticks);
            let path = folder.join(format!("{mark}.jsonl"));
            match File::options().append(true).create_new(true).open(&path) {
                Ok(file) => break (path, mark, file),
                // A journal from before a reboot has the same name.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(error).with_context(failure),
            }
        };
        File::open(folder).and_then(|folder| folder.sync_all()).with_context(failure)?;

        let writer = Writer { file, last_number: 0, pending: BTreeSet::new() };
        Ok(Arc::new(Self { path, mark, writer: Mutex::new(writer) }))
    }

    /// Its file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The value of [`MARK`] in the environment of this run's processes. [`super::tidy`] finds them
    /// by it, even those that were started just before the run ended.
    pub fn mark(&self) -> &str {
        &self.mark
    }

    /// Records a change that is about to be made. Once this returns, the note is durable.
    pub fn note(&self, left: Leftover) -> anyhow::Result<Note> {
        let mut writer = self.writer();
        let number = writer.last_number + 1;
        writer.write(&JournalLine::Left(number, left.clone()), &self.path)?;
        writer.last_number = number;
        writer.pending.insert(number);
        Ok(Note { number, left })
    }

    /// Undoes a change, and records that. The change need not have been made at all.
    pub fn undo(&self, note: &Note) -> anyhow::Result<()> {
        undo(&note.left, &self.mark)?;
        let mut writer = self.writer();
        writer.write(&JournalLine::Undone(note.number), &self.path)?;
        writer.pending.remove(&note.number);
        Ok(())
    }

    fn writer(&self) -> MutexGuard<'_, Writer> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Writer {
    fn write(&mut self, line: &JournalLine, path: &Path) -> anyhow::Result<()> {
        let mut text = serde_json::to_string(line)?;
        text.push('\n');
        let written = self.file.write_all(text.as_bytes()).and_then(|()| self.file.sync_data());
        written.with_context(|| format!("can't write to the journal of faults {}", path.display()))
    }
}

impl Drop for Journal {
    fn drop(&mut self) {
        if self.writer().pending.is_empty() {
            // At worst a journal with nothing to undo remains, which is harmless to the next run.
            let _ = fs::remove_file(&self.path);
        }
    }
}
