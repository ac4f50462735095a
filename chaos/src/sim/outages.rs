//! `jam-chaos sim --outages`: a room plays, the cluster has no leader for minutes to days, and then
//! the room resumes.
//!
//! The checker sees only what listeners hear: one that was there before, and one that joins
//! afterwards.

mod audience;
mod failovers;
mod live;
mod schedules;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::json;

use self::audience::Ear;
use super::director::Director;
use super::entropy::SEED_VARIABLE;
use super::node::SimNode;
use super::plan::{Fault, FaultKind, OFFICE, Plan, Profile, listener_name, node_name};
use super::sweep::{Sweep, Verdict};
use super::{Machine, SimHosts, Time, log, stage};
use crate::history::output::Output;
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::promises::outages::Outage;
use crate::workload::{Orders, Song, WorkloadContext};

/// For the workload's own deadlines, which this run never reaches.
const PLAN_MS: u64 = 30 * 86_400_000;
/// The room waits for its listeners, and a new one needs a moment to start.
const SETTLE: Duration = Duration::from_secs(12);
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// Two listeners are sampled this far apart at most.
const APART_SECS_MAX: f64 = 0.5;

#[derive(Clone, Copy, Debug)]
enum Cause {
    Kill,
    PowerCut,
    /// As by SIGSTOP, so that the leader outlasts the outage.
    Stop,
    Suspend,
    /// Two of three nodes are killed.
    NoQuorum,
}

#[derive(Debug)]
struct Case {
    cause: Cause,
    has_listener: bool,
    nodes: u64,
    /// The part of the outage that is simulated step by step, in which a listener plays on and may
    /// run out of songs.
    stepped: Duration,
    leap: Duration,
}

impl Case {
    /// Any 10 consecutive seeds cover each cause with and without a listener.
    fn of(seed: u64, draws: &mut Stream) -> Self {
        let causes = [Cause::Kill, Cause::PowerCut, Cause::Stop, Cause::Suspend, Cause::NoQuorum];
        let cause = causes[(seed / 2 % 5) as usize];
        let has_listener = seed % 2 == 1;
        let nodes = if matches!(cause, Cause::NoQuorum) || draws.one_in(2) { 3 } else { 1 };
        let leaps = !has_listener || draws.one_in(2);
        let unit_secs = [60, 3_600, 86_400][draws.below(3) as usize];
        let leap_secs = if leaps { unit_secs * (2 + draws.below(8)) } else { 0 };
        let stepped_secs = if has_listener { 20 + draws.below(80) } else { 1 };
        Self {
            cause,
            has_listener,
            nodes,
            stepped: Duration::from_secs(stepped_secs),
            leap: Duration::from_secs(leap_secs),
        }
    }

    fn faults(&self, draws: &mut Stream) -> Vec<FaultKind> {
        let nodes: BTreeSet<u64> = (1..=self.nodes).collect();
        let hosts = nodes.iter().copied().map(node_name);
        match self.cause {
            Cause::Kill => vec![FaultKind::Kill { nodes }],
            Cause::PowerCut => vec![FaultKind::Power { nodes }],
            Cause::Stop => vec![FaultKind::Stop { hosts: hosts.collect() }],
            Cause::Suspend => hosts.map(|host| FaultKind::Sleep { host }).collect(),
            Cause::NoQuorum => {
                let survivor = 1 + draws.below(self.nodes);
                vec![FaultKind::Kill { nodes: &nodes - &BTreeSet::from([survivor]) }]
            }
        }
    }
}

/// A fault of one node. Any 4 consecutive seeds cover each kind.
fn fault_of(seed: u64, node: u64) -> FaultKind {
    match seed % 4 {
        0 => FaultKind::Kill { nodes: BTreeSet::from([node]) },
        1 => FaultKind::Power { nodes: BTreeSet::from([node]) },
        2 => FaultKind::Stop { hosts: BTreeSet::from([node_name(node)]) },
        _ => FaultKind::CutFromPeers { node },
    }
}

/// What the runs check.
#[derive(Clone, Copy)]
pub(super) enum Subject {
    Music,
    LiveSound,
    Schedule,
    Failover,
}

impl Subject {
    fn flag(self) -> &'static str {
        match self {
            Self::Music => "--outages",
            Self::LiveSound => "--live",
            Self::Schedule => "--schedules",
            Self::Failover => "--failovers",
        }
    }

    fn simulate(self, seed: u64) -> Result<String> {
        match self {
            Self::Music => simulate(seed),
            Self::LiveSound => live::simulate(seed),
            Self::Schedule => schedules::simulate(seed),
            Self::Failover => failovers::simulate(seed),
        }
    }
}

/// Runs each seed in a process of its own, and returns the exit code.
pub(super) fn run(
    sweep: &Sweep<'_>,
    subject: Subject,
    planted: Option<&str>,
    output: Output,
) -> Result<u8> {
    if let Ok(seed) = std::env::var(SEED_VARIABLE) {
        planted.map(plant).transpose()?;
        output.say(subject.simulate(seed.parse()?)?);
        return Ok(0);
    }
    let planted = planted.map(|bug| format!("--planted={bug}"));
    let mut flags = vec![subject.flag()];
    flags.extend(planted.as_deref());
    sweep.run(&flags, |Verdict { seed, held, summary }| {
        output.say(format_args!("seed {seed}: {summary}"));
        output.result(|| json!({"seed": seed, "held": held}));
    })
}

#[cfg(feature = "planted")]
fn plant(bug: &str) -> Result<()> {
    jam_proto::planted::plant(bug).map_err(anyhow::Error::msg)
}

