//! Who takes part in a run: nodes, clients, watchers, hosts, those who listen.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use jam_audio::clocks::ClockPair;
use jam_cluster::server::STRANGERS_PER_ADDRESS;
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

/// Clients rest for so long at the end: what they asked for last is answered, ns.
const REST_NS: i64 = 3_500_000_000;
const SMALL_RATE: u32 = 8000;
const RATE: u32 = 48_000;
/// Of the gallery's songs and devices. Its listeners share this machine with the nodes, and a
/// hundred at [`RATE`] fill two cores.
const GALLERY_RATE: u32 = 16_000;
/// Lengths of the songs that listeners hear, s.
const CONCERT_SECS: [f64; 4] = [7.0, 9.5, 12.0, 15.5];
/// Off what they say, parts per million.
const DRIFT_PPM_MAX: i64 = 100;

/// True time of a real run.
#[derive(Clone, Copy, Debug)]
pub struct Since {
    /// CLOCK_MONOTONIC at its begin, ns.
    pub begun_ns: i64,
}

impl TrueTime for Since {
    fn now_ns(&self) -> i64 {
        monotonic_ns() - self.begun_ns
    }
}

impl TrueClock for Since {
    fn true_at_raw(&self, raw_ns: i64) -> f64 {
        // The two run apart by what NTP steers: nothing, over the moment since the stamp.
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

/// All that runs.
pub struct Stage {
    /// Who breaks it.
    pub director: Director,
    /// The songs that listeners hear.
    pub songs: Vec<alignment::Song>,
    /// Clients and all others within this process.
    pub crowd: JoinSet<()>,
    /// Whoever takes backups. It ends by itself.
    pub backups: JoinSet<anyhow::Result<()>>,
    /// All who listen in processes of their own join this.
    pub context: WorkloadContext,
}

/// Starts nodes and crowd. Listeners join later: a room must be there.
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
    let mut mesh = wire_up(schedule)?;
    mesh.connector = tls.as_ref().map(Tls::connector).transpose()?;
    let managed_nodes =
        start_nodes(schedule, (dir, &bin), tls.as_ref(), &mut mesh, journal).await?;
    let (tell, standing) = watch::channel(ClusterStatus::default());
    let mut crowd = JoinSet::new();
    crowd.spawn(look_out(mesh.past_links(), mesh.addresses(), tell));
    let (context, gallery, files) = scenes(schedule, dir, recorder, &mesh)?;
    let orders = Orders::with_edges(cluster.nodes + 1..=schedule.scenario.members());
    let load = &schedule.scenario.load;
    start_clients(load, &mut mesh, &context, &orders, &mut crowd).await?;
    if load.gallery > 0 {
        let world = mesh.connect_here("gallery").await?;
        let host = Host::new("curator", &world, gallery.clone());
        on_a_thread("curator", move || host.run())?;
        for number in 1..=load.gallery {
            let guest = InProcessListener::new(&format!("g{number}"), Arc::new(since), &gallery);
            crowd.spawn(guest.at_rate(GALLERY_RATE).listen(world.clone()));
        }
    }
    if let Some(folder) = music_folder::path(&schedule.scenario, dir) {
        let world = mesh.connect_here("collector").await?;
        crowd.spawn(collector::run(world, context.clone(), music_folder::mount(folder)));
    }
    let mut backups = JoinSet::new();
    if load.backups {
        let detours = mesh.connect(&Dialler::Client("backups".to_owned())).await?;
        let (context, dir, bin) = (context.clone(), dir.join("backups"), bin.clone());
        backups.spawn(Backups { context, detours, dir, bin, journal: journal.clone() }.run());
    }
    let room = context.rooms.last().context("there is a room")?.as_str().to_owned();
    let listener_processes =
        invite_listeners(schedule, &room, (dir, &bin), tls.as_ref(), &mut mesh, journal).await?;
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
    let songs = files.iter().map(|file| alignment::read_song(file)).collect::<Result<_, _>>()?;
    Ok(Stage { director, songs, crowd, backups, context })
}

/// The links between all nodes that there will be.
fn wire_up(schedule: &Schedule) -> anyhow::Result<ProxyMesh> {
    let cluster = &schedule.scenario.cluster;
    let nodes = schedule.scenario.members() as usize;
    let mut ports = free_ports(if cluster.peer_door { 2 * nodes } else { nodes })?;
    let peer_ports = cluster.peer_door.then(|| ports.split_off(nodes));
    Ok(ProxyMesh::new(schedule.seed, ports, peer_ports))
}

async fn start_nodes(
    schedule: &Schedule,
    (dir, bin): (&Path, &Path),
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
    for place in 1..=schedule.scenario.members() {
        let detours = mesh.connect(&Dialler::Node(place)).await?;
        let mut flags = node_flags(schedule, place, mesh, detours);
        flags.extend(tls.into_iter().flat_map(|tls| tls.node_flags(place)));
        let music = music_folder::path(&schedule.scenario, dir);
        flags.extend(
            music
                .into_iter()
                .flat_map(|it| ["--music".to_owned(), format!("tunes={}", it.display())]),
        );
        let mut managed = ManagedNode::new(place, flags, &options)?;
        managed.older = schedule.scenario.cluster.older.clone();
        managed.start()?;
        managed_nodes.insert(place, managed);
    }
    Ok(managed_nodes)
}

/// Those who edit, watch and operate, and the host of the listeners' room.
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
        crowd.spawn(Client::new(&name, 1, &world, context.clone()).run());
    }
    let world = mesh.connect_here("watch").await?;
    for number in 1..=load.watchers {
        crowd.spawn(Watcher::new(number, 1, &world, context.clone()).run());
    }
    let world = mesh.connect_here("office").await?;
    if load.people {
        crowd.spawn(Member::new(&world, context.clone()).run());
        crowd.spawn(Party::new(&world, context.clone()).run());
    }
    let (addresses, told) = (context.addresses.clone(), orders.clone());
    crowd.spawn(async move { operate(&world, &addresses, told).await });
    if load.listeners > 0 {
        let world = mesh.connect_here("host").await?;
        let host = Host::new("host", &world, context.clone());
        on_a_thread("host", move || host.run())?;
    }
    Ok(())
}

