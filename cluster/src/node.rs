//! One node: the only place that knows all the parts, and wires them together.
//!
//! It opens the data folder and its clock, serves its peers (that is how a cluster forms), joins
//! or founds the cluster, and then serves everybody.

mod folder;
mod services;
mod stamps;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use futures_util::future::{BoxFuture, FutureExt, TryFutureExt};
use jam_store::StoreUrl;
use jam_world::{LostLines, World};
use tokio::runtime::Handle;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::task::{JoinError, JoinSet};

use self::stamps::LeaderStamps;
use crate::blobs::{Blobs, Mirror, Pace};
use crate::browsers::WebOrigins;
use crate::certificates::Certificates;
use crate::config::{BackupSchedule, Config};
use crate::credential::{Credential, PeerTokens};
use crate::disk_room;
use crate::doors::Doors;
use crate::expiry::Expiry;
use crate::forgetting::forget_unused;
use crate::formation::{GroupConfig, Local};
use crate::forward::Forwarder;
use crate::idle_pause::pause_idle_rooms;
use crate::leader_changes::LeaderChanges;
use crate::lines::Lines;
use crate::links::NodeChannels;
use crate::lost::mark_lost_songs;
use crate::metrics::Metrics;
use crate::observer::NodeObserver;
use crate::on_runtime;
use crate::packs::PackStore;
use crate::people::{self, Directory};
use crate::presence::Presence;
use crate::raft::addresses::Addresses;
use crate::raft::handle::Levels;
use crate::rendering::Rendering;
use crate::routing::Served;
use crate::segments::Segments;
use crate::shard::Group;
use crate::slow::drop_slow;
use crate::songs::{Applied, SongCluster};
use crate::time::clock::NodeClock;
use crate::time::follow::Follower;
use crate::time::leadership::open_leaderships;
use crate::time::leadership_log::log_leadership;
use crate::time::saver::ClockSaver;
use crate::time::voters::Voters;
use crate::time_marks::mark_time;
use crate::watch::WatchHub;
use services::Joined;

/// What is under way when the node stops gets this long to end.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(1500);

/// Runs a node on a machine until `stop`, or until it can't go on: then the error says why. `lost_lines` counts what of its log
/// could not be written.
///
/// Both futures are boxed, so that all that a node awaits (most of openraft and tonic) is compiled with this crate, and not again with
/// each one that runs a node.
pub fn run(
    config: Config,
    world: World,
    observer: NodeObserver,
    lost_lines: Option<LostLines>,
    stop: BoxFuture<'static, ()>,
) -> BoxFuture<'static, anyhow::Result<()>> {
    let (machine, data) = (world.clone(), config.data.clone());
    let ended = run_until(config, world, observer, lost_lines, stop);
    let advised = ended.map_err(move |error| match disk_room::advice_if_full(&machine, &data) {
        Some(advice) => error.context(advice),
        None => error,
    });
    advised.boxed()
}

async fn run_until(
    config: Config,
    world: World,
    observer: NodeObserver,
    lost_lines: Option<LostLines>,
    mut stop: BoxFuture<'static, ()>,
) -> anyhow::Result<()> {
    let credential = credential(&config)?;
    let certificates = Arc::new(Certificates::open(&world, &config)?);
    // All connections of a node go to other nodes.
    let world = certificates.apply_to(world);
    let (local, clock_saver) = tokio::select! {
        biased;
        opened = folder::open(&world, group_config(&config, credential.clone())) => opened?,
        () = &mut stop => return Ok(()),
    };
    let (stopping, stops) = watch::channel(false);
    let served = Served::default();
    let lines = Arc::<Lines>::default();
    let mut doors =
        Doors::open(&world, &config, &local, &served, &lines, &certificates, &stops).await?;
    log_start(&config);

    let mut parts = Parts::new(&config, credential, world, observer, clock_saver, lines, stops);
    (parts.lost_lines, parts.certificates) = (lost_lines, certificates);
    parts.is_founder = local.may_found();
    let runtime = doors.runtime();
    let group = tokio::select! {
        started = parts.start(&runtime, local) => started?,
        () = &mut stop => return Ok(()),
        closed = doors.closed() => return Err(closed),
    };
    let (node, cluster) = (group.status().id, group.cluster_id());
    tracing::info!(node = config.place, raft_id = node, %cluster, "this node belongs to a cluster");
    // An empty folder may also take the place of a lost one.
    parts.is_founder &= node == config.place;
    let mut tasks = JoinSet::new();
    let mirror = tokio::select! {
        claimed = parts.mirror(&group) => claimed?,
        () = &mut stop => return Ok(()),
    };
    parts.open(&group, (&mut tasks, &runtime), &served, mirror)?;

    let ended = tokio::select! {
        () = &mut stop => Ok(()),
        reason = group.failed() => Err(anyhow!(reason)),
        closed = doors.closed() => Err(closed),
        Some(task) = tasks.join_next() => Err(why_ended(&group, task)),
    };
    tracing::info!("stopping");
    // First another node leads, then clients are sent there, and then what is under way may end.
    group.hand_over().await;
    stopping.send_replace(true);
    doors.drain(DRAIN_TIMEOUT).await;
    tasks.shutdown().await;
    group.shutdown().await;
    if let Err(error) = parts.clock_saver.save_synced() {
        tracing::warn!(%error, "could not save the clock");
    }
    ended
}

