//! A run: nodes, clients and watchers in one process, and a director who breaks them as planned.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use anyhow::Context;
use futures_util::future::{join, join_all};
use jam_proto::ids::RoomCode;

use super::backups::{Backups, SPARE};
use super::copy_counter::Census;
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
use crate::workload::{
    Client, Host, InProcessListener, Member, Orders, Party, Song, Watcher, WorkloadContext,
    collector, djs, editors, listening, operate, songs_home,
};

const HOST: &str = "host";
/// Where clients keep what is theirs, each on its own machine.
const HOME: &str = "/home";
/// Two that everybody edits, and the one of the host.
const ROOMS: usize = 3;
/// Clients rest for so long at the end: what they asked for last is answered.
const REST_NS: i64 = 5_000_000_000;
/// How long a run may go on past its plan, for an entry that is on its way to a node.
const SETTLE_MS_MAX: u64 = 500;
const SONG_RATE: u32 = 8000;
/// That of the listeners' devices: seams stay short.
const CONCERT_RATE: u32 = 48_000;

/// Runs a plan in this process, which must be fresh and whose entropy is that of the seed.
///
/// # Errors
/// If the simulation itself failed.
pub fn run(plan: &Plan, time: &Arc<Time>) -> anyhow::Result<History> {
    let recorder = HistoryRecorder::new(time.clone());
    let mut sim_hosts = SimHosts::new(plan.seed, (plan.latency_ms_min, plan.latency_ms_max), time);
    let context = context(plan, &recorder);
    let mut backups = plan.backups.then(|| {
        let machine = Machine::new(plan.seed, SPARE, time);
        sim_hosts.add(&machine);
        Backups::new(machine, context.clone(), timing(plan))
    });
    let mut director = populate(&mut sim_hosts, plan, time, context)?;
    recorder.note(What::Phase(Phase::Safety));
    for at_ms in 0..plan.for_ms {
        // First what ends, so that a fault that begins now finds a healed world.
        for (number, fault) in (1..).zip(&plan.faults).filter(|(_, fault)| fault.until_ms == at_ms)
        {
            director.heal(&mut sim_hosts, number, fault)?;
        }
        for (number, fault) in (1..).zip(&plan.faults).filter(|(_, fault)| fault.at_ms == at_ms) {
            director.break_it(&mut sim_hosts, number, fault)?;
        }
        if at_ms == plan.liveness_ms {
            recorder.note(What::Phase(Phase::Liveness));
        }
        if at_ms == plan.healed_ms {
            recorder.note(What::Phase(Phase::Healed));
        }
        sim_hosts.step()?;
        director.burn(&mut sim_hosts);
        director.supervise(&mut sim_hosts)?;
        if let Some(backups) = &mut backups {
            backups.go_on(&mut sim_hosts)?;
        }
    }
    // Nodes commit entries of their own, such as a song's analysis. States can be compared only
    // once all have applied the last one.
    for _ in 0..SETTLE_MS_MAX {
        if director.are_level() {
            break;
        }
        sim_hosts.step()?;
    }
    director.tell_states();
    Ok(recorder.take())
}

