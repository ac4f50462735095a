//! One run of a schedule: starts everything, breaks it, writes down what happened.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::join_all;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

use super::attackers::Attacked;
use super::machine::journal::{Journal, folder};
use super::schedule::{Due, Schedule};
use super::stage::{Since, Stage, populate};
use super::{between_stalls, gather, guests};
use crate::harness::cluster::monotonic_ns;
use crate::harness::stall_detector::StallDetector;
use crate::history::recorder::{HistoryRecorder, TrueTime};
use crate::history::{Answer, History, Phase, What};
use crate::promises::report::{self, Report};
use crate::report::Figure;
use crate::workload::fetch::{fetch_all, kept};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Between two lines about how it goes.
const TELL_EVERY: Duration = Duration::from_secs(5);
/// For all nodes to elect a first leader.
const FORM_TIMEOUT: Duration = Duration::from_secs(60);
/// Nodes that stand still for so long sum their state up.
const STILL: Duration = Duration::from_millis(1500);

/// What came of a run, before it is judged.
pub struct Ran {
    /// All that happened.
    pub history: History,
    /// What those who listened in processes of their own heard, by their recordings.
    pub heard: Option<Report>,
    /// Attacks that there were.
    pub attacked: Vec<Attacked>,
    /// The machine had no time to give so often.
    pub stalls: usize,
}

/// Runs a schedule in a folder, which holds all that it leaves; says how it goes with `tell`. Stops
/// early, with what it has, when `stop` is true.
///
/// # Errors
/// If the runner itself fails: something can't be started, a fault can't be made.
pub async fn run(
    schedule: &Schedule,
    dir: &Path,
    tell: &mut (dyn FnMut(String) + Send),
) -> anyhow::Result<Ran> {
    Ok(run_with_figures(schedule, dir, tell).await?.0)
}

/// As [`run`], with the figures that no history holds.
pub(super) async fn run_with_figures(
    schedule: &Schedule,
    dir: &Path,
    tell: &mut (dyn FnMut(String) + Send),
) -> anyhow::Result<(Ran, Vec<Figure>)> {
    let journal = Journal::begin(&folder()?)?;
    // The first instant of all times.
    let since = Since { begun_ns: monotonic_ns() };
    let recorder = HistoryRecorder::new(std::sync::Arc::new(since));
    let witness = StallDetector::start();
    let mut stage = populate(schedule, dir, &recorder, since, &journal).await?;
    tell(format!(
        "{} nodes, {} clients, {} + {} listeners start",
        schedule.scenario.cluster.nodes,
        schedule.scenario.load.clients,
        schedule.scenario.load.listeners,
        schedule.scenario.load.gallery
    ));
    recorder.note(What::Phase(Phase::Safety));
    let edges = schedule.scenario.cluster.nodes + 1..=schedule.scenario.members();
    let formed = stage.director.standing.wait_for(|standing| {
        standing.leader.is_some() && edges.clone().all(|edge| standing.there.contains(&edge))
    });
    timeout(FORM_TIMEOUT, formed)
        .await
        .context("the nodes elected no leader; see their logs")?
        .context("nobody looks at the nodes")?;
    stage
        .director
        .listener_processes
        .iter_mut()
        .try_for_each(super::listener_process::ListenerProcess::join)?;
    let (nodes, room) = (stage.director.mesh.addresses(), stage.director.aim.room.clone());
    let until = Instant::now() + Duration::from_secs(schedule.scenario.secs);
    let party = async {
        match guests::are_wanted(&schedule.scenario) {
            true => guests::party(nodes, room, until).await,
            false => Ok(Vec::new()),
        }
    };
    let ((), figures) = tokio::try_join!(play(schedule, &mut stage, &since, tell), party)?;
    Ok((finish(schedule, dir, stage, recorder, since, witness).await?, figures))
}

/// Everything that is due, in time.
async fn play(
    schedule: &Schedule,
    stage: &mut Stage,
    since: &Since,
    tell: &mut (dyn FnMut(String) + Send),
) -> anyhow::Result<()> {
    let director = &mut stage.director;
    let mut due = schedule.due().into_iter().peekable();
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut told = Instant::now();
    loop {
        ticks.tick().await;
        let now_ms = (since.now_ns() / 1_000_000) as u64;
        let at = |ms: u64| format!("{:6.1} s  ", ms as f64 / 1e3);
        for said in director.look()? {
            tell(at(now_ms) + &said);
        }
        while let Some((_, what)) = due.next_if(|(at_ms, _)| *at_ms <= now_ms) {
            match what {
                Due::Begin(number) => {
                    let mut fault = schedule.faults[number].clone();
                    if fault.at_ms == schedule.liveness_ms {
                        fault = director.final_fault(&fault);
                    }
                    director.begin(number, &fault).await?;
                    let leader = director.standing.borrow().leader;
                    let leader = leader.map_or("nobody".to_owned(), |place| format!("n{place}"));
                    tell(at(now_ms) + &format!("{}; {leader} led", fault.what));
                }
                Due::Heal(number) => director.heal(number, &schedule.faults[number]).await?,
                Due::Liveness => {
                    director.recorder.note(What::Phase(Phase::Liveness));
                    tell(at(now_ms) + "all but one node is healed: the cluster must make progress");
                }
                Due::Healed => {
                    director.recorder.note(What::Phase(Phase::Healed));
                    tell(at(now_ms) + "nothing is broken any more: all nodes must converge");
                }
            }
        }
        if told.elapsed() > TELL_EVERY {
            told = Instant::now();
            tell(at(now_ms) + &director.recorder.look(sum_up));
        }
        if now_ms >= schedule.for_ms {
            return Ok(());
        }
    }
}

