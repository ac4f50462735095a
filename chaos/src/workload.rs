//! Everybody who uses a cluster in a run, simulated or real: clients who edit, watchers, hosts,
//! listeners, an operator. They write down what they ask and what they are told.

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

/// How everybody connects to nodes.
const OPTIONS: Options = Options {
    connect_timeout: Some(Duration::from_secs(1)),
    keep_alive: Some(KeepAlive::millis(1000, 1000)),
    window_bytes: None,
};

/// What all clients of a run share.
#[derive(Clone)]
pub struct WorkloadContext {
    /// The rooms: those that everybody edits all the time, and last the one where listeners are,
    /// which has a host.
    pub rooms: Arc<[RoomCode]>,
    /// The songs that everybody queues.
    pub songs: Arc<[Song]>,
    /// The songs that the host queues: each frame tells its place ([`crate::sound::coded_pcm`]).
    pub concert: Arc<[Song]>,
    /// Where the nodes are, by place.
    pub addresses: Arc<[String]>,
    /// Where sessions and songs are kept, on the disk of whoever keeps them.
    pub home: PathBuf,
    /// Where all is written down.
    pub recorder: HistoryRecorder,
    /// The listeners within this process are guests with logins.
    pub people: bool,
    /// Of all draws.
    pub seed: u64,
    /// True time from which on nothing is broken, and watchers stay where they are, ns.
    pub healed_ns: i64,
    /// True time from which on clients rest, ns.
    pub until_ns: i64,
}

impl WorkloadContext {
    /// For a listener that is given only the addresses of the edges, if there are any besides so
    /// many voters.
    pub(crate) fn at_edges(&self, voters: u64) -> Self {
        match &self.addresses[voters as usize..] {
            [] => self.clone(),
            edges => Self { addresses: edges.into(), ..self.clone() },
        }
    }
}

/// A song: a short file of PCM.
pub struct Song {
    /// Its hash.
    pub track: [u8; 32],
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// Its length, ns.
    pub length_ns: f64,
}

impl Song {
    /// Of a file of so many seconds.
    pub fn new(bytes: Vec<u8>, secs: f64) -> Self {
        Self { track: *blake3::hash(&bytes).as_bytes(), bytes, length_ns: secs * 1e9 }
    }
}

/// Connections to all the nodes.
pub struct Nodes {
    channels: Vec<Channel>,
    at: usize,
}

impl Nodes {
    /// From a process, beginning at a node that is drawn.
    pub fn of(world: &World, context: &WorkloadContext, draws: &mut Stream) -> Self {
        Self::new(world, &context.addresses, draws.below(context.addresses.len() as u64) as usize)
    }

    /// From a process, beginning at one of them.
    pub fn new(world: &World, addresses: &[String], at: usize) -> Self {
        let channels = addresses.iter().map(|address| reach::node(world, address, OPTIONS));
        Self { channels: channels.collect(), at }
    }

    /// The one in use.
    pub fn current(&self) -> Channel {
        self.channels[self.at % self.channels.len()].clone()
    }

    /// Its place.
    pub fn place(&self) -> u64 {
        (self.at % self.channels.len()) as u64 + 1
    }

    /// Another one from now on.
    pub fn go_on(&mut self) {
        self.at += 1;
    }
}