#[cfg(not(feature = "planted"))]
fn plant(_: &str) -> Result<()> {
    anyhow::bail!("--planted needs a build with the feature `planted`")
}

fn simulate(seed: u64) -> Result<String> {
    let mut draws = Stream::new(seed, "outage");
    let case = Case::of(seed, &mut draws);
    let outage = play(seed, &case, &mut draws).with_context(|| format!("{case:?}"))?;
    outage.check().with_context(|| format!("{case:?}"))?;
    let heard = outage.heard.map(|secs| format!(", of which a listener heard {secs:.0} s"));
    Ok(format!(
        "held: {:?} of {} nodes for {} s{}",
        case.cause,
        case.nodes,
        (case.stepped + case.leap).as_secs(),
        heard.unwrap_or_default()
    ))
}

fn play(seed: u64, case: &Case, draws: &mut Stream) -> Result<Outage> {
    let mut scene = Scene::new(seed, case.nodes)?;
    let early = scene.listen(1)?;
    scene.wait_until("music", || early.place().is_some())?;
    scene.pass(Duration::from_millis(3_000 + draws.below(12_000)))?;

    let stopped = early.place().context("the music has stopped before the outage")?;
    let heard_before = early.heard_secs();
    if !case.has_listener {
        scene.hosts.kill(&listener_name(1));
    }
    let fault = |kind| Fault { at_ms: 0, until_ms: 0, kind };
    let faults: Vec<Fault> = case.faults(draws).into_iter().map(fault).collect();
    for (number, fault) in (1..).zip(&faults) {
        scene.director.break_it(&mut scene.hosts, number, fault)?;
    }
    scene.pass(case.stepped)?;
    scene.hosts.leap(case.leap);
    // A listener notices that it has stood still.
    scene.pass(Duration::from_secs(1))?;
    let heard = case.has_listener.then(|| early.heard_secs() - heard_before);
    for (number, fault) in (1..).zip(&faults) {
        scene.director.heal(&mut scene.hosts, number, fault)?;
    }

    let late = scene.listen(2)?;
    scene.pass(SETTLE)?;
    let resumed = late.place().context("the room plays nothing after the outage")?;
    if case.has_listener {
        let place = early.place().context("the listener that played on is silent")?;
        ensure!(
            (place - resumed).abs() < APART_SECS_MAX,
            "listeners are at {place} and {resumed} s"
        );
    }
    Ok(Outage { stopped, heard, resumed, heard_since: SETTLE.as_secs_f64(), idle: 0.0 })
}

/// A cluster with a room that plays.
struct Scene {
    hosts: SimHosts,
    director: Director,
    nodes: Vec<SimNode>,
    context: WorkloadContext,
    time: Arc<Time>,
}

impl Scene {
    fn new(seed: u64, nodes: u64) -> Result<Self> {
        Self::with_queue(seed, nodes, |_| audience::long_songs())
    }

    /// The room plays the songs that `queue` returns.
    fn with_queue(
        seed: u64,
        nodes: u64,
        queue: impl FnOnce(&WorkloadContext) -> Vec<Song>,
    ) -> Result<Self> {
        let time = Time::new();
        log::start(time.clone());
        let calm = Plan::new(seed, Profile::Calm, 30_000);
        let plan = Plan { nodes, for_ms: PLAN_MS, faults: Vec::new(), people: false, ..calm };
        let recorder = HistoryRecorder::new(time.clone());
        let mut hosts = SimHosts::new(seed, (plan.latency_ms_min, plan.latency_ms_max), &time);
        let mut add = |name: &str| {
            let machine = Machine::new(seed, name, &time);
            hosts.add(&machine);
            machine
        };
        let orders = Orders::default();
        let mut sim_nodes = BTreeMap::new();
        for id in 1..=nodes {
            let machine = add(&node_name(id));
            let node = SimNode::new(id, machine, recorder.clone(), orders.clone(), &plan, None)?;
            sim_nodes.insert(id, node);
        }
        let office = add(OFFICE);
        add(&listener_name(1));
        add(&listener_name(2));

        let nodes = sim_nodes.values().cloned().collect();
        let director = Director::new(&recorder, sim_nodes, orders, None);
        director.start_nodes(&mut hosts)?;
        let context = stage::context(&plan, &recorder);
        let songs = queue(&context);
        hosts.start(OFFICE, audience::fill_room(office.world(), context.clone(), songs))?;
        let mut scene = Self { hosts, director, nodes, context, time };
        while scene.hosts.is_running(OFFICE) {
            ensure!(scene.hosts.elapsed() < START_TIMEOUT, "the room was not filled");
            scene.hosts.step()?;
        }
        Ok(scene)
    }

    fn listen(&mut self, number: u64) -> Result<Ear> {
        let name = listener_name(number);
        let ear = Ear::new(self.time.clone());
        let world = self.hosts.machine(&name).world();
        self.hosts.start(&name, ear.clone().listen(name.clone(), world, self.context.clone()))?;
        Ok(ear)
    }

    fn pass(&mut self, span: Duration) -> Result<()> {
        let end = self.hosts.elapsed() + span;
        while self.hosts.elapsed() < end {
            self.hosts.step()?;
        }
        Ok(())
    }

    fn wait_until(&mut self, what: &str, is_so: impl Fn() -> bool) -> Result<()> {
        let deadline = self.hosts.elapsed() + START_TIMEOUT;
        while !is_so() {
            ensure!(self.hosts.elapsed() < deadline, "timed out waiting for {what}");
            self.hosts.step()?;
        }
        Ok(())
    }
}