/// Those who will listen in processes of their own.
async fn invite_listeners(
    schedule: &Schedule,
    room: &str,
    (dir, bin): (&Path, &Path),
    tls: Option<&Tls>,
    mesh: &mut ProxyMesh,
    journal: &Arc<Journal>,
) -> anyhow::Result<Vec<ListenerProcess>> {
    let mut draws = Stream::new(schedule.seed, "joiners");
    let mut listener_processes = Vec::new();
    for number in 1..=schedule.scenario.load.listeners {
        let name = format!("l{number}");
        let detours = mesh.connect(&Dialler::Client(name.clone())).await?;
        let scheme = if tls.is_some() { "https://" } else { "" };
        // With edges, each listener is given one of them, and has to learn the other nodes from it.
        let mut servers = mesh.addresses();
        let edges = servers.split_off(schedule.scenario.cluster.nodes as usize);
        if let Some(edge) = edges.into_iter().cycle().nth(number as usize - 1) {
            servers = vec![edge];
        }
        let servers = servers.into_iter().map(|address| format!("{scheme}{address}"));
        let servers = servers.collect::<Vec<_>>().join(",");
        let flags = ["--servers", &servers, "--connect-to", &detours].map(str::to_owned);
        let ca = tls.into_iter().flat_map(|tls| ["--ca".to_owned(), tls.ca()]);
        let drift_ppm = draws.within(-DRIFT_PPM_MAX..=DRIFT_PPM_MAX);
        listener_processes.push(ListenerProcess::new(
            &name,
            room,
            drift_ppm,
            flags.into_iter().chain(ca).collect(),
            (dir, bin),
            (journal, schedule.planted.as_deref()),
        )?);
    }
    Ok(listener_processes)
}

