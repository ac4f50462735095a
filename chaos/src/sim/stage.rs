//! Runs a plan: sets up the nodes and the clients in this process, and injects the planned faults.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use anyhow::Context;
use futures_util::future::{join, join_all};
use jam_proto::ids::RoomCode;
use jam_world::World;

use super::backups::{Backups, SPARE};
use super::clock::{MILLISECOND_NS, SECOND_NS};
use super::copy_counter::CopyCounter;
use super::director::Director;
use super::hosts::SimHosts;
use super::machine::Machine;
use super::music_folder;
use super::node::{SimNode, address, timing};
use super::object_store::ObjectStore;
use super::plan::{
    CLIENTS, DESKS, LISTENERS, OFFICE, Plan, WATCH, WATCHERS, desk_name, listener_name, node_name,
};
use super::time::Time;
use crate::coded_noise::{position_coded, wav};
use crate::harness::certificates::Certificates;
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::history::{History, Phase, What};
use crate::sound::coded_pcm;
use crate::workload::collector::Mount;
use crate::workload::{
    Client, Host, InProcessListener, Member, Orders, Party, Song, Watcher, WorkloadContext,
    collector, djs, editors, listening, operate, songs_home,
};

/// The name of the user who hosts the listeners' room.
const HOST: &str = "host";
/// The folder in which clients keep their state, each on its own machine.
const HOME: &str = "/home";
/// All editing clients share two rooms, and the listeners are in a third.
const ROOMS: usize = 3;
/// Clients send nothing for this long at the end of a run, so that their last requests are
/// answered.
const IDLE_AT_END_NS: i64 = 5 * SECOND_NS;
/// How long a run may go on past its plan, for an entry that is on its way to a node.
const SETTLE_MS_MAX: u64 = 500;
/// The lengths of the songs that the editing clients queue.
const SONG_SECS: [f64; 2] = [2.0, 3.5];
const SONG_RATE: u32 = 8000;
/// The lengths of the songs that the listeners hear.
const CONCERT_SECS: [f64; 3] = [3.0, 4.3, 5.9];
/// The listeners' songs have the sample rate of their devices, which keeps song transitions short.
const CONCERT_RATE: u32 = 48_000;

/// Runs a plan, and returns its history.
///
/// This process must be fresh, and [`entropy::begin`](super::entropy::begin) must have been called
/// with the plan's seed.
///
/// # Errors
/// If the simulation itself fails.
pub fn run(plan: &Plan, time: &Arc<Time>) -> anyhow::Result<History> {
    let recorder = HistoryRecorder::new(time.clone());
    let mut sim_hosts = SimHosts::new(plan.seed, (plan.latency_ms_min, plan.latency_ms_max), time);
    let context = workload_context(plan, &recorder);
    let mut backups = if plan.backups {
        let machine = sim_hosts.add_new(plan.seed, SPARE);
        Some(Backups::new(machine, context.clone(), timing(plan)))
    } else {
        None
    };
    let mut director = start_machines(&mut sim_hosts, plan, context)?;

    recorder.note(What::Phase(Phase::Safety));
    for now_ms in 0..plan.for_ms {
        update_faults(&mut director, &mut sim_hosts, plan, now_ms)?;
        if now_ms == plan.liveness_ms {
            recorder.note(What::Phase(Phase::Liveness));
        }
        if now_ms == plan.healed_ms {
            recorder.note(What::Phase(Phase::Healed));
        }

        sim_hosts.step()?;

        director.complete_scheduled_power_cuts(&mut sim_hosts);
        director.restart_exited_nodes(&mut sim_hosts)?;
        if let Some(backups) = &mut backups {
            backups.start_round_if_idle(&mut sim_hosts)?;
        }
    }

    // Nodes commit entries of their own, such as a song's analysis. States can be compared only
    // once all have applied the last one.
    for _ in 0..SETTLE_MS_MAX {
        if director.have_nodes_converged() {
            break;
        }
        sim_hosts.step()?;
    }
    director.record_digests();
    Ok(recorder.take())
}

