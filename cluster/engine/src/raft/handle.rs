//! A running Raft, started from a store. What other nodes ask of it is in [`super::incoming`].

use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use jam_proto::level::FeatureLevel;
use openraft::async_runtime::WatchReceiver;
use openraft::{Config, RaftNetworkFactory, SnapshotPolicy};
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior};

use super::admission::Admissions;
use super::contact::{LastHeard, Lease};
use super::incoming::Refusals;
use super::incoming_snapshot::{IncomingSnapshots, SNAPSHOT_TIMEOUT};
use super::journal::FILE_BYTES;
use super::link::RaftChannels;
use super::machine::{Machine, SharedState};
use super::network::{Network, PacedNetwork, Peer};
use super::observer::ApplyObserver;
use super::reach::{self, Reach};
use super::runtime::paced;
use super::store::Store;
use super::transfers::Transfers;
use super::type_config::{PacedTypes, TypeConfig};
use super::types::{PeerNode, Types};
use super::whereabouts::Whereabouts;
use crate::disk::identity::Identity;

/// Replication to a node that is not there is tried again after these pauses.
const BACKOFF: &str = "25ms 50ms 100ms ...400ms";

/// Openraft's handle to our group.
pub type Raft = openraft::Raft<Types, Machine>;

/// Raft's numbers. A node stretches the election timeouts and the lease where round trips need more.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// How often a leader says that it is there.
    pub heartbeat_ms: u64,
    /// The least time without a leader after which a follower asks for votes.
    pub election_ms_min: u64,
    /// The most. Also how long a leader's lease lasts.
    pub election_ms_max: u64,
    /// Log entries between two snapshots.
    pub snapshot_every: u64,
    /// Log entries kept behind a snapshot, so that a node that was away for a moment needs none.
    pub keep_entries: u64,
    /// How long the two files of a new journal are.
    pub journal_bytes: usize,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            heartbeat_ms: 30,
            election_ms_min: 60,
            election_ms_max: 95,
            snapshot_every: 20_000,
            keep_entries: 2_000,
            journal_bytes: FILE_BYTES,
        }
    }
}

impl Timing {
    /// How long nobody else can have been elected after a majority was heard.
    pub fn lease(&self) -> Duration {
        Duration::from_millis(self.election_ms_max)
    }

    /// The longest time without a leader after which a follower asks for votes.
    pub fn election_max(&self) -> Duration {
        Duration::from_millis(self.election_ms_max)
    }

    /// How long the answer to a heartbeat may take to count. Openraft gives it one of its own heartbeat
    /// intervals, and looks at its clock five times in each: so that is as long as it may be, and
    /// [`Handle::beat`] asks for the heartbeats.
    fn answer_ms(&self) -> u64 {
        self.heartbeat_ms.max(self.election_ms_min * 7 / 8)
    }

    fn config(&self, own: &Identity) -> Result<Config, String> {
        let config = Config {
            cluster_name: own.cluster.map(String::from).unwrap_or_default(),
            heartbeat_interval: self.answer_ms(),
            enable_heartbeat: false,
            election_timeout_min: self.election_ms_min,
            election_timeout_max: self.election_ms_max,
            install_snapshot_timeout: SNAPSHOT_TIMEOUT.as_millis() as u64,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(self.snapshot_every),
            max_in_snapshot_log_to_keep: self.keep_entries,
            // A node further behind than the log reaches gets a snapshot anyway.
            replication_lag_threshold: self.snapshot_every.saturating_mul(2),
            quorum_loss_probe_interval: Some(self.election_ms_max * 2),
            // The followers write an entry while the leader does.
            broadcast_submitted_on_append: Some(true),
            enable_pre_vote: Some(true),
            // A restarted leader comes through an election: its clock and its rooms start from there.
            enable_leader_restore: Some(false),
            // A follower's journal that rotted at its end looks like one whose last write was torn, and the follower lacks
            // entries then. To panic would cost the leader, whose successor sends them as well.
            allow_log_reversion: Some(true),
            backoff: BACKOFF.to_owned(),
            ..Config::default()
        };
        config.validate().map_err(|error| error.to_string())
    }
}

/// A running Raft.
pub struct Handle<C: TypeConfig = Types> {
    /// Openraft's handle.
    pub raft: openraft::Raft<C, Machine<C>>,
    /// What was applied.
    pub state: SharedState,
    /// Where it is kept.
    pub store: Store,
    /// Who this node is.
    pub own: Identity,
    /// Raft's numbers.
    pub timing: Timing,
    /// The feature levels of this build.
    pub levels: Levels,
    /// Channels to the other nodes.
    pub(super) links: RaftChannels,
    /// When a live leader was heard last.
    pub heard: Arc<LastHeard>,
    /// Whether this node leads without a lease.
    pub lease: Lease,
    /// Which members were heard lately.
    pub reach: Arc<Reach>,
    /// Why this node must not go on, once that is known.
    pub given_up: OnceLock<String>,
    /// What new nodes must show, as long as this node leads.
    pub admissions: Admissions,
    /// Snapshots that leaders send.
    pub snapshots: IncomingSnapshots,
    /// Whom the leader hands over to.
    pub transfers: Transfers,
    /// Whether an operator has drained this process.
    pub drained: watch::Sender<bool>,
    /// See [`super::stand_down`].
    pub(super) stood_down_in: AtomicU64,
    /// What was not passed to Raft.
    pub refusals: Refusals,
    pub(crate) whereabouts: Whereabouts,
}

/// A node's Raft, whose timeouts follow the measured round trips.
pub(crate) type PacedHandle = Handle<PacedTypes>;

