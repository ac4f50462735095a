//! `jam-chaos sim --schedules`: a weekly time falls due around a failover or an outage, in a night
//! in which the clocks change.
//!
//! The scheduled action is a start, which opens the room for requests. The room's owner closes them
//! again by calling the last song whenever they are open, so a second firing would show.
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

use super::{CAUSES, Cause, Simulation};
use crate::history::seed::Stream;
use crate::promises::schedules::Occurrence;
use crate::sim::node::AppliedState;
use crate::sim::plan::{FaultKind, OFFICE};
use crate::workload::WorkloadContext;

/// 02:30 in Berlin on two Sundays of 2030: one that the clocks skip, and one that they repeat an
/// hour later.
const DUE_UNIX: [u64; 2] = [1_901_151_000, 1_919_291_400];
/// Weekdays count from 1, which is Monday.
const SUNDAY: u32 = 7;
/// 02:30, as a minute of the day.
const DUE_MINUTE: u32 = 2 * 60 + 30;
/// The time from the start of the run until the weekly time is due, which is enough to save it.
const DUE_AFTER: Duration = Duration::from_secs(12);
/// The lengths of outages that end in time for the start to fire.
const SHORT_SECS: [u64; 3] = [30, 300, 540];
/// The lengths of outages that end too late. One ends just before a repeated 02:30.
const LONG_SECS: [u64; 3] = [620, 3_590, 2 * 86_400];
/// The part of a fault that is simulated step by step.
const FAULT_STEPPED: Duration = Duration::from_secs(5);
const SETTLE: Duration = Duration::from_secs(20);
const OWNER: &str = "host";
/// The start of the reason that a node reports for a start that nobody heard.
const UNHEARD: &str = "no device played it";
const OWNER_PAUSE: Duration = Duration::from_millis(300);
const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// Simulates one seed, and returns a summary if all checks pass.
pub(super) fn simulate(seed: u64) -> Result<String> {
    // Every other dozen of seeds simulates a household's alarm instead.
    if seed / 12 % 2 == 1 {
        return household::simulate(seed);
    }

    // A dozen seeds have one pair for each cause of an outage. The last pair gets `None`, which
    // means that only the leader is killed.
    let mut draws = Stream::new(seed, "schedule");
    let cause = CAUSES.get((seed / 2 % 6) as usize).copied();
    let is_single = !matches!(cause, None | Some(Cause::NoQuorum)) && draws.one_in(2);
    let nodes = if is_single { 1 } else { 3 };
    let lengths_secs = if seed.is_multiple_of(2) { SHORT_SECS } else { LONG_SECS };
    let skipped_secs = if cause.is_some() { lengths_secs[draws.below(3) as usize] } else { 0 };
    let due_unix = DUE_UNIX[draws.below(2) as usize];
    let sim = Simulation::new(seed, nodes)?;
    let mut run = Run::start(sim, due_unix)?;

    // The leader checks the schedule once a second, so the fault strikes before, during or just
    // after the firing.
    let strikes_secs = draws.within(-2_000..=1_200) as f64 / 1e3;
    while run.secs_since_due() < strikes_secs {
        run.step()?;
    }
    ensure!(run.is_saved, "the time was not saved before it was due");

    let faults = match cause {
        Some(cause) => cause.faults(nodes, &mut draws),
        None => vec![run.leader_crash()],
    };
    let began = run.secs_since_due();
    run.run_faults(1, &faults, Duration::from_secs(skipped_secs))?;
    let fault = began..run.secs_since_due();
    run.run_for(SETTLE)?;

    // The next leader must not fire it again.
    let crash = run.leader_crash();
    run.run_faults(nodes + 1, &[crash], Duration::ZERO)?;
    run.run_for(SETTLE / 2)?;

    ensure!(run.unheard == run.firings.len(), "nobody listens, but the owner was not told so");
    let occurrence = Occurrence { fault, firings: run.firings, misses: run.misses };
    let cause = cause.map_or("Failover".to_owned(), |cause| format!("{cause:?}"));
    let what = format!("{cause} of {nodes} nodes from {began:.1} to {:.0} s", occurrence.fault.end);
    occurrence.check().with_context(|| what.clone())?;
    Ok(match occurrence.firings.first() {
        Some(secs) => format!("held: {what}; it fired at {secs:.1} s"),
        None => format!("held: {what}; it was reported as missed"),
    })
}

/// Sets the nodes' wall clocks to `due_unix` minus `before`. Returns the true time at which they
/// reach `due_unix`.
fn set_date_before(sim: &Simulation, due_unix: u64, before: Duration) -> Result<i64> {
    let date = Duration::from_secs(due_unix) - before;
    for machine in sim.nodes.iter().map(|node| node.machine()) {
        let shown = machine.clocks().wall().duration_since(UNIX_EPOCH)?;
        machine.jump_wall(date.as_nanos() as i64 - shown.as_nanos() as i64);
    }
    Ok(sim.time.now_ns() + before.as_nanos() as i64)
}

