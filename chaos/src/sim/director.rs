//! Breaks what the plan says, and heals it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::Pace;
use super::hosts::SimHosts;
use super::node::{PACE, SimNode};
use super::object_store::ObjectStore;
use super::plan::{Fault, FaultKind, node_name};
use crate::harness::certificates::Flaw;
use crate::harness::clock_file::{Harm, is_clock_file};
use crate::history::recorder::HistoryRecorder;
use crate::history::{Stop, What};
use crate::workload::Orders;

/// A disk that is slow: an operation takes some milliseconds, and now and then a third of a second.
const SLOW: Pace = Pace { mean_us: 6_000, stall_one_in: 25, stall_ms_max: 350 };

/// A node that ended by itself is started again after so long.
const RESTART_AFTER: Duration = Duration::from_millis(500);

/// Starts the processes of a machine of clients.
type Start = Box<dyn Fn(&mut SimHosts) -> anyhow::Result<()>>;

/// What the director has in hand.
pub(super) struct Director {
    recorder: HistoryRecorder,
    sim_nodes: BTreeMap<u64, SimNode>,
    /// How each client is started.
    clients: BTreeMap<String, Start>,
    orders: Orders,
    store: Option<Arc<ObjectStore>>,
    /// By node: the faults that keep it down.
    down: BTreeMap<u64, BTreeSet<u64>>,
    /// Nodes whose fuse is lit, with the fault.
    fuses: BTreeMap<u64, u64>,
    /// By node that ended by itself: when.
    ended: BTreeMap<u64, Duration>,
    /// By node: the faults that keep its disk full.
    full: BTreeMap<u64, BTreeSet<u64>>,
    /// By fault: the clock files as they were when it began.
    clock_files: BTreeMap<u64, Vec<(PathBuf, Vec<u8>)>>,
    /// Faults in effect.
    begun: BTreeSet<u64>,
}

impl Director {
    pub(super) fn new(
        recorder: &HistoryRecorder,
        sim_nodes: BTreeMap<u64, SimNode>,
        orders: Orders,
        store: Option<Arc<ObjectStore>>,
    ) -> Self {
        Self {
            recorder: recorder.clone(),
            sim_nodes,
            clients: BTreeMap::new(),
            orders,
            store,
            down: BTreeMap::new(),
            fuses: BTreeMap::new(),
            ended: BTreeMap::new(),
            full: BTreeMap::new(),
            clock_files: BTreeMap::new(),
            begun: BTreeSet::new(),
        }
    }

    /// Starts all nodes.
    pub(super) fn start_nodes(&self, sim_hosts: &mut SimHosts) -> anyhow::Result<()> {
        self.sim_nodes.keys().try_for_each(|place| self.start(sim_hosts, *place))
    }

    /// Starts a client, and remembers how.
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
    pub(super) fn are_level(&self) -> bool {
        let mut applied = self.sim_nodes.values().filter_map(SimNode::applied);
        applied.next().is_none_or(|first| applied.all(|index| index == first))
    }

    /// Notes the state of all nodes.
    pub(super) fn tell_states(&self) {
        self.sim_nodes.values().for_each(SimNode::tell_state);
    }

