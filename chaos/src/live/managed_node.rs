//! One node of a run: its disk, its address, and the successive incarnations of its process.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use rustix::process::Signal;

use super::machine::freeze::Frozen;
use super::machine::journal::{Journal, MARK};
use super::machine::process::Process;
use super::machine::tracer::Tracer;
use super::machine::volume::Volume;
use super::machine::wall_clock::WallClock;
use super::scenario::Older;
use crate::harness::cluster::{monotonic_ns, program, wait_until};
use crate::history::Stop;

/// The size of a node's own volume.
const VOLUME_BYTES: u64 = 256 << 20;
/// How long a volume may take to unmount before it is mounted again.
const UMOUNT_TIMEOUT: Duration = Duration::from_secs(10);
/// The environment variable that enables a planted bug in a process.
pub(super) const PLANTED: &str = "JAM_PLANTED";
/// An address at which nothing listens.
const NOWHERE: &str = "127.0.0.1:1";
/// How many lines of the log are quoted to explain why a process exited.
const LAST_LINES: usize = 3;

/// The exit of one of a node's processes.
#[derive(Clone, Debug)]
pub struct End {
    /// The incarnation, counted from 1.
    pub life: u32,
    /// When it exited, in CLOCK_MONOTONIC nanoseconds.
    pub mono_ns: i64,
    /// The cause of the exit.
    pub how: Stop,
}

/// A node, its processes and its disk.
pub struct ManagedNode {
    /// Its node id (`jamd --id`), counted from 1.
    pub node_id: u64,
    dir: PathBuf,
    flags: Vec<String>,
    bin: PathBuf,
    journal: Arc<Journal>,
    /// Its own volume, if the scenario needs one.
    pub volume: Option<Volume>,
    /// Its own wall clock, if the scenario needs one.
    pub clock: Option<WallClock>,
    /// What it runs until it is upgraded.
    pub older: Option<Older>,
    planted: Option<String>,
    child: Option<Child>,
    /// The number of the latest start, from 1.
    incarnation: u32,
    /// The number in the name of its current data folder or volume. It rises with each wipe.
    disk: u32,
    ends: Vec<End>,
    /// The numbers of the faults that keep it down.
    pub down: BTreeSet<usize>,
    /// Whether its volume is shut down by a power cut or a disk error, and must be remounted.
    pub is_powered_off: bool,
    /// Its paused process, with the numbers of the faults that keep it paused.
    pub frozen: Option<(Frozen, BTreeSet<usize>)>,
    /// The attached strace, with the number of the fault that attached it.
    pub tracer: Option<(Tracer, usize)>,
}

/// The options that all nodes of a run share.
pub struct NodeOptions<'a> {
    /// The run's folder.
    pub dir: &'a Path,
    /// The folder of `jamd`.
    pub bin: &'a Path,
    /// Whether each node gets its own volume.
    pub volumes: bool,
    /// Whether each node gets its own wall clock.
    pub clocks: bool,
    /// The name of a planted bug to enable in each node.
    pub planted: Option<&'a str>,
    /// Records what must be undone after the run.
    pub journal: &'a Arc<Journal>,
}

impl ManagedNode {
    /// Creates a node with an empty disk, without starting it. `flags` are the arguments of its
    /// `jamd`, except for the data folder.
    pub fn new(
        node_id: u64,
        flags: Vec<String>,
        options: &NodeOptions<'_>,
    ) -> anyhow::Result<Self> {
        let NodeOptions { dir, bin, volumes, clocks, planted, journal } = options;
        let dir = dir.join(format!("node{node_id}"));
        fs::create_dir_all(&dir).with_context(|| format!("can't make {}", dir.display()))?;
        let clock =
            if *clocks { Some(WallClock::create(&dir.join("wall-clock"), journal)?) } else { None };

        let mut managed = Self {
            node_id,
            dir,
            flags,
            bin: bin.join("jamd"),
            journal: (*journal).clone(),
            volume: None,
            clock,
            older: None,
            planted: planted.map(str::to_owned),
            child: None,
            incarnation: 0,
            disk: 0,
            ends: Vec::new(),
            down: BTreeSet::new(),
            is_powered_off: false,
            frozen: None,
            tracer: None,
        };
        if *volumes {
            managed.new_volume()?;
        }
        Ok(managed)
    }