/// A simulation, and what is known from the newest state that any node has applied.
struct Run {
    sim: Simulation,
    /// The true time at which the weekly time is due.
    due_ns: i64,
    /// The log index of that newest state.
    index: u64,
    leader: u64,
    /// The owner has saved the weekly time.
    is_saved: bool,
    are_requests_closed: bool,
    /// When the start has fired, in seconds since it was due.
    firings: Vec<f64>,
    /// The number of reports that the start did not fire.
    misses: usize,
    /// The number of reports that it fired, but that no device played it.
    unheard: usize,
}

impl Run {
    /// Sets the date to shortly before `due_unix`, and starts the owner's process.
    fn start(mut sim: Simulation, due_unix: u64) -> Result<Self> {
        let due_ns = set_date_before(&sim, due_unix, DUE_AFTER)?;
        let world = sim.hosts.machine(OFFICE).world();
        sim.hosts.start(OFFICE, run_owner(world, sim.context.clone()))?;

        Ok(Self {
            sim,
            due_ns,
            index: 0,
            leader: 1,
            is_saved: false,
            are_requests_closed: false,
            firings: Vec::new(),
            misses: 0,
            unheard: 0,
        })
    }

    fn secs_since_due(&self) -> f64 {
        (self.sim.time.now_ns() - self.due_ns) as f64 / 1e9
    }

    /// The fault that kills the current leader.
    fn leader_crash(&self) -> FaultKind {
        FaultKind::Kill { nodes: BTreeSet::from([self.leader]) }
    }

    /// Injects faults with ids from `first_id` on, lets them last for [`FAULT_STEPPED`] and
    /// `skipped`, and heals them.
    fn run_faults(&mut self, first_id: u64, faults: &[FaultKind], skipped: Duration) -> Result<()> {
        for (fault_id, fault) in (first_id..).zip(faults) {
            self.sim.inject(fault_id, fault)?;
        }

        self.run_for(FAULT_STEPPED)?;
        if !skipped.is_zero() {
            self.sim.hosts.skip_time(skipped);
        }

        for (fault_id, fault) in (first_id..).zip(faults) {
            self.sim.heal(fault_id, fault)?;
        }
        Ok(())
    }

    fn run_for(&mut self, span: Duration) -> Result<()> {
        let end = self.sim.hosts.elapsed() + span;
        while self.sim.hosts.elapsed() < end {
            self.step()?;
        }
        Ok(())
    }

    /// Steps the simulation, and reads any newer state of its nodes.
    fn step(&mut self) -> Result<()> {
        self.sim.hosts.step()?;

        let secs = self.secs_since_due();
        let room = &self.sim.context.rooms[0];
        for node in &self.sim.nodes {
            let Some(AppliedState { index, shard }) = node.state_after(self.index) else {
                continue;
            };
            self.index = index;
            self.leader = shard.epoch().node;

            // Only a firing reopens the requests.
            let are_requests_closed = shard.evenings().are_requests_closed(room);
            if self.are_requests_closed && !are_requests_closed {
                self.firings.push(secs);
            }
            self.are_requests_closed = are_requests_closed;

            self.is_saved = shard.schedules().schedule(room).is_some();
            let misses =
                shard.schedules().schedule(room).map_or(&[][..], |schedule| &schedule.misses);
            self.unheard = misses.iter().filter(|miss| miss.reason.starts_with(UNHEARD)).count();
            self.misses = misses.iter().filter(|miss| !miss.partly).count() - self.unheard;
        }
        Ok(())
    }
}

/// The room's owner, who saves the weekly time once, and then keeps closing the requests. Each
/// round goes to the next node.
async fn run_owner(world: World, context: WorkloadContext) {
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

        // A round that times out is repeated at the next node too.
        if let Ok(Err(status)) = timeout(CALL_TIMEOUT, round).await {
            tracing::debug!(%status, "the owner tries the next node");
        }
        sleep(OWNER_PAUSE).await;
    }
}

async fn save_time(node: Channel, room: &str) -> Result<(), tonic::Status> {
    let time = wire::WeeklyTime {
        days: vec![SUNDAY],
        minute: DUE_MINUTE,
        zone: "Europe/Berlin".into(),
        action: "start".into(),
        ..Default::default()
    };
    let request = wire::SaveTimeRequest {
        room: room.into(),
        time: Some(time),
        request: "the only time".into(),
        user: OWNER.into(),
    };
    ScheduleClient::new(node).save_time(request).await.map(drop)
}

/// Calls the last song if the room is open for requests.
async fn close_requests(node: Channel, room: &str) -> Result<(), tonic::Status> {
    let mut party = PartyClient::new(node);
    let recap = party.recap(wire::RecapRequest { room: room.into(), user: OWNER.into() }).await?;
    if !recap.into_inner().requests_closed {
        let close = wire::LastSongRequest {
            room: room.into(),
            cancel: false,
            request: String::new(),
            user: OWNER.into(),
        };
        party.last_song(close).await?;
    }
    Ok(())
}
