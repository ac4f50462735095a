//! Starts the participants of a run: nodes, clients, watchers, hosts and listeners.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use jam_api::server::UNAUTHENTICATED_PER_ADDRESS;
use jam_audio::clocks::ClockPair;
use jam_proto::ids::RoomCode;
use jam_world::World;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::attackers::{Aim, Attackers};
use super::backups::Backups;
use super::director::Director;
use super::impostor::Impostors;
use super::listener_process::ListenerProcess;
use super::machine::journal::Journal;
use super::managed_node::{ManagedNode, NodeOptions};
use super::music_folder;
use super::proxy_mesh::{Dialler, ProxyMesh};
use super::scenario::Load;
use super::schedule::Schedule;
use super::status_poller::{ClusterStatus, look_out};
use crate::coded_noise::{position_coded, wav};
use crate::harness::cluster::{binaries, free_ports, monotonic_ns};
use crate::harness::tls::Tls;
use crate::history::recorder::{HistoryRecorder, TrueTime};
use crate::history::seed::Stream;
use crate::sound::alignment;
use crate::sound::coded_pcm;
use crate::workload::{
    Client, Host, InProcessListener, Member, Orders, Party, Song, TrueClock, Watcher,
    WorkloadContext, collector, operate,
};

/// Clients stop this long before the end, so that their last requests are answered.
const REST_NS: i64 = 3_500_000_000;
/// The sample rate of the short songs that clients edit queues with.
const SMALL_RATE: u32 = 8000;
/// The sample rate of the songs that `jam join` processes hear.
const RATE: u32 = 48_000;
/// The sample rate of the songs and devices in the gallery, the room of the in-process listeners.
/// They share this machine with the nodes, and a hundred at [`RATE`] fill two cores.
const GALLERY_RATE: u32 = 16_000;
const SMALL_SECS: [f64; 2] = [2.0, 3.5];
/// The lengths of the songs that `jam join` processes hear.
const CONCERT_SECS: [f64; 4] = [7.0, 9.5, 12.0, 15.5];
const GALLERY_SECS: [f64; 3] = [3.0, 4.3, 5.9];
/// The first rooms of a run are the ones that clients edit. Two more follow for the listeners.
const EDITED_ROOMS: usize = 2;
/// How far a listener's sound device may drift from its nominal rate.
const DRIFT_PPM_MAX: i64 = 100;

/// The reference clock of a real run: the time since its start.
#[derive(Clone, Copy, Debug)]
pub struct Since {
    /// The start of the run, in CLOCK_MONOTONIC nanoseconds.
    pub begun_ns: i64,
}

impl TrueTime for Since {
    fn now_ns(&self) -> i64 {
        monotonic_ns() - self.begun_ns
    }
}

impl TrueClock for Since {
    fn true_at_raw(&self, raw_ns: i64) -> f64 {
        // The two clocks diverge only by NTP's steering, which is negligible in the moment since
        // the timestamp.
        let pair = ClockPair::new(World::real().clock.as_ref(), || World::real().clock.raw_ns());
        (pair.mono(raw_ns) - self.begun_ns) as f64
    }

    fn true_at_mono(&self, mono_ns: i64) -> f64 {
        (mono_ns - self.begun_ns) as f64
    }

    fn mono_rate(&self) -> f64 {
        1.0
    }
}

/// All participants of a run.
pub struct Stage {
    /// Owns the processes and links, and injects the faults.
    pub director: Director,
    /// The songs that `jam join` processes hear.
    pub songs: Vec<alignment::Song>,
    /// The tasks of the clients and of the other participants within this process.
    pub crowd: JoinSet<()>,
    /// The task that takes backups, if there is one. It ends by itself.
    pub backups: JoinSet<anyhow::Result<()>>,
    /// The context of the clients. The `jam join` processes listen in its last room.
    pub context: WorkloadContext,
}

/// The rooms and songs of a run.
struct Workloads {
    /// The context of the clients, and of the host that the `jam join` processes listen to.
    context: WorkloadContext,
    /// The context of the in-process listeners and their host.
    gallery: WorkloadContext,
    /// The files of the songs that `jam join` processes hear.
    song_files: Vec<PathBuf>,
}

