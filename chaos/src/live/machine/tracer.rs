//! Makes system calls of a running process fail or take longer, through strace's tampering
//! (strace(1), `-e inject`).
//!
//! While strace is attached, the process stops at every system call, including those that are left
//! alone. A fault of this kind therefore slows the whole process, by tens of microseconds per call.

use std::fmt;
use std::fs::{self, File};
use std::num::NonZeroU16;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use rustix::process::{Signal, geteuid};

use super::journal::{Journal, Leftover, MARK, Note};
use super::process::Process;
use super::tool::{Needs, STRACE};
use crate::harness::cluster::wait_until;

/// The calls that make files durable: a node's journal uses `fdatasync`, sled `sync_file_range` and
/// `fsync`.
pub const SYNCS: &[&str] = &["fdatasync", "fsync", "sync_file_range", "syncfs", "msync"];
/// The calls that read from a file at an offset.
pub const READS: &[&str] = &["pread64", "preadv", "preadv2"];

/// What is done to a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tampering {
    /// The call is skipped, and fails with this error, such as `EIO` or `ENOSPC`.
    Error(&'static str),
    /// The call is delayed by this long.
    Delay(Duration),
}

/// Which calls are tampered with, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Injection {
    /// Names of system calls.
    pub calls: &'static [&'static str],
    /// What is done to them.
    pub tampering: Tampering,
    /// In each thread, every n-th call is tampered with, starting with the n-th. strace can't
    /// choose at random.
    pub one_in: NonZeroU16,
    /// Restricts the tampering to calls on these files or folders. If it is empty, there is no
    /// restriction.
    pub paths: Vec<PathBuf>,
}

impl fmt::Display for Injection {
    /// Formats it as the value of strace's `-e inject=`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.calls.join(","))?;
        match self.tampering {
            Tampering::Error(name) => write!(f, "error={name}")?,
            Tampering::Delay(by) => write!(f, "delay_enter={}", by.as_micros())?,
        }
        if self.one_in.get() > 1 {
            write!(f, ":when={0}+{0}", self.one_in)?;
        }
        Ok(())
    }
}

/// A strace that is attached to a process. It detaches when this is dropped.
#[derive(Debug)]
pub struct Tracer {
    journal: Arc<Journal>,
    process: Process,
    strace: Child,
    log: PathBuf,
    note: Option<Note>,
}

impl Tracer {
    /// Attaches to all threads of a process, and waits until that is done. The calls are logged to
    /// `log`. strace's own messages go to the same path with the extension `err`.
    pub fn attach(
        process: &Process,
        injection: &Injection,
        log: &Path,
        journal: &Arc<Journal>,
    ) -> anyhow::Result<Self> {
        let stderr_path = log.with_extension("err");
        let stderr = File::create(&stderr_path)
            .with_context(|| format!("can't write to {}", stderr_path.display()))?;

        let mut command = STRACE.command();
        command.args(["-f", "-ttt", "-p", &process.pid.to_string(), "-o"]).arg(log);
        command.args(["-e", &format!("trace={}", injection.calls.join(","))]);
        command.args(["-e", &format!("inject={injection}"), "-e", "signal=none"]);
        for path in &injection.paths {
            command.arg("-P").arg(path);
        }
        // With its own process group, it does not get the Ctrl-C that is meant for the runner.
        command.env(MARK, journal.mark()).process_group(0).stderr(stderr);

        let note = journal.note(Leftover::Traced(process.clone()))?;
        let strace = match command.spawn() {
            Ok(strace) => strace,
            Err(error) => {
                withdraw(journal, &note);
                return Err(STRACE.unstarted(error));
            }
        };

        let mut tracer = Self {
            journal: journal.clone(),
            process: process.clone(),
            strace,
            log: log.to_owned(),
            note: Some(note),
        };
        tracer.wait_until_attached(&stderr_path)?;
        Ok(tracer)
    }

