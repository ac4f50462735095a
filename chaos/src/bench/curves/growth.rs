//! How cost grows with the number of rooms, the length of a queue, and the number of watchers.
//!
//! Every point gets a new cluster with the same number of log entries, so that points differ only
//! in the quantity under study.

mod report;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use jam_link::Bearer;
use jam_proto::limits::QUEUE_ENTRIES_MAX;
use serde::Serialize;

use super::audience::Audience;
use super::load::{Edits, Job, Rate, Script, Seeks, closed_loop, seek};
use super::spread::{Spread, percentile};
use super::stage::Stage;
use super::usage::{Memory, cpu_us, memory};
use crate::history::output::Output;

/// How much to measure.
#[derive(clap::Args)]
pub struct Growth {
    /// The numbers of rooms to measure with
    #[arg(long, value_name = "COUNT", num_args = 1.., default_values_t = [1, 100, 10_000])]
    rooms: Vec<usize>,
    /// The lengths of a room's queue to measure with
    #[arg(long, value_name = "COUNT", num_args = 1.., default_values_t = [1, 100, 10_000])]
    queue: Vec<usize>,
    /// The numbers of watchers of one room to measure with
    #[arg(long, value_name = "COUNT", num_args = 1.., default_values_t = [1, 100, 1000])]
    watchers: Vec<usize>,
    /// How many clients send commands
    #[arg(long, default_value_t = 64)]
    clients: usize,
    /// How long each run takes, in seconds
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..))]
    secs: u64,
    /// How many runs are made for each number
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..))]
    trials: u64,
    /// The song in the queues
    #[arg(long, value_name = "FILE", default_value = "docs/tunes/lantern-street.mp3")]
    song: PathBuf,
    /// The folder for the plots
    #[arg(long, value_name = "FOLDER", default_value = "docs/plots")]
    plots: PathBuf,
}

/// All measurements.
#[derive(Serialize)]
pub struct Curves {
    /// By number of rooms.
    pub rooms: Vec<RoomsPoint>,
    /// By number of rooms, then of watchers.
    pub watching: Vec<WatchPoint>,
    /// By length of the queue.
    pub queue: Vec<QueuePoint>,
    /// The total of all runs. No fault is injected, so it should be 0.
    pub leader_changes: u64,
}

/// The measurements for one number of rooms.
#[derive(Serialize)]
pub struct RoomsPoint {
    /// Rooms.
    pub rooms: usize,
    /// Throughput and latency at the clients.
    pub load: Load,
    /// Each node's memory before any load, after a snapshot.
    pub at_rest: Vec<Memory>,
    /// Each node's memory after the load.
    pub after_load: Vec<Memory>,
}

/// The measurements for one room with a given queue length.
#[derive(Serialize)]
pub struct QueuePoint {
    /// Entries, when the commands began.
    pub entries: usize,
    /// Seeks only.
    pub seeks: Load,
    /// Cycles of seek, enqueue, move to the middle, and remove.
    pub edits: Load,
}

/// The measurements for one number of watchers and one number of rooms.
#[derive(Serialize)]
pub struct WatchPoint {
    /// Rooms.
    pub rooms: usize,
    /// Watchers, spread over the nodes.
    pub watchers: usize,
    /// The median time from sending a command until the last watcher receives it, ms.
    pub p50_ms: f64,
    /// The same, 99th percentile.
    pub p99_ms: f64,
    /// Each node's memory before the watchers connected.
    pub before: Vec<Memory>,
    /// Each node's memory while they watched.
    pub during: Vec<Memory>,
}

/// The figures of several runs under load.
#[derive(Serialize)]
pub struct Load {
    /// Acknowledged commands per second.
    pub per_sec: Spread,
    /// The time until the acknowledgement, median, ms.
    pub p50_ms: Spread,
    /// The same, 99th percentile.
    pub p99_ms: Spread,
    /// CPU time of the three nodes together for each command, µs.
    pub cpu_us_per_command: Spread,
}

/// One run under load.
struct Trial {
    rate: Rate,
    /// The CPU time of all nodes.
    spent_us: f64,
}

/// Measures all curves, prints them and draws them.
pub async fn run(growth: &Growth, output: Output) -> anyhow::Result<()> {
    let mut curves = Curves { rooms: vec![], watching: vec![], queue: vec![], leader_changes: 0 };
    for rooms in &growth.rooms {
        growth
            .measure_rooms(*rooms, &mut curves)
            .await
            .with_context(|| format!("{rooms} rooms"))?;
    }
    for entries in &growth.queue {
        let point = growth.measure_queue(*entries, &mut curves);
        point.await.with_context(|| format!("{entries} entries"))?;
    }

    output.say(report::tables(&curves));
    println!("{}", serde_json::to_string(&curves)?);
    report::draw(&curves, &growth.plots)
}