/// Starts the nodes and the clients. The `jam join` processes are only prepared, because their room
/// must exist first.
pub async fn populate(
    schedule: &Schedule,
    dir: &Path,
    recorder: &HistoryRecorder,
    since: Since,
    journal: &Arc<Journal>,
) -> anyhow::Result<Stage> {
    let bin = binaries()?;
    let cluster = &schedule.scenario.cluster;
    let tls = cluster.tls.then(|| Tls::create(dir, schedule.scenario.members())).transpose()?;
    let mut mesh = create_mesh(schedule)?;
    mesh.connector = tls.as_ref().map(Tls::connector).transpose()?;
    let managed_nodes = start_nodes(schedule, dir, &bin, tls.as_ref(), &mut mesh, journal).await?;

    let (status_sender, standing) = watch::channel(ClusterStatus::default());
    let mut crowd = JoinSet::new();
    crowd.spawn(look_out(mesh.past_links(), mesh.addresses(), status_sender));

    let Workloads { context, gallery, song_files } = workloads(schedule, dir, recorder, &mesh)?;
    let orders = Orders::with_edges(cluster.nodes + 1..=schedule.scenario.members());
    let load = &schedule.scenario.load;
    start_clients(load, &mut mesh, &context, &orders, &mut crowd).await?;
    if load.gallery > 0 {
        start_gallery(load.gallery, &mut mesh, &gallery, since, &mut crowd).await?;
    }
    if let Some(folder) = music_folder::path(&schedule.scenario, dir) {
        let world = mesh.connect_here("collector").await?;
        crowd.spawn(collector::run(world, context.clone(), music_folder::mount(folder)));
    }

    let mut backups = JoinSet::new();
    if load.backups {
        let detours = mesh.connect(&Dialler::Client("backups".to_owned())).await?;
        let operator = Backups {
            context: context.clone(),
            detours,
            dir: dir.join("backups"),
            bin: bin.clone(),
            journal: journal.clone(),
        };
        backups.spawn(operator.run());
    }

    let room = context.rooms.last().context("there is a room")?.as_str().to_owned();
    let listener_processes =
        prepare_listeners(schedule, &room, dir, &bin, tls.as_ref(), &mut mesh, journal).await?;

    let song = context.songs.first().context("there is a song")?;
    let track = blake3::Hash::from_bytes(song.track).to_hex().to_string();
    let aim = Aim { servers: mesh.addresses().join(","), room, track };

    let director = Director {
        recorder: recorder.clone(),
        seed: schedule.seed,
        dir: dir.to_owned(),
        managed_nodes,
        listener_processes,
        mesh,
        tls,
        standing,
        orders,
        journal: journal.clone(),
        spoilt: None,
        leaving: BTreeMap::new(),
        begun: BTreeMap::new(),
        stuck: BTreeMap::new(),
        impostors: Impostors::default(),
        attackers: Attackers::default(),
        aim,
        rejoins: BTreeMap::new(),
        restarts: BTreeMap::new(),
    };

    let songs =
        song_files.iter().map(|file| alignment::read_song(file)).collect::<Result<_, _>>()?;
    Ok(Stage { director, songs, crowd, backups, context })
}

/// Reserves the ports of all nodes and edges, and creates the mesh that will hold their links.
fn create_mesh(schedule: &Schedule) -> anyhow::Result<ProxyMesh> {
    let cluster = &schedule.scenario.cluster;
    let nodes = schedule.scenario.members() as usize;
    let mut ports = free_ports(if cluster.peer_port { 2 * nodes } else { nodes })?;
    let peer_ports = cluster.peer_port.then(|| ports.split_off(nodes));
    Ok(ProxyMesh::new(schedule.seed, ports, peer_ports))
}

/// Starts all members of the scenario's cluster. Each reaches its peers through the proxies of
/// `mesh`.
async fn start_nodes(
    schedule: &Schedule,
    dir: &Path,
    bin: &Path,
    tls: Option<&Tls>,
    mesh: &mut ProxyMesh,
    journal: &Arc<Journal>,
) -> anyhow::Result<BTreeMap<u64, ManagedNode>> {
    let options = NodeOptions {
        dir,
        bin,
        volumes: schedule.scenario.needs_volumes(),
        planted: schedule.planted.as_deref(),
        clocks: schedule.faults.iter().any(|fault| fault.what.needs_faketime()),
        journal,
    };

    let mut managed_nodes = BTreeMap::new();
    for node_id in 1..=schedule.scenario.members() {
        let detours = mesh.connect(&Dialler::Node(node_id)).await?;
        let mut flags = node_flags(schedule, node_id, mesh, detours);
        if let Some(tls) = tls {
            flags.extend(tls.node_flags(node_id));
        }
        if let Some(music) = music_folder::path(&schedule.scenario, dir) {
            flags.extend(["--music".to_owned(), format!("tunes={}", music.display())]);
        }

        let mut managed = ManagedNode::new(node_id, flags, &options)?;
        managed.older = schedule.scenario.cluster.older.clone();
        managed.start()?;
        managed_nodes.insert(node_id, managed);
    }
    Ok(managed_nodes)
}

