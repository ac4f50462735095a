//! Breaks what the schedule says, waits until it is broken, and heals it.

mod disks;
mod operating;
mod targets;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::attackers::{Aim, Attackers};
use super::fault::{Direction, FaultKind};
use super::impostor::Impostors;
use super::links::Gate;
use super::listener_process::ListenerProcess;
use super::machine::journal::Journal;
use super::managed_node::ManagedNode;
use super::proxy_mesh::ProxyMesh;
use super::ring::across;
use super::schedule::Fault;
use super::status_poller::ClusterStatus;
use super::stuck;
use crate::harness::certificates::Flaw;
use crate::harness::tls::Tls;
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::history::{Stop, What};
use crate::workload::Orders;

/// A node that ended is started again after so long, as a supervisor does.
const RESTART_AFTER: Duration = Duration::from_millis(500);
/// For a fault to have an effect that can be seen.
const EFFECT_TIMEOUT: Duration = Duration::from_secs(1);
/// For a node to be back.
const BACK_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Between two jumps of a wall clock that strobes.
const STROBE_EVERY: Duration = Duration::from_millis(40);
const NO_CERTIFICATES: &str = "the nodes have no certificates";
/// What a node says that will not use its disk again.
const GIVEN_UP: &str = "Move the data folder away";

/// What the director has in hand.
pub struct Director {
    /// Where all is written down.
    pub recorder: HistoryRecorder,
    /// Of all draws.
    pub seed: u64,
    /// The run's folder.
    pub dir: PathBuf,
    /// The nodes, by place.
    pub managed_nodes: BTreeMap<u64, ManagedNode>,
    /// Those who listen.
    pub listener_processes: Vec<ListenerProcess>,
    /// The links.
    pub mesh: ProxyMesh,
    /// The nodes' certificates, if they have any.
    pub tls: Option<Tls>,
    /// How the cluster is.
    pub standing: watch::Receiver<ClusterStatus>,
    /// Whoever replaces nodes.
    pub orders: Orders,
    /// What must be undone.
    pub journal: Arc<Journal>,
    /// The place whose disk was damaged or lost: there is one at most, or what a majority has could
    /// be gone.
    pub spoilt: Option<u64>,
    /// The places that are to be removed, by fault.
    pub leaving: BTreeMap<usize, u64>,
    /// Faults in effect, with the places that they are about.
    pub begun: BTreeMap<usize, Vec<u64>>,
    /// Watchers that take nothing.
    pub stuck: BTreeMap<usize, JoinHandle<()>>,
    /// Processes on copied and old folders.
    pub impostors: Impostors,
    /// Processes that attack.
    pub attackers: Attackers,
    /// Whom these attack.
    pub aim: Aim,
    /// Listeners that ended by themselves, and when they join again.
    pub rejoins: BTreeMap<String, Instant>,
    /// Nodes that ended by themselves, and when they are started again.
    pub restarts: BTreeMap<u64, Instant>,
}

impl Director {
    /// Breaks something.
    pub async fn begin(&mut self, number: usize, fault: &Fault) -> anyhow::Result<()> {
        let kind = &fault.what;
        let mut places = self.places(kind, fault.pick);
        if matches!(kind, FaultKind::Rot { .. } | FaultKind::Wipe { .. } | FaultKind::Zombie { .. })
        {
            let place = self.spoilt.unwrap_or(places[0]);
            if !self.all_there(kind, place) {
                return Ok(());
            }
            self.spoilt = Some(place);
            places = vec![place];
        }
        if matches!(kind, FaultKind::Leave { .. }) && !self.may_leave(&places) {
            return Ok(());
        }
        let affects = self.affected(kind, &places);
        let text = format!("{kind}{}", named(&places));
        self.recorder.note(What::FaultBegun { fault: number as u64, text, affects });
        let kept = self.mesh.kept_bytes();
        self.begun.insert(number, places.clone());
        for &place in &places {
            self.break_node(number, kind, place, fault.pick)
                .with_context(|| format!("can't begin: {kind}{}", named(&[place])))?;
        }
        match kind {
            FaultKind::Bridge => {
                let other = self.others(places[0])[0];
                self.mesh.part(number, places[0], other);
            }
            FaultKind::Ring => {
                let places: Vec<u64> = self.managed_nodes.keys().copied().collect();
                for (one, other) in across(&places) {
                    self.mesh.part(number, one, other);
                }
            }
            FaultKind::RollingRestart => self.rolling_restart().await?,
            FaultKind::ListenerCrash if !self.listener_processes.is_empty() => {
                let which = fault.pick as usize % self.listener_processes.len();
                self.listener_processes[which].kill()?;
            }
            FaultKind::CacheRot { how } if !self.listener_processes.is_empty() => {
                let which = fault.pick as usize % self.listener_processes.len();
                let mut draws = Stream::new(self.seed, &format!("cache rot {}", fault.pick));
                self.listener_processes[which].spoil_cache(*how, &mut draws)?;
            }
            FaultKind::StuckWatcher => {
                let world = self.mesh.connect_here(&format!("stuck{number}")).await?;
                let watcher = stuck::watch(world, self.mesh.addresses(), fault.pick);
                self.stuck.insert(number, tokio::spawn(watcher));
            }
            FaultKind::Attack { attack } => {
                let secs = fault.until_ms.saturating_sub(fault.at_ms).div_ceil(1000);
                let here = (self.dir.as_path(), self.recorder.now_ns());
                self.attackers.begin(number, *attack, &self.aim, secs, here)?;
            }
            _ => {}
        }
        self.wait_for_effect(kind, kept).await;
        Ok(())
    }

