//! Samples a long run once a second.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use serde::Serialize;
use tokio::task::AbortHandle;

use super::super::stage::Stage;
use super::super::usage::{disk_mib, rss_mib};
use super::Absence;

const EVERY: Duration = Duration::from_secs(1);
/// How often the load generator checks whether it is stalled itself.
const STALL_EVERY: Duration = Duration::from_millis(5);

/// Counters of acknowledgements, shared by all clients.
pub struct Acks {
    /// When the run began.
    pub begun: Instant,
    /// The number of acknowledgements so far.
    pub count: AtomicU64,
    wanted: u64,
    last_us: AtomicU64,
    pause_us: AtomicU64,
    stall_us: AtomicU64,
}

/// One sample. For a node that is down, only the disk usage is known.
#[derive(Serialize)]
pub struct Sample {
    /// Since the start.
    pub secs: f64,
    /// Commands acknowledged by then.
    pub commands: u64,
    /// The longest time without any acknowledgement that ended, or went on, in this second.
    pub pause_ms: f64,
    /// The longest stall of the load generator itself. A pause up to this long may not be the
    /// nodes' fault.
    pub stall_ms: f64,
    /// Each node's memory, MiB.
    pub rss_mib: Vec<Option<f64>>,
    /// Each node's data folder, MiB.
    pub disk_mib: Vec<f64>,
}

impl Acks {
    /// Begins a run of `wanted` commands.
    pub fn new(wanted: u64) -> Self {
        let zero = AtomicU64::default;
        Self {
            begun: Instant::now(),
            wanted,
            count: zero(),
            last_us: zero(),
            pause_us: zero(),
            stall_us: zero(),
        }
    }

    /// Whether more commands have to be sent.
    pub fn needs_more(&self) -> bool {
        self.count.load(Relaxed) < self.wanted
    }

    /// Records that a command was acknowledged.
    pub fn record(&self) {
        self.count.fetch_add(1, Relaxed);
        let now_us = self.now_us();
        let before_us = self.last_us.fetch_max(now_us, Relaxed);
        self.pause_us.fetch_max(now_us.saturating_sub(before_us), Relaxed);
    }

    /// The longest pause since the last call, ms. An ongoing pause counts with its length so far,
    /// but the time after the last command does not.
    fn take_pause_ms(&self) -> f64 {
        let since_us = self.now_us().saturating_sub(self.last_us.load(Relaxed));
        let ongoing_us = if self.needs_more() { since_us } else { 0 };
        self.pause_us.swap(0, Relaxed).max(ongoing_us) as f64 / 1e3
    }

    fn now_us(&self) -> u64 {
        u64::try_from(self.begun.elapsed().as_micros()).unwrap_or(u64::MAX)
    }
}

/// Takes a sample every second until all commands are acknowledged, and advances the follower's
/// absence.
pub async fn sample(
    stage: &mut Stage,
    acks: &std::sync::Arc<Acks>,
    absence: &mut Absence,
) -> anyhow::Result<Vec<Sample>> {
    let watched = acks.clone();
    let _stalls =
        AbortOnDrop(tokio::spawn(async move { note_stalls(&watched).await }).abort_handle());

    let mut ticks = tokio::time::interval(EVERY);
    let mut samples = vec![take_sample(stage, acks)?];
    ticks.tick().await;
    while acks.needs_more() {
        ticks.tick().await;
        let latest = take_sample(stage, acks)?;
        absence.advance(stage, latest.commands, latest.secs).await?;
        samples.push(latest);
    }
    Ok(samples)
}

/// Samples each node's memory and disk. It also resets the pause and the stall in `acks`, so that
/// these cover the time since the last sample.
fn take_sample(stage: &mut Stage, acks: &Acks) -> anyhow::Result<Sample> {
    stage.cluster.check_running()?;
    let nodes = 1..=stage.nodes();
    let pids: Vec<(usize, u32)> = stage.cluster.running().zip(stage.cluster.pids()).collect();
    let rss = |node| {
        let found = pids.iter().find(|(running, _)| *running == node);
        found.map(|(_, pid)| rss_mib(*pid)).transpose()
    };

    Ok(Sample {
        secs: acks.begun.elapsed().as_secs_f64(),
        commands: acks.count.load(Relaxed),
        pause_ms: acks.take_pause_ms(),
        stall_ms: acks.stall_us.swap(0, Relaxed) as f64 / 1e3,
        rss_mib: nodes.clone().map(rss).collect::<anyhow::Result<_>>()?,
        disk_mib: nodes.map(|node| disk_mib(&stage.data(node))).collect::<anyhow::Result<_>>()?,
    })
}

/// Sleeps again and again, and notes by how much it overslept.
async fn note_stalls(acks: &Acks) {
    loop {
        let due = Instant::now() + STALL_EVERY;
        tokio::time::sleep(STALL_EVERY).await;
        let late_us = u64::try_from(due.elapsed().as_micros()).unwrap_or(u64::MAX);
        acks.stall_us.fetch_max(late_us, Relaxed);
    }
}

/// Ends the task when it is dropped.
struct AbortOnDrop(AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}
