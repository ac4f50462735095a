//! Nodes inside the test. The methods are named like those for `jamd` processes, so that a test can move between the two.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{self, File};
use std::path::PathBuf;
use std::sync::Arc;

use clap::Parser;
use futures_util::FutureExt;
use jam_cluster::config::CommandLine;
use jam_cluster::node::observer::NodeObserver;
use jam_link::{Address, Options};
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::{AddRequest, InspectRequest, StatusRequest};
use jam_world::{Stream, World};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::oneshot;
use tokio::time::Instant;
use tonic::transport::Channel;
use tracing::subscriber::DefaultGuard;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;

pub use crate::calls::wait;
use crate::machine::{self, PausedClock};
use crate::network::{CLIENT, Fault, Network, address};

/// Heartbeats are most of the work of a simulated minute, so they are rare.
const TIMERS: [&str; 2] = ["--heartbeat-ms=200", "--election-ms=600..1200"];
const LOG: &str = "info,openraft=error,sled=warn,h2=warn";

/// Nodes, numbered from 1. Their log is printed if the test fails.
pub struct Cluster {
    flags: Vec<String>,
    voters: usize,
    /// Of each node.
    clocks: Vec<Arc<PausedClock>>,
    /// Dropping a sender stops its node.
    running: BTreeMap<usize, oneshot::Sender<()>>,
    network: Arc<Network>,
    client: World,
    folder: TempDir,
    _logging: DefaultGuard,
}

impl Cluster {
    /// Starts `size` nodes with these flags of `jamd`, and waits until they have a leader, and the feature level that they allow.
    pub async fn start(size: usize, flags: &[&str]) -> Self {
        Self::start_with_first(size, flags, &[]).await
    }

    /// As [`Self::start`], with further flags for node 1.
    pub async fn start_with_first(size: usize, flags: &[&str], first_flags: &[&str]) -> Self {
        let cluster = Self::launch(size, flags, first_flags);
        let (leader, _) = cluster.leader().await;
        wait("the feature level", async || {
            let survey =
                ClusterClient::new(cluster.channel(leader)).inspect(InspectRequest {}).await;
            let survey = survey.ok()?.into_inner();
            (survey.status?.level == survey.reports.first()?.level_allowed).then_some(())
        })
        .await;
        cluster
    }

    pub fn start_without_waiting(size: usize, flags: &[&str]) -> Self {
        Self::launch(size, flags, &[])
    }

