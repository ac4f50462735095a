//! Pauses and resumes a process, as a long pause of its machine would.

use std::sync::Arc;

use anyhow::{bail, ensure};
use rustix::process::Signal;

use super::journal::{Journal, Leftover, Note};
use super::process::Process;
use crate::harness::cluster::wait_until;

/// A paused process. It resumes when this is dropped.
#[derive(Debug)]
pub struct Frozen {
    journal: Arc<Journal>,
    process: Process,
    note: Option<Note>,
}

impl Frozen {
    /// Stops all threads of a process, and waits until they have stopped.
    pub fn freeze(process: &Process, journal: &Arc<Journal>) -> anyhow::Result<Self> {
        let note = journal.note(Leftover::Stopped(process.clone()))?;
        let frozen = Self { journal: journal.clone(), process: process.clone(), note: Some(note) };

        process.signal(Signal::STOP)?;
        wait_until(&format!("process {} to pause", process.pid), || {
            ensure!(process.is_there(), "process {} exited instead of pausing", process.pid);
            // `T` means stopped by a signal, and `t` stopped by a tracer.
            Ok(process.states().iter().all(|state| "Tt".contains(*state)).then_some(()))
        })?;
        Ok(frozen)
    }

    /// Resumes the process, and waits until it runs. Fails if it was killed meanwhile.
    pub fn thaw(mut self) -> anyhow::Result<()> {
        self.resume()?;
        if !self.process.is_there() {
            bail!("process {} exited while it was paused", self.process.pid);
        }
        Ok(())
    }

    fn resume(&mut self) -> anyhow::Result<()> {
        if let Some(note) = &self.note {
            self.journal.undo(note)?;
        }
        self.note = None;
        Ok(())
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        if let Err(error) = self.resume() {
            tracing::warn!("process {} is still paused: {error:#}", self.process.pid);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::super::process::Victim;
    use super::*;

    #[test]
    fn a_process_is_paused_until_it_is_thawed() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let journal = Journal::begin(folder.path())?;
        let mut victim = Victim(Command::new("sleep").arg("600").spawn()?);
        let process = Process::of(victim.0.id())?;

        let frozen = Frozen::freeze(&process, &journal)?;
        assert_eq!(process.states(), ['T']);
        frozen.thaw()?;
        assert_ne!(process.states(), ['T']);

        let frozen = Frozen::freeze(&process, &journal)?;
        victim.0.kill()?;
        victim.0.wait()?;
        assert!(frozen.thaw().is_err());
        assert!(Frozen::freeze(&process, &journal).is_err());
        Ok(())
    }

    #[test]
    fn tidying_resumes_a_process_that_an_aborted_run_left_paused() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let journal = Journal::begin(folder.path())?;
        let victim = Victim(Command::new("sleep").arg("600").spawn()?);
        let process = Process::of(victim.0.id())?;
        std::mem::forget(Frozen::freeze(&process, &journal)?);
        let messages = super::super::tidy::tidy(journal.path());
        assert_eq!(messages, [format!("continued process {}", process.pid)]);
        assert_ne!(process.states(), ['T']);
        Ok(())
    }
}
