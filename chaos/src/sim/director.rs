//! Starts the processes of a simulation, and injects and heals its faults.
//!
//! Faults overlap. Each has an id, and a node or a disk recovers only when the last fault that
//! affects it has healed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::clock::SECOND_NS;
use super::hosts::SimHosts;
use super::node::{PACE, SimNode};
use super::object_store::ObjectStore;
use super::plan::{FaultKind, node_name};
use super::{Disk, Pace};
use crate::harness::certificates::Flaw;
use crate::harness::clock_file::{Harm, is_clock_file};
use crate::history::recorder::HistoryRecorder;
use crate::history::{Stop, What};
use crate::workload::Orders;

/// The latency of a slow disk: some milliseconds, and now and then a third of a second.
const SLOW_DISK: Pace = Pace { mean_us: 6_000, stall_one_in: 25, stall_ms_max: 350 };

/// The delay before a node that has exited by itself is restarted.
const RESTART_AFTER: Duration = Duration::from_millis(500);

/// Starts the process of a client machine.
type StartClient = Box<dyn Fn(&mut SimHosts) -> anyhow::Result<()>>;

/// The fault injector and process supervisor of a simulation.
pub(super) struct Director {
    recorder: HistoryRecorder,
    /// The nodes, by node id.
    sim_nodes: BTreeMap<u64, SimNode>,
    /// How to start each client machine, by its name.
    clients: BTreeMap<String, StartClient>,
    /// The tasks of the simulated operators.
    orders: Orders,
    store: Option<Arc<ObjectStore>>,
    /// For each node, the faults that keep it down.
    down_by: BTreeMap<u64, BTreeSet<u64>>,
    /// For each node with a scheduled power cut that has not struck yet, the id of that fault.
    scheduled_power_cuts: BTreeMap<u64, u64>,
    /// For each node that has exited by itself and awaits its restart, the time of the exit.
    exited_at: BTreeMap<u64, Duration>,
    /// For each node, the faults that keep its disk full.
    disk_full_by: BTreeMap<u64, BTreeSet<u64>>,
    /// For each clock file fault, the node's clock files as they were when it began.
    clock_files: BTreeMap<u64, Vec<FileCopy>>,
    /// The faults that have been injected and not yet healed.
    active_faults: BTreeSet<u64>,
}

struct FileCopy {
    path: PathBuf,
    bytes: Vec<u8>,
}

impl Director {
    pub(super) fn new(
        recorder: &HistoryRecorder,
        sim_nodes: BTreeMap<u64, SimNode>,
        orders: Orders,
    ) -> Self {
        Self {
            recorder: recorder.clone(),
            sim_nodes,
            clients: BTreeMap::new(),
            orders,
            store: None,
            down_by: BTreeMap::new(),
            scheduled_power_cuts: BTreeMap::new(),
            exited_at: BTreeMap::new(),
            disk_full_by: BTreeMap::new(),
            clock_files: BTreeMap::new(),
            active_faults: BTreeSet::new(),
        }
    }

    pub(super) fn with_store(self, store: Option<Arc<ObjectStore>>) -> Self {
        Self { store, ..self }
    }

    pub(super) fn start_nodes(&self, sim_hosts: &mut SimHosts) -> anyhow::Result<()> {
        for node_id in self.sim_nodes.keys() {
            self.start_node(sim_hosts, *node_id)?;
        }
        Ok(())
    }

    /// Starts a client machine's process, and keeps `start` to restart it after a fault.
    pub(super) fn start_client(
        &mut self,
        sim_hosts: &mut SimHosts,
        name: &str,
        start: impl Fn(&mut SimHosts) -> anyhow::Result<()> + 'static,
    ) -> anyhow::Result<()> {
        start(sim_hosts)?;
        self.clients.insert(name.to_owned(), Box::new(start));
        Ok(())
    }

    /// Whether all running nodes have applied the same entries.
    pub(super) fn have_nodes_converged(&self) -> bool {
        let mut indexes = self.sim_nodes.values().filter_map(SimNode::applied_index);
        indexes.next().is_none_or(|first| indexes.all(|index| index == first))
    }

    /// Records a digest of each running node's state in the history.
    pub(super) fn record_digests(&self) {
        for sim_node in self.sim_nodes.values() {
            sim_node.record_digest();
        }
    }