    pub(super) fn break_it(
        &mut self,
        sim_hosts: &mut SimHosts,
        number: u64,
        fault: &Fault,
    ) -> anyhow::Result<()> {
        let kind = &fault.kind;
        // A majority that lost its disks is beyond help: no disk is lost while somebody is away.
        let all_there = self.down.values().all(BTreeSet::is_empty) && self.fuses.is_empty();
        if matches!(kind, FaultKind::Wipe { .. }) && !all_there {
            return Ok(());
        }
        self.begun.insert(number);
        let (text, affects) = (kind.to_string(), kind.affects(self.sim_nodes.len() as u64));
        tracing::info!(fault = number, text, "breaks");
        self.recorder.note(What::FaultBegun { fault: number, text, affects });
        if self.store.as_ref().is_some_and(|store| store.begin_fault(number, kind)) {
            return Ok(());
        }
        match kind {
            FaultKind::Kill { nodes } => {
                nodes.iter().for_each(|node| self.kill(sim_hosts, number, *node))
            }
            FaultKind::Power { nodes } => {
                nodes.iter().for_each(|node| self.cut_power(sim_hosts, number, *node, Stop::Power));
            }
            FaultKind::Fuse { node, writes } => {
                self.sim_nodes[node].machine().disk().light_fuse(*writes);
                self.fuses.insert(*node, number);
            }
            FaultKind::Wipe { node } => {
                self.cut_power(sim_hosts, number, *node, Stop::Wiped);
                self.sim_nodes[node].wipe()?;
                self.orders.replace(*node);
            }
            FaultKind::Stop { hosts } => hosts.iter().for_each(|host| sim_hosts.stop(number, host)),
            FaultKind::Sleep { host } => sim_hosts.suspend(number, host),
            FaultKind::Cut { from, to, both } => {
                sim_hosts.cut(number, from, to);
                if *both {
                    sim_hosts.cut(number, to, from);
                }
            }
            FaultKind::CutFromPeers { node } => {
                let own = node_name(*node);
                for peer in
                    self.sim_nodes.keys().copied().filter(|peer| peer != node).map(node_name)
                {
                    sim_hosts.cut(number, &own, &peer);
                    sim_hosts.cut(number, &peer, &own);
                }
            }
            FaultKind::Hold { one, other } => sim_hosts.hold(number, one, other),
            FaultKind::Wall { host, by_secs } => {
                sim_hosts.machine(host).jump_wall(by_secs * 1_000_000_000)
            }
            FaultKind::Slow { node } => self.sim_nodes[node].machine().disk().set_pace(SLOW),
            FaultKind::DiskError { node, writes } => {
                self.sim_nodes[node].machine().disk().fail_at(*writes);
            }
            FaultKind::Full { node, bytes } => {
                let disk = self.sim_nodes[node].machine().disk();
                disk.set_capacity(Some(disk.used_bytes() + bytes));
                self.full.entry(*node).or_default().insert(number);
            }
            FaultKind::Rot { node, pick } => {
                let disk = self.sim_nodes[node].machine().disk();
                let mut songs = disk.files(Path::new("/"));
                songs.retain(|file| file.iter().any(|part| part == "songs" || part == "packs"));
                if let Some(file) = songs.get(*pick as usize % songs.len().max(1)) {
                    disk.flip_byte(file);
                }
            }
            FaultKind::ClockFile { node, .. } => {
                let disk = self.sim_nodes[node].machine().disk();
                let clocks =
                    disk.files(Path::new("/")).into_iter().filter(|file| is_clock_file(file));
                let read = |file: PathBuf| disk.contents(&file).map(|bytes| (file, bytes));
                self.clock_files.insert(number, clocks.filter_map(read).collect());
            }
            FaultKind::Certificate { node, flaw, restarts } => {
                self.sim_nodes[node].certify(Some(*flaw))?;
                if *restarts && !self.is_down(*node) {
                    sim_hosts.kill(&node_name(*node));
                    self.sim_nodes[node].stopped(Stop::Crash);
                    self.start(sim_hosts, *node)?;
                }
            }
            FaultKind::Leave { node } => self.orders.want_out(*node, true),
            FaultKind::Upgrade { node } => {
                self.kill(sim_hosts, number, *node);
                self.sim_nodes[node].upgrade();
            }
            FaultKind::Churn { client } => sim_hosts.kill(client),
        }
        Ok(())
    }