    /// How many calls have been tampered with so far.
    pub fn tampered(&self) -> anyhow::Result<u64> {
        let log = fs::read_to_string(&self.log)
            .with_context(|| format!("can't read strace's log {}", self.log.display()))?;
        let tampered = |line: &&str| line.contains("(INJECTED)") || line.contains("(DELAYED)");
        Ok(log.lines().filter(tampered).count() as u64)
    }

    /// Detaches from the process, which keeps running, and waits until that is done. Returns
    /// [`Self::tampered`].
    pub fn detach(mut self) -> anyhow::Result<u64> {
        self.stop_strace()?;
        self.tampered()
    }

    /// Waits until strace traces every thread of the process. Fails if strace exits first.
    fn wait_until_attached(&mut self, stderr_path: &Path) -> anyhow::Result<()> {
        wait_until(&format!("strace to attach to process {}", self.process.pid), || {
            let stderr = fs::read_to_string(stderr_path)?;
            if let Some(status) = self.strace.try_wait()? {
                let is_root = geteuid().is_root();
                if stderr.contains("Operation not permitted") && !is_root {
                    bail!(Needs::Ptrace);
                }
                bail!("strace exited with {status}: {}", stderr.trim());
            }

            // strace prints "attached" after it has asked all threads to stop for it.
            let tracers = self.process.tracers();
            let attached = stderr.contains("attached") && !tracers.is_empty();
            Ok((attached && tracers.iter().all(|tracer| *tracer == self.strace.id())).then_some(()))
        })
    }

    fn stop_strace(&mut self) -> anyhow::Result<()> {
        if let Some(note) = &self.note {
            self.journal.undo(note)?;
        }
        self.note = None;

        // strace may still be running because it never got as far as attaching.
        if self.strace.try_wait()?.is_none() {
            // An error means that it has just exited.
            let _ = Process::of(self.strace.id())?.signal(Signal::INT);
        }
        wait_until("strace to exit", || Ok(self.strace.try_wait()?.map(drop)))
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        if let Err(error) = self.stop_strace() {
            tracing::warn!("strace did not detach from process {}: {error:#}", self.process.pid);
        }
    }
}