    fn new_volume(&mut self) -> anyhow::Result<()> {
        self.disk += 1;
        let name = format!("disk{}", self.disk);
        self.volume = Some(Volume::create(&self.dir, &name, VOLUME_BYTES, &self.journal)?);
        Ok(())
    }

    /// The folder of its data.
    pub fn data(&self) -> PathBuf {
        match &self.volume {
            Some(volume) => volume.path(),
            None => self.dir.join(format!("data{}", self.disk)),
        }
    }

    /// Each incarnation, with the file in which its process recorded what it applied.
    pub fn records(&self) -> impl Iterator<Item = (u32, PathBuf)> {
        (1..=self.incarnation).map(|incarnation| (incarnation, self.record(incarnation)))
    }

    fn record(&self, incarnation: u32) -> PathBuf {
        self.dir.join(format!("record{incarnation}.jsonl"))
    }

    /// The log file that all its processes share.
    pub fn log(&self) -> PathBuf {
        self.dir.join("log")
    }

    /// The exits of its processes so far.
    pub fn ends(&self) -> &[End] {
        &self.ends
    }

    /// Starts a process, unless one runs.
    pub fn start(&mut self) -> anyhow::Result<()> {
        if self.child.is_some() {
            return Ok(());
        }
        if self.is_powered_off
            && let Some(volume) = &self.volume
        {
            volume.remount(UMOUNT_TIMEOUT)?;
            self.is_powered_off = false;
        }

        self.incarnation += 1;
        let log = File::options().create(true).append(true).open(self.log())?;

        let mut command = match &self.older {
            Some(Older::Jamd(older)) => program(older),
            _ => program(&self.bin),
        };
        if let Some(Older::Level(level)) = self.older {
            command.arg(format!("--level-max={level}"));
        }
        command.args(&self.flags).arg("--data").arg(self.data());
        command.arg("--record").arg(self.record(self.incarnation));

        command.env(MARK, self.journal.mark());
        command.envs(self.planted.as_ref().map(|bug| (PLANTED, bug)));
        if let Some(clock) = &self.clock {
            command.envs(clock.environment());
        }
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        // With its own process group, it does not get the Ctrl-C that is meant for the runner.
        std::os::unix::process::CommandExt::process_group(&mut command, 0);

        self.child = Some(command.spawn().context("can't start jamd")?);
        Ok(())
    }

    /// Starts a second process of this node on another data folder. It listens on ports that nobody
    /// else knows. With `hidden`, it also can't reach this node's address.
    pub fn start_elsewhere(&self, data: &Path, log: File, hidden: bool) -> anyhow::Result<Child> {
        let mut flags = self.flags.clone();
        let value_index = |flags: &[String], name: &str| {
            flags.iter().position(|flag| flag == name).map(|index| index + 1)
        };

        // `address` ends up as the one at which the real node serves its peers.
        let listen = value_index(&flags, "--listen").context("a node listens")?;
        let mut address = std::mem::replace(&mut flags[listen], "127.0.0.1:0".to_owned());
        if let Some(peer_listen) = value_index(&flags, "--peer-listen") {
            address = std::mem::replace(&mut flags[peer_listen], "127.0.0.1:0".to_owned());
        }
        if hidden {
            let detours = value_index(&flags, "--connect-to").context("a node has detours")?;
            flags[detours] += &format!(",{address}={NOWHERE}");
        }

        let mut command = program(&self.bin);
        command.args(flags).arg("--data").arg(data).env(MARK, self.journal.mark());
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        command.spawn().context("can't start jamd")
    }

    /// The id of its running process.
    pub fn pid(&self) -> Option<u32> {
        Some(self.child.as_ref()?.id())
    }

    /// Its running process.
    pub fn process(&self) -> Option<Process> {
        Process::of(self.child.as_ref()?.id()).ok()
    }

    /// Kills the process with SIGKILL, and records `how` as the cause.
    pub fn kill(&mut self, how: Stop) -> anyhow::Result<()> {
        // Detach strace first, because it could delay the death of the process.
        self.tracer = None;
        let Some(mut child) = self.child.take() else { return Ok(()) };
        child.kill().and_then(|()| child.wait()).context("can't kill jamd")?;
        self.frozen = None;

        self.record_exit(how);
        Ok(())
    }

