//! Identifies a process by its id and its start time, because ids alone are reused.

use std::fs;
use std::process::Child;

use anyhow::{Context, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde::{Deserialize, Serialize};

/// The identity of a process, which remains unambiguous when it is stored and read later.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    /// Its id.
    pub pid: u32,
    /// When it started, in clock ticks since boot.
    pub started_ticks: u64,
    /// The id of that boot.
    boot: String,
}

impl Process {
    /// The process that has this id now.
    pub fn of(pid: u32) -> anyhow::Result<Self> {
        let stat = stat(&format!("/proc/{pid}/stat"));
        let (_, started_ticks) = stat.with_context(|| format!("there is no process {pid}"))?;
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id")
            .context("can't read the boot id; is /proc mounted?")?;
        Ok(Self { pid, started_ticks, boot: boot.trim().to_owned() })
    }

    /// The current process.
    pub fn own() -> anyhow::Result<Self> {
        Self::of(std::process::id())
    }

    /// Whether it still exists, running or stopped. A zombie counts as gone.
    pub fn is_there(&self) -> bool {
        Self::of(self.pid).is_ok_and(|now| now == *self) && !self.states().iter().all(has_exited)
    }

    /// The state of each of its threads, as the letter in `/proc/PID/stat`. Empty if it is gone.
    pub fn states(&self) -> Vec<char> {
        let stats = self.threads().into_iter().filter_map(|thread| stat(&format!("{thread}/stat")));
        stats.map(|(state, _)| state).collect()
    }

    /// The id of the process that traces each of its threads, or 0 for an untraced thread.
    pub fn tracers(&self) -> Vec<u32> {
        let tracer = |thread: String| {
            let status = fs::read_to_string(format!("{thread}/status")).ok()?;
            status.lines().find_map(|line| line.strip_prefix("TracerPid:"))?.trim().parse().ok()
        };
        self.threads().into_iter().filter_map(tracer).collect()
    }

    /// Sends a signal. Fails if the process is gone.
    pub fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        ensure!(self.is_there(), "process {} is gone", self.pid);
        let pid = i32::try_from(self.pid).ok().and_then(Pid::from_raw).context("no such id")?;
        kill_process(pid, signal)
            .with_context(|| format!("can't send signal {} to process {pid}", signal.as_raw()))
    }

    /// The `/proc` folders of its threads. Listing them fails only if the process has exited, and
    /// then there are none.
    fn threads(&self) -> Vec<String> {
        let listed = fs::read_dir(format!("/proc/{}/task", self.pid)).into_iter().flatten();
        listed.flatten().map(|entry| entry.path().display().to_string()).collect()
    }
}

/// A process to try faults on. It is killed when this is dropped.
pub(super) struct Victim(pub(super) Child);

impl Drop for Victim {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.0.kill();
        // This only reaps it; the exit status does not matter.
        let _ = self.0.wait();
    }
}

/// Reads the state and the start time from a `stat` file. The name before them may contain any
/// character, including parentheses and spaces.
fn stat(path: &str) -> Option<(char, u64)> {
    let text = fs::read_to_string(path).ok()?;
    let (_, rest) = text.rsplit_once(')')?;
    let fields: Vec<&str> = rest.split_whitespace().collect();
    // These are fields 3 and 22 of proc_pid_stat(5). The first two fields end at the parenthesis.
    Some((fields.first()?.chars().next()?, fields.get(19)?.parse().ok()?))
}

/// Whether a thread is a zombie or dead.
fn has_exited(state: &char) -> bool {
    matches!(state, 'Z' | 'X' | 'x')
}

/// The ids of all processes that are visible in `/proc`. Unreadable entries are skipped.
pub(super) fn all() -> Vec<u32> {
    let listed = fs::read_dir("/proc").into_iter().flatten().flatten();
    listed.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_current_process_exists() -> anyhow::Result<()> {
        let own = Process::own()?;
        assert!(own.is_there());
        assert!(all().contains(&own.pid));
        assert!(own.tracers().iter().all(|tracer| *tracer == own.tracers()[0]));
        Ok(())
    }

    #[test]
    fn a_reused_id_is_another_process() -> anyhow::Result<()> {
        let own = Process::own()?;
        let earlier = Process { started_ticks: own.started_ticks - 1, ..own };
        assert!(!earlier.is_there());
        assert!(earlier.signal(Signal::KILL).is_err());
        Ok(())
    }

    #[test]
    fn a_zombie_counts_as_gone() -> anyhow::Result<()> {
        let mut victim = Victim(Command::new("sleep").arg("600").spawn()?);
        let process = Process::of(victim.0.id())?;
        assert!(process.is_there());
        victim.0.kill()?;
        crate::harness::cluster::wait_until("it to end", || {
            Ok((!process.is_there()).then_some(()))
        })?;
        Ok(())
    }
}