/// Withdraws the note about a strace that could not be started.
fn withdraw(journal: &Journal, note: &Note) {
    if let Err(error) = journal.undo(note) {
        tracing::warn!("{error:#}");
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::process::{Command, Stdio};

    use super::super::process::Victim;
    use super::*;

    /// The environment variable that gives the test's child process the folder to sync in.
    const SYNCS_IN: &str = "JAM_TEST_SYNCS_IN";

    fn injection(tampering: Tampering, one_in: u16) -> Injection {
        let one_in = NonZeroU16::new(one_in).unwrap_or(NonZeroU16::MIN);
        Injection { calls: &["fsync", "fdatasync"], tampering, one_in, paths: Vec::new() }
    }

    #[test]
    fn an_injection_is_formatted_in_strace_syntax() {
        let failing = injection(Tampering::Error("EIO"), 1);
        assert_eq!(failing.to_string(), "fsync,fdatasync:error=EIO");
        let slow = injection(Tampering::Delay(Duration::from_millis(3)), 4);
        assert_eq!(slow.to_string(), "fsync,fdatasync:delay_enter=3000:when=4+4");
    }

    /// Starts a process with several threads, like a node, by running this test again. It syncs a
    /// file repeatedly, and logs each outcome to another file.
    fn syncing(dir: &Path) -> anyhow::Result<Victim> {
        let mut program = Command::new(std::env::current_exe()?);
        program
            .args(["--exact", "live::machine::tracer::tests::syncs_fail_while_strace_is_attached"]);
        program.env(SYNCS_IN, dir).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(Victim(program.spawn()?))
    }

    fn sync_for_ever(dir: &Path) -> anyhow::Result<()> {
        let file = File::create(dir.join("file"))?;
        let mut outcomes = File::create(dir.join("said"))?;
        loop {
            let outcome = if file.sync_data().is_ok() { "ok" } else { "failed" };
            writeln!(outcomes, "{outcome}")?;
        }
    }

    fn has_strace() -> bool {
        // Yama lets users attach only to their descendants, and strace is a sibling.
        let scope = fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope");
        let needs = if STRACE.run(STRACE.command().arg("-V")).is_err() {
            "strace"
        } else if !geteuid().is_root() && scope.is_ok_and(|scope| scope.trim() != "0") {
            "root, or kernel.yama.ptrace_scope=0"
        } else {
            return true;
        };
        jam_testkit::not_run("faults in system calls", needs);
        false
    }

    /// Waits until a sync that begins after this call has the given outcome.
    fn wait_for(dir: &Path, outcome: &str) -> anyhow::Result<()> {
        let outcomes = dir.join("said");
        let before = fs::read_to_string(&outcomes).map_or(0, |text| text.lines().count());
        wait_until(&format!("a sync that {outcome}"), || {
            let text = fs::read_to_string(&outcomes).unwrap_or_default();
            // The first one may have been under way.
            Ok(text.lines().skip(before + 1).any(|line| line == outcome).then_some(()))
        })
    }

    #[test]
    fn syncs_fail_while_strace_is_attached() -> anyhow::Result<()> {
        if let Some(dir) = std::env::var_os(SYNCS_IN) {
            return sync_for_ever(Path::new(&dir));
        }
        if !has_strace() {
            return Ok(());
        }

        let dir = tempfile::tempdir()?;
        let journal = Journal::begin(&dir.path().join("active"))?;
        let victim = syncing(dir.path())?;
        wait_for(dir.path(), "ok")?;
        let process = Process::of(victim.0.id())?;
        let log = dir.path().join("strace.log");

        let failing = injection(Tampering::Error("EIO"), 1);
        let tracer = Tracer::attach(&process, &failing, &log, &journal)?;
        wait_for(dir.path(), "failed")?;
        assert!(tracer.detach()? > 0);
        assert!(process.tracers().iter().all(|tracer| *tracer == 0));
        wait_for(dir.path(), "ok")?;

        let slow = injection(Tampering::Delay(Duration::from_millis(1)), 1);
        let tracer = Tracer::attach(&process, &slow, &log, &journal)?;
        wait_for(dir.path(), "ok")?;
        assert!(tracer.detach()? > 0);

        // The runner ends without detaching.
        std::mem::forget(Tracer::attach(&process, &failing, &log, &journal)?);
        let messages = super::super::tidy::tidy(journal.path());
        assert!(!messages.is_empty() && process.is_there(), "{messages:?}");
        wait_for(dir.path(), "ok")?;
        Ok(())
    }

    #[test]
    fn an_error_of_strace_is_reported() -> anyhow::Result<()> {
        if !has_strace() {
            return Ok(());
        }

        let dir = tempfile::tempdir()?;
        let journal = Journal::begin(&dir.path().join("active"))?;
        let victim = Victim(Command::new("sleep").arg("600").spawn()?);
        let process = Process::of(victim.0.id())?;

        let nonsense = injection(Tampering::Error("ENONSENSE"), 1);
        let log = dir.path().join("strace.log");
        let error = Tracer::attach(&process, &nonsense, &log, &journal).expect_err("no such error");
        assert!(error.to_string().contains("ENONSENSE"), "{error:#}");
        Ok(())
    }

    #[test]
    fn strace_detaches_from_a_process_that_forks() -> anyhow::Result<()> {
        if !has_strace() {
            return Ok(());
        }

        let dir = tempfile::tempdir()?;
        let journal = Journal::begin(&dir.path().join("active"))?;
        let mut shell = Command::new("sh");
        shell.args(["-c", "while :; do ls . ; done"]).stdout(Stdio::null());
        let victim = Victim(shell.current_dir(dir.path()).spawn()?);
        let process = Process::of(victim.0.id())?;

        let failing = injection(Tampering::Error("EIO"), 1);
        let tracer = Tracer::attach(&process, &failing, &dir.path().join("log"), &journal)?;
        tracer.detach()?;
        assert!(process.is_there() && process.tracers() == [0]);
        Ok(())
    }
}