impl Growth {
    /// Adds the points for a new cluster with `count` rooms: its memory at rest, the cost of
    /// watchers, and the rate of commands.
    async fn measure_rooms(&self, count: usize, curves: &mut Curves) -> anyhow::Result<()> {
        let mut stage = Stage::start(&self.song, self.clients, &[]).await?;
        let rooms: Arc<[String]> = stage.make_rooms(count).await?.into();

        let most = self.rooms.iter().copied().max().unwrap_or(count);
        // As many log entries as the point with the most rooms needed to make them.
        let fill = (0..2 * (most - count))
            .map(|at| Job { room: rooms[at % count].clone(), commands: vec![seek(at as u64)] });
        stage.distribute(fill.collect()).await?;
        // Watchers use an extra room without activity, because a new watcher is sent all events of
        // the last few seconds.
        let quiet = stage.make_rooms(1).await?;
        stage.settle().await?;
        let at_rest = memory(stage.cluster.pids())?;

        for watchers in &self.watchers {
            curves.watching.push(watch(&mut stage, count, &quiet[0], *watchers).await?);
        }

        let load = self.load(&mut stage, |client| Seeks {
            rooms: rooms.clone(),
            at: client,
            stride: self.clients,
        });
        let load = load.await?;

        let after_load = memory(stage.cluster.pids())?;
        curves.leader_changes += stage.leader_changes().await?;
        curves.rooms.push(RoomsPoint { rooms: count, load, at_rest, after_load });
        Ok(())
    }

    /// Adds the point for a new cluster with one queue of about `length` entries: the rates of
    /// seeks and of edits.
    async fn measure_queue(&self, length: usize, curves: &mut Curves) -> anyhow::Result<()> {
        let mut stage = Stage::start(&self.song, self.clients, &[]).await?;
        let rooms: Arc<[String]> = stage.make_rooms(1).await?.into();
        // A run may end while each client has an entry of its own in the queue.
        let entries = length.min(QUEUE_ENTRIES_MAX - self.clients * self.trials as usize);
        stage.fill(&rooms[0], entries).await?;

        let seeks = self.load(&mut stage, |client| Seeks {
            rooms: rooms.clone(),
            at: client,
            stride: self.clients,
        });
        let seeks = seeks.await?;

        let track = stage.track.clone();
        let middle = if entries > 2 { entries as u64 / 2 + 1 } else { 0 };
        let edits = self.load(&mut stage, |_| Edits {
            room: rooms[0].clone(),
            track: track.clone(),
            middle,
            step: 0,
            entry: 0,
        });
        let edits = edits.await?;

        curves.leader_changes += stage.leader_changes().await?;
        curves.queue.push(QueuePoint { entries, seeks, edits });
        Ok(())
    }

    /// Runs the load once per trial.
    async fn load<S: Script>(
        &self,
        stage: &mut Stage,
        script: impl Fn(usize) -> S,
    ) -> anyhow::Result<Load> {
        let mut trials = Vec::new();
        for _ in 0..self.trials {
            let clients = std::mem::take(&mut stage.clients);
            let before_us = cpu_us(stage.cluster.pids())?;
            let (rate, clients) =
                closed_loop(clients, Duration::from_secs(self.secs), &script).await?;
            let spent_us = cpu_us(stage.cluster.pids())? - before_us;
            stage.clients = clients;
            trials.push(Trial { rate, spent_us });
        }

        let spread = |figure: fn(&Trial) -> f64| Spread::of(trials.iter().map(figure));
        Ok(Load {
            per_sec: spread(|trial| trial.rate.per_sec),
            p50_ms: spread(|trial| trial.rate.p50_ms),
            p99_ms: spread(|trial| trial.rate.p99_ms),
            cpu_us_per_command: spread(|trial| trial.spent_us / trial.rate.commands as f64),
        })
    }
}

/// Times commands in `room` until all its watchers have received them. `rooms` only labels the
/// point.
async fn watch(
    stage: &mut Stage,
    rooms: usize,
    room: &str,
    watchers: usize,
) -> anyhow::Result<WatchPoint> {
    let addresses: Vec<String> =
        stage.cluster.running().map(|node| stage.cluster.address(node)).collect();
    let before = memory(stage.cluster.pids())?;
    let mut audience =
        Audience::gather(&stage.cluster.world, &Bearer::default(), &addresses, room, watchers)
            .await?;

    let taken_ms = audience.time_commands(stage, room).await?;
    let during = memory(stage.cluster.pids())?;
    Ok(WatchPoint {
        rooms,
        watchers,
        p50_ms: percentile(&taken_ms, 50),
        p99_ms: percentile(&taken_ms, 99),
        before,
        during,
    })
}
