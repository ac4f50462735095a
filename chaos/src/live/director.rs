//! Injects the faults of a schedule, waits until they take effect, and heals them.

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
use super::fault::{Direction, FaultKind, Others};
use super::impostor::Impostors;
use super::links::Gate;
use super::listener_process::ListenerProcess;
use super::machine::journal::Journal;
use super::managed_node::ManagedNode;
use super::proxy_mesh::ProxyMesh;
use super::ring::non_adjacent_pairs;
use super::schedule::Fault;
use super::status_poller::ClusterStatus;
use super::stuck;
use crate::harness::certificates::Flaw;
use crate::harness::tls::Tls;
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::history::{Stop, What};
use crate::workload::Orders;

/// A process that exited is restarted after this delay, as a supervisor would do.
const RESTART_AFTER: Duration = Duration::from_millis(500);
/// How long to wait for a fault to have a visible effect.
const EFFECT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long to wait for a restarted node to answer.
const RESTART_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The interval between two jumps of a strobing wall clock.
const STROBE_INTERVAL: Duration = Duration::from_millis(40);
const NO_CERTIFICATES: &str = "the nodes have no certificates";
/// Part of the exit message of a node that refuses to use its disk again.
const DISK_ABANDONED: &str = "Move the data folder away";

/// The processes, links and disks of a run, and the faults that are active on them.
///
/// A fault is identified by its number, which is its index in the schedule.
pub struct Director {
    /// Records the history of the run.
    pub recorder: HistoryRecorder,
    /// The seed of all random draws.
    pub seed: u64,
    /// The run's folder.
    pub dir: PathBuf,
    /// The nodes, by node id.
    pub managed_nodes: BTreeMap<u64, ManagedNode>,
    /// The `jam join` processes.
    pub listener_processes: Vec<ListenerProcess>,
    /// The links.
    pub mesh: ProxyMesh,
    /// The nodes' certificates, if they have any.
    pub tls: Option<Tls>,
    /// The latest status of the cluster.
    pub standing: watch::Receiver<ClusterStatus>,
    /// Instructions for the simulated operators, who replace, remove and add nodes.
    pub orders: Orders,
    /// Records what must be undone after the run.
    pub journal: Arc<Journal>,
    /// The id of the node whose disk was damaged or lost. A run has at most one, because otherwise
    /// data that a majority stored could be lost.
    pub spoilt: Option<u64>,
    /// The ids of the nodes that are being removed, by fault number.
    pub leaving: BTreeMap<usize, u64>,
    /// The ids of the nodes that each active fault targets, by fault number.
    pub begun: BTreeMap<usize, Vec<u64>>,
    /// Watchers that never read their streams, by fault number.
    pub stuck: BTreeMap<usize, JoinHandle<()>>,
    /// Processes that run on copied or obsolete data folders.
    pub impostors: Impostors,
    /// Processes that attack.
    pub attackers: Attackers,
    /// The target of the attackers.
    pub aim: Aim,
    /// When each listener that exited unexpectedly joins again, by name.
    pub rejoins: BTreeMap<String, Instant>,
    /// When each node that exited unexpectedly is restarted, by node id.
    pub restarts: BTreeMap<u64, Instant>,
}

impl Director {
    /// Injects a fault, and waits until it takes effect. A fault that would destroy a disk or
    /// remove a node is skipped if the cluster can't afford that now.
    pub async fn begin(&mut self, number: usize, fault: &Fault) -> anyhow::Result<()> {
        let kind = &fault.what;
        let mut targets = self.targets(kind, fault.pick);
        if matches!(kind, FaultKind::Rot { .. } | FaultKind::Wipe { .. } | FaultKind::Zombie { .. })
        {
            // All faults that destroy data hit the same node.
            let node_id = self.spoilt.unwrap_or(targets[0]);
            if !self.may_destroy_data(kind, node_id) {
                return Ok(());
            }
            self.spoilt = Some(node_id);
            targets = vec![node_id];
        }
        if matches!(kind, FaultKind::Leave { .. }) && !self.may_leave(&targets) {
            return Ok(());
        }

        let affects = self.affected(kind, &targets);
        let text = format!("{kind}{}", node_suffix(&targets));
        self.recorder.note(What::FaultBegun { fault: number as u64, text, affects });
        let blocked_before = self.mesh.kept_bytes();
        self.begun.insert(number, targets.clone());

        for &node_id in &targets {
            self.break_node(number, kind, node_id, fault.pick)
                .with_context(|| format!("can't begin: {kind}{}", node_suffix(&[node_id])))?;
        }
        self.break_cluster_or_client(number, fault, &targets).await?;

        self.wait_for_effect(kind, blocked_before).await;
        Ok(())
    }