/// How it goes, in a line.
fn sum_up(history: &History) -> String {
    let count = |is: fn(&Answer) -> bool| {
        let answers = history.records.iter().filter_map(|record| match &record.what {
            What::Answered { answer, .. } => Some(answer),
            _ => None,
        });
        answers.filter(|answer| is(answer)).count()
    };
    let answered = count(|answer| !matches!(answer, Answer::Unknown | Answer::Refused { .. }));
    let refused = count(|answer| matches!(answer, Answer::Refused { .. }));
    let unknown = count(|answer| matches!(answer, Answer::Unknown));
    format!("{answered} requests answered, {refused} refused, {unknown} with an unknown outcome")
}

/// Fetches songs, ends everything, and puts together what was written down.
async fn finish(
    schedule: &Schedule,
    dir: &Path,
    mut stage: Stage,
    recorder: HistoryRecorder,
    since: Since,
    witness: StallDetector,
) -> anyhow::Result<Ran> {
    stage.director.impostors.end(&recorder)?;
    if let Some(ended) = stage.backups.join_next().await {
        ended?.context("backups can't be taken")?;
    }
    let tracks: BTreeSet<Vec<u8>> = recorder.look(kept);
    let ids = node_ids(&stage);
    let world = stage.director.mesh.past_links();
    let fetches = ids.iter().map(|(place, node)| {
        let address = stage.director.mesh.address(*place);
        let (world, tracks) = (&world, &tracks);
        async move { fetch_all(world, *node, &address, tracks).await }
    });
    for fetched in join_all(fetches).await.into_iter().flatten() {
        recorder.note(fetched);
    }
    tokio::time::sleep(STILL).await;
    let until_ns = monotonic_ns();
    let stalls = witness.stop();
    let own = recorder.take();
    stage.crowd.shutdown().await;
    let Stage { mut director, songs, .. } = stage;
    let parts = tokio::task::block_in_place(|| -> anyhow::Result<_> {
        director
            .listener_processes
            .iter_mut()
            .try_for_each(super::listener_process::ListenerProcess::leave)?;
        director.managed_nodes.values_mut().try_for_each(super::managed_node::ManagedNode::stop)?;
        let mut parts = Vec::new();
        for managed in director.managed_nodes.values() {
            parts.push(gather::node(managed, since.begun_ns, until_ns)?);
        }
        let logs = gather::logs(director.managed_nodes.values(), &director.listener_processes);
        let end_ns = until_ns - since.begun_ns;
        parts.push(gather::said(logs, end_ns));
        let mut listeners: Vec<report::Listener> = Vec::new();
        for listener_process in &director.listener_processes {
            for take in listener_process.takes() {
                let left = gather::listener(&listener_process.name, &take, &songs, since.begun_ns)
                    .with_context(|| {
                        format!("what {} left can't be read", listener_process.name)
                    })?;
                if let Some((history, mut listener)) = left {
                    let trace = std::fs::read_to_string(&take.trace)?;
                    between_stalls::compare_trace(&mut listener, &trace, &stalls)?;
                    parts.push(history);
                    listeners.push(listener);
                }
            }
        }
        Ok((parts, listeners))
    });
    let (mut parts, listeners) = parts?;
    parts.push(own);
    let mut history = History::merge(parts.into_iter().map(gather::tidy));
    between_stalls::close(&mut history, &stalls, since.begun_ns, until_ns);
    gather::write(&history, &dir.join("history.jsonl"))?;
    schedule.write(&dir.join("schedule.json"))?;
    let heard =
        (!listeners.is_empty()).then(|| between_stalls::compare_listeners(&listeners, &stalls));
    let attacked = director.attackers.over().to_vec();
    Ok(Ran { history, heard, attacked, stalls: stalls.count() })
}

/// The node ids that the places have now.
fn node_ids(stage: &Stage) -> Vec<(u64, u64)> {
    let last = |managed: &super::managed_node::ManagedNode| {
        let (_, path) = managed.records().last()?;
        let text = std::fs::read_to_string(path).ok()?;
        let first: jam_cluster::node::record::RecordLine =
            serde_json::from_str(text.lines().next()?).ok()?;
        match first.what {
            jam_cluster::node::record::What::Begins { node } => Some((managed.place, node)),
            _ => None,
        }
    };
    stage.director.managed_nodes.values().filter_map(last).collect()
}