/// The feature levels of a node.
#[derive(Clone, Copy, Debug)]
pub struct Levels {
    /// The highest that its build knows. It stops at an entry above that.
    pub known: FeatureLevel,
    /// The highest that it lets the cluster rise to.
    pub allowed: FeatureLevel,
}

impl Default for Levels {
    fn default() -> Self {
        Self { known: FeatureLevel::CURRENT, allowed: FeatureLevel::CURRENT }
    }
}

impl Handle {
    /// Starts Raft on a store. The rooms are as of the last known commit when this returns.
    pub async fn start(
        own: Identity,
        store: Store,
        links: RaftChannels,
        timing: Timing,
        levels: Levels,
        observer: Arc<dyn ApplyObserver>,
        snapshots: IncomingSnapshots,
    ) -> Result<Self, String> {
        let machine = Machine::new(store.snapshots(), observer, levels.known);
        Self::launch(own, store, links, (timing, levels), machine, snapshots, |network| network)
            .await
    }
}

impl PacedHandle {
    /// As [`Handle::start`].
    pub(crate) async fn start_paced(
        own: Identity,
        store: Store,
        links: RaftChannels,
        timing: Timing,
        levels: Levels,
        observer: Arc<dyn ApplyObserver>,
        snapshots: IncomingSnapshots,
    ) -> Result<Self, String> {
        let machine = Machine::new(store.snapshots(), observer, levels.known).retyped();
        Self::launch(own, store, links, (timing, levels), machine, snapshots, PacedNetwork).await
    }
}

impl<C: TypeConfig> Handle<C> {
    async fn launch<N: RaftNetworkFactory<C, Network = Peer<C>>>(
        own: Identity,
        store: Store,
        links: RaftChannels,
        (timing, levels): (Timing, Levels),
        machine: Machine<C>,
        snapshots: IncomingSnapshots,
        adapt: fn(Network) -> N,
    ) -> Result<Self, String> {
        let config = Arc::new(timing.config(&own)?);
        let node = own.node.ok_or("this folder belongs to no cluster yet")?;
        let state = machine.state();
        let stored = store.clone();
        let own_term = Arc::new(move || stored.term());
        let reach = Arc::<Reach>::default();
        let heard = Arc::new(LastHeard::new(Instant::now()));
        let lease = Lease::default();
        let network = Network {
            links: links.clone(),
            own: own.clone(),
            own_term,
            reach: reach.clone(),
            lease: lease.clone(),
        };
        let pace = links.pace().clone();
        pace.configure(Duration::from_millis(timing.election_ms_min), timing.lease());
        let network = adapt(network);
        let log = store.log().retyped();
        let started = paced(pace, openraft::Raft::new(node, config, network, log, machine)).await;
        let raft = started.map_err(|error| match state.newer() {
            Some(newer) => newer.to_owned(),
            None => format!("the log can't be continued: {error}"),
        })?;
        Ok(Self {
            raft,
            state,
            store,
            own,
            timing,
            levels,
            links,
            heard,
            lease,
            reach,
            given_up: OnceLock::new(),
            admissions: Admissions::default(),
            snapshots,
            transfers: Transfers::default(),
            drained: watch::Sender::default(),
            stood_down_in: AtomicU64::default(),
            refusals: Refusals::default(),
            whereabouts: Whereabouts::default(),
        })
    }

    /// Says every `heartbeat_ms` that this node leads, while it does and there are other members. Ends with Raft.
    pub async fn beat(self: Arc<Self>) {
        let mut pause = tokio::time::interval(Duration::from_millis(self.timing.heartbeat_ms));
        pause.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut rare = self.raft.server_metrics();
        loop {
            let has_followers = {
                let metrics = rare.borrow_watched();
                metrics.state.is_leader() && metrics.membership_config.nodes().nth(1).is_some()
            };
            if has_followers {
                pause.tick().await;
                let term = rare.borrow_watched().vote.leader_id.term;
                // Without heartbeats the others elect, also if the transfer never reached them.
                if !self.has_stood_down(term) && self.raft.trigger().heartbeat().await.is_err() {
                    return;
                }
            } else if rare.changed().await.is_err() {
                return;
            }
        }
    }

    /// Whether the majority is known to be gone: this node has heard neither a live leader nor a majority of the voters for
    /// [`reach::timeout`]. A leader counts as live while it has its lease.
    pub fn lacks_majority(&self) -> bool {
        let now = Instant::now();
        let timeout = reach::timeout(self.election_max());
        let silent = self.heard.silent_for(now).duration();
        if silent < timeout {
            return false;
        }
        let metrics = self.raft.metrics();
        let voters =
            metrics.borrow_watched().membership_config.membership().get_joint_config().clone();
        !self.reach.has_majority(self.own.node.unwrap_or(0), &voters, timeout, now)
    }

    /// What the membership says of a node. Nothing before the first entry.
    pub fn node(&self, id: u64) -> Option<PeerNode> {
        let metrics = self.raft.metrics();
        metrics.borrow_watched().membership_config.membership().get_node(&id).cloned()
    }

    /// The members by the latest membership, which may not be committed.
    pub(crate) fn latest_members(&self) -> Vec<(u64, PeerNode)> {
        let membership = self.raft.metrics().borrow_watched().membership_config.clone();
        membership.nodes().map(|(id, node)| (*id, node.clone())).collect()
    }

    /// Where the member `id` is called, which the membership has at `known`.
    pub(crate) fn peer_address(&self, id: u64, known: &str) -> String {
        let own = self.whereabouts.lock().own.clone().filter(|_| self.own.node == Some(id));
        own.unwrap_or_else(|| self.links.address_of(id, known))
    }

    /// Whether a member holds a place.
    pub fn has_place(&self, place: u64) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.membership_config.nodes().any(|(_, node)| node.place == place)
    }
}
