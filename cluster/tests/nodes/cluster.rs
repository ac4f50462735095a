//! Starts, kills and queries real nodes.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;

use jam_link::{Address, Options};
use jam_proto::wire::v1::AddRequest;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_testkit::{Nodes, program};
use jam_world::World;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use tonic::transport::Channel;

pub use crate::calls::{Session, TIMEOUT, create, wait};

pub fn channel(address: &str) -> Channel {
    let address = Address::parse(address).expect("an address");
    jam_link::channel(&World::real(), &address, Options::default())
}

/// `jamd` processes, numbered from 1. They are killed when this is dropped.
pub struct Cluster {
    nodes: Nodes,
    flags: Vec<String>,
    /// The additional flags of each node.
    own_flags: Vec<Vec<String>>,
    /// For each node, the arguments of `env` that precede `jamd`.
    launchers: Vec<Vec<String>>,
    /// Last, so that it outlives the processes.
    _folder: TempDir,
}

impl Cluster {
    /// Starts `size` nodes and waits until they have a leader that takes edits.
    pub async fn start(size: usize, flags: &[&str]) -> Self {
        let cluster = Self::start_without_waiting(size, flags);
        cluster.leader().await;
        cluster
    }

    /// What a node has logged so far.
    pub fn log(&self, node: usize) -> String {
        self.nodes.log(node)
    }

    pub fn start_without_waiting(size: usize, flags: &[&str]) -> Self {
        let mut cluster = Self::of_nodes(size, flags);
        (1..=size).for_each(|node| cluster.run(node));
        cluster
    }

    /// Allocates ports and folders for nodes, without starting any.
    pub fn of_nodes(size: usize, flags: &[&str]) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        Self {
            nodes: Nodes::new(folder.path(), size).expect("free ports"),
            flags: flags.iter().map(|flag| flag.to_string()).collect(),
            own_flags: vec![Vec::new(); size],
            launchers: vec![Vec::new(); size],
            _folder: folder,
        }
    }

    /// Adds an edge with these further flags to a cluster without logins, and waits until it is
    /// ready. Returns its `--id`.
    pub async fn add_edge(&mut self, flags: &[&str]) -> usize {
        let edge = self.nodes.add().expect("a free port");
        self.own_flags.push(Vec::new());
        self.launchers.push(Vec::new());
        self.set_flags(edge, &[&["--edge"], flags].concat());
        wait("an id for the edge", async || {
            let request = AddRequest { node: edge as u64, is_edge: true, ..AddRequest::default() };
            ClusterClient::new(self.channel(self.up()[0])).add(request).await.ok()
        })
        .await;
        self.run(edge);
        let is_ready = || self.page(edge, "/readyz").starts_with("HTTP/1.1 200");
        wait("an edge that is ready", async || is_ready().then_some(())).await;
        edge
    }

    /// Gives one node another port, from its next start on.
    pub fn move_one(&mut self, node: usize) {
        self.nodes.change_port(node).expect("a free port");
    }

    /// Sets a node's additional flags, from its next start on.
    pub fn set_flags(&mut self, node: usize, flags: &[&str]) {
        self.own_flags[node - 1] = flags.iter().map(|flag| flag.to_string()).collect();
    }

    /// Starts a node through `env` with these words: variables, or a program that execs the rest.
    pub fn set_launcher(&mut self, node: usize, words: &[&str]) {
        self.launchers[node - 1] = words.iter().map(|word| word.to_string()).collect();
    }

    pub fn run(&mut self, node: usize) {
        // Nodes that share two cores with other tests must not time each other out.
        self.run_with(node, "300..600");
    }

    /// Starts a node with the given election timeout.
    pub fn run_with(&mut self, node: usize, election_ms: &str) {
        let names_peers = self.own_flags[node - 1].iter().any(|flag| flag.starts_with("--peers="));
        let mut jamd = program("env");
        jamd.args(&self.launchers[node - 1])
            .arg(env!("CARGO_BIN_EXE_jamd"))
            .args(["--heartbeat-ms", "50", "--election-ms", election_ms])
            .args(&self.flags)
            .args(&self.own_flags[node - 1])
            .args((!names_peers).then(|| self.nodes.peers_flag(|node| self.address(node))));
        self.nodes.start(node, &mut jamd).expect("jamd starts");
    }

    /// Kills a node with SIGKILL, and waits for it to exit.
    pub fn kill(&mut self, node: usize) {
        self.nodes.kill(node).expect("it exits");
    }

    pub fn pid(&self, node: usize) -> u32 {
        self.nodes.child(node).expect("it runs").id()
    }

    /// SIGSTOP, SIGCONT, …
    pub fn signal(&self, node: usize, signal: Signal) {
        let child = self.nodes.child(node).expect("it runs");
        kill_process(Pid::from_child(child), signal).expect("it runs");
    }

    /// Stops a node with SIGTERM. Returns whether it exited successfully.
    pub fn stop(&mut self, node: usize) -> bool {
        self.signal(node, Signal::TERM);
        self.nodes.wait(node).expect("it exits").expect("it ran").success()
    }

    pub fn data(&self, node: usize) -> PathBuf {
        self.nodes.data(node)
    }

    pub fn address(&self, node: usize) -> String {
        self.nodes.address(node)
    }

    pub fn channel(&self, node: usize) -> Channel {
        channel(&self.address(node))
    }

    pub fn up(&self) -> Vec<usize> {
        self.nodes.running().collect()
    }

    /// Waits until every running node says that it is ready.
    pub async fn wait_until_all_ready(&self) {
        let is_ready = |node| self.page(node, "/readyz").starts_with("HTTP/1.1 200");
        wait("nodes that are ready", async || self.up().into_iter().all(is_ready).then_some(()))
            .await;
    }

    /// A page over plain HTTP/1.
    pub fn page(&self, node: usize, path: &str) -> String {
        self.http(node, &format!("GET {path}"), "Host: localhost\r\n", b"")
    }

    /// Sends a plain HTTP/1 request, given as method and path, additional headers and a body.
    /// Returns the response.
    pub fn http(&self, node: usize, what: &str, headers: &str, body: &[u8]) -> String {
        let mut page = String::new();
        let Ok(mut stream) = TcpStream::connect(self.address(node)) else { return page };
        let length = body.len();
        let head = format!(
            "{what} HTTP/1.1\r\n{headers}Content-Length: {length}\r\nConnection: close\r\n\r\n"
        );
        stream.write_all(&[head.as_bytes(), body].concat()).expect("sent");
        stream.read_to_string(&mut page).expect("a page");
        page
    }
}
