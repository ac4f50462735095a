//! A real cluster and real listeners, as separate processes on 127.0.0.1 in one temporary folder.
//!
//! Everything is done the way people do it, through `jamd` and `jam`. Dropping a cluster kills the
//! processes that still run.

mod join_process;
mod terminal;

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use jam_testkit::{Nodes, poll_pause};
use jam_world::World;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::harness::tls::Tls;
pub(crate) use jam_testkit::free_ports;
pub use jam_testkit::program;
pub use join_process::{JoinProcess, at_terminal};
pub use terminal::Terminal;

/// How long anything may take before it counts as never going to happen. Far longer than it ever
/// takes: machines that run tests are busy.
pub const TIMEOUT: Duration = Duration::from_secs(90);

/// The exit code of `jam` if the outcome is unknown.
const EXIT_UNKNOWN: i32 = 3;
/// How many lines of the log are quoted to explain why a node exited.
const LAST_LINES: usize = 5;

/// How nodes are reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wires {
    /// Clients and other nodes use the same port.
    OnePort,
    /// Other nodes use a separate peer port.
    TwoPorts,
    /// There are two ports, both with TLS.
    Encrypted,
}

/// Nodes on this machine.
pub struct LocalCluster {
    dir: PathBuf,
    bin: PathBuf,
    /// The [`World`] through which clients within this process reach the nodes.
    pub world: World,
    tls: Option<Tls>,
    /// The nodes' separate peer ports. It is empty if they have none.
    peer_ports: Vec<u16>,
    flags: Vec<String>,
    nodes: Nodes,
}

impl LocalCluster {
    /// Starts `count` nodes that keep their data below `dir`, and waits until they have a leader.
    pub fn start(dir: &Path, count: usize) -> anyhow::Result<Self> {
        Self::start_with(dir, count, &[])
    }

    /// Like [`Self::start`], with more flags for each `jamd`. In them, `{origins}` stands for the
    /// URLs of all nodes.
    pub fn start_with(dir: &Path, count: usize, flags: &[&str]) -> anyhow::Result<Self> {
        Self::start_on(Wires::OnePort, dir, count, flags)
    }

    /// Like [`Self::start_with`], with a choice of ports and TLS.
    pub fn start_on(
        wires: Wires,
        dir: &Path,
        count: usize,
        flags: &[&str],
    ) -> anyhow::Result<Self> {
        let mut cluster = Self::spawn_on(wires, dir, count, flags)?;
        cluster.wait_for_leader()?;
        Ok(cluster)
    }

    /// Like [`Self::start_with`], without waiting for a leader. Nodes that require logins don't
    /// reveal their leader until the user `host` has logged in.
    pub fn spawn(dir: &Path, count: usize, flags: &[&str]) -> anyhow::Result<Self> {
        Self::spawn_on(Wires::OnePort, dir, count, flags)
    }

    fn spawn_on(wires: Wires, dir: &Path, count: usize, flags: &[&str]) -> anyhow::Result<Self> {
        let mut cluster = Self::prepare(wires, dir, count, flags)?;
        for node in 1..=count {
            cluster.start_node(node)?;
        }
        Ok(cluster)
    }

    /// Prepares the ports, folders and certificates of the nodes, without starting any.
    pub(crate) fn prepare(
        wires: Wires,
        dir: &Path,
        count: usize,
        flags: &[&str],
    ) -> anyhow::Result<Self> {
        let bin = binaries()?;
        let tls = (wires == Wires::Encrypted).then(|| Tls::create(dir, count as u64));
        let tls = tls.transpose()?;
        let world = match &tls {
            Some(tls) => tls.connector()?.apply_to(World::real()),
            None => World::real(),
        };

        let peer_ports = free_ports(if wires == Wires::OnePort { 0 } else { count })?;
        let flags = flags.iter().map(|flag| (*flag).to_owned()).collect();
        let nodes = Nodes::new(dir, count)?;
        let dir = dir.to_owned();
        Ok(Self { dir, bin, world, tls, peer_ports, flags, nodes })
    }

    /// Where other nodes reach a node.
    pub(crate) fn peer_address(&self, node: usize) -> String {
        self.peer_ports
            .get(node - 1)
            .map_or_else(|| self.address(node), |port| format!("127.0.0.1:{port}"))
    }

    /// Starts a node (counted from 1) that is down.
    pub fn start_node(&mut self, node: usize) -> anyhow::Result<()> {
        self.start_node_with(node, &[])
    }

    /// Like [`Self::start_node`], with more flags for this node and this start only.
    pub fn start_node_with(&mut self, node: usize, flags: &[&str]) -> anyhow::Result<()> {
        let peer_address = |node: usize| self.peer_address(node);
        let mut jamd = program(self.bin.join("jamd"));
        jamd.arg(self.nodes.peers_flag(peer_address)).args(flags);
        if !self.peer_ports.is_empty() {
            jamd.arg("--peer-listen").arg(self.peer_address(node));
        }
        if let Some(tls) = &self.tls {
            jamd.args(tls.node_flags(node as u64));
        }

        let origins: Vec<String> = self.nodes.ids().map(|node| self.url(node)).collect();
        jamd.args(self.flags.iter().map(|flag| flag.replace("{origins}", &origins.join(","))));

        self.nodes.start(node, &mut jamd).context("can't start jamd")
    }

