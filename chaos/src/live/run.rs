//! One run of a schedule: starts all participants, injects the faults, and records what happened.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::join_all;
use jam_cluster::node::record;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

use super::attackers::Attacked;
use super::contention::Contention;
use super::director::Director;
use super::machine::journal::{Journal, folder};
use super::managed_node::ManagedNode;
use super::schedule::{Due, Schedule};
use super::stage::{Since, Stage, populate};
use super::{between_stalls, gather, guests};
use crate::harness::cluster::monotonic_ns;
use crate::harness::stall_detector::{StallDetector, Stalls};
use crate::history::recorder::{HistoryRecorder, TrueTime};
use crate::history::{Answer, History, Phase, What};
use crate::promises::report::{self, Report};
use crate::report::Figure;
use crate::sound::alignment::Song;
use crate::workload::fetch::{fetch_all, kept};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The interval between two progress summaries.
const SUMMARY_INTERVAL: Duration = Duration::from_secs(5);
/// How long the nodes may take to elect their first leader.
const FORM_TIMEOUT: Duration = Duration::from_secs(60);
/// Nodes that have been idle for this long have recorded a digest of their state.
const DIGEST_DELAY: Duration = Duration::from_millis(1500);

/// The raw results of a run, before they are checked.
pub struct Ran {
    /// Everything that happened.
    pub history: History,
    /// The report on the recordings of the `jam join` processes, if there were any.
    pub heard: Option<Report>,
    /// The attacks of the run.
    pub attacked: Vec<Attacked>,
    /// How often the machine stalled.
    pub stalls: usize,
}

/// The measurements of a run that can't be derived from its history.
pub(super) struct Measured {
    pub guest_figures: Vec<Figure>,
    /// The contention during each attack.
    pub contention: Vec<Contention>,
}

/// Runs a schedule, and writes all its files to `dir`. `progress` receives messages while it runs.
///
/// # Errors
/// If the runner itself fails: a process can't be started, or a fault can't be injected.
pub async fn run(
    schedule: &Schedule,
    dir: &Path,
    progress: &mut (dyn FnMut(String) + Send),
) -> anyhow::Result<Ran> {
    let (ran, _) = run_with_figures(schedule, dir, progress).await?;
    Ok(ran)
}

/// Like [`run`], and also returns its further measurements.
pub(super) async fn run_with_figures(
    schedule: &Schedule,
    dir: &Path,
    progress: &mut (dyn FnMut(String) + Send),
) -> anyhow::Result<(Ran, Measured)> {
    let journal = Journal::begin(&folder()?)?;
    // All times in the history count from this instant.
    let since = Since { begun_ns: monotonic_ns() };
    let recorder = HistoryRecorder::new(std::sync::Arc::new(since));
    let stall_detector = StallDetector::start();

    let mut stage = populate(schedule, dir, &recorder, since, &journal).await?;
    let scenario = &schedule.scenario;
    progress(format!(
        "{} nodes, {} clients, {} + {} listeners start",
        scenario.cluster.nodes,
        scenario.load.clients,
        scenario.load.listeners,
        scenario.load.gallery
    ));
    recorder.note(What::Phase(Phase::Safety));

    let edges = scenario.cluster.nodes + 1..=scenario.members();
    let formed = stage.director.standing.wait_for(|status| {
        status.leader.is_some() && edges.clone().all(|edge| status.there.contains(&edge))
    });
    timeout(FORM_TIMEOUT, formed)
        .await
        .context("the nodes elected no leader; see their logs")?
        .context("nobody looks at the nodes")?;
    for listener_process in &mut stage.director.listener_processes {
        listener_process.join()?;
    }

    let nodes = stage.director.mesh.addresses();
    let room = stage.director.aim.room.clone();
    let until = Instant::now() + Duration::from_secs(scenario.secs);
    let party = async {
        if guests::are_wanted(scenario) {
            guests::party(nodes, room, until).await
        } else {
            Ok(Vec::new())
        }
    };
    let ((), guest_figures) =
        tokio::try_join!(play(schedule, &mut stage, &since, progress), party)?;

    let contention = stage.director.attackers.take_contention();
    let ran = finish(schedule, dir, stage, recorder, since, stall_detector).await?;
    Ok((ran, Measured { guest_figures, contention }))
}

/// Performs each step of the schedule when it is due, and supervises the processes, until the run's
/// time is up.
async fn play(
    schedule: &Schedule,
    stage: &mut Stage,
    since: &Since,
    progress: &mut (dyn FnMut(String) + Send),
) -> anyhow::Result<()> {
    let director = &mut stage.director;
    let mut steps = schedule.due().into_iter().peekable();
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut last_summary = Instant::now();

    loop {
        ticks.tick().await;
        let now_ms = (since.now_ns() / 1_000_000) as u64;
        let with_time = |message: &str| format!("{:6.1} s  {message}", now_ms as f64 / 1e3);
        for message in director.look()? {
            progress(with_time(&message));
        }

        while let Some((_, step)) = steps.next_if(|(at_ms, _)| *at_ms <= now_ms) {
            match step {
                Due::Begin(number) => {
                    let mut fault = schedule.faults[number].clone();
                    if fault.at_ms == schedule.liveness_ms {
                        fault = director.final_fault(&fault);
                    }
                    director.begin(number, &fault).await?;

                    let leader = director.standing.borrow().leader;
                    let leader =
                        leader.map_or("nobody".to_owned(), |node_id| format!("n{node_id}"));
                    progress(with_time(&format!("{}; {leader} led", fault.what)));
                }
                Due::Heal(number) => director.heal(number, &schedule.faults[number]).await?,
                Due::Liveness => {
                    director.recorder.note(What::Phase(Phase::Liveness));
                    progress(with_time(
                        "all but one node is healed: the cluster must make progress",
                    ));
                }
                Due::Healed => {
                    director.recorder.note(What::Phase(Phase::Healed));
                    progress(with_time("nothing is broken any more: all nodes must converge"));
                }
            }
        }

        if last_summary.elapsed() > SUMMARY_INTERVAL {
            last_summary = Instant::now();
            let summary = director.recorder.look(summarize);
            progress(with_time(&summary));
        }
        if now_ms >= schedule.for_ms {
            return Ok(());
        }
    }
}

