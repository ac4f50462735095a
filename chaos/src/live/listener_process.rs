//! A listener: `jam join` in a process of its own, which may be killed and started again.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::Arc;

use anyhow::Context;
use rustix::process::Signal;

use super::machine::journal::{Journal, MARK};
use super::machine::process::Process;
use super::machine::rot::{Damage, FileKind, How, rot};
use super::managed_node::PLANTED;
use crate::harness::cluster::{program, wait_until};
use crate::history::seed::Stream;

/// One listener, across all incarnations of its process.
pub struct ListenerProcess {
    /// Its name.
    pub name: String,
    dir: PathBuf,
    bin: PathBuf,
    flags: Vec<String>,
    drift_ppm: i64,
    room: String,
    journal: Arc<Journal>,
    planted: Option<String>,
    child: Option<Child>,
    /// The number of the latest start, from 1.
    incarnation: u32,
}

/// The files that one incarnation of a listener wrote.
#[derive(Clone, Debug)]
pub struct Take {
    /// The incarnation, counted from 1.
    pub life: u32,
    /// The recording of its sound device. The recording's index is stored beside it.
    pub wav: PathBuf,
    /// The trace in which the player reports its own state.
    pub trace: PathBuf,
}

impl ListenerProcess {
    /// Creates a listener without starting it. `flags` say how it reaches the nodes.
    ///
    /// `folders` holds the run's folder and that of `jam`. `journal_and_bug` holds the run's
    /// journal and the planted bug, if any.
    pub fn new(
        name: &str,
        room: &str,
        drift_ppm: i64,
        flags: Vec<String>,
        folders: (&Path, &Path),
        journal_and_bug: (&Arc<Journal>, Option<&str>),
    ) -> anyhow::Result<Self> {
        let (run_dir, bin) = folders;
        let (journal, planted) = journal_and_bug;
        let dir = run_dir.join(name);
        fs::create_dir_all(&dir).with_context(|| format!("can't make {}", dir.display()))?;

        Ok(Self {
            name: name.to_owned(),
            dir,
            bin: bin.join("jam"),
            flags,
            drift_ppm,
            room: room.to_owned(),
            journal: journal.clone(),
            planted: planted.map(str::to_owned),
            child: None,
            incarnation: 0,
        })
    }

    /// Starts the process, unless it runs already.
    pub fn join(&mut self) -> anyhow::Result<()> {
        if self.child.is_some() {
            return Ok(());
        }

        self.incarnation += 1;
        let Take { wav, trace, .. } = self.take(self.incarnation);
        let log = File::options().create(true).append(true).open(self.log())?;

        let mut command = program(&self.bin);
        command.args(&self.flags).args(["--user", &self.name]);
        command.arg("--state-dir").arg(self.dir.join("state"));
        command.arg("--cache-dir").arg(self.dir.join("cache"));
        let output = format!("virtual:drift={},wav={}", self.drift_ppm, wav.display());
        command.args(["join", &self.room, "--headless", "--output", &output]);
        command.arg("--trace").arg(&trace).env(MARK, self.journal.mark());
        command.envs(self.planted.as_ref().map(|bug| (PLANTED, bug)));
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        // With its own process group, it does not get the Ctrl-C that is meant for the runner.
        std::os::unix::process::CommandExt::process_group(&mut command, 0);

        self.child = Some(command.spawn().context("can't start jam")?);
        Ok(())
    }

    /// Damages a file of its song cache. Returns `None` if the cache has no file yet.
    pub fn spoil_cache(&self, how: How, draws: &mut Stream) -> anyhow::Result<Option<Damage>> {
        rot(&self.dir.join("cache"), FileKind::Cached, how, draws)
    }

    /// Kills the process with SIGKILL, if it runs.
    pub fn kill(&mut self) -> anyhow::Result<()> {
        let Some(mut child) = self.child.take() else { return Ok(()) };
        child.kill().and_then(|()| child.wait()).map(drop).context("can't kill jam")
    }

    /// Interrupts the process as Ctrl-C would, and waits until it has exited.
    pub fn leave(&mut self) -> anyhow::Result<()> {
        let Some(child) = &mut self.child else { return Ok(()) };
        if child.try_wait()?.is_none() {
            let signalled = Process::of(child.id()).and_then(|process| process.signal(Signal::INT));
            // It may have ended by itself just now.
            if let Err(error) = signalled
                && child.try_wait()?.is_none()
            {
                return Err(error);
            }
            wait_until(&format!("{} to leave", self.name), || Ok(child.try_wait()?))?;
        }
        self.child = None;
        Ok(())
    }

    /// If the process has exited unexpectedly since the last call, returns its exit status and last
    /// log line.
    pub fn look(&mut self) -> anyhow::Result<Option<String>> {
        let Some(child) = &mut self.child else { return Ok(None) };
        let Some(status) = child.try_wait()? else { return Ok(None) };

        self.child = None;
        // The exit is reported even if the log can't be read.
        let log = fs::read_to_string(self.log()).unwrap_or_default();
        Ok(Some(format!("{status}: {}", log.lines().last().unwrap_or_default())))
    }

    /// The files of each incarnation so far.
    pub fn takes(&self) -> impl Iterator<Item = Take> {
        (1..=self.incarnation).map(|incarnation| self.take(incarnation))
    }

    fn take(&self, incarnation: u32) -> Take {
        let wav = self.dir.join(format!("{incarnation}.wav"));
        Take { life: incarnation, trace: wav.with_extension("wav.trace"), wav }
    }

    /// The file that receives its standard error.
    pub fn log(&self) -> PathBuf {
        self.dir.join("log")
    }
}

impl Drop for ListenerProcess {
    fn drop(&mut self) {
        if let Err(error) = self.kill() {
            tracing::warn!(name = self.name, "{error:#}");
        }
    }
}