    /// Adds an edge with these further flags to a cluster without TLS, and waits until it is ready.
    /// Returns its `--id`.
    pub fn add_edge(&mut self, flags: &[&str]) -> anyhow::Result<usize> {
        let edge = self.nodes.add()?;
        if !self.peer_ports.is_empty() {
            self.peer_ports.extend(free_ports(1)?);
        }
        self.jam(&["cluster", "add-edge", &edge.to_string()])?;
        self.start_node_with(edge, &[&["--edge"], flags].concat())?;

        wait_until("the edge to be ready", || {
            self.check_running()?;
            let status = self.status()?;
            let mut nodes = status["nodes"].as_array().into_iter().flatten();
            Ok(nodes.any(|node| node["place"] == edge && node["ready"] == true).then_some(edge))
        })
    }

    /// Kills a node with SIGKILL, as a crash would.
    pub fn kill(&mut self, node: usize) -> anyhow::Result<()> {
        ensure!(self.nodes.kill(node)?, "the node is down already");
        Ok(())
    }

    /// Sends a signal to a running node.
    pub fn signal(&self, node: usize, signal: Signal) -> anyhow::Result<()> {
        let child = self.nodes.child(node).context("the node is down")?;
        Ok(kill_process(Pid::from_child(child), signal)?)
    }

    /// Stops a node for less than any timeout, and lets it run for a moment. In a loop, this makes
    /// a slow node.
    pub fn stutter(&self, node: usize) -> anyhow::Result<()> {
        for (signal, ms) in [(Signal::STOP, 700), (Signal::CONT, 60)] {
            self.signal(node, signal)?;
            std::thread::sleep(Duration::from_millis(ms));
        }
        Ok(())
    }

    /// The nodes that run.
    pub fn running(&self) -> impl Iterator<Item = usize> {
        self.nodes.running()
    }

    /// The process ids of the nodes that run.
    pub fn pids(&self) -> impl Iterator<Item = u32> {
        self.nodes.ids().filter_map(|node| self.nodes.child(node)).map(Child::id)
    }

    /// The addresses of all nodes, as the value of `--servers`.
    pub fn servers(&self) -> String {
        let scheme = if self.tls.is_some() { "https://" } else { "" };
        let all = self.nodes.ids().map(|node| format!("{scheme}{}", self.address(node)));
        all.collect::<Vec<_>>().join(",")
    }

    /// Where a node listens.
    pub fn address(&self, node: usize) -> String {
        self.nodes.address(node)
    }

    /// Where a browser reaches a node.
    pub fn url(&self, node: usize) -> String {
        format!("{}://{}", if self.tls.is_some() { "https" } else { "http" }, self.address(node))
    }

    /// Waits until every node answers and has applied what the leader has.
    pub fn wait_for_all(&self) -> anyhow::Result<()> {
        wait_until("all nodes to be up to date", || {
            let status = self.status()?;
            let nodes = status["nodes"].as_array().map_or(&[][..], Vec::as_slice);
            let applied = |node: &Value| node["applied"].as_u64();
            let is_up_to_date = nodes
                .iter()
                .all(|node| node["alive"] == true && applied(node) == applied(&nodes[0]));
            // A restarted node answers from its last saved state until there is a leader again.
            let has_leader = status["leader"].as_u64().is_some_and(|leader| leader > 0);
            let is_complete = nodes.len() == self.nodes.ids().count();
            Ok((has_leader && is_up_to_date && is_complete).then_some(()))
        })
    }

    /// The output of `jam cluster status`, or null if it printed no JSON because no node answers.
    fn status(&self) -> anyhow::Result<Value> {
        let output = self.command("host").args(["--json", "cluster", "status"]).output()?;
        Ok(serde_json::from_slice(&output.stdout).unwrap_or_default())
    }

    /// Fails if a node has exited unexpectedly, and quotes its last log lines.
    pub fn check_running(&mut self) -> anyhow::Result<()> {
        for node in self.nodes.ids() {
            if let Some(status) = self.nodes.exited(node)? {
                let log = self.nodes.log(node);
                let last: Vec<&str> = log.lines().rev().take(LAST_LINES).collect();
                bail!("node {node} exited with {status}: {last:?}");
            }
        }
        Ok(())
    }

    /// Waits until one of the running nodes leads, and returns its id.
    pub fn wait_for_leader(&mut self) -> anyhow::Result<usize> {
        wait_until("a leader", || {
            self.check_running()?;
            // No node has the id 0, so the wait continues while there is no leader.
            let leader = self.status()?["leader"].as_u64().unwrap_or(0) as usize;
            // Until a new one is elected, nodes still name the one that is gone.
            Ok(self.running().find(|node| *node == leader))
        })
    }