    /// Begins a fault, and records it in the history.
    pub(super) fn inject(
        &mut self,
        sim_hosts: &mut SimHosts,
        fault_id: u64,
        kind: &FaultKind,
    ) -> anyhow::Result<()> {
        // No cluster survives the loss of a majority's disks, so a wipe is skipped while any node
        // is down or about to lose power.
        let are_all_nodes_up =
            self.down_by.values().all(BTreeSet::is_empty) && self.scheduled_power_cuts.is_empty();
        if matches!(kind, FaultKind::Wipe { .. }) && !are_all_nodes_up {
            return Ok(());
        }

        self.active_faults.insert(fault_id);
        let text = kind.to_string();
        let affects = kind.affects(self.sim_nodes.len() as u64);
        tracing::info!(fault = fault_id, text, "breaks");
        self.recorder.note(What::FaultBegun { fault: fault_id, text, affects });

        // The object store is no simulated machine, and handles the faults that name it.
        if let Some(store) = &self.store
            && store.begin_fault(fault_id, kind)
        {
            return Ok(());
        }
        self.apply_fault(sim_hosts, fault_id, kind)
    }

    /// Begins a fault, and records under `fault_id` what healing it must undo.
    fn apply_fault(
        &mut self,
        sim_hosts: &mut SimHosts,
        fault_id: u64,
        kind: &FaultKind,
    ) -> anyhow::Result<()> {
        match kind {
            // Faults of processes and machines.
            FaultKind::Kill { nodes } => {
                for node in nodes {
                    self.kill(sim_hosts, fault_id, *node);
                }
            }
            FaultKind::Power { nodes } => {
                for node in nodes {
                    self.cut_power(sim_hosts, fault_id, *node, Stop::Power);
                }
            }
            FaultKind::Fuse { node, writes } => {
                self.disk(*node).schedule_power_cut(*writes);
                self.scheduled_power_cuts.insert(*node, fault_id);
            }
            FaultKind::Stop { hosts } => {
                for host in hosts {
                    sim_hosts.stop(fault_id, host);
                }
            }
            FaultKind::Sleep { host } => sim_hosts.suspend(fault_id, host),
            FaultKind::Churn { client } => sim_hosts.kill(client),

            // Faults of the network.
            FaultKind::Cut { from, to, both } => {
                sim_hosts.cut(fault_id, from, to);
                if *both {
                    sim_hosts.cut(fault_id, to, from);
                }
            }
            FaultKind::CutFromPeers { node } => self.cut_from_peers(sim_hosts, fault_id, *node),
            FaultKind::Hold { one, other } => sim_hosts.hold(fault_id, one, other),

            // Faults of disks.
            FaultKind::Wipe { node } => {
                self.cut_power(sim_hosts, fault_id, *node, Stop::Wiped);
                self.sim_nodes[node].wipe()?;
                self.orders.replace(*node);
            }
            FaultKind::Slow { node } => self.disk(*node).set_pace(SLOW_DISK),
            FaultKind::DiskError { node, writes } => self.disk(*node).fail_at(*writes),
            FaultKind::Full { node, bytes } => {
                let disk = self.disk(*node);
                disk.set_capacity(Some(disk.used_bytes() + bytes));
                self.disk_full_by.entry(*node).or_default().insert(fault_id);
            }
            FaultKind::Rot { node, pick } => corrupt_song(self.disk(*node), *pick),

            // Faults of clocks. A clock file is damaged only when its fault heals.
            FaultKind::Wall { host, by_secs } => {
                sim_hosts.machine(host).jump_wall(by_secs * SECOND_NS)
            }
            FaultKind::ClockFile { node, .. } => {
                let copies = copy_clock_files(self.disk(*node));
                self.clock_files.insert(fault_id, copies);
            }

            // Actions of operators.
            FaultKind::Certificate { node, flaw, restarts } => {
                self.sim_nodes[node].certify(Some(*flaw))?;
                if *restarts && !self.is_down(*node) {
                    sim_hosts.kill(&node_name(*node));
                    self.sim_nodes[node].stopped(Stop::Crash);
                    self.start_node(sim_hosts, *node)?;
                }
            }
            FaultKind::Leave { node } => {
                let is_out = true;
                self.orders.want_out(*node, is_out)
            }
            FaultKind::Upgrade { node } => {
                self.kill(sim_hosts, fault_id, *node);
                self.sim_nodes[node].upgrade();
            }
        }
        Ok(())
    }