/// Whoever can't change threads gets one; it ends with its future, when it is time to rest.
fn on_a_thread<F: Future<Output = ()>>(
    name: &str,
    begin: impl FnOnce() -> F + Send + 'static,
) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let thread = std::thread::Builder::new().name(name.to_owned());
    thread.spawn(move || runtime.block_on(async { begin().await })).map(drop)?;
    Ok(())
}

fn node_flags(schedule: &Schedule, place: u64, mesh: &ProxyMesh, detours: String) -> Vec<String> {
    let cluster = &schedule.scenario.cluster;
    let peers: Vec<String> = (1..)
        .zip(mesh.peer_addresses())
        .filter(|(peer, _): &(u64, _)| *peer <= cluster.nodes || *peer == place)
        .map(|(place, address): (u64, _)| format!("{place}={address}"))
        .collect();
    // The party has to get in also where an operator has set this limit.
    let limit = super::guests::are_wanted(&schedule.scenario)
        .then(|| ("--strangers-per-address", STRANGERS_PER_ADDRESS.to_string()));
    let own_door = cluster.peer_door.then(|| ("--peer-listen", mesh.peer_address(place)));
    [
        ("--id", place.to_string()),
        ("--listen", mesh.address(place)),
        ("--peers", peers.join(",")),
        // The judge of sound knows the originals to the frame: what a listener falls back to on a
        // poor line it would not.
        ("--renditions", "none".to_owned()),
        ("--connect-to", detours),
        ("--snapshot-every", cluster.snapshot_every.to_string()),
        ("--keep-entries", cluster.keep_entries.to_string()),
        ("--heartbeat-ms", cluster.heartbeat_ms.to_string()),
        ("--election-ms", cluster.election_ms.clone()),
    ]
    .into_iter()
    .chain(own_door)
    .chain(limit)
    .flat_map(|(flag, value)| [flag.to_owned(), value])
    .collect()
}

/// The context of the listeners in processes of their own, that of those within this one, and the
/// files of the former's songs.
fn scenes(
    schedule: &Schedule,
    dir: &Path,
    recorder: &HistoryRecorder,
    mesh: &ProxyMesh,
) -> anyhow::Result<(WorkloadContext, WorkloadContext, Vec<std::path::PathBuf>)> {
    let mut draws = Stream::new(schedule.seed, "scene");
    let mut rooms: Vec<RoomCode> = (0..4).map(|_| RoomCode::from_random(draws.draw())).collect();
    let small = [2.0, 3.5].map(|secs| {
        Song::new(wav(&position_coded(draws.draw(), SMALL_RATE, secs), 1, SMALL_RATE), secs)
    });
    let folder = dir.join("songs");
    std::fs::create_dir_all(&folder).with_context(|| format!("can't make {}", folder.display()))?;
    let mut concert = Vec::new();
    let mut files = Vec::new();
    for (number, secs) in CONCERT_SECS.into_iter().enumerate() {
        let samples = position_coded(draws.draw(), RATE, secs);
        let bytes = wav(&samples.iter().map(|one| one * 0.7).collect::<Vec<_>>(), 1, RATE);
        let file = folder.join(format!("{}.wav", number + 1));
        std::fs::write(&file, &bytes).with_context(|| format!("can't write {}", file.display()))?;
        files.push(file);
        concert.push(Song::new(bytes, secs));
    }
    let told = (0..).zip([3.0, 4.3, 5.9]).map(|(number, secs): (usize, f64)| {
        let frames = (secs * f64::from(GALLERY_RATE)) as usize;
        Song::new(wav(&coded_pcm::song(number, frames), 2, GALLERY_RATE), secs)
    });
    let told = told.collect();
    let gallery_room = rooms.pop().context("there are four")?;
    let shared: Vec<RoomCode> = rooms[..2].to_vec();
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
        rooms: shared.into_iter().chain([gallery_room]).collect(),
        concert: told,
        home: dir.join("gallery"),
        ..context.clone()
    };
    Ok((context, gallery, files))
}
