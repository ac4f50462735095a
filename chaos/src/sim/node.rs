//! A node of the simulation: the real one, on a simulated machine, looked at from the outside.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Context;
use jam_cluster::config::{Access, Config, NodeTlsFiles, PairFiles, TlsFiles};
use jam_cluster::group::shard::Group;
use jam_cluster::node::observer::NodeObserver;
use jam_cluster::raft::handle::Timing;
use jam_cluster::raft::observer::{AppliedEntry, ApplyObserver, Payload};
use jam_cluster::time::clock::NodeClock;
use jam_proto::level::FeatureLevel;
use jam_proto::shard::Shard;
use jam_world::Clock;

use super::Pace;
use super::census::Census;
use super::machine::Machine;
use super::music_folder;
use super::object_store::ObjectStore;
use super::plan::{Plan, node_name};
use crate::harness::certificates::{CLUSTER, Certificates, Flaw};
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::history::{Digest, Entry, Hex, Stop, TimeSample, What};
use crate::promises::copies;
use crate::promises::sometimes::LOG_RESUMED;
use crate::workload::Orders;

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
/// Between two looks at a node's clock.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Every so many entries, and at each snapshot, the whole state is compared.
const DIGEST_EVERY: u64 = 16;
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

/// Sees what a process of a node does.
#[derive(Clone)]
struct Eyes {
    sim_node: SimNode,
    life: u32,
}

impl Eyes {
    fn observer(self) -> NodeObserver {
        let looking = self.clone();
        let started = move |group: &Group, clock: &Arc<NodeClock>| {
            let look = LeadershipProbe {
                recorder: looking.sim_node.recorder.clone(),
                life: looking.life,
                group: group.clone(),
                clock: clock.clone(),
                led: 0,
            };
            tokio::spawn(look.run());
        };
        NodeObserver { log: Arc::new(self), started: Arc::new(started), ..NodeObserver::default() }
    }

    fn note_digest(&self, index: u64, state: &Shard) {
        let (node, life, digest) = (self.sim_node.id(), self.life, Digest::of_shard(state));
        self.sim_node.recorder.note(What::Digest { node, life, index, digest });
    }
}

impl ApplyObserver for Eyes {
    fn joined(&self, node: u64) {
        self.sim_node.node.store(node, Ordering::Relaxed);
        if let Some(census) = &self.sim_node.census {
            census.add(node, self.sim_node.machine.clone(), self.sim_node.data());
        }
        self.sim_node.recorder.note(What::Started { node, life: self.life });
    }

    fn applied(&self, entry: &AppliedEntry<'_>, state: &Shard) {
        let (node, life) = (self.sim_node.id(), self.life);
        let (term, index) = (entry.term, entry.index);
        *self.sim_node.lock_state() = Some((index, state.clone()));
        if let Some(count) = self.sim_node.census.as_ref().and_then(|it| it.count(entry, state)) {
            self.sim_node.recorder.note_as(copies::TOPIC, &count);
        }
        let entry = match &entry.payload {
            Payload::Blank => Entry::Blank,
            Payload::Members(text) => Entry::Membership(text.clone()),
            Payload::Batch(bytes) => Entry::Batch(Hex(bytes.to_vec())),
        };
        self.sim_node.recorder.note(What::Applied { node, life, index, term, entry });
        if index.is_multiple_of(DIGEST_EVERY) {
            self.note_digest(index, state);
        }
    }

    fn snapshot_installed(&self, term: u64, index: u64, state: &Shard) {
        let (node, life) = (self.sim_node.id(), self.life);
        *self.sim_node.lock_state() = Some((index, state.clone()));
        self.sim_node.recorder.note(What::Installed { node, life, index, term });
        self.note_digest(index, state);
    }
}

/// Looks at a node's clock and its leadership.
struct LeadershipProbe {
    recorder: HistoryRecorder,
    life: u32,
    group: Group,
    clock: Arc<NodeClock>,
    /// The last term in which it was seen to lead.
    led: u64,
}

impl LeadershipProbe {
    async fn run(mut self) {
        let mut was_stalled = false;
        while !self.group.is_stopped() {
            tokio::time::sleep(POLL_INTERVAL).await;
            let is_stalled = self.group.stall().is_some();
            if std::mem::replace(&mut was_stalled, is_stalled) && !is_stalled {
                self.recorder.sometimes(LOG_RESUMED);
            }
            let status = self.group.status();
            let (node, life, term) = (status.id, self.life, status.term);
            let leads = status.leads_with_lease && self.clock.leads_in() == Some(term);
            if leads && self.led < term {
                self.led = term;
                self.recorder.note(What::Leads { node, life, term });
            }
            self.recorder.note(What::Time(TimeSample {
                node,
                life,
                term,
                epoch: self.clock.epoch(),
                leads,
                shared: self.clock.now().0,
                bound_ns: self.clock.error_bound_ns(),
                bound_term: self.clock.bound_term(),
                asked_ns: self.recorder.now_ns(),
            }));
        }
    }
}