    /// What keeps bytes back has an effect once there are more of them than the `kept` ones.
    async fn wait_for_effect(&self, kind: &FaultKind, kept: u64) {
        let keeps_bytes = match kind {
            FaultKind::Cut { .. } | FaultKind::Bridge | FaultKind::Ring => true,
            FaultKind::Links { way, .. } => way.gate != Gate::Open,
            _ => false,
        };
        if keeps_bytes {
            let effective = async {
                while self.mesh.kept_bytes() == kept {
                    sleep(POLL_INTERVAL).await;
                }
            };
            // Where nobody has anything to say, nothing is lost.
            let _ = timeout(EFFECT_TIMEOUT, effective).await;
        }
    }

    fn break_node(
        &mut self,
        number: usize,
        kind: &FaultKind,
        place: u64,
        pick: u64,
    ) -> anyhow::Result<()> {
        let managed = self.managed_nodes.get_mut(&place).context("there is no such node")?;
        match kind {
            FaultKind::Kill { .. } => {
                managed.down.insert(number);
                managed.kill(Stop::Crash)?;
            }
            FaultKind::Power { .. } => {
                managed.down.insert(number);
                // Nobody hears that it is gone.
                self.mesh.cut(number, place, Direction::Both, super::fault::Others::All);
                managed.cut_power()?;
            }
            FaultKind::Stop { .. } => managed.freeze(number)?,
            FaultKind::Cut { direction, from, .. } => {
                self.mesh.cut(number, place, *direction, *from);
            }
            FaultKind::Links { way, .. } => self.mesh.worsen(number, place, way),
            FaultKind::Reset { .. } => self.mesh.reset(place),
            FaultKind::HalfOpen { .. } => self.mesh.half_open(number, place),
            FaultKind::Certificate { flaw, restarts, .. } => {
                self.tls.as_ref().context(NO_CERTIFICATES)?.certify(place, Some(*flaw))?;
                if *restarts {
                    managed.kill(Stop::Crash)?;
                    managed.start()?;
                }
            }
            FaultKind::WallClock { by_s, strobes, .. } => {
                let clock = managed.clock.as_mut().context("it has no clock of its own")?;
                tokio::task::block_in_place(|| clock.strobe(*by_s, *strobes, STROBE_EVERY))?;
                clock.jump(*by_s)?;
            }
            FaultKind::Wipe { .. } => {
                managed.down.insert(number);
                managed.wipe()?;
                self.orders.replace(place);
            }
            FaultKind::CopiedFolder { hidden, .. } => {
                tokio::task::block_in_place(|| self.impostors.copy(managed, *hidden))?;
            }
            FaultKind::Zombie { .. } => {
                managed.down.insert(number);
                managed.kill(Stop::Crash)?;
                tokio::task::block_in_place(|| self.impostors.bury(managed))?;
                managed.wipe()?;
                self.orders.replace(place);
            }
            FaultKind::Leave { .. } | FaultKind::Drain { .. } | FaultKind::Upgrade { .. } => {
                self.operate(number, kind, place)?
            }
            FaultKind::DiskFull { .. }
            | FaultKind::DiskError { .. }
            | FaultKind::SlowDisk { .. }
            | FaultKind::Rot { .. }
            | FaultKind::ClockFile { .. } => self.break_disk(number, kind, place, pick)?,
            FaultKind::Bridge
            | FaultKind::Ring
            | FaultKind::RollingRestart
            | FaultKind::ListenerCrash
            | FaultKind::CacheRot { .. }
            | FaultKind::StuckWatcher
            | FaultKind::Attack { .. } => {}
        }
        Ok(())
    }