    /// Runs `jam` as the user `host`, and returns the last JSON line that it printed.
    ///
    /// It retries as a person would: without a majority nothing was changed, and a command with an
    /// unknown outcome is applied at most once.
    pub fn jam(&self, args: &[&str]) -> anyhow::Result<Value> {
        wait_until(&format!("jam {args:?} to be acknowledged"), || {
            let output =
                self.command("host").arg("--json").args(args).stdin(Stdio::null()).output()?;
            let out = String::from_utf8_lossy(&output.stdout);
            let err = String::from_utf8_lossy(&output.stderr);
            let last = serde_json::from_str(out.lines().last().unwrap_or("null"))
                .with_context(|| format!("jam {args:?} printed no JSON: {out}{err}"))?;

            if output.status.success() {
                return Ok(Some(last));
            }

            let is_refused = |code| out.contains(&format!(r#""code":"{code}""#));
            let may_retry = is_refused("no_quorum")
                || is_refused("no_leader")
                || output.status.code() == Some(EXIT_UNKNOWN);
            ensure!(may_retry, "jam {args:?} exited with {}: {out}{err}", output.status);
            Ok(None)
        })
    }

    /// Starts a listener in `room`, on a virtual sound card that drifts by `drift_ppm`.
    pub fn listen(&self, user: &str, room: &str, drift_ppm: i32) -> anyhow::Result<JoinProcess> {
        let wav = self.dir.join(format!("{user}.wav"));
        let output = format!("virtual:drift={drift_ppm},wav={}", wav.display());
        let mut command = self.join_command(user, room, &output);
        command.arg("--trace").arg(JoinProcess::trace_path(&self.dir, user));
        JoinProcess::start(command, &self.dir, user)
    }

    /// Like [`Self::listen`], with only one node in `--servers`.
    pub fn listen_at(
        &self,
        node: usize,
        user: &str,
        room: &str,
        drift_ppm: i32,
    ) -> anyhow::Result<JoinProcess> {
        let wav = self.dir.join(format!("{user}.wav"));
        let output = format!("virtual:drift={drift_ppm},wav={}", wav.display());
        let mut command = self.command_at(&self.url(node), user);
        command.args(["join", room, "--headless", "--output", &output, "--trace"]);
        command.arg(JoinProcess::trace_path(&self.dir, user)).stdin(Stdio::null());
        JoinProcess::start(command, &self.dir, user)
    }

    /// Starts a listener in `room` that writes neither a recording nor a trace.
    pub fn listen_unrecorded(&self, user: &str, room: &str) -> anyhow::Result<JoinProcess> {
        JoinProcess::start(self.join_command(user, room, "virtual"), &self.dir, user)
    }

    fn join_command(&self, user: &str, room: &str, output: &str) -> Command {
        let mut command = self.command(user);
        command.args(["join", room, "--headless", "--output", output]).stdin(Stdio::null());
        command
    }

    /// A `jam` command that runs as this user against this cluster.
    pub fn command(&self, user: &str) -> Command {
        self.command_at(&self.servers(), user)
    }

    fn command_at(&self, servers: &str, user: &str) -> Command {
        let mut command = program(self.bin.join("jam"));
        command.args(["--servers", servers, "--user", user, "--deadline", "30"]);
        command.args(self.tls.iter().flat_map(|tls| ["--ca".to_owned(), tls.ca()]));
        // Each person has a home of their own.
        command.arg("--state-dir").arg(self.dir.join(user).join("state"));
        command.arg("--cache-dir").arg(self.dir.join(user).join("cache"));
        command
    }
}

/// Calls `poll` until it returns a value or an error, or [`TIMEOUT`] has passed. `what` names the
/// awaited event in the error of a timeout.
pub fn wait_until<T>(
    what: &str,
    mut poll: impl FnMut() -> anyhow::Result<Option<T>>,
) -> anyhow::Result<T> {
    let begun = Instant::now();
    loop {
        let poll_begun = Instant::now();
        if let Some(found) = poll()? {
            return Ok(found);
        }
        ensure!(begun.elapsed() < TIMEOUT, "timed out waiting for {what}");
        std::thread::sleep(poll_pause(begun.elapsed(), poll_begun.elapsed()));
    }
}

/// This machine's CLOCK_MONOTONIC.
pub fn monotonic_ns() -> i64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    now.tv_sec * 1_000_000_000 + now.tv_nsec
}

/// The folder of `jamd` and `jam`. It is that of the current executable or, in tests, one above it.
pub fn binaries() -> anyhow::Result<PathBuf> {
    let own = std::env::current_exe()?;
    own.ancestors()
        .find(|dir| dir.join("jamd").is_file() && dir.join("jam").is_file())
        .map(Path::to_owned)
        .context("jamd and jam are not built; run: cargo build --workspace --bins")
}
