//! `jam-chaos sim --schedules`: a weekly time falls due around a failover or an outage, in a night
//! in which the clocks change.
//!
//! The time is a start, which opens requests. Its owner calls the last song whenever they are open,
//! so a second firing would show.
//!
//! Every other dozen of seeds simulates a [`household`] instead.

mod case;
mod household;
mod people;
mod speaker;

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use jam_link::{Address, Options};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::party_client::PartyClient;
use jam_proto::wire::v1::schedule_client::ScheduleClient;
use jam_world::{Clock, World};
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;

use super::{Case, Cause, Scene};
use crate::history::seed::Stream;
use crate::promises::schedules::Occurrence;
use crate::sim::plan::{Fault, FaultKind, OFFICE};
use crate::workload::WorkloadContext;

/// 02:30 in Berlin on two Sundays of 2030: one that the clocks skip, and one that they repeat an
/// hour later.
const DUE_UNIX: [u64; 2] = [1_901_151_000, 1_919_291_400];
/// Enough to save the time.
const DUE_AFTER: Duration = Duration::from_secs(12);
/// The outages that end in time, and those that do not. One ends just before a repeated 02:30.
const SHORT_SECS: [u64; 3] = [30, 300, 540];
const LONG_SECS: [u64; 3] = [620, 3_590, 2 * 86_400];
const FAULT_STEPPED: Duration = Duration::from_secs(5);
const SETTLE: Duration = Duration::from_secs(20);
const OWNER: &str = "host";
const UNHEARD: &str = "no device played it";
const OWNER_PAUSE: Duration = Duration::from_millis(300);
const CALL_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) fn simulate(seed: u64) -> Result<String> {
    if seed / 12 % 2 == 1 {
        return household::simulate(seed);
    }

    let mut draws = Stream::new(seed, "schedule");
    let outages = [Cause::Kill, Cause::PowerCut, Cause::Stop, Cause::Suspend, Cause::NoQuorum];
    // `None`: only the leader is killed.
    let cause = outages.get((seed / 2 % 6) as usize).copied();
    let is_single = !matches!(cause, None | Some(Cause::NoQuorum)) && draws.one_in(2);
    let nodes = if is_single { 1 } else { 3 };
    let leaps = if seed.is_multiple_of(2) { SHORT_SECS } else { LONG_SECS };
    let leap = Duration::from_secs(cause.map_or(0, |_| leaps[draws.below(3) as usize]));
    let mut run = Run::start(Scene::new(seed, nodes)?, DUE_UNIX[draws.below(2) as usize])?;

    // The leader looks once a second, so the fault strikes before, during or just after the firing.
    let strikes_secs = draws.within(-2_000..=1_200) as f64 / 1e3;
    while run.secs() < strikes_secs {
        run.step()?;
    }
    ensure!(run.is_saved, "the time was not saved before it was due");
    let faults = match cause {
        Some(cause) => Case { cause, has_listener: false, nodes, stepped: FAULT_STEPPED, leap }
            .faults(&mut draws),
        None => run.kill_leader(),
    };
    let began = run.secs();
    run.suffer(0, faults, leap)?;
    let fault = began..run.secs();
    run.pass(SETTLE)?;
    // The next leader must not fire it again.
    run.suffer(nodes, run.kill_leader(), Duration::ZERO)?;
    run.pass(SETTLE / 2)?;

    ensure!(run.unheard == run.firings.len(), "nobody listens, but the owner was not told so");
    let occurrence = Occurrence { fault, firings: run.firings, misses: run.misses };
    let what = cause.map_or("Failover".to_owned(), |cause| format!("{cause:?}"));
    let what = format!("{what} of {nodes} nodes from {began:.1} to {:.0} s", occurrence.fault.end);
    occurrence.check().with_context(|| what.clone())?;
    Ok(match occurrence.firings.first() {
        Some(secs) => format!("held: {what}; it fired at {secs:.1} s"),
        None => format!("held: {what}; it was reported as missed"),
    })
}

/// Sets the nodes' wall clocks to so long before a time. Returns the true time when it is due.
fn set_date_before(scene: &Scene, due_unix: u64, before: Duration) -> Result<i64> {
    let date = Duration::from_secs(due_unix) - before;
    for machine in scene.nodes.iter().map(|node| node.machine()) {
        let shown = machine.clocks().wall().duration_since(UNIX_EPOCH)?;
        machine.jump_wall(date.as_nanos() as i64 - shown.as_nanos() as i64);
    }
    Ok(scene.time.now_ns() + before.as_nanos() as i64)
}

/// A scene, and what its most advanced node has applied.
struct Run {
    scene: Scene,
    due_ns: i64,
    index: u64,
    leader: u64,
    is_saved: bool,
    is_closed: bool,
    firings: Vec<f64>,
    /// Reports that the start did not begin.
    misses: usize,
    /// Reports that it began, but that no device played it.
    unheard: usize,
}