    pub(super) fn heal(
        &mut self,
        sim_hosts: &mut SimHosts,
        number: u64,
        fault: &Fault,
    ) -> anyhow::Result<()> {
        if !self.begun.remove(&number) {
            return Ok(());
        }
        tracing::info!(fault = number, "heals");
        match &fault.kind {
            FaultKind::Slow { node } => self.sim_nodes[node].machine().disk().set_pace(PACE),
            FaultKind::Fuse { node, .. } => {
                self.fuses.remove(node);
                self.sim_nodes[node].machine().disk().heal();
            }
            FaultKind::DiskError { node, .. } => self.sim_nodes[node].machine().disk().heal(),
            FaultKind::Full { node, .. } => {
                let reasons = self.full.entry(*node).or_default();
                if reasons.remove(&number) && reasons.is_empty() {
                    self.sim_nodes[node].machine().disk().set_capacity(None);
                }
            }
            FaultKind::ClockFile { node, harm, all } => {
                let nodes =
                    if *all { self.sim_nodes.keys().copied().collect() } else { vec![*node] };
                nodes.into_iter().for_each(|node| self.kill(sim_hosts, number, node));
                self.harm_clock(number, *node, *harm);
            }
            FaultKind::Certificate { node, flaw, .. } => {
                self.sim_nodes[node].certify(None)?;
                // One that has used it would look at the file again within seconds.
                if *flaw == Flaw::EndsSoon {
                    self.kill(sim_hosts, number, *node);
                }
            }
            FaultKind::Leave { node } => self.orders.want_out(*node, false),
            FaultKind::Churn { client } => self.clients[client](sim_hosts)?,
            _ => {}
        }
        sim_hosts.heal(number);
        self.store.iter().for_each(|store| store.end_fault(number));
        let places: Vec<u64> = self.down.keys().copied().collect();
        for place in places {
            let reasons = self.down.entry(place).or_default();
            if reasons.remove(&number) && reasons.is_empty() {
                let machine = self.sim_nodes[&place].machine();
                if machine.disk().is_dark() {
                    machine.power_up();
                }
                self.start(sim_hosts, place)?;
            }
        }
        self.recorder.note(What::FaultHealed { fault: number });
        Ok(())
    }

    /// Harms the saved clock of a node that is down, or puts back what it was when the fault began.
    fn harm_clock(&mut self, fault: u64, node: u64, harm: Option<Harm>) {
        let disk = self.sim_nodes[&node].machine().disk();
        let mut draws = self.sim_nodes[&node].draws(&format!("clock file {fault}"));
        for (file, before) in self.clock_files.remove(&fault).unwrap_or_default() {
            let now = disk.contents(&file).unwrap_or_default();
            disk.replace(&file, &harm.map_or(before, |harm| harm.done_to(&now, &mut draws)));
        }
    }

    /// Starts the nodes again that ended by themselves, as a supervisor does.
    pub(super) fn supervise(&mut self, sim_hosts: &mut SimHosts) -> anyhow::Result<()> {
        let now = sim_hosts.elapsed();
        let has_ended =
            |place: &u64| !self.is_down(*place) && !sim_hosts.is_running(&node_name(*place));
        let ended: Vec<u64> = self.sim_nodes.keys().copied().filter(has_ended).collect();
        self.ended.retain(|place, _| ended.contains(place));
        for place in ended {
            if now >= *self.ended.entry(place).or_insert(now) + RESTART_AFTER {
                self.ended.remove(&place);
                self.start(sim_hosts, place)?;
            }
        }
        Ok(())
    }

    fn is_down(&self, place: u64) -> bool {
        self.down.get(&place).is_some_and(|reasons| !reasons.is_empty())
    }

    /// A fuse that has burnt down takes its machine with it. That of a machine without power waits.
    pub(super) fn burn(&mut self, sim_hosts: &mut SimHosts) {
        let burnt =
            |place: &u64| self.sim_nodes[place].machine().disk().is_dark() && !self.is_down(*place);
        let burnt: Vec<u64> = self.fuses.keys().copied().filter(burnt).collect();
        for place in burnt {
            if let Some(fault) = self.fuses.remove(&place) {
                self.cut_power(sim_hosts, fault, place, Stop::Power);
            }
        }
    }

    fn start(&self, sim_hosts: &mut SimHosts, place: u64) -> anyhow::Result<()> {
        sim_hosts.start(&node_name(place), self.sim_nodes[&place].clone().run())
    }

    fn kill(&mut self, sim_hosts: &mut SimHosts, fault: u64, place: u64) {
        let reasons = self.down.entry(place).or_default();
        if reasons.is_empty() {
            sim_hosts.kill(&node_name(place));
            self.sim_nodes[&place].stopped(Stop::Crash);
        }
        reasons.insert(fault);
    }

    fn cut_power(&mut self, sim_hosts: &mut SimHosts, fault: u64, place: u64, how: Stop) {
        let sim_node = &self.sim_nodes[&place];
        let reasons = self.down.entry(place).or_default();
        if reasons.is_empty() {
            sim_hosts.cut_power(fault, &node_name(place));
            sim_node.stopped(how);
        } else if sim_node.machine().disk().is_dark() {
            sim_hosts.isolate(fault, &node_name(place));
        } else {
            sim_hosts.cut_power(fault, &node_name(place));
        }
        reasons.insert(fault);
    }
}