/// Reads the credential and the certificates as a start would, and changes nothing.
pub fn check(config: &Config, world: &World) -> anyhow::Result<()> {
    credential(config)?;
    Certificates::open(world, config).map(drop)
}

fn log_start(config: &Config) {
    tracing::info!(
        version = env!("CARGO_PKG_VERSION"),
        place = config.place,
        listen = %config.listen,
        peer_listen = ?config.peer_listen,
        admin_listen = ?config.admin_listen,
        advertise = config.advertise,
        data = %config.data.display(),
        "listening"
    );
}

/// Why a task ended that runs as long as its node does.
fn why_ended(group: &Group, task: Result<(), JoinError>) -> anyhow::Error {
    match (group.failure(), task) {
        // A node's tasks end with Raft.
        (Some(reason), _) => anyhow!(reason),
        (None, Ok(())) => anyhow!("a part of this node ended, which is a bug"),
        (None, Err(panic)) => anyhow!("a part of this node failed, which is a bug: {panic}"),
    }
}

/// Returns when the process is told to end.
pub async fn terminated() {
    match (signal(SignalKind::terminate()), signal(SignalKind::interrupt())) {
        (Ok(mut terminate), Ok(mut interrupt)) => {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
        }
        (Err(error), _) | (_, Err(error)) => {
            tracing::error!(%error, "can't hear signals; only SIGKILL ends this node");
            std::future::pending().await
        }
    }
}

/// What a node is made of, but for its group.
struct Parts {
    world: World,
    observer: NodeObserver,
    data: PathBuf,
    clock_saver: ClockSaver,
    clock: Arc<NodeClock>,
    hub: Arc<WatchHub>,
    applied: Arc<Applied>,
    presence: Arc<Presence>,
    metrics: Arc<Metrics>,
    moves: Arc<LeaderChanges>,
    links: Arc<NodeChannels>,
    lines: Arc<Lines>,
    peer_tokens: Option<PeerTokens>,
    stopping: watch::Receiver<bool>,
    unheard: Duration,
    scrub: Pace,
    ladder: Vec<u32>,
    packs_bytes: u64,
    hot_bytes: u64,
    forget_after: Duration,
    expiry: Expiry,
    makes_private_rooms: bool,
    needs_login: bool,
    web_origins: WebOrigins,
    songs_store: Option<StoreUrl>,
    backups: Option<BackupSchedule>,
    certificates: Arc<Certificates>,
    people: people::Settings,
    /// This process founds the cluster.
    is_founder: bool,
    /// Of the log.
    lost_lines: Option<LostLines>,
}

impl Parts {
    fn new(
        config: &Config,
        credential: Credential,
        world: World,
        observer: NodeObserver,
        clock_saver: ClockSaver,
        lines: Arc<Lines>,
        stopping: watch::Receiver<bool>,
    ) -> Self {
        let hub = Arc::<WatchHub>::default();
        let metrics = Arc::<Metrics>::default();
        Self {
            data: config.data.clone(),
            clock: clock_saver.clock(),
            applied: Arc::new(Applied::new(
                clock_saver.clock(),
                hub.clone(),
                observer.log.clone(),
                metrics.clone(),
            )),
            clock_saver,
            observer,
            hub,
            presence: Arc::default(),
            metrics,
            moves: Arc::default(),
            links: Arc::new(NodeChannels::new(&world, credential)),
            peer_tokens: config.access.peer_tokens.clone(),
            world,
            lines,
            stopping,
            unheard: Duration::from_millis(config.pause_idle_ms),
            scrub: Pace::mb_per_s(config.scrub_mb_per_s),
            ladder: config.renditions.clone(),
            packs_bytes: config.packs_bytes,
            hot_bytes: config.hot_bytes,
            forget_after: config.forget_after,
            expiry: Expiry::after(config.expire_rooms_after),
            makes_private_rooms: config.access.requires_login,
            needs_login: config.access.requires_login || config.access.token.is_some(),
            web_origins: config.access.web_origins.clone(),
            songs_store: config.songs_store.clone(),
            backups: config.backups.clone(),
            certificates: Arc::default(),
            people: config.access.people.clone(),
            is_founder: false,
            lost_lines: None,
        }
    }

    /// Joins or founds the cluster.
    async fn start(&self, runtime: &Handle, local: Arc<Local>) -> anyhow::Result<Group> {
        let stamper = LeaderStamps {
            clock: Arc::clone(&self.clock),
            presence: Arc::clone(&self.presence),
            metrics: Arc::clone(&self.metrics),
        };
        let applied = self.applied.clone();
        let holds_songs = Arc::new(move || applied.holds_songs());
        let sink = self.applied.clone();
        let starting = async move { local.start(Arc::new(stamper), sink, holds_songs).await };
        Ok(on_runtime::run(runtime, starting).await?)
    }