impl Run {
    fn start(mut scene: Scene, due_unix: u64) -> Result<Self> {
        let due_ns = set_date_before(&scene, due_unix, DUE_AFTER)?;
        let world = scene.hosts.machine(OFFICE).world();
        scene.hosts.start(OFFICE, own_room(world, scene.context.clone()))?;
        Ok(Self {
            scene,
            due_ns,
            index: 0,
            leader: 1,
            is_saved: false,
            is_closed: false,
            firings: Vec::new(),
            misses: 0,
            unheard: 0,
        })
    }

    /// Since the time was due.
    fn secs(&self) -> f64 {
        (self.scene.time.now_ns() - self.due_ns) as f64 / 1e9
    }

    fn kill_leader(&self) -> Vec<FaultKind> {
        vec![FaultKind::Kill { nodes: BTreeSet::from([self.leader]) }]
    }

    /// The faults get the numbers after `last_number`.
    fn suffer(&mut self, last_number: u64, faults: Vec<FaultKind>, leap: Duration) -> Result<()> {
        let faults = faults.into_iter().map(|kind| Fault { at_ms: 0, until_ms: 0, kind });
        let faults: Vec<(u64, Fault)> = (last_number + 1..).zip(faults).collect();
        for (number, fault) in &faults {
            self.scene.director.break_it(&mut self.scene.hosts, *number, fault)?;
        }
        self.pass(FAULT_STEPPED)?;
        if !leap.is_zero() {
            self.scene.hosts.leap(leap);
        }
        for (number, fault) in &faults {
            self.scene.director.heal(&mut self.scene.hosts, *number, fault)?;
        }
        Ok(())
    }

    fn pass(&mut self, span: Duration) -> Result<()> {
        let end = self.scene.hosts.elapsed() + span;
        while self.scene.hosts.elapsed() < end {
            self.step()?;
        }
        Ok(())
    }

    fn step(&mut self) -> Result<()> {
        self.scene.hosts.step()?;
        let secs = self.secs();
        let room = &self.scene.context.rooms[0];
        for node in &self.scene.nodes {
            let newer =
                node.look(|index, state| (index > self.index).then(|| (index, state.clone())));
            let Some((index, state)) = newer.flatten() else { continue };
            let is_closed = state.are_requests_closed(room);
            if !is_closed && self.is_closed {
                self.firings.push(secs);
            }
            self.index = index;
            self.is_closed = is_closed;
            self.leader = state.epoch().node;
            self.is_saved = state.schedules().schedule(room).is_some();
            let misses =
                state.schedules().schedule(room).map_or(&[][..], |schedule| &schedule.misses);
            self.unheard = misses.iter().filter(|miss| miss.reason.starts_with(UNHEARD)).count();
            self.misses = misses.iter().filter(|miss| !miss.partly).count() - self.unheard;
        }
        Ok(())
    }
}

/// Asks the nodes in turn.
async fn own_room(world: World, context: WorkloadContext) {
    let room = context.rooms[0].to_string();
    let addresses = context.addresses.iter().filter_map(|address| Address::parse(address).ok());
    let addresses: Vec<Address> = addresses.collect();
    let mut is_saved = false;
    for address in addresses.iter().cycle() {
        let node = jam_link::channel(&world, address, Options::default());
        let round = async {
            if !is_saved {
                save_time(node.clone(), &room).await?;
                is_saved = true;
            }
            close_requests(node, &room).await
        };
        if let Ok(Err(status)) = timeout(CALL_TIMEOUT, round).await {
            tracing::debug!(%status, "the owner tries the next node");
        }
        sleep(OWNER_PAUSE).await;
    }
}

async fn save_time(node: Channel, room: &str) -> Result<(), tonic::Status> {
    let time = wire::WeeklyTime {
        days: vec![7],
        minute: 150,
        zone: "Europe/Berlin".into(),
        action: "start".into(),
        ..Default::default()
    };
    let asked = wire::SaveTimeRequest {
        room: room.into(),
        time: Some(time),
        request: "the only time".into(),
        user: OWNER.into(),
    };
    ScheduleClient::new(node).save_time(asked).await.map(drop)
}

async fn close_requests(node: Channel, room: &str) -> Result<(), tonic::Status> {
    let mut party = PartyClient::new(node);
    let recap = party.recap(wire::RecapRequest { room: room.into(), user: OWNER.into() }).await?;
    if !recap.into_inner().requests_closed {
        let room = room.into();
        let close = wire::LastSongRequest {
            room,
            cancel: false,
            request: String::new(),
            user: OWNER.into(),
        };
        party.last_song(close).await?;
    }
    Ok(())
}
