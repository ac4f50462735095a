//! The machines of a simulation, the network between them, and their processes.
//!
//! The methods that inject a fault take its id, and [`SimHosts::heal`] undoes everything that was
//! done under that id.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;

use super::links::Links;
use super::machine::Machine;
use super::process::Process;
use super::time::{STEP, Time};
use crate::history::seed::Stream;

/// How many TCP segments can be queued at a network card.
const TCP_SEGMENTS: usize = 4096;

/// The machines of a simulation. They run only within [`SimHosts::step`].
pub struct SimHosts {
    time: Arc<Time>,
    sim: turmoil::Sim<'static>,
    links: Links,
    /// The machines, by name.
    hosts: BTreeMap<String, Host>,
    /// Decides the order in which processes run within a step.
    draws: Stream,
    /// The total time that was skipped without simulating it.
    skipped: Duration,
}

/// A machine, and the state of its process.
struct Host {
    machine: Machine,
    process: Option<Process>,
    /// The faults that keep the process stopped.
    stopped_by: BTreeSet<u64>,
    /// The machine's monotonic clock when the process was stopped.
    stopped_at_ns: i64,
    /// The faults that keep the machine suspended.
    suspended_by: BTreeSet<u64>,
}

impl Host {
    /// The process, unless it is stopped or the machine is suspended.
    fn runnable_process(&mut self) -> Option<&mut Process> {
        if !self.stopped_by.is_empty() || !self.suspended_by.is_empty() {
            return None;
        }
        self.process.as_mut()
    }

    /// Whether there is a process whose `main` has returned.
    fn has_exited(&self) -> bool {
        self.process.as_ref().is_some_and(|process| !process.is_running())
    }
}

impl SimHosts {
    /// Creates a network without machines. `latency_ms` is the minimum and the maximum latency of a
    /// message. Most messages take far less than the maximum.
    pub fn new(seed: u64, latency_ms: (u64, u64), time: &Arc<Time>) -> Self {
        let (latency_ms_min, latency_ms_max) = latency_ms;
        let sim = turmoil::Builder::new()
            .rng_seed(seed)
            .enable_random_order()
            .tick_duration(STEP)
            .tcp_capacity(TCP_SEGMENTS)
            .min_message_latency(Duration::from_millis(latency_ms_min))
            .max_message_latency(Duration::from_millis(latency_ms_max))
            .simulation_duration(Duration::MAX)
            .build();

        Self {
            time: time.clone(),
            sim,
            links: Links::default(),
            hosts: BTreeMap::new(),
            draws: Stream::new(seed, "order of processes"),
            skipped: Duration::ZERO,
        }
    }

    /// Connects a machine to the network.
    pub fn add(&mut self, machine: &Machine) {
        let card = machine.card();
        self.sim.host(machine.name(), move || {
            let card = card.clone();
            async move {
                card.run().await;
                Ok(())
            }
        });
        self.links.add(machine.name());

        let host = Host {
            machine: machine.clone(),
            process: None,
            stopped_by: BTreeSet::new(),
            stopped_at_ns: 0,
            suspended_by: BTreeSet::new(),
        };
        self.hosts.insert(machine.name().to_owned(), host);
    }

    /// Creates a machine, and connects it to the network.
    pub(super) fn add_new(&mut self, seed: u64, name: &str) -> Machine {
        let machine = Machine::new(seed, name, &self.time);
        self.add(&machine);
        machine
    }

    /// Starts a process on a machine that has none.
    ///
    /// # Errors
    /// If no tokio runtime can be created.
    pub fn start(
        &mut self,
        machine: &str,
        main: impl Future<Output = ()> + 'static,
    ) -> anyhow::Result<()> {
        let process = Process::start(main).context("can't start a simulated process")?;
        self.host(machine).process = Some(process);
        Ok(())
    }

    /// The machine with this name, which must have been added.
    pub fn machine(&mut self, machine: &str) -> &Machine {
        &self.host(machine).machine
    }

    /// Whether the machine has a process.
    pub fn is_running(&self, machine: &str) -> bool {
        self.hosts.get(machine).is_some_and(|host| host.process.is_some())
    }

    /// Kills the machine's process. Its connections are closed, and its writes are kept.
    pub fn kill(&mut self, machine: &str) {
        // The incarnation ends first, so that the process's destructors can't write to the disk.
        self.host(machine).machine.kill();
        self.drop_process(machine);
    }

    /// Cuts the machine's power. Its disk stays off until [`Machine::power_up`].
    ///
    /// The machine is isolated, so its peers do not see its connections close. The caller heals the
    /// fault once the machine has power again.
    pub fn cut_power(&mut self, fault: u64, machine: &str) {
        self.isolate(fault, machine);
        self.host(machine).machine.cut_power();
        self.drop_process(machine);
    }