    /// Ends a fault, and restarts the nodes that only it kept down. Does nothing if the fault was
    /// skipped.
    pub(super) fn heal(
        &mut self,
        sim_hosts: &mut SimHosts,
        fault_id: u64,
        kind: &FaultKind,
    ) -> anyhow::Result<()> {
        if !self.active_faults.remove(&fault_id) {
            return Ok(());
        }
        tracing::info!(fault = fault_id, "heals");

        self.finish_fault(sim_hosts, fault_id, kind)?;
        sim_hosts.heal(fault_id);
        if let Some(store) = &self.store {
            store.end_fault(fault_id);
        }
        self.restart_nodes_after(sim_hosts, fault_id)?;

        self.recorder.note(What::FaultHealed { fault: fault_id });
        Ok(())
    }

    /// The part of healing that depends on the kind of fault. Nodes that are killed here are
    /// restarted right afterwards.
    fn finish_fault(
        &mut self,
        sim_hosts: &mut SimHosts,
        fault_id: u64,
        kind: &FaultKind,
    ) -> anyhow::Result<()> {
        match kind {
            FaultKind::Slow { node } => self.disk(*node).set_pace(PACE),
            FaultKind::Fuse { node, .. } => {
                self.scheduled_power_cuts.remove(node);
                self.disk(*node).heal();
            }
            FaultKind::DiskError { node, .. } => self.disk(*node).heal(),
            FaultKind::Full { node, .. } => {
                let faults = self.disk_full_by.entry(*node).or_default();
                if faults.remove(&fault_id) && faults.is_empty() {
                    self.disk(*node).set_capacity(None);
                }
            }

            FaultKind::ClockFile { node, harm, all } => {
                let restarted =
                    if *all { self.sim_nodes.keys().copied().collect() } else { vec![*node] };
                for node_id in restarted {
                    self.kill(sim_hosts, fault_id, node_id);
                }
                self.damage_clock_files(fault_id, *node, *harm);
            }

            FaultKind::Certificate { node, flaw, .. } => {
                self.sim_nodes[node].certify(None)?;
                // A node that has accepted the short-lived certificate would need some seconds to
                // reload the file.
                if *flaw == Flaw::EndsSoon {
                    self.kill(sim_hosts, fault_id, *node);
                }
            }
            FaultKind::Leave { node } => {
                let is_out = false;
                self.orders.want_out(*node, is_out)
            }
            FaultKind::Churn { client } => self.clients[client](sim_hosts)?,
            _ => {}
        }
        Ok(())
    }

    /// Boots and starts the nodes that only this fault kept down.
    fn restart_nodes_after(
        &mut self,
        sim_hosts: &mut SimHosts,
        fault_id: u64,
    ) -> anyhow::Result<()> {
        let node_ids: Vec<u64> = self.down_by.keys().copied().collect();
        for node_id in node_ids {
            let faults = self.down_by.entry(node_id).or_default();
            if faults.remove(&fault_id) && faults.is_empty() {
                let machine = self.sim_nodes[&node_id].machine();
                if machine.disk().is_powered_off() {
                    machine.power_up();
                }
                self.start_node(sim_hosts, node_id)?;
            }
        }
        Ok(())
    }

    /// Damages the clock files of a node that is down. If `harm` is `None`, they are rolled back to
    /// the start of the fault instead.
    fn damage_clock_files(&mut self, fault_id: u64, node_id: u64, harm: Option<Harm>) {
        let copies = self.clock_files.remove(&fault_id).unwrap_or_default();
        let disk = self.disk(node_id);
        let mut draws = self.sim_nodes[&node_id].draws(&format!("clock file {fault_id}"));

        for copy in copies {
            let current = disk.contents(&copy.path).unwrap_or_default();
            let damaged = match harm {
                Some(harm) => harm.done_to(&current, &mut draws),
                None => copy.bytes,
            };
            disk.replace(&copy.path, &damaged);
        }
    }