/// One line that counts the outcomes of all requests so far.
fn summarize(history: &History) -> String {
    let mut answered = 0_usize;
    let mut refused = 0_usize;
    let mut unknown = 0_usize;
    for record in &history.records {
        let What::Answered { answer, .. } = &record.what else { continue };
        match answer {
            Answer::Refused { .. } => refused += 1,
            Answer::Unknown => unknown += 1,
            _ => answered += 1,
        }
    }
    format!("{answered} requests answered, {refused} refused, {unknown} with an unknown outcome")
}

/// Fetches the songs from all nodes, stops all participants, and merges their records.
async fn finish(
    schedule: &Schedule,
    dir: &Path,
    mut stage: Stage,
    recorder: HistoryRecorder,
    since: Since,
    stall_detector: StallDetector,
) -> anyhow::Result<Ran> {
    stage.director.impostors.end(&recorder)?;
    if let Some(ended) = stage.backups.join_next().await {
        ended?.context("backups can't be taken")?;
    }

    // Ask every node for each song that the cluster promised to keep.
    let tracks: BTreeSet<Vec<u8>> = recorder.look(kept);
    let raft_ids = current_raft_ids(&stage);
    let world = stage.director.mesh.past_links();
    let fetches = raft_ids.iter().map(|(node_id, raft_id)| {
        let address = stage.director.mesh.address(*node_id);
        let world = &world;
        let tracks = &tracks;
        async move { fetch_all(world, *raft_id, &address, tracks).await }
    });
    for fetched in join_all(fetches).await.into_iter().flatten() {
        recorder.note(fetched);
    }

    tokio::time::sleep(DIGEST_DELAY).await;
    let until_ns = monotonic_ns();
    let stalls = stall_detector.stop();
    let runner_history = recorder.take();
    stage.crowd.shutdown().await;

    let Stage { mut director, songs, .. } = stage;
    let (mut parts, listeners) = tokio::task::block_in_place(|| {
        stop_processes(&mut director)?;
        read_records(&director, &songs, &stalls, since.begun_ns, until_ns)
    })?;
    parts.push(runner_history);

    let mut history = History::merge(parts.into_iter().map(gather::tidy));
    between_stalls::finish_history(&mut history, &stalls, since.begun_ns, until_ns);
    gather::write(&history, &dir.join("history.jsonl"))?;
    schedule.write(&dir.join("schedule.json"))?;

    let heard =
        (!listeners.is_empty()).then(|| between_stalls::compare_listeners(&listeners, &stalls));
    let attacked = director.attackers.over().to_vec();
    Ok(Ran { history, heard, attacked, stalls: stalls.count() })
}

/// Stops the listeners and then the nodes, and waits for each to exit.
fn stop_processes(director: &mut Director) -> anyhow::Result<()> {
    for listener_process in &mut director.listener_processes {
        listener_process.leave()?;
    }
    for managed in director.managed_nodes.values_mut() {
        managed.stop()?;
    }
    Ok(())
}

/// Reads the files that the nodes and the listeners wrote. Returns their parts of the history, and
/// what each incarnation of a listener heard.
fn read_records(
    director: &Director,
    songs: &[Song],
    stalls: &Stalls,
    begun_ns: i64,
    until_ns: i64,
) -> anyhow::Result<(Vec<History>, Vec<report::Listener>)> {
    let mut parts = Vec::new();
    for managed in director.managed_nodes.values() {
        parts.push(gather::node(managed, begun_ns, until_ns)?);
    }
    let logs = gather::logs(director.managed_nodes.values(), &director.listener_processes);
    parts.push(gather::said(logs, until_ns - begun_ns));

    let mut listeners = Vec::new();
    for listener_process in &director.listener_processes {
        let name = &listener_process.name;
        for take in listener_process.takes() {
            let recorded = gather::listener(name, &take, songs, begun_ns)
                .with_context(|| format!("what {name} left can't be read"))?;
            let Some((history, mut listener)) = recorded else { continue };

            let trace = std::fs::read_to_string(&take.trace)?;
            between_stalls::compare_trace(&mut listener, &trace, stalls)?;
            parts.push(history);
            listeners.push(listener);
        }
    }
    Ok((parts, listeners))
}

/// The Raft id of each node's latest incarnation, by node id. Nodes that have recorded none are
/// left out.
fn current_raft_ids(stage: &Stage) -> BTreeMap<u64, u64> {
    let nodes = stage.director.managed_nodes.values();
    nodes.filter_map(|managed| Some((managed.node_id, current_raft_id(managed)?))).collect()
}

/// Reads a node's Raft id from the first line of its latest record. A process that has not joined
/// the cluster has not written that line.
fn current_raft_id(managed: &ManagedNode) -> Option<u64> {
    let (_, path) = managed.records().last()?;
    let text = std::fs::read_to_string(path).ok()?;
    let first: record::RecordLine = serde_json::from_str(text.lines().next()?).ok()?;
    match first.what {
        record::What::Begins { node } => Some(node),
        _ => None,
    }
}