    /// Heals something, and waits until it is.
    pub async fn heal(&mut self, number: usize, fault: &Fault) -> anyhow::Result<()> {
        let Some(places) = self.begun.remove(&number) else { return Ok(()) };
        self.mesh.heal(number);
        if let Some(stuck) = self.stuck.remove(&number) {
            stuck.abort();
        }
        self.attackers.end(number, self.recorder.now_ns())?;
        for place in places {
            let managed = self.managed_nodes.get_mut(&place).context("there is no such node")?;
            match &fault.what {
                FaultKind::Stop { .. } => managed.thaw(number)?,
                FaultKind::DiskFull { .. } => {
                    if let Some(volume) = managed.volume.as_ref().filter(|_| !managed.is_dark) {
                        volume.drain()?;
                    }
                }
                FaultKind::DiskError { .. } | FaultKind::SlowDisk { .. } => {
                    let is_ours =
                        managed.tracer.as_ref().is_some_and(|(_, fault)| *fault == number);
                    if is_ours && let Some((tracer, _)) = managed.tracer.take() {
                        tracer.detach()?;
                    }
                    // A file system that was shut down is mounted again only once no process uses
                    // it.
                    if matches!(fault.what, FaultKind::DiskError { .. }) && managed.is_dark {
                        managed.kill(Stop::Crash)?;
                    }
                }
                FaultKind::Certificate { flaw, .. } => {
                    self.tls.as_ref().context(NO_CERTIFICATES)?.certify(place, None)?;
                    // One that has used it would look at the file again within seconds.
                    if *flaw == Flaw::EndsSoon {
                        managed.kill(Stop::Crash)?;
                    }
                }
                FaultKind::WallClock { by_s, .. } => {
                    managed.clock.as_mut().context("it has no clock of its own")?.jump(-by_s)?;
                }
                FaultKind::Leave { .. } => {
                    self.leaving.remove(&number);
                    self.orders.want_out(place, false);
                }
                FaultKind::Drain { .. } => managed.kill(Stop::Crash)?,
                _ => {}
            }
            managed.down.remove(&number);
            if managed.down.is_empty() {
                tokio::task::block_in_place(|| managed.start())?;
            }
            if matches!(fault.what, FaultKind::Zombie { .. }) {
                self.impostors.start(managed)?;
            }
        }
        if matches!(fault.what, FaultKind::ListenerCrash) {
            self.listener_processes.iter_mut().try_for_each(ListenerProcess::join)?;
        }
        self.recorder.note(What::FaultHealed { fault: number as u64 });
        Ok(())
    }

    /// Looks after processes that ended by themselves, as a supervisor and an operator do; says
    /// what happened.
    pub fn look(&mut self) -> anyhow::Result<Vec<String>> {
        let mut said = Vec::new();
        self.attackers.look(self.managed_nodes.values());
        for (&place, managed) in &mut self.managed_nodes {
            if let Some(why) = managed.look()? {
                if why.contains(GIVEN_UP) && self.spoilt == Some(place) {
                    managed.wipe()?;
                    self.orders.replace(place);
                }
                if self.orders.read(place, &why) {
                    managed.wipe()?;
                }
                said.push(format!("node {place} exited unexpectedly: {why}"));
                self.restarts.insert(place, Instant::now() + RESTART_AFTER);
            }
            let is_due = self.restarts.get(&place).is_some_and(|at| *at <= Instant::now());
            if is_due && managed.down.is_empty() {
                self.restarts.remove(&place);
                managed.start()?;
            }
        }
        said.extend(self.impostors.look(&self.recorder, |place| self.managed_nodes.get(&place))?);
        for listener_process in &mut self.listener_processes {
            if let Some(why) = listener_process.look()? {
                said.push(format!("{} stopped listening: {why}", listener_process.name));
                self.rejoins.insert(listener_process.name.clone(), Instant::now() + RESTART_AFTER);
            }
            if self.rejoins.get(&listener_process.name).is_some_and(|at| *at <= Instant::now()) {
                self.rejoins.remove(&listener_process.name);
                listener_process.join()?;
            }
        }
        Ok(said)
    }

    async fn rolling_restart(&mut self) -> anyhow::Result<()> {
        let places: Vec<u64> = self.managed_nodes.keys().copied().collect();
        for place in places {
            // A node that was removed meanwhile has ended, and needs an empty folder first.
            self.look()?.iter().for_each(|said| tracing::info!("{said}"));
            let managed = self.managed_nodes.get_mut(&place).context("there is no such node")?;
            let was_there = self.standing.borrow().there.contains(&place);
            tokio::task::block_in_place(|| managed.stop())?;
            if managed.down.is_empty() {
                managed.start()?;
            }
            // No fault is healed during this wait, so a node that a fault or a removal keeps out is
            // not waited for.
            if !was_there || !managed.down.is_empty() {
                continue;
            }
            // The next one is stopped once this one is back, or doesn't come.
            let back = self.standing.wait_for(|standing| standing.there.contains(&place));
            let _ = timeout(BACK_TIMEOUT, back).await;
        }
        Ok(())
    }
}

fn named(places: &[u64]) -> String {
    match places {
        [] => String::new(),
        places => {
            let names: Vec<String> = places.iter().map(|place| format!("n{place}")).collect();
            format!(" ({})", names.join(", "))
        }
    }
}
