//! Finds this node's cluster, or bootstraps a new one.
//!
//! A new cluster forms only when **all** configured peers report empty data folders. The peer with
//! the lowest node id is the founder. It first persists the new cluster id, then has each peer
//! persist it too (*adopts* the peer), and initializes the log only when all have done so. A node
//! that crashes midway resumes from what it has persisted.
//!
//! An empty data folder in an existing cluster means a lost disk. Such a node votes again only
//! under a new Raft id, after an operator has run `jam cluster replace`.
//!
//! The node id is given by `--id`. It stays the same when a node is replaced, while the Raft id
//! changes.

mod contradicts;
mod found;
mod join;
mod moved;
mod restore;
mod seek;
mod service;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{BoxFuture, join_all};
use jam_proto::wire::peer::v1::peer_server::PeerServer;
use jam_proto::wire::peer::v1::{HelloReply, HelloRequest, Stage as WireStage};
use jam_world::World;
use tokio::sync::watch;
use tonic::Status;

use crate::disk::identity::{Folder, FolderError, Id, Identity, Stage, Step};
use crate::disk::wait::DiskWait;
use crate::group::shard::{Group, Stamper, raise_when_allowed};
use crate::group::unique::evidence::Unfit;
use crate::group::unique::{Asker, Unique};
use crate::raft::addresses::Addresses;
pub use crate::raft::config::GroupConfig;
use crate::raft::handle::Handle;
use crate::raft::incoming_snapshot::IncomingSnapshots;
use crate::raft::link::{MESSAGE_BYTES_MAX, RaftChannels, Traffic};
use crate::raft::observer::ApplyObserver;
use crate::raft::reopen::rewrite;
use crate::raft::store::{Store, StoreError};
use crate::raft::unfinished::finish_changes;
use join::Admission;
use service::PeerService;

/// The interval between rounds of querying the peers.
const ROUND_EVERY: Duration = Duration::from_millis(250);
/// The timeout of one call to a peer.
const ASK_TIMEOUT: Duration = Duration::from_secs(1);
/// Members must deny for this many rounds that this node id awaits a replacement. A lagging member
/// may not know of it yet.
const REFUSED_ROUNDS: u32 = 8;
/// The number of rounds between log lines that say what this node is waiting for.
const LOG_EVERY_ROUNDS: u32 = 20;

/// The first such line comes after a second. An operator who starts nodes by hand takes longer than
/// that to start the next one.
const LOG_FIRST_ROUND: u32 = 4;

/// The subfolder of the data folder that holds partly received snapshots.
const INCOMING_SNAPSHOTS: &str = "incoming-snapshots";

/// Returns the log index of a state for which this node holds every required song, or `None` if it
/// lacks one. It is called before the node may vote.
pub type HoldsSongs = Arc<dyn Fn() -> BoxFuture<'static, Option<u64>> + Send + Sync>;

/// Why a node can't start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The flags are inconsistent.
    #[error("{0}")]
    Usage(String),
    /// The data folder can't be used.
    #[error(transparent)]
    Folder(#[from] FolderError),
    /// The Raft log in the data folder can't be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The data folder is empty, but this node is a member of an existing cluster.
    #[error(
        "the cluster exists and node {node_id} is a member of it, but the data folder is empty: its disk was lost. Run \
         `jam --servers {servers} cluster replace {node_id}`, then start this again"
    )]
    Replaced {
        /// The `--id` of this node.
        node_id: u64,
        /// The addresses of the other nodes, separated by commas.
        servers: String,
    },
    /// The cluster exists and has no member with this node id.
    #[error(
        "the cluster exists and has no node {node_id}; check --id and --peers, or run `jam cluster add {node_id}` first"
    )]
    NotInCluster {
        /// The `--id` of this node.
        node_id: u64,
    },
    /// This node was replaced or removed, or another process runs as this node.
    #[error(transparent)]
    Unfit(#[from] Unfit),
    /// A peer will never be part of this cluster.
    #[error("the cluster can't form: {0}")]
    CantForm(String),
    /// Raft did not start.
    #[error("{0}")]
    Raft(String),
}