    /// Cuts the power: unsynced writes are lost, and the process is killed.
    pub fn cut_power(&mut self) -> anyhow::Result<()> {
        let volume =
            self.volume.as_ref().context("a power loss needs nodes with their own disks")?;
        if !self.is_powered_off {
            volume.cut_power()?;
            self.is_powered_off = true;
        }
        self.kill(Stop::Power)
    }

    /// Kills the process, and replaces its disk with an empty one.
    pub fn wipe(&mut self) -> anyhow::Result<()> {
        self.kill(Stop::Wiped)?;
        // If the process was down already, its last exit now counts as the permanent one.
        if let Some(end) = self.ends.last_mut()
            && end.life == self.incarnation
        {
            end.how = Stop::Wiped;
        }

        match self.volume.take() {
            Some(volume) => {
                if self.is_powered_off {
                    volume.remount(UMOUNT_TIMEOUT)?;
                    self.is_powered_off = false;
                }
                volume.remove()?;
                self.new_volume()
            }
            None => {
                self.disk += 1;
                Ok(())
            }
        }
    }

    /// Stops the process with SIGTERM and waits for its exit, or kills it after a timeout. If it
    /// had already exited unexpectedly, that is recorded instead.
    pub fn stop(&mut self) -> anyhow::Result<()> {
        if self.look()?.is_some() {
            return Ok(());
        }
        let Some(process) = self.process() else { return Ok(()) };

        if let Err(error) = process.signal(Signal::TERM) {
            // The failure is no error if the process has just exited.
            return self.look()?.map(drop).ok_or(error);
        }

        let child = self.child.as_mut().context("it runs")?;
        let ended = wait_until("a node to stop", || Ok(child.try_wait()?));
        if ended.is_err() {
            return self.kill(Stop::Crash);
        }

        self.child = None;
        self.record_exit(Stop::Stop);
        Ok(())
    }

    /// If the process has exited unexpectedly since the last call, records that and returns its
    /// exit status and last log lines.
    pub fn look(&mut self) -> anyhow::Result<Option<String>> {
        let Some(child) = &mut self.child else { return Ok(None) };
        let Some(status) = child.try_wait()? else { return Ok(None) };
        self.child = None;
        self.tracer = None;

        // The exit is reported even if the log can't be read.
        let log = fs::read_to_string(self.log()).unwrap_or_default();
        let mut last: Vec<&str> = log.lines().rev().take(LAST_LINES).collect();
        last.reverse();
        let why = format!("{status}: {}", last.join(" / "));
        self.record_exit(Stop::Failed { why: why.clone() });
        Ok(Some(why))
    }

    fn record_exit(&mut self, how: Stop) {
        self.ends.push(End { life: self.incarnation, mono_ns: monotonic_ns(), how });
    }

    /// Pauses the process with SIGSTOP on behalf of a fault.
    pub fn freeze(&mut self, fault: usize) -> anyhow::Result<()> {
        if let Some((_, faults)) = &mut self.frozen {
            faults.insert(fault);
        } else if let Some(process) = self.process() {
            match Frozen::freeze(&process, &self.journal) {
                Ok(frozen) => self.frozen = Some((frozen, [fault].into())),
                // The process has exited. The next call of `look` handles that.
                Err(_) if !process.is_there() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Withdraws a fault's pause. The process resumes once no fault keeps it paused.
    pub fn thaw(&mut self, fault: usize) -> anyhow::Result<()> {
        let Some((_, faults)) = &mut self.frozen else { return Ok(()) };
        if faults.remove(&fault) && faults.is_empty() {
            let (frozen, _) = self.frozen.take().context("it is stopped")?;
            match frozen.thaw() {
                // The process was killed while it was paused.
                Err(_) if self.process().is_none_or(|process| !process.is_there()) => {}
                thawed => thawed?,
            }
        }
        Ok(())
    }

    /// Kills the process, and removes everything from the machine except the node's folder.
    pub fn clear(&mut self) -> anyhow::Result<()> {
        self.kill(Stop::Crash)?;
        self.clock = None;
        if let Some(volume) = self.volume.take() {
            volume.remove()?;
        }
        ensure!(self.child.is_none(), "jamd still runs");
        Ok(())
    }
}

impl Drop for ManagedNode {
    fn drop(&mut self) {
        if let Err(error) = self.clear() {
            tracing::warn!(node_id = self.node_id, "can't clean up: {error:#}");
        }
    }
}
