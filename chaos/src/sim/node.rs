//! A node of the simulation: the real one, on a simulated machine, looked at from the outside.

mod observers;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Context;
use jam_cluster::config::{Access, Config, NodeTlsFiles, PairFiles, TlsFiles};
use jam_cluster::raft::handle::Timing;
use jam_proto::level::FeatureLevel;
use jam_proto::shard::Shard;
use jam_world::Clock;

use super::Pace;
use super::copy_counter::Census;
use super::machine::Machine;
use super::music_folder;
use super::object_store::ObjectStore;
use super::plan::{Plan, node_name};
use crate::harness::certificates::{CLUSTER, Certificates, Flaw};
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::history::{Digest, Stop, What};
use crate::workload::Orders;
use observers::Eyes;

/// What an operator has made on the disk of each node.
const FOLDER: &str = "/jam";
/// The data folder in it.
const DATA: &str = "data";
/// Where every node listens.
pub const PORT: u16 = 7400;
/// Where nodes with certificates listen for each other.
const PEER_PORT: u16 = 7401;
/// The files of such a node.
const CERTIFICATE: &str = "/jam/node.pem";
const KEY: &str = "/jam/node-key.pem";
const CA: &str = "/jam/ca.pem";
/// Small, so that it is filled again and again.
const JOURNAL_BYTES: usize = 32 << 10;
/// How long the disk takes, as a rule.
pub const PACE: Pace = Pace { mean_us: 300, stall_one_in: 400, stall_ms_max: 25 };

/// The place of a node. Its processes come and go.
#[derive(Clone)]
pub struct SimNode {
    place: u64,
    machine: Machine,
    recorder: HistoryRecorder,
    orders: Orders,
    timing: Timing,
    seed: u64,
    has_music: bool,
    /// The number of voters.
    nodes: u64,
    /// The highest feature level that its next process allows.
    level_max: Arc<AtomicU32>,
    /// Nodes know each other by these.
    certificates: Option<Arc<Certificates>>,
    life: Arc<AtomicU32>,
    /// The id of the node that has the place.
    node: Arc<AtomicU64>,
    /// Data folders that were given up.
    given_up: Arc<AtomicU32>,
    /// What was applied last, and what came of it.
    state: Arc<Mutex<Option<(u64, Shard)>>>,
    census: Option<Arc<Census>>,
    store: Option<Arc<ObjectStore>>,
}

impl SimNode {
    /// An empty one.
    ///
    /// # Errors
    /// No certificate can be made for it.
    pub fn new(
        place: u64,
        machine: Machine,
        recorder: HistoryRecorder,
        orders: Orders,
        plan: &Plan,
        certificates: Option<Arc<Certificates>>,
    ) -> anyhow::Result<Self> {
        machine.disk().set_pace(PACE);
        let empty = Self {
            place,
            machine,
            recorder,
            orders,
            timing: timing(plan),
            seed: plan.seed,
            has_music: music_folder::is_wanted(plan) && place <= plan.nodes,
            nodes: plan.nodes,
            level_max: Arc::new(AtomicU32::new(plan.level.unwrap_or(FeatureLevel::CURRENT.0))),
            certificates,
            life: Arc::default(),
            node: Arc::new(AtomicU64::new(place)),
            given_up: Arc::default(),
            state: Arc::default(),
            census: None,
            store: None,
        };
        empty.prepare()?;
        Ok(empty)
    }

    pub(super) fn with_census(self, census: Arc<Census>) -> Self {
        Self { census: Some(census), ..self }
    }

    pub(super) fn with_store(self, store: Option<Arc<ObjectStore>>) -> Self {
        Self { store, ..self }
    }

    /// Its disk is lost, and it gets another one. No process may be running.
    pub fn wipe(&self) -> anyhow::Result<()> {
        self.machine.disk().wipe();
        self.census.iter().for_each(|census| census.note_wipe(&self.machine));
        self.prepare()
    }

    /// From its next start on it allows every feature level.
    pub fn upgrade(&self) {
        self.level_max.store(FeatureLevel::CURRENT.0, Ordering::Relaxed);
    }

    fn prepare(&self) -> anyhow::Result<()> {
        self.machine.disk().install_folder(Path::new(FOLDER));
        self.certify(None)
    }

    /// Gives it a certificate, in place of the one that it has, if nodes have any.
    pub fn certify(&self, flaw: Option<Flaw>) -> anyhow::Result<()> {
        let Some(certificates) = &self.certificates else { return Ok(()) };
        let made = certificates.issue(self.place, flaw, self.machine.clocks().wall());
        let pair = made.context("can't make a certificate")?;
        let disk = self.machine.disk();
        for (path, text) in
            [(CERTIFICATE, &pair.certificate), (KEY, &pair.key), (CA, &certificates.ca)]
        {
            disk.install_file(Path::new(path), text.as_bytes());
        }
        Ok(())
    }

    /// Draws of its own, for a purpose.
    pub(super) fn draws(&self, purpose: &str) -> Stream {
        Stream::new(self.seed, &format!("n{}: {purpose}", self.place))
    }

    /// Its machine.
    pub fn machine(&self) -> &Machine {
        &self.machine
    }