/// Starts the clients that edit, watch and operate, and the host of the listeners' room.
async fn start_clients(
    load: &Load,
    mesh: &mut ProxyMesh,
    context: &WorkloadContext,
    orders: &Orders,
    crowd: &mut JoinSet<()>,
) -> anyhow::Result<()> {
    for number in 1..=load.clients {
        let name = format!("c{number}");
        let world = mesh.connect_here(&name).await?;
        let incarnation = 1;
        crowd.spawn(Client::new(&name, incarnation, &world, context.clone()).run());
    }

    let world = mesh.connect_here("watch").await?;
    for number in 1..=load.watchers {
        crowd.spawn(Watcher::new(number, 1, &world, context.clone()).run());
    }

    let world = mesh.connect_here("office").await?;
    if load.people {
        crowd.spawn(Member::new(&world, context.clone()).run());
        crowd.spawn(Member::stay_logged_in(world.clone(), context.clone()));
        crowd.spawn(Party::new(&world, context.clone()).run());
    }
    let addresses = context.addresses.clone();
    let orders = orders.clone();
    crowd.spawn(async move { operate(&world, &addresses, orders).await });

    if load.listeners > 0 {
        let world = mesh.connect_here("host").await?;
        let host = Host::new("host", &world, context.clone());
        on_a_thread("host", move || host.run())?;
    }
    Ok(())
}

/// Starts `count` in-process listeners and the host of their room.
async fn start_gallery(
    count: u64,
    mesh: &mut ProxyMesh,
    gallery: &WorkloadContext,
    since: Since,
    crowd: &mut JoinSet<()>,
) -> anyhow::Result<()> {
    let world = mesh.connect_here("gallery").await?;
    let host = Host::new("curator", &world, gallery.clone());
    on_a_thread("curator", move || host.run())?;

    for number in 1..=count {
        let guest = InProcessListener::new(&format!("g{number}"), Arc::new(since), gallery);
        crowd.spawn(guest.at_rate(GALLERY_RATE).listen(world.clone()));
    }
    Ok(())
}

/// Prepares the `jam join` processes and their links, without starting them.
async fn prepare_listeners(
    schedule: &Schedule,
    room: &str,
    dir: &Path,
    bin: &Path,
    tls: Option<&Tls>,
    mesh: &mut ProxyMesh,
    journal: &Arc<Journal>,
) -> anyhow::Result<Vec<ListenerProcess>> {
    let mut draws = Stream::new(schedule.seed, "joiners");
    let mut listener_processes = Vec::new();
    for number in 1..=schedule.scenario.load.listeners {
        let name = format!("l{number}");
        let detours = mesh.connect(&Dialler::Client(name.clone())).await?;

        // With edges, each listener is given one of them, and has to learn the other nodes from it.
        let mut servers = mesh.addresses();
        let edges = servers.split_off(schedule.scenario.cluster.nodes as usize);
        if let Some(edge) = edges.into_iter().cycle().nth(number as usize - 1) {
            servers = vec![edge];
        }

        let scheme = if tls.is_some() { "https://" } else { "" };
        let servers = servers.into_iter().map(|address| format!("{scheme}{address}"));
        let servers = servers.collect::<Vec<_>>().join(",");
        let mut flags = vec!["--servers".to_owned(), servers, "--connect-to".to_owned(), detours];
        if let Some(tls) = tls {
            flags.extend(["--ca".to_owned(), tls.ca()]);
        }

        let drift_ppm = draws.within(-DRIFT_PPM_MAX..=DRIFT_PPM_MAX);
        listener_processes.push(ListenerProcess::new(
            &name,
            room,
            drift_ppm,
            flags,
            (dir, bin),
            (journal, schedule.planted.as_deref()),
        )?);
    }
    Ok(listener_processes)
}

/// Runs a future that is not `Send` on a thread of its own. The thread ends with the future, when
/// the clients stop.
fn on_a_thread<F: Future<Output = ()>>(
    name: &str,
    begin: impl FnOnce() -> F + Send + 'static,
) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let thread = std::thread::Builder::new().name(name.to_owned());
    thread.spawn(move || runtime.block_on(async { begin().await })).map(drop)?;
    Ok(())
}