/// Heals and injects the faults that are due. A fault's id is its position in the plan, from 1.
fn update_faults(
    director: &mut Director,
    sim_hosts: &mut SimHosts,
    plan: &Plan,
    now_ms: u64,
) -> anyhow::Result<()> {
    // Healing comes first, so that a fault does not overlap one that ends at the same time.
    for (fault_id, fault) in (1..).zip(&plan.faults) {
        if fault.until_ms == now_ms {
            director.heal(sim_hosts, fault_id, &fault.kind)?;
        }
    }

    for (fault_id, fault) in (1..).zip(&plan.faults) {
        if fault.at_ms == now_ms {
            director.inject(sim_hosts, fault_id, &fault.kind)?;
        }
    }
    Ok(())
}

/// Creates the machines of the nodes and the clients, and starts their processes.
fn start_machines(
    sim_hosts: &mut SimHosts,
    plan: &Plan,
    context: WorkloadContext,
) -> anyhow::Result<Director> {
    let recorder = &context.recorder;
    let orders = Orders::with_edges(plan.nodes + 1..=plan.members());
    let store = plan.has_store().then(|| Arc::new(ObjectStore::new(plan.seed, recorder.clone())));
    let sim_nodes = create_nodes(sim_hosts, plan, recorder, &orders, store.clone())?;
    let node_machines = sim_nodes.values().map(|node| node.machine().clone()).collect();
    let mount = music_folder::is_wanted(plan).then(|| music_folder::mount(node_machines));

    let mut editor_machines = Vec::new();
    for number in 1..=DESKS {
        editor_machines.push(sim_hosts.add_new(plan.seed, &desk_name(number)));
    }
    let watcher_machine = sim_hosts.add_new(plan.seed, WATCH);
    let mut listener_machines = Vec::new();
    for number in 1..=LISTENERS {
        listener_machines.push(sim_hosts.add_new(plan.seed, &listener_name(number)));
    }
    let office = sim_hosts.add_new(plan.seed, OFFICE);

    let mut director = Director::new(recorder, sim_nodes, orders.clone()).with_store(store);
    director.start_nodes(sim_hosts)?;
    for (index, machine) in (0..).zip(editor_machines) {
        start_editors(&mut director, sim_hosts, index, machine, context.clone())?;
    }
    start_watchers(&mut director, sim_hosts, watcher_machine, context.clone())?;
    for machine in listener_machines {
        start_listener(&mut director, sim_hosts, machine, &context.at_edges(plan.nodes))?;
    }

    let world = office.world();
    sim_hosts.start(OFFICE, run_office(world, context, orders, mount, plan.has_store()))?;
    Ok(director)
}

/// Creates the voters and the edges on new machines, and returns them by node id.
fn create_nodes(
    sim_hosts: &mut SimHosts,
    plan: &Plan,
    recorder: &HistoryRecorder,
    orders: &Orders,
    store: Option<Arc<ObjectStore>>,
) -> anyhow::Result<BTreeMap<u64, SimNode>> {
    let certificates = if plan.tls {
        // In a simulation, `SystemTime::now` is the time on a correct wall clock.
        let issuer = Certificates::new(SystemTime::now()).context("can't make certificates")?;
        Some(Arc::new(issuer))
    } else {
        None
    };
    let copy_counter = Arc::new(CopyCounter::new(store.clone()));

    let mut sim_nodes = BTreeMap::new();
    for node_id in 1..=plan.members() {
        let machine = sim_hosts.add_new(plan.seed, &node_name(node_id));
        let sim_node = SimNode::new(
            node_id,
            machine,
            recorder.clone(),
            orders.clone(),
            plan,
            certificates.clone(),
        )?;
        let sim_node = sim_node.with_copy_counter(copy_counter.clone()).with_store(store.clone());
        sim_nodes.insert(node_id, sim_node);
    }
    Ok(sim_nodes)
}

/// Starts the editing clients of one machine. `machine_index` counts those machines from 0.
fn start_editors(
    director: &mut Director,
    sim_hosts: &mut SimHosts,
    machine_index: u64,
    machine: Machine,
    context: WorkloadContext,
) -> anyhow::Result<()> {
    let machine_name = machine.name().to_owned();
    let starts = Cell::new(0);
    director.start_client(sim_hosts, &machine_name, move |sim_hosts| {
        starts.set(starts.get() + 1);
        let incarnation = starts.get();
        let context = context.clone();
        let world = machine.world();

        sim_hosts.start(machine.name(), async move {
            let run_client = |number| {
                let name = format!("c{}", machine_index * CLIENTS + number);
                Client::new(&name, incarnation, &world, context.clone()).run()
            };
            join_all((1..=CLIENTS).map(run_client)).await;
        })
    })
}