    /// Injects the faults that do not act on one node at a time, and ignores the others.
    async fn break_cluster_or_client(
        &mut self,
        number: usize,
        fault: &Fault,
        targets: &[u64],
    ) -> anyhow::Result<()> {
        match &fault.what {
            FaultKind::Bridge => {
                let other = self.others(targets[0])[0];
                self.mesh.part(number, targets[0], other);
            }
            FaultKind::Ring => {
                let node_ids: Vec<u64> = self.managed_nodes.keys().copied().collect();
                for (one, other) in non_adjacent_pairs(&node_ids) {
                    self.mesh.part(number, one, other);
                }
            }
            FaultKind::RollingRestart => self.rolling_restart().await?,

            FaultKind::ListenerCrash if !self.listener_processes.is_empty() => {
                let index = fault.pick as usize % self.listener_processes.len();
                self.listener_processes[index].kill()?;
            }
            FaultKind::CacheRot { how } if !self.listener_processes.is_empty() => {
                let index = fault.pick as usize % self.listener_processes.len();
                let mut draws = Stream::new(self.seed, &format!("cache rot {}", fault.pick));
                self.listener_processes[index].spoil_cache(*how, &mut draws)?;
            }

            FaultKind::StuckWatcher => {
                let world = self.mesh.connect_here(&format!("stuck{number}")).await?;
                let watcher = stuck::watch(world, self.mesh.addresses(), fault.pick);
                self.stuck.insert(number, tokio::spawn(watcher));
            }
            FaultKind::Attack { attack } => {
                let secs = fault.until_ms.saturating_sub(fault.at_ms).div_ceil(1000);
                let now_ns = self.recorder.now_ns();
                self.attackers.begin(
                    number,
                    *attack,
                    &self.aim,
                    secs,
                    (self.dir.as_path(), now_ns),
                )?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Waits until a fault that drops or holds bytes has done so, that is, until the count of such
    /// bytes differs from `blocked_before`. Returns at once for other faults.
    async fn wait_for_effect(&self, kind: &FaultKind, blocked_before: u64) {
        let blocks_bytes = match kind {
            FaultKind::Cut { .. } | FaultKind::Bridge | FaultKind::Ring => true,
            FaultKind::Links { way, .. } => way.gate != Gate::Open,
            _ => false,
        };
        if !blocks_bytes {
            return;
        }

        let effective = async {
            while self.mesh.kept_bytes() == blocked_before {
                sleep(POLL_INTERVAL).await;
            }
        };
        // A timeout is no error: an idle link has no bytes to lose.
        let _ = timeout(EFFECT_TIMEOUT, effective).await;
    }

    /// Injects a fault into one of its target nodes.
    fn break_node(
        &mut self,
        number: usize,
        kind: &FaultKind,
        node_id: u64,
        pick: u64,
    ) -> anyhow::Result<()> {
        let managed = self.managed_nodes.get_mut(&node_id).context("there is no such node")?;
        match kind {
            FaultKind::Kill { .. } => {
                managed.down.insert(number);
                managed.kill(Stop::Crash)?;
            }
            FaultKind::Power { .. } => {
                managed.down.insert(number);
                // The links are cut first, so that no peer sees the connections close.
                self.mesh.cut(number, node_id, Direction::Both, Others::All);
                managed.cut_power()?;
            }
            FaultKind::Stop { .. } => managed.freeze(number)?,

            FaultKind::Cut { direction, from, .. } => {
                self.mesh.cut(number, node_id, *direction, *from);
            }
            FaultKind::Links { way, .. } => self.mesh.worsen(number, node_id, way),
            FaultKind::Reset { .. } => self.mesh.reset(node_id),
            FaultKind::HalfOpen { .. } => self.mesh.half_open(number, node_id),

            FaultKind::Certificate { flaw, restarts, .. } => {
                self.tls.as_ref().context(NO_CERTIFICATES)?.certify(node_id, Some(*flaw))?;
                if *restarts {
                    managed.kill(Stop::Crash)?;
                    managed.start()?;
                }
            }
            FaultKind::WallClock { by_s, strobes, .. } => {
                let clock = managed.clock.as_mut().context("it has no clock of its own")?;
                tokio::task::block_in_place(|| clock.strobe(*by_s, *strobes, STROBE_INTERVAL))?;
                clock.jump(*by_s)?;
            }

            FaultKind::Wipe { .. } => {
                managed.down.insert(number);
                managed.wipe()?;
                self.orders.replace(node_id);
            }
            FaultKind::CopiedFolder { hidden, .. } => {
                tokio::task::block_in_place(|| self.impostors.copy(managed, *hidden))?;
            }
            FaultKind::Zombie { .. } => {
                managed.down.insert(number);
                managed.kill(Stop::Crash)?;
                tokio::task::block_in_place(|| self.impostors.bury(managed))?;
                managed.wipe()?;
                self.orders.replace(node_id);
            }

            FaultKind::Leave { .. } | FaultKind::Drain { .. } | FaultKind::Upgrade { .. } => {
                self.operate(number, kind, node_id)?
            }
            FaultKind::DiskFull { .. }
            | FaultKind::DiskError { .. }
            | FaultKind::SlowDisk { .. }
            | FaultKind::Rot { .. }
            | FaultKind::ClockFile { .. } => self.break_disk(number, kind, node_id, pick)?,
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

    /// Heals a fault, and restarts the nodes that no other fault keeps down. Does nothing if the
    /// fault was skipped.
    pub async fn heal(&mut self, number: usize, fault: &Fault) -> anyhow::Result<()> {
        let Some(targets) = self.begun.remove(&number) else { return Ok(()) };

        self.mesh.heal(number);
        if let Some(stuck) = self.stuck.remove(&number) {
            stuck.abort();
        }
        self.attackers.end(number, self.recorder.now_ns())?;
        for node_id in targets {
            self.heal_node(number, &fault.what, node_id)?;
        }
        if matches!(fault.what, FaultKind::ListenerCrash) {
            for listener_process in &mut self.listener_processes {
                listener_process.join()?;
            }
        }

        self.recorder.note(What::FaultHealed { fault: number as u64 });
        Ok(())
    }

    /// Heals a fault on one of its target nodes.
    fn heal_node(&mut self, number: usize, kind: &FaultKind, node_id: u64) -> anyhow::Result<()> {
        let managed = self.managed_nodes.get_mut(&node_id).context("there is no such node")?;
        match kind {
            FaultKind::Stop { .. } => managed.thaw(number)?,
            FaultKind::DiskFull { .. } => {
                if let Some(volume) = &managed.volume
                    && !managed.is_powered_off
                {
                    volume.drain()?;
                }
            }
            FaultKind::DiskError { .. } | FaultKind::SlowDisk { .. } => {
                let is_ours = managed.tracer.as_ref().is_some_and(|(_, fault)| *fault == number);
                if is_ours && let Some((tracer, _)) = managed.tracer.take() {
                    tracer.detach()?;
                }
                // A file system that was shut down can be remounted only when no process uses it.
                if matches!(kind, FaultKind::DiskError { .. }) && managed.is_powered_off {
                    managed.kill(Stop::Crash)?;
                }
            }
            FaultKind::Certificate { flaw, .. } => {
                let no_flaw = None;
                self.tls.as_ref().context(NO_CERTIFICATES)?.certify(node_id, no_flaw)?;
                // A node that loaded the short-lived certificate would take seconds to reread the
                // file.
                if *flaw == Flaw::EndsSoon {
                    managed.kill(Stop::Crash)?;
                }
            }
            FaultKind::WallClock { by_s, .. } => {
                managed.clock.as_mut().context("it has no clock of its own")?.jump(-by_s)?;
            }
            FaultKind::Leave { .. } => {
                self.leaving.remove(&number);
                let is_out = false;
                self.orders.want_out(node_id, is_out);
            }
            FaultKind::Drain { .. } => managed.kill(Stop::Crash)?,
            _ => {}
        }

        managed.down.remove(&number);
        if managed.down.is_empty() {
            tokio::task::block_in_place(|| managed.start())?;
        }
        if matches!(kind, FaultKind::Zombie { .. }) {
            self.impostors.start(managed)?;
        }
        Ok(())
    }

    /// Handles processes that exited unexpectedly, as a supervisor and an operator would. Returns
    /// one message for each exit.
    pub fn look(&mut self) -> anyhow::Result<Vec<String>> {
        let mut messages = Vec::new();
        self.attackers.look(self.managed_nodes.values());

        for (&node_id, managed) in &mut self.managed_nodes {
            if let Some(why) = managed.look()? {
                if why.contains(DISK_ABANDONED) && self.spoilt == Some(node_id) {
                    managed.wipe()?;
                    self.orders.replace(node_id);
                }
                let needs_empty_folder = self.orders.read(node_id, &why);
                if needs_empty_folder {
                    managed.wipe()?;
                }
                messages.push(format!("node {node_id} exited unexpectedly: {why}"));
                self.restarts.insert(node_id, Instant::now() + RESTART_AFTER);
            }

            let is_due = self.restarts.get(&node_id).is_some_and(|at| *at <= Instant::now());
            if is_due && managed.down.is_empty() {
                self.restarts.remove(&node_id);
                managed.start()?;
            }
        }

        let find_node = |node_id: u64| self.managed_nodes.get(&node_id);
        messages.extend(self.impostors.look(&self.recorder, find_node)?);

        for listener_process in &mut self.listener_processes {
            if let Some(why) = listener_process.look()? {
                messages.push(format!("{} stopped listening: {why}", listener_process.name));
                self.rejoins.insert(listener_process.name.clone(), Instant::now() + RESTART_AFTER);
            }
            if self.rejoins.get(&listener_process.name).is_some_and(|at| *at <= Instant::now()) {
                self.rejoins.remove(&listener_process.name);
                listener_process.join()?;
            }
        }
        Ok(messages)
    }

    /// Stops and starts one node after the other.
    async fn rolling_restart(&mut self) -> anyhow::Result<()> {
        let node_ids: Vec<u64> = self.managed_nodes.keys().copied().collect();
        for node_id in node_ids {
            // A node that was removed meanwhile has exited, and needs an empty folder first.
            for message in self.look()? {
                tracing::info!("{message}");
            }

            let managed = self.managed_nodes.get_mut(&node_id).context("there is no such node")?;
            let was_answering = self.standing.borrow().there.contains(&node_id);
            tokio::task::block_in_place(|| managed.stop())?;
            if managed.down.is_empty() {
                managed.start()?;
            }

            // No fault is healed during this wait, so a node that a fault or a removal keeps out is
            // not waited for.
            if !was_answering || !managed.down.is_empty() {
                continue;
            }
            let is_back = self.standing.wait_for(|status| status.there.contains(&node_id));
            // The next node is stopped even if this one does not come back in time.
            let _ = timeout(RESTART_TIMEOUT, is_back).await;
        }
        Ok(())
    }
}

/// Formats node ids as ` (n1, n2)`. The result is empty if there are none.
fn node_suffix(node_ids: &[u64]) -> String {
    if node_ids.is_empty() {
        return String::new();
    }
    let names: Vec<String> = node_ids.iter().map(|node_id| format!("n{node_id}")).collect();
    format!(" ({})", names.join(", "))
}