/// The arguments of a node's `jamd`. `detours` is the value of `--connect-to`.
fn node_flags(schedule: &Schedule, node_id: u64, mesh: &ProxyMesh, detours: String) -> Vec<String> {
    let cluster = &schedule.scenario.cluster;
    // The list names the voters and this node, but no other edge.
    let peers: Vec<String> = (1_u64..)
        .zip(mesh.peer_addresses())
        .filter(|(peer, _)| *peer <= cluster.nodes || *peer == node_id)
        .map(|(peer, address)| format!("{peer}={address}"))
        .collect();

    let mut flags = vec![
        ("--id", node_id.to_string()),
        ("--listen", mesh.address(node_id)),
        ("--peers", peers.join(",")),
        // The sound checker knows the originals to the frame. It would not recognise a rendition
        // that a listener falls back to on a poor connection.
        ("--renditions", "none".to_owned()),
        ("--connect-to", detours),
        ("--snapshot-every", cluster.snapshot_every.to_string()),
        ("--keep-entries", cluster.keep_entries.to_string()),
        ("--heartbeat-ms", cluster.heartbeat_ms.to_string()),
        ("--election-ms", cluster.election_ms.clone()),
    ];
    if cluster.peer_port {
        flags.push(("--peer-listen", mesh.peer_address(node_id)));
    }
    // The party must get in even where an operator limits unauthenticated connections per address.
    if super::guests::are_wanted(&schedule.scenario) {
        flags.push(("--strangers-per-address", UNAUTHENTICATED_PER_ADDRESS.to_string()));
    }

    flags.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]).collect()
}

/// Draws the rooms and generates the songs of a run.
fn workloads(
    schedule: &Schedule,
    dir: &Path,
    recorder: &HistoryRecorder,
    mesh: &ProxyMesh,
) -> anyhow::Result<Workloads> {
    let mut draws = Stream::new(schedule.seed, "scene");
    let mut rooms: Vec<RoomCode> =
        (0..EDITED_ROOMS + 2).map(|_| RoomCode::from_random(draws.draw())).collect();
    let small = SMALL_SECS.map(|secs| {
        Song::new(wav(&position_coded(draws.draw(), SMALL_RATE, secs), 1, SMALL_RATE), secs)
    });

    let folder = dir.join("songs");
    std::fs::create_dir_all(&folder).with_context(|| format!("can't make {}", folder.display()))?;
    let mut concert = Vec::new();
    let mut song_files = Vec::new();
    for (number, secs) in CONCERT_SECS.into_iter().enumerate() {
        let samples = position_coded(draws.draw(), RATE, secs);
        let bytes = wav(&samples.iter().map(|sample| sample * 0.7).collect::<Vec<_>>(), 1, RATE);
        let file = folder.join(format!("{}.wav", number + 1));
        std::fs::write(&file, &bytes).with_context(|| format!("can't write {}", file.display()))?;
        song_files.push(file);
        concert.push(Song::new(bytes, secs));
    }

    let gallery_songs = GALLERY_SECS.into_iter().enumerate().map(|(number, secs)| {
        let frames = (secs * f64::from(GALLERY_RATE)) as usize;
        Song::new(wav(&coded_pcm::song(number, frames), 2, GALLERY_RATE), secs)
    });
    let gallery_songs = gallery_songs.collect();

    // Both contexts have the edited rooms, followed by the room of their own listeners.
    let gallery_room = rooms.pop().context("there are four")?;
    let edited: Vec<RoomCode> = rooms[..EDITED_ROOMS].to_vec();
    let context = WorkloadContext {
        rooms: rooms.into(),
        songs: small.into(),
        concert: concert.into(),
        addresses: mesh.addresses().into(),
        home: dir.join("host"),
        people: schedule.scenario.load.people,
        recorder: recorder.clone(),
        seed: schedule.seed,
        healed_ns: schedule.healed_ms as i64 * 1_000_000,
        until_ns: schedule.for_ms as i64 * 1_000_000 - REST_NS,
    };
    let gallery = WorkloadContext {
        rooms: edited.into_iter().chain([gallery_room]).collect(),
        concert: gallery_songs,
        home: dir.join("gallery"),
        ..context.clone()
    };
    Ok(Workloads { context, gallery, song_files })
}