/// Starts the clients that watch rooms, and one more that does so like a web page.
fn start_watchers(
    director: &mut Director,
    sim_hosts: &mut SimHosts,
    machine: Machine,
    context: WorkloadContext,
) -> anyhow::Result<()> {
    let starts = Cell::new(0);
    director.start_client(sim_hosts, WATCH, move |sim_hosts| {
        starts.set(starts.get() + 1);
        let incarnation = starts.get();
        let context = context.clone();
        let world = machine.world();

        sim_hosts.start(WATCH, async move {
            let run_watcher =
                |number| Watcher::new(number, incarnation, &world, context.clone()).run();
            let page = Watcher::page(WATCHERS + 1, incarnation, &world, context.clone()).run();
            join(join_all((1..=WATCHERS).map(run_watcher)), page).await;
        })
    })
}

fn start_listener(
    director: &mut Director,
    sim_hosts: &mut SimHosts,
    machine: Machine,
    context: &WorkloadContext,
) -> anyhow::Result<()> {
    let listener = InProcessListener::new(machine.name(), machine.clocks().clone(), context);
    let machine_name = machine.name().to_owned();
    director.start_client(sim_hosts, &machine_name, move |sim_hosts| {
        let listener = listener.clone();
        let world = machine.world();
        sim_hosts.start(machine.name(), async move { listener.listen(world).await })
    })
}

/// Runs the clients that no fault affects: the host of the listeners' room, the operators, and the
/// workloads that the plan enables.
async fn run_office(
    world: World,
    context: WorkloadContext,
    orders: Orders,
    mount: Option<Mount>,
    has_store: bool,
) {
    let addresses = context.addresses.clone();
    if has_store {
        tokio::spawn(songs_home::run(world.clone(), context.clone()));
    }
    if let Some(mount) = mount {
        if context.people {
            tokio::spawn(collector::run(world.clone(), context.clone(), mount));
        } else {
            tokio::spawn(djs::run(world.clone(), context.clone(), mount));
        }
    }
    if context.people {
        tokio::spawn(Member::new(&world, context.clone()).run());
        tokio::spawn(Party::new(&world, context.clone()).run());
        tokio::spawn(editors::run(world.clone(), context.clone()));
    }

    let account = context.people.then(|| listening::run(world.clone(), context.clone()));
    let host = Host::new(HOST, &world, context).run();
    let operators = operate(&world, &addresses, orders);
    join(join(host, operators), join_all(account)).await;
}

/// Draws the rooms and the songs that all clients of a run share.
pub(super) fn workload_context(plan: &Plan, recorder: &HistoryRecorder) -> WorkloadContext {
    let mut draws = Stream::new(plan.seed, "scene");
    let rooms = (0..ROOMS).map(|_| RoomCode::from_random(draws.draw())).collect();
    let songs = SONG_SECS.map(|secs| {
        let samples = position_coded(draws.draw(), SONG_RATE, secs);
        Song::new(wav(&samples, 1, SONG_RATE), secs)
    });
    let concert = CONCERT_SECS.into_iter().enumerate().map(|(number, secs)| {
        let frames = (secs * f64::from(CONCERT_RATE)) as usize;
        Song::new(wav(&coded_pcm::song(number, frames), 2, CONCERT_RATE), secs)
    });

    WorkloadContext {
        rooms,
        songs: songs.into(),
        concert: concert.collect(),
        addresses: (1..=plan.members()).map(address).collect(),
        home: PathBuf::from(HOME),
        people: plan.people,
        recorder: recorder.clone(),
        seed: plan.seed,
        healed_ns: plan.healed_ms as i64 * MILLISECOND_NS,
        until_ns: plan.for_ms as i64 * MILLISECOND_NS - IDLE_AT_END_NS,
    }
}