    /// Finds out whether the songs' store can be used, if there is to be one.
    async fn mirror(&self, group: &Group) -> anyhow::Result<Option<Mirror>> {
        let Some(store) = &self.songs_store else { return Ok(None) };
        Mirror::open(store, &self.world, &self.data, &group.cluster_id().to_string()).await
    }

    /// Starts what runs besides the group, and opens the doors for clients. What keeps the time runs on Raft's `runtime`, where no
    /// client holds it up.
    fn open(
        &self,
        group: &Group,
        (tasks, runtime): (&mut JoinSet<()>, &Handle),
        served: &Served,
        mirror: Option<Mirror>,
    ) -> anyhow::Result<()> {
        let cluster_id = group.cluster_id().0.to_vec();
        let (clock, presence) = (&self.clock, &self.presence);
        tasks.spawn(self.clock_saver.clone().run());
        tasks.spawn(self.certificates.clone().run(self.world.clone()));
        tasks.spawn(drop_slow(self.hub.clone(), self.lines.clone(), self.metrics.clone()));
        let voters =
            Voters { group: group.clone(), links: self.links.clone(), clock: clock.clone() };
        tasks.spawn_on(open_leaderships(voters, presence.clone()), runtime);
        tasks.spawn(log_leadership(group.clone()));
        tasks.spawn(mark_time(group.clone(), clock.clone()));
        let (moves, moving) = (self.moves.clone(), group.clone());
        tasks.spawn(async move { moves.count(moving).await });
        tasks.spawn(pause_idle_rooms(group.clone(), presence.clone(), clock.clone(), self.unheard));
        tasks.spawn(forget_unused(group.clone(), clock.clone(), self.forget_after));
        tasks.spawn(self.expiry.run(group.clone(), presence.clone(), clock.clone()));
        let follower = Follower {
            group: group.clone(),
            clock: clock.clone(),
            links: self.links.clone(),
            metrics: self.metrics.clone(),
            cluster_id: cluster_id.clone(),
        };
        tasks.spawn_on(follower.run(), runtime);

        let (links, metrics) = (self.links.clone(), self.metrics.clone());
        let forwarder = Forwarder::new(group.clone(), links, metrics, cluster_id.clone());
        let cluster = SongCluster { group: group.clone(), forwarder: forwarder.clone() };
        let open = || -> std::io::Result<_> {
            let packs =
                PackStore::open(&self.world, &self.data, self.packs_bytes, group.disk_room())?;
            let cluster = Arc::new(cluster);
            let blobs =
                Blobs::open(&self.world, &self.data, cluster, packs.clone(), self.scrub, mirror)?;
            Ok((packs, blobs))
        };
        let (packs, blobs) =
            open().with_context(|| format!("can't open the songs in {}", self.data.display()))?;
        let segments = Segments::new(&self.world, blobs.clone(), packs, self.hot_bytes);
        self.applied.connect(group, &blobs);
        tasks.spawn(blobs.clone().run());
        tasks.spawn(mark_lost_songs(group.clone(), blobs.clone()));
        let (world, ladder) = (self.world.clone(), self.ladder.clone());
        let rendering = Rendering { group: group.clone(), blobs: blobs.clone(), world, ladder };
        tasks.spawn(rendering.run());
        let people = self.open_people(group, &forwarder, tasks);
        // Set once: `run` calls this once.
        let _ = served.people.set(people.clone());
        let intake = served.intake.clone();
        let joined = Joined { group, forwarder, blobs, segments, people, cluster_id, intake };
        let _ = served.main.set(self.routes(&joined, tasks)?);
        (self.observer.started)(group, &self.clock);
        Ok(())
    }

    fn open_people(
        &self,
        group: &Group,
        forwarder: &Forwarder,
        tasks: &mut JoinSet<()>,
    ) -> Arc<Directory> {
        let (settings, forwarder, clock) =
            (self.people.clone(), forwarder.clone(), self.clock.clone());
        let people =
            Directory::new(&self.world, &self.data, settings, group.clone(), forwarder, clock);
        let people = Arc::new(people);
        let founder = self.is_founder.then(|| self.observer.claim.clone());
        tasks.spawn(people::keep_files(people.clone(), founder));
        tasks.spawn(people::erase_forgotten(group.clone()));
        people
    }
}

fn credential(config: &Config) -> anyhow::Result<Credential> {
    let access = &config.access;
    Ok(Credential::new(access.token.as_deref(), access.peer_tokens.as_ref())?)
}

fn group_config(config: &Config, credential: Credential) -> GroupConfig {
    GroupConfig {
        place: config.place,
        data: config.data.clone(),
        addresses: Addresses {
            clients: config.advertise.clone(),
            peers: config.peer_advertise.clone(),
        },
        peers: config.peers.clone(),
        credential,
        timing: config.timing,
        levels: Levels { allowed: config.level_max, ..Levels::default() },
    }
}
