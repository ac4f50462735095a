//! Starts and kills the processes of one cluster.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use crate::free_ports;

/// Nodes, numbered from 1. Dropping this kills them, and prints their logs if a test is panicking.
pub struct Nodes {
    dir: PathBuf,
    ports: Vec<u16>,
    children: Vec<Option<Child>>,
}

impl Nodes {
    /// Reserves ports for `count` nodes that keep their data and logs in `dir`. None runs yet.
    pub fn new(dir: &Path, count: usize) -> io::Result<Self> {
        let children = (0..count).map(|_| None).collect();
        Ok(Self { dir: dir.to_owned(), ports: free_ports(count)?, children })
    }

    /// Reserves a port for one more node, and returns its id.
    pub fn add(&mut self) -> io::Result<usize> {
        self.ports.extend(free_ports(1)?);
        self.children.push(None);
        Ok(self.ports.len())
    }

    /// The ids of all nodes.
    pub fn ids(&self) -> impl Iterator<Item = usize> + use<> {
        1..=self.ports.len()
    }

    /// The nodes that were started, and not killed or waited for since.
    pub fn running(&self) -> impl Iterator<Item = usize> {
        self.ids().filter(|node| self.child(*node).is_some())
    }

    /// The process of a running node.
    pub fn child(&self, node: usize) -> Option<&Child> {
        self.children[node - 1].as_ref()
    }

    /// Where a node listens.
    pub fn address(&self, node: usize) -> String {
        format!("127.0.0.1:{}", self.ports[node - 1])
    }

    /// The flag `--peers`, with this address for each node.
    pub fn peers_flag(&self, address: impl Fn(usize) -> String) -> String {
        let peers: Vec<_> = self.ids().map(|node| format!("{node}={}", address(node))).collect();
        format!("--peers={}", peers.join(","))
    }

    /// Gives a node another port for its next start.
    pub fn change_port(&mut self, node: usize) -> io::Result<()> {
        self.ports[node - 1] = free_ports(1)?[0];
        Ok(())
    }

    /// A node's data folder.
    pub fn data(&self, node: usize) -> PathBuf {
        self.dir.join(format!("node{node}"))
    }

    /// What a node has logged in all its runs. It is empty if the node was never started.
    pub fn log(&self, node: usize) -> String {
        fs::read_to_string(self.log_path(node)).unwrap_or_default()
    }

    fn log_path(&self, node: usize) -> PathBuf {
        self.data(node).with_extension("log")
    }

    /// Runs `jamd` with the node's id, address and data folder added to its flags.
    pub fn start(&mut self, node: usize, jamd: &mut Command) -> io::Result<()> {
        let log = File::options().create(true).append(true).open(self.log_path(node))?;
        jamd.args(["--id", &node.to_string(), "--listen", &self.address(node)]);
        jamd.arg("--data").arg(self.data(node));
        jamd.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        self.children[node - 1] = Some(jamd.spawn()?);
        Ok(())
    }

    /// Sends SIGKILL and waits. Returns whether the node was running.
    pub fn kill(&mut self, node: usize) -> io::Result<bool> {
        if let Some(child) = &mut self.children[node - 1] {
            child.kill()?;
        }
        Ok(self.wait(node)?.is_some())
    }

    /// Waits until a node exits. `None` if it was not running.
    pub fn wait(&mut self, node: usize) -> io::Result<Option<ExitStatus>> {
        self.children[node - 1].take().map(|mut child| child.wait()).transpose()
    }

    /// The status of a node that has exited by itself.
    pub fn exited(&mut self, node: usize) -> io::Result<Option<ExitStatus>> {
        self.children[node - 1].as_mut().map_or(Ok(None), Child::try_wait)
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for node in self.ids() {
            // It may have exited already.
            let _ = self.kill(node);
            if std::thread::panicking() {
                eprintln!("--- node {node}\n{}", self.log(node));
            }
        }
    }
}