/// The local side of a node: its data folder and its channels to the peers. Open it before serving
/// anything.
pub struct Local {
    world: World,
    config: GroupConfig,
    folder: Arc<Folder>,
    links: RaftChannels,
    running: Arc<OnceLock<Arc<Handle>>>,
    unique: Arc<Unique>,
    /// Whether the data folder holds a backup to bootstrap the cluster from.
    has_seed: bool,
    /// Whether startup is waiting for the disk.
    pub disk_wait: DiskWait,
    /// The addresses that this node advertises. It notifies the leader of each change.
    pub advertised: watch::Sender<Addresses>,
    /// Whether the node was set up by `--found` or `--join`. Such a node has no `--peers`, and
    /// stays a learner rather than make the number of voters even.
    pub is_managed: bool,
    /// Whether the node was started with `--edge`.
    pub expects_edge: bool,
}

impl Local {
    /// Opens the data folder. Blocks briefly.
    pub fn open(world: &World, config: GroupConfig) -> Result<Self, StartError> {
        if !config.peers.contains_key(&config.node_id) {
            return Err(StartError::Usage(format!(
                "--peers does not name node {}",
                config.node_id
            )));
        }

        let links = RaftChannels::new(world, config.credential.clone());
        let has_seed = restore::has_seed(world, &config)?;
        let folder = Arc::new(Folder::open(world, &config.data, config.node_id)?);
        let running = Arc::default();
        let unique = Arc::new(Unique::begin());
        let world = world.clone();
        let disk_wait = DiskWait::default();
        let advertised = watch::Sender::new(config.addresses.clone());

        Ok(Self {
            world,
            config,
            folder,
            links,
            running,
            unique,
            has_seed,
            disk_wait,
            advertised,
            is_managed: false,
            expects_edge: false,
        })
    }

    /// Whether this node founds the cluster, if there is none yet.
    pub fn may_found(&self) -> bool {
        let is_first = self.config.peers.keys().next() == Some(&self.config.node_id);
        is_first && self.folder.identity().stage != Stage::Member
    }

    /// Returns the gRPC service for peers. Serve it before awaiting `start`, because the peers
    /// query this node during formation.
    pub fn peer_service(&self) -> PeerServer<PeerService> {
        let founder = self.config.peers.keys().next().copied().unwrap_or(self.config.node_id);
        let running = self.running.clone();
        let unique = self.unique.clone();
        let addresses = self.config.addresses.clone();
        let level = self.config.levels.allowed;
        let folder = self.folder.clone();
        let service = PeerService::new(folder, founder, running, unique, addresses, level);
        PeerServer::new(service)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
    }

    /// Finds or founds the cluster and starts Raft. Returns once this node belongs to a cluster,
    /// which may have no leader yet.
    pub async fn start(
        &self,
        stamper: Arc<dyn Stamper>,
        observer: Arc<dyn ApplyObserver>,
        holds_songs: HoldsSongs,
    ) -> Result<Group, StartError> {
        let seed = self.read_seed().await?;
        if self.folder.identity().stage == Stage::Empty {
            self.discover().await?;
        }

        let own = self.folder.identity();
        self.check_role(own.node.unwrap_or(own.node_id))?;
        let asker = self.asker(&own);
        asker.ask_first().await?;

        let (handle, is_new) = self.start_raft(&own, seed, observer).await?;
        if self.running.set(handle.clone()).is_err() {
            return Err(StartError::Raft("this node was started twice".to_owned()));
        }
        let group = Group::new(self.world.clone(), handle.clone(), self.folder.clone(), stamper);

        if own.stage == Stage::Forming && is_new {
            let founded = self.found(&own, &handle).await;
            if let Err(error) = founded {
                group.shutdown().await;
                return Err(error);
            }
        }

        if !self.is_managed {
            tokio::spawn(Self::log_contradictions(self.config.clone(), group.clone()));
        }
        tokio::spawn(group.clone().stand_aside_while_stalled());
        tokio::spawn(raise_when_allowed(group.clone()));
        tokio::spawn(finish_changes(Arc::downgrade(&handle)));
        tokio::spawn(asker.keep_asking(Arc::downgrade(&handle)));
        moved::follow(self, &own, &handle);

        if own.node != Some(own.node_id) {
            let config = self.config.clone();
            let links = self.links.clone();
            let group = group.clone();
            let joining = join::join(config, own, links, group, holds_songs, self.is_managed);
            tokio::spawn(async move {
                if let Some(reason) = joining.await {
                    tracing::error!(reason, "this node is stopping");
                    handle.give_up(reason.into()).await;
                }
            });
        }
        Ok(group)
    }