    /// The `main` of one process of it: returns when the node can't go on.
    pub async fn run(self) {
        self.life.fetch_add(1, Ordering::Relaxed);
        let eyes = Eyes { sim_node: self.clone(), life: self.life() };
        let mut startup = music_folder::startup(self.config(), self.has_music);
        if let Some(store) = &self.store {
            startup = store.attach(startup, self.place);
        }
        let ended = jam_cluster::node::run_with_reload(
            startup,
            self.machine.world(),
            eyes.observer(),
            None,
            None,
            Box::pin(std::future::pending()),
        )
        .await;
        let why = ended.err().map_or_else(String::new, |error| format!("{error:#}"));
        tracing::info!(place = self.place, why, "the node ended");
        self.recorder.sometimes(&format!("a node stopped by itself: {}", kind(&why)));
        let how = if self.orders.read(self.place, &why) {
            self.given_up.fetch_add(1, Ordering::Relaxed);
            Stop::Wiped
        } else {
            Stop::Failed { why }
        };
        self.stopped(how);
    }

    /// The index of the last entry that its process has applied.
    pub(super) fn applied(&self) -> Option<u64> {
        self.lock_state().as_ref().map(|(index, _)| *index)
    }

    /// Looks at its state and the index of its last entry, if it runs.
    pub(super) fn look<T>(&self, look: impl FnOnce(u64, &Shard) -> T) -> Option<T> {
        self.lock_state().as_ref().map(|(index, state)| look(*index, state))
    }

    /// Notes what its state is.
    pub fn tell_state(&self) {
        if let Some((index, state)) = self.lock_state().as_ref() {
            let digest = Digest::of_shard(state);
            let (node, life, index) = (self.id(), self.life(), *index);
            self.recorder.note(What::Digest { node, life, index, digest });
        }
    }

    fn lock_state(&self) -> MutexGuard<'_, Option<(u64, Shard)>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that the process has ended.
    pub fn stopped(&self, how: Stop) {
        *self.lock_state() = None;
        self.recorder.note(What::Stopped { node: self.id(), life: self.life(), how });
    }

    fn life(&self) -> u32 {
        self.life.load(Ordering::Relaxed)
    }

    fn id(&self) -> u64 {
        self.node.load(Ordering::Relaxed)
    }

    /// Where the node keeps what it keeps. One that may use its folder no more gets another.
    fn data(&self) -> PathBuf {
        let folder = match self.given_up.load(Ordering::Relaxed) {
            0 => DATA.to_owned(),
            before => format!("{DATA}-{before}"),
        };
        PathBuf::from(FOLDER).join(folder)
    }

    fn config(&self) -> Config {
        let has_tls = self.certificates.is_some();
        let port = if has_tls { PEER_PORT } else { PORT };
        let peer_address = |place| format!("{}:{port}", node_name(place));
        let peers = (1..=self.nodes)
            .chain([self.place])
            .map(|place| (place, peer_address(place)))
            .collect();
        Config {
            peer_listen: has_tls.then(|| SocketAddr::from(([0, 0, 0, 0], port))),
            access: access(has_tls),
            level_max: FeatureLevel(self.level_max.load(Ordering::Relaxed)),
            ..base_config(self.place, self.data(), peers, self.timing)
        }
    }
}

/// Raft's times and sizes in a run.
pub(super) fn timing(plan: &Plan) -> Timing {
    Timing {
        heartbeat_ms: plan.heartbeat_ms,
        election_ms_min: plan.election_ms.0,
        election_ms_max: plan.election_ms.1,
        snapshot_every: plan.snapshot_every,
        keep_entries: plan.keep_entries,
        journal_bytes: JOURNAL_BYTES,
    }
}

/// The settings of a node with one port and a peer token.
pub(super) fn base_config(
    place: u64,
    data: PathBuf,
    peers: BTreeMap<u64, String>,
    timing: Timing,
) -> Config {
    Config {
        place,
        data,
        listen: SocketAddr::from(([0, 0, 0, 0], PORT)),
        advertise: address(place),
        peer_listen: None,
        admin_listen: None,
        peer_advertise: peers[&place].clone(),
        peers,
        access: access(false),
        timing,
        level_max: FeatureLevel::CURRENT,
        workers: 1,
        pause_idle_ms: 60_000,
        scrub_mb_per_s: 4,
        renditions: Vec::new(),
        packs_bytes: 1 << 30,
        hot_bytes: 1 << 20,
        expire_rooms_after: Duration::from_secs(90 * 24 * 3600),
        forget_after: Duration::from_secs(7 * 24 * 3600),
        songs_store: None,
        backups: None,
    }
}

/// Its nodes listen on a network, so they have certificates or a peer token.
fn access(has_tls: bool) -> Access {
    if has_tls {
        let nodes = NodeTlsFiles {
            pair: PairFiles { certificate: CERTIFICATE.into(), key: KEY.into() },
            authorities: CA.into(),
            cluster: CLUSTER.parse().expect("a name"),
            allows_plaintext: false,
        };
        return Access { tls: TlsFiles { clients: None, nodes: Some(nodes) }, ..Access::default() };
    }
    let peer_tokens =
        "the-peer-token-of-all-simulations".parse().expect("a token of visible ASCII");
    Access { peer_tokens: Some(peer_tokens), ..Access::default() }
}

/// Where a node is reached.
pub fn address(place: u64) -> String {
    format!("{}:{PORT}", node_name(place))
}

/// The first words of a reason: what it is, without its numbers.
fn kind(why: &str) -> String {
    why.split([':', '(', ',', ';']).next().unwrap_or_default().trim().to_owned()
}