    /// Drops all messages from and to a machine.
    pub fn isolate(&mut self, fault: u64, machine: &str) {
        self.links.isolate(&self.sim, fault, machine);
    }

    /// Stops the machine's process, as SIGSTOP does. The machine's clocks and network keep running.
    pub fn stop(&mut self, fault: u64, machine: &str) {
        let now_ns = self.time.now_ns();
        let host = self.host(machine);
        if host.process.is_none() {
            return;
        }

        if host.stopped_by.is_empty() {
            host.stopped_at_ns = host.machine.clocks().mono_at(now_ns);
        }
        host.stopped_by.insert(fault);
    }

    /// Suspends the machine. Its process and its raw and monotonic clocks stop, and messages from
    /// and to it are held.
    pub fn suspend(&mut self, fault: u64, machine: &str) {
        self.links.hold_all(&self.sim, fault, machine);
        let host = self.host(machine);
        host.suspended_by.insert(fault);
        host.machine.suspend();
    }

    /// Drops all messages from one machine to another.
    pub fn cut(&mut self, fault: u64, from: &str, to: &str) {
        self.links.cut(&self.sim, fault, from, to);
    }

    /// Delays all messages between two machines until the fault heals.
    pub fn hold(&mut self, fault: u64, one: &str, other: &str) {
        self.links.hold(&self.sim, fault, one, other);
    }

    /// Ends a fault. Unless another fault still affects them, links are repaired, machines wake up,
    /// and stopped processes continue as after SIGCONT.
    pub fn heal(&mut self, fault: u64) {
        let now_ns = self.time.now_ns();
        self.links.heal(&self.sim, fault);

        for host in self.hosts.values_mut() {
            if host.suspended_by.remove(&fault) && host.suspended_by.is_empty() {
                host.machine.wake();
            }

            if host.stopped_by.remove(&fault)
                && host.stopped_by.is_empty()
                && let Some(process) = &mut host.process
            {
                let stopped_for_ns = host.machine.clocks().mono_at(now_ns) - host.stopped_at_ns;
                process.advance_clock(Duration::from_nanos(stopped_for_ns.max(0).unsigned_abs()));
            }
        }
    }

    /// Advances the simulation by [`STEP`]: first the network, then each process in a random order.
    ///
    /// # Errors
    /// If turmoil's network fails.
    pub fn step(&mut self) -> anyhow::Result<()> {
        self.time.set(self.sim.elapsed() + self.skipped);
        self.sim.step().map_err(|error| anyhow::anyhow!("the network: {error}"))?;

        let mut runnable: Vec<&mut Process> =
            self.hosts.values_mut().filter_map(Host::runnable_process).collect();
        while !runnable.is_empty() {
            let next = self.draws.below(runnable.len() as u64) as usize;
            runnable.swap_remove(next).step();
        }

        self.reap_exited_processes();
        Ok(())
    }

    /// Advances all clocks by a long time at once, as if every process were stopped meanwhile.
    pub(super) fn skip_time(&mut self, span: Duration) {
        // No real fault has this id.
        const SKIP_FAULT: u64 = u64::MAX;

        let machines: Vec<String> = self.hosts.keys().cloned().collect();
        for machine in &machines {
            self.stop(SKIP_FAULT, machine);
        }

        self.skipped += span;
        self.time.set(self.sim.elapsed() + self.skipped);
        self.heal(SKIP_FAULT);
    }

    /// Removes each process whose `main` has returned, with all tasks that it has spawned.
    fn reap_exited_processes(&mut self) {
        let exited = self.hosts.iter().filter(|(_, host)| host.has_exited());
        let machines: Vec<String> = exited.map(|(name, _)| name.clone()).collect();
        for machine in &machines {
            self.kill(machine);
        }
    }

    /// The time that has been simulated in steps.
    pub fn elapsed(&self) -> Duration {
        self.sim.elapsed()
    }

    /// The IP address of a machine.
    pub fn lookup(&self, machine: &str) -> std::net::IpAddr {
        self.sim.lookup(machine)
    }

    fn drop_process(&mut self, machine: &str) {
        let host = self.host(machine);
        host.process = None;
        host.stopped_by.clear();

        // Restarting the network card closes the process's connections.
        self.sim.crash(machine);
        self.sim.bounce(machine);
    }

    fn host(&mut self, machine: &str) -> &mut Host {
        self.hosts.get_mut(machine).expect("it was added")
    }
}

#[cfg(test)]
mod tests;