    /// Opens the log and starts Raft on it. Also returns whether the log is new.
    async fn start_raft(
        &self,
        own: &Identity,
        seed: Option<Bytes>,
        observer: Arc<dyn ApplyObserver>,
    ) -> Result<(Arc<Handle>, bool), StartError> {
        let GroupConfig { timing, levels, .. } = self.config;
        let world = &self.world;
        let raft = &self.folder.raft_path();
        let open = |has_failed| async move {
            if has_failed {
                rewrite(world, raft).await?;
            }
            let incoming = self.incoming_snapshots().await?;
            let store = Store::open(world, raft, own.node_id, timing.journal_bytes).await?;
            Ok::<_, StoreError>((store, incoming))
        };
        let (store, incoming) =
            self.disk_wait.retry_on_disk_fault(world, &self.config.data, open).await?;

        if let Some(state) = seed {
            self.found_from(state, own, &store).await?;
        }
        let is_new = store.is_pristine();
        if own.stage == Stage::Member && is_new {
            let why = "its log has disappeared".to_owned();
            return Err(StoreError::Untrusted { node_id: own.node_id, why }.into());
        }

        observer.joined(own.node.unwrap_or(own.node_id));
        let links = self.links.clone();
        let started =
            Handle::start(own.clone(), store.clone(), links, timing, levels, observer, incoming)
                .await;
        match started {
            Ok(handle) => Ok((Arc::new(handle), is_new)),
            Err(error) => {
                // Report the original error, even if closing the store fails too.
                drop(store.close().await);
                Err(StartError::Raft(error))
            }
        }
    }

    fn asker(&self, own: &Identity) -> Asker {
        let unique = self.unique.clone();
        let config = self.config.clone();
        let links = self.links.clone();
        Asker { unique, config, links, own: own.clone(), is_managed: self.is_managed }
    }

    async fn incoming_snapshots(&self) -> Result<IncomingSnapshots, StoreError> {
        let world = self.world.clone();
        let folder = self.config.data.join(INCOMING_SNAPSHOTS);
        let path = folder.clone();
        let opening = move || IncomingSnapshots::open(&world, &path);
        let opened = self.world.try_blocking(opening).await;
        opened.map_err(|source| StoreError::Io { folder, source })
    }

