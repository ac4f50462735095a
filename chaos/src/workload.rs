//! The users of a simulated or real cluster during a run: editing clients, watchers, hosts,
//! listeners and an operator. They record their requests and the answers in the history.

mod client;
pub mod coded_listener;
pub(crate) mod collector;
pub(crate) mod djs;
pub(crate) mod editors;
pub mod fetch;
pub mod guest;
mod host;
mod in_process_listener;
pub(crate) mod listening;
mod member;
mod operator;
mod party;
pub mod restored;
pub(crate) mod songs_home;
mod watcher;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use jam_link::{KeepAlive, Options};
use jam_proto::ids::RoomCode;
use jam_world::World;
use tonic::transport::Channel;

use crate::harness::reach;
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;

pub use client::Client;
pub use host::Host;
pub use in_process_listener::{InProcessListener, TrueClock};
pub use member::Member;
pub use operator::{Orders, run as operate};
pub use party::Party;
pub use watcher::Watcher;

/// The connection options of all workloads.
const OPTIONS: Options = Options {
    connect_timeout: Some(Duration::from_secs(1)),
    keep_alive: Some(KeepAlive::millis(1000, 1000)),
    window_bytes: None,
};

/// The state that all workloads of a run share.
#[derive(Clone)]
pub struct WorkloadContext {
    /// The rooms. Clients constantly edit all but the last one, which has the host and the
    /// listeners.
    pub rooms: Arc<[RoomCode]>,
    /// The songs that the editing clients queue.
    pub songs: Arc<[Song]>,
    /// The songs that the host queues. Each of their frames encodes its own position
    /// ([`crate::sound::coded_pcm`]).
    pub concert: Arc<[Song]>,
    /// The addresses of the nodes, in the order of their node ids.
    pub addresses: Arc<[String]>,
    /// The folder for sessions and cached songs, on the disk of each workload's own machine.
    pub home: PathBuf,
    /// Records the history of the run.
    pub recorder: HistoryRecorder,
    /// Whether the in-process listeners are guests with logins.
    pub people: bool,
    /// The seed of all random choices.
    pub seed: u64,
    /// The true time at which all faults are healed and watchers stop switching nodes, in ns.
    pub healed_ns: i64,
    /// The true time at which clients stop sending requests, in ns.
    pub until_ns: i64,
}

impl WorkloadContext {
    /// A context with only the addresses of the edges, which follow those of the `voters`. Without
    /// edges, it keeps all addresses.
    pub(crate) fn at_edges(&self, voters: u64) -> Self {
        match &self.addresses[voters as usize..] {
            [] => self.clone(),
            edges => Self { addresses: edges.into(), ..self.clone() },
        }
    }

    /// The time until clients stop sending requests.
    fn time_left(&self) -> Duration {
        let left_ns = self.until_ns - self.recorder.now_ns();
        Duration::from_nanos(left_ns.max(0) as u64)
    }
}

/// A test song, which is a short PCM file.
pub struct Song {
    /// The BLAKE3 hash of the file, which is its track id.
    pub track: [u8; 32],
    /// The content of the file.
    pub bytes: Vec<u8>,
    /// The length, in ns.
    pub length_ns: f64,
}

impl Song {
    /// Creates a song from a file that plays for `secs` seconds.
    pub fn new(bytes: Vec<u8>, secs: f64) -> Self {
        Self { track: *blake3::hash(&bytes).as_bytes(), bytes, length_ns: secs * 1e9 }
    }
}

/// Connections to all nodes, of which one is in use at a time.
pub struct Nodes {
    channels: Vec<Channel>,
    at: usize,
}

impl Nodes {
    /// Connects to the nodes of the context, starting at a random one.
    pub fn of(world: &World, context: &WorkloadContext, draws: &mut Stream) -> Self {
        let first = draws.below(context.addresses.len() as u64) as usize;
        Self::new(world, &context.addresses, first)
    }

    /// Connects to `addresses`, starting at the one with the index `at`.
    pub fn new(world: &World, addresses: &[String], at: usize) -> Self {
        let channels = addresses.iter().map(|address| reach::node(world, address, OPTIONS));
        Self { channels: channels.collect(), at }
    }

    /// The connection to the current node.
    pub fn current(&self) -> Channel {
        self.channels[self.at % self.channels.len()].clone()
    }

    /// The node id of the current node.
    pub fn node_id(&self) -> u64 {
        (self.at % self.channels.len()) as u64 + 1
    }

    /// Switches to the next node.
    pub fn go_on(&mut self) {
        self.at += 1;
    }
}