    fn launch(size: usize, flags: &[&str], first_flags: &[&str]) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let log = File::create(folder.path().join("log")).expect("a file");
        let logging = tracing_subscriber::fmt()
            .with_env_filter(LOG)
            .with_writer(log)
            .with_ansi(false)
            .with_timer(Stopwatch(Instant::now()));
        let network = Arc::<Network>::default();
        let mut cluster = Self {
            flags: TIMERS.iter().chain(flags).map(|flag| flag.to_string()).collect(),
            voters: size,
            clocks: Vec::new(),
            running: BTreeMap::new(),
            client: machine::world(PausedClock::new(), network.interface(CLIENT)),
            network,
            folder,
            _logging: tracing::subscriber::set_default(logging.finish()),
        };
        cluster.run(1, first_flags);
        (2..=size).for_each(|node| cluster.run(node, &[]));
        cluster
    }

    /// Adds an edge with these further flags to a cluster without logins, and waits until it is ready. Returns its `--id`.
    pub async fn add_edge(&mut self, flags: &[&str]) -> usize {
        let edge = self.clocks.len() + 1;
        wait("an id for the edge", async || {
            let request = AddRequest { node: edge as u64, is_edge: true, ..AddRequest::default() };
            ClusterClient::new(self.channel(self.up()[0])).add(request).await.ok()
        })
        .await;
        self.run(edge, &[&["--edge"], flags].concat());
        wait("an edge that is ready", async || {
            self.page(edge, "/readyz").await.starts_with("HTTP/1.1 200").then_some(())
        })
        .await;
        edge
    }

    fn run(&mut self, node: usize, own_flags: &[&str]) {
        let peers = (1..=self.voters).chain((node > self.voters).then_some(node));
        let peers = Vec::from_iter(peers.map(|peer| format!("{peer}={}", address(peer))));
        let mut line = vec![
            "jamd".to_owned(),
            format!("--id={node}"),
            format!("--listen={}", address(node)),
            format!("--peers={}", peers.join(",")),
            format!("--data={}", self.data(node).display()),
        ];
        line.extend(self.flags.iter().cloned());
        line.extend(own_flags.iter().map(|flag| flag.to_string()));

        let clock = PausedClock::new();
        self.clocks.push(clock.clone());
        let world = machine::world(clock, self.network.interface(node));
        let line = CommandLine::try_parse_from(line).expect("flags of jamd");
        let startup = line.check(world.disk.as_ref()).expect("valid settings");
        let (keep_running, stopped) = oneshot::channel();
        let stop = stopped.map(drop).boxed();
        let observer = NodeObserver::default();
        let running =
            jam_cluster::node::run_with_reload(startup, world, observer, None, None, stop);
        tokio::spawn(running.map(move |ended| tracing::info!(node, ?ended, "the node has ended")));
        self.running.insert(node, keep_running);
    }

    /// Ends a node without a word to the others.
    pub fn kill(&mut self, node: usize) {
        self.network.set_fault(node, Some(Fault::Unplugged));
        self.running.remove(&node);
    }

    /// Holds all traffic between a node and the other nodes. Clients still reach it.
    pub fn isolate(&self, node: usize) {
        self.network.set_fault(node, Some(Fault::Isolated));
    }

    /// Undoes [`Self::isolate`].
    pub fn reconnect(&self, node: usize) {
        self.network.set_fault(node, None);
    }

    /// Moves the date of a node's machine. Its other clocks go on as before.
    pub fn shift_date(&self, node: usize, days: i32) {
        self.clocks[node - 1].shift_date(days);
    }

    /// Gives all machines this date, in Unix seconds.
    pub fn set_date(&self, unix: u64) {
        let date = std::time::UNIX_EPOCH + std::time::Duration::from_secs(unix);
        self.clocks.iter().for_each(|clock| clock.set_date(date));
    }

    /// The date of the first machine, in Unix seconds.
    pub fn date(&self) -> i64 {
        jam_world::Clock::unix_secs(self.clocks[0].as_ref())
    }

    pub fn up(&self) -> Vec<usize> {
        self.running.keys().copied().collect()
    }

    pub fn data(&self, node: usize) -> PathBuf {
        self.folder.path().join(format!("node{node}"))
    }

    /// What all nodes have logged so far.
    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).expect("the log")
    }

    /// For any gRPC client.
    pub fn channel(&self, node: usize) -> Channel {
        let address = Address::parse(&address(node).to_string()).expect("an address");
        jam_link::channel(&self.client, &address, Options::default())
    }

    /// In a cluster without logins.
    pub async fn is_playing(&self, room: &RoomCode) -> bool {
        let status =
            self.rooms(self.up()[0]).status(StatusRequest { room: room.to_string() }).await;
        status.expect("a status").into_inner().room.expect("the room").playing
    }

    pub async fn connect(&self, node: usize) -> Option<Stream> {
        self.client.net.dial(address(node).to_string()).await.ok()
    }

    /// Accepts the connections to a machine that runs no node.
    pub async fn listen_as(&self, machine: usize) -> Box<dyn jam_world::Listener> {
        let interface = self.network.interface(machine);
        jam_world::Net::listen(&interface, address(machine)).await.expect("a port")
    }

    /// The response to a GET, with its head. It is empty if the node is down.
    pub async fn page(&self, node: usize, path: &str) -> String {
        self.http(node, &format!("GET {path}"), "", "").await
    }

    /// The same for any method and path, more headers, and a body.
    pub async fn http(&self, node: usize, request: &str, headers: &str, body: &str) -> String {
        let mut response = String::new();
        let Some(mut stream) = self.connect(node).await else { return response };
        let length = body.len();
        let head = format!("Host: localhost\r\nConnection: close\r\nContent-Length: {length}");
        let request = format!("{request} HTTP/1.1\r\n{head}\r\n{headers}\r\n{body}");
        stream.write_all(request.as_bytes()).await.expect("sent");
        stream.read_to_string(&mut response).await.expect("a response");
        response
    }
}

/// Stamps the log with the simulated seconds since the cluster's start.
struct Stopwatch(Instant);

impl FormatTime for Stopwatch {
    fn format_time(&self, out: &mut Writer<'_>) -> fmt::Result {
        write!(out, "{:8.3}", self.0.elapsed().as_secs_f64())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("--- the nodes' log\n{}", self.log());
        }
    }
}