    /// Restarts the nodes that have exited by themselves, after a delay, as a supervisor does.
    pub(super) fn restart_exited_nodes(&mut self, sim_hosts: &mut SimHosts) -> anyhow::Result<()> {
        let now = sim_hosts.elapsed();
        let has_exited =
            |node_id: &u64| !self.is_down(*node_id) && !sim_hosts.is_running(&node_name(*node_id));
        let exited: Vec<u64> = self.sim_nodes.keys().copied().filter(has_exited).collect();
        self.exited_at.retain(|node_id, _| exited.contains(node_id));

        for node_id in exited {
            let exited_at = *self.exited_at.entry(node_id).or_insert(now);
            if now >= exited_at + RESTART_AFTER {
                self.exited_at.remove(&node_id);
                self.start_node(sim_hosts, node_id)?;
            }
        }
        Ok(())
    }

    /// Takes down each machine whose disk has reached its scheduled power cut. If a node is down
    /// because of another fault, its power cut stays scheduled.
    pub(super) fn complete_scheduled_power_cuts(&mut self, sim_hosts: &mut SimHosts) {
        let has_lost_power =
            |node_id: &u64| self.disk(*node_id).is_powered_off() && !self.is_down(*node_id);
        let node_ids: Vec<u64> =
            self.scheduled_power_cuts.keys().copied().filter(has_lost_power).collect();

        for node_id in node_ids {
            if let Some(fault_id) = self.scheduled_power_cuts.remove(&node_id) {
                self.cut_power(sim_hosts, fault_id, node_id, Stop::Power);
            }
        }
    }

    /// Whether a fault keeps the node down.
    fn is_down(&self, node_id: u64) -> bool {
        self.down_by.get(&node_id).is_some_and(|faults| !faults.is_empty())
    }

    fn disk(&self, node_id: u64) -> &Disk {
        self.sim_nodes[&node_id].machine().disk()
    }

    fn start_node(&self, sim_hosts: &mut SimHosts, node_id: u64) -> anyhow::Result<()> {
        sim_hosts.start(&node_name(node_id), self.sim_nodes[&node_id].clone().run())
    }

    /// Kills a node, and keeps it down until the fault heals.
    fn kill(&mut self, sim_hosts: &mut SimHosts, fault_id: u64, node_id: u64) {
        let faults = self.down_by.entry(node_id).or_default();
        if faults.is_empty() {
            sim_hosts.kill(&node_name(node_id));
            self.sim_nodes[&node_id].stopped(Stop::Crash);
        }
        faults.insert(fault_id);
    }

    /// Cuts a node's power until the fault heals. `how` is recorded if the node was up.
    fn cut_power(&mut self, sim_hosts: &mut SimHosts, fault_id: u64, node_id: u64, how: Stop) {
        let sim_node = &self.sim_nodes[&node_id];
        let faults = self.down_by.entry(node_id).or_default();
        if faults.is_empty() {
            sim_hosts.cut_power(fault_id, &node_name(node_id));
            sim_node.stopped(how);
        } else if sim_node.machine().disk().is_powered_off() {
            // The machine must stay unreachable even if the earlier power cut heals first.
            sim_hosts.isolate(fault_id, &node_name(node_id));
        } else {
            // The process has already been killed, but its unsynced writes can still be lost.
            sim_hosts.cut_power(fault_id, &node_name(node_id));
        }
        faults.insert(fault_id);
    }

    fn cut_from_peers(&self, sim_hosts: &mut SimHosts, fault_id: u64, node_id: u64) {
        let host = node_name(node_id);
        for &peer_id in self.sim_nodes.keys() {
            if peer_id != node_id {
                let peer = node_name(peer_id);
                sim_hosts.cut(fault_id, &host, &peer);
                sim_hosts.cut(fault_id, &peer, &host);
            }
        }
    }
}

/// Corrupts a byte in one of the songs and packs on a disk, if it has any. `pick` chooses the file.
fn corrupt_song(disk: &Disk, pick: u64) {
    let mut files = disk.files(Path::new("/"));
    files.retain(|file| file.iter().any(|part| part == "songs" || part == "packs"));
    if !files.is_empty() {
        disk.flip_byte(&files[pick as usize % files.len()]);
    }
}

fn copy_clock_files(disk: &Disk) -> Vec<FileCopy> {
    let mut copies = Vec::new();
    for path in disk.files(Path::new("/")) {
        if is_clock_file(&path)
            && let Some(bytes) = disk.contents(&path)
        {
            copies.push(FileCopy { path, bytes });
        }
    }
    copies
}