fn populate(
    sim_hosts: &mut SimHosts,
    plan: &Plan,
    time: &Arc<Time>,
    context: WorkloadContext,
) -> anyhow::Result<Director> {
    let recorder = &context.recorder;
    let mut wire = |name: &str| {
        let machine = Machine::new(plan.seed, name, time);
        sim_hosts.add(&machine);
        machine
    };
    let orders = Orders::with_edges(plan.nodes + 1..=plan.members());
    // By the time that the clocks show which are right.
    let certificates = plan.tls.then(|| Certificates::new(SystemTime::now())).transpose();
    let certificates = certificates.context("can't make certificates")?.map(Arc::new);
    let store = plan.has_store().then(|| Arc::new(ObjectStore::new(plan.seed, recorder.clone())));
    let census = Arc::new(Census::new(store.clone()));
    let sim_node = |place| {
        let machine = wire(&node_name(place));
        let (recorder, orders) = (recorder.clone(), orders.clone());
        let empty = SimNode::new(place, machine, recorder, orders, plan, certificates.clone());
        Ok((place, empty?.with_census(census.clone()).with_store(store.clone())))
    };
    let sim_nodes: BTreeMap<_, _> =
        (1..=plan.members()).map(sim_node).collect::<anyhow::Result<_>>()?;
    let machines = sim_nodes.values().map(|node| node.machine().clone()).collect();
    let mount = music_folder::is_wanted(plan).then(|| music_folder::mount(machines));
    let desks: Vec<_> = (1..=DESKS).map(|number| wire(&desk_name(number))).collect();
    let watch = wire(WATCH);
    let guests: Vec<_> = (1..=LISTENERS).map(|number| wire(&listener_name(number))).collect();
    let office = wire(OFFICE);

    let mut director = Director::new(recorder, sim_nodes, orders.clone(), store.clone());
    director.start_nodes(sim_hosts)?;
    for (desk, machine) in (0..).zip(desks) {
        let (context, lives) = (context.clone(), Cell::new(0));
        let name = machine.name().to_owned();
        director.start_client(sim_hosts, &name, move |sim_hosts| {
            lives.set(lives.get() + 1);
            let (life, context, world) = (lives.get(), context.clone(), machine.world());
            sim_hosts.start(machine.name(), async move {
                let client = |number| {
                    let name = format!("c{}", desk * CLIENTS + number);
                    Client::new(&name, life, &world, context.clone()).run()
                };
                join_all((1..=CLIENTS).map(client)).await;
            })
        })?;
    }
    let (seen, lives) = (context.clone(), Cell::new(0));
    director.start_client(sim_hosts, WATCH, move |sim_hosts| {
        lives.set(lives.get() + 1);
        let (life, context, world) = (lives.get(), seen.clone(), watch.world());
        sim_hosts.start(WATCH, async move {
            let watcher = |number| Watcher::new(number, life, &world, context.clone()).run();
            let page = Watcher::page(WATCHERS + 1, life, &world, context.clone()).run();
            join(join_all((1..=WATCHERS).map(watcher)), page).await;
        })
    })?;
    for machine in guests {
        let guest = InProcessListener::new(
            machine.name(),
            machine.clocks().clone(),
            &context.at_edges(plan.nodes),
        );
        let name = machine.name().to_owned();
        director.start_client(sim_hosts, &name, move |sim_hosts| {
            let (guest, world) = (guest.clone(), machine.world());
            sim_hosts.start(machine.name(), async move { guest.listen(world).await })
        })?;
    }
    let world = office.world();
    sim_hosts.start(OFFICE, async move {
        let addresses = context.addresses.clone();
        if store.is_some() {
            tokio::spawn(songs_home::run(world.clone(), context.clone()));
        }
        if let Some(mount) = mount {
            match context.people {
                true => tokio::spawn(collector::run(world.clone(), context.clone(), mount)),
                false => tokio::spawn(djs::run(world.clone(), context.clone(), mount)),
            };
        }
        if context.people {
            tokio::spawn(Member::new(&world, context.clone()).run());
            tokio::spawn(Party::new(&world, context.clone()).run());
            tokio::spawn(editors::run(world.clone(), context.clone()));
        }
        let account = context.people.then(|| listening::run(world.clone(), context.clone()));
        let others =
            join(Host::new(HOST, &world, context).run(), operate(&world, &addresses, orders));
        join(others, join_all(account)).await;
    })?;
    Ok(director)
}

pub(super) fn context(plan: &Plan, recorder: &HistoryRecorder) -> WorkloadContext {
    let mut draws = Stream::new(plan.seed, "scene");
    let rooms = (0..ROOMS).map(|_| RoomCode::from_random(draws.draw())).collect();
    let songs = [2.0, 3.5].map(|secs| {
        let samples = position_coded(draws.draw(), SONG_RATE, secs);
        Song::new(wav(&samples, 1, SONG_RATE), secs)
    });
    let concert = (0..).zip([3.0, 4.3, 5.9]).map(|(number, secs): (usize, f64)| {
        let frames = (secs * f64::from(CONCERT_RATE)) as usize;
        Song::new(wav(&coded_pcm::song(number, frames), 2, CONCERT_RATE), secs)
    });
    let healed_ns = plan.healed_ms as i64 * 1_000_000;
    let until_ns = plan.for_ms as i64 * 1_000_000 - REST_NS;
    let (recorder, seed, concert) = (recorder.clone(), plan.seed, concert.collect());
    let addresses = (1..=plan.members()).map(address).collect();
    let home = PathBuf::from(HOME);
    WorkloadContext {
        rooms,
        songs: songs.into(),
        concert,
        addresses,
        home,
        people: plan.people,
        recorder,
        seed,
        healed_ns,
        until_ns,
    }
}