    /// Queries the peers until the data folder belongs to a cluster.
    async fn discover(&self) -> Result<(), StartError> {
        let mut refused = 0;
        let mut unknown = 0;
        let mut adopted = self.folder.stage_changes();
        for round in 0_u32.. {
            let answers = self.ask_all().await;
            if self.folder.identity().stage != Stage::Empty {
                return Ok(());
            }
            if self.has_seed {
                restore::expect_empty(&answers)?;
            }
            // A lagging peer may name an older Raft id, so take the highest.
            let reserved = answers.values().flatten().filter_map(reserved_id);
            let reserved = reserved.max_by_key(|(_, node)| *node);
            if let Some((cluster, node)) = reserved {
                self.check_role(node)?;
                match self.request_admission(cluster, node).await {
                    Admission::Granted => {
                        return Ok(self.step(Stage::Joining, cluster, node).await?);
                    }
                    Admission::Refused => refused += 1,
                    Admission::Unknown => {}
                }
            }

            let mut cluster_exists = false;
            let mut taken = false;
            for answer in answers.values().flatten() {
                let is_member = answer.stage() == WireStage::Member;
                cluster_exists |= is_member;
                taken |= is_member && answer.node_id_is_taken;
            }

            if reserved.is_none() && cluster_exists {
                if taken {
                    refused += 1;
                } else {
                    unknown += 1;
                }
                if unknown >= REFUSED_ROUNDS * 5 {
                    return Err(StartError::NotInCluster { node_id: self.config.node_id });
                }
            }
            if refused >= REFUSED_ROUNDS {
                return Err(StartError::Replaced {
                    node_id: self.config.node_id,
                    servers: self.servers(),
                });
            }

            let lowest = self.config.peers.keys().next() == Some(&self.config.node_id);
            let empty = |answer: &Result<HelloReply, String>| {
                answer.as_ref().is_ok_and(|answer| answer.stage() == WireStage::Empty)
            };
            if lowest && answers.values().all(empty) {
                self.check_role(self.config.node_id)?;
                return Ok(self.step(Stage::Forming, Id::random(), self.config.node_id).await?);
            }

            if round % LOG_EVERY_ROUNDS == LOG_FIRST_ROUND {
                self.log_silent(&answers);
            }
            // An error means that the `Folder` was dropped, and this node with it.
            drop(tokio::time::timeout(ROUND_EVERY, adopted.changed()).await);
        }
        unreachable!("the rounds have no end")
    }

    async fn step(&self, stage: Stage, cluster: Id, node: u64) -> Result<(), FolderError> {
        let into = move |own: &Identity| {
            (own.stage == Stage::Empty).then_some(Step::Into { stage, cluster, node })
        };
        let step = |_| self.folder.take_step(into);
        self.disk_wait.retry_on_disk_fault(&self.world, &self.config.data, step).await.map(drop)
    }

    /// Returns each peer's `Hello` reply, or the reason why there is none.
    async fn ask_all(&self) -> BTreeMap<u64, Result<HelloReply, String>> {
        let own = self.folder.identity();
        let asking = self.others().map(|(node_id, address)| async move {
            let incarnation = own.incarnation.0.to_vec().into();
            let hello =
                HelloRequest { node_id: own.node_id, incarnation, ..HelloRequest::default() };
            let answer = self.ask(address, hello).await;
            let answer = answer.map_err(|status| status.message().to_owned());
            if let Ok(answer) = &answer
                && answer.node_id != node_id
            {
                tracing::warn!(
                    address,
                    expected = node_id,
                    found = answer.node_id,
                    "another node answers; check --peers"
                );
                return (node_id, Err(format!("node {} answers there", answer.node_id)));
            }
            (node_id, answer)
        });
        join_all(asking).await.into_iter().collect()
    }

    async fn ask(&self, address: &str, hello: HelloRequest) -> Result<HelloReply, Status> {
        let mut client = self.links.client(address, Traffic::Quick)?;
        let asked =
            tokio::time::timeout(ASK_TIMEOUT, client.hello(self.links.request(hello, ASK_TIMEOUT)))
                .await;
        let asked = asked.map_err(|_| Status::deadline_exceeded("no answer"))?;
        Ok(asked.inspect_err(|status| self.links.log_refusal(address, status))?.into_inner())
    }

    fn others(&self) -> impl Iterator<Item = (u64, &str)> {
        let others =
            self.config.peers.iter().filter(|(node_id, _)| **node_id != self.config.node_id);
        others.map(|(node_id, address)| (*node_id, address.as_str()))
    }

    fn servers(&self) -> String {
        self.others().map(|(_, address)| address).collect::<Vec<_>>().join(",")
    }
}

/// Returns the cluster id and the Raft id that are reserved for the caller of `Hello`, if there are
/// any.
fn reserved_id(answer: &HelloReply) -> Option<(Id, u64)> {
    let is_reserved = answer.stage() == WireStage::Member && answer.replacement != 0;
    is_reserved
        .then(|| Id::from_wire(&answer.cluster))
        .flatten()
        .map(|cluster| (cluster, answer.replacement))
}
