//! What the full screen of `jam join` costs, and whether scrolling it can be heard.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context;
use rustix::process::Pid;
use rustix::thread::{CpuSet, sched_getcpu, sched_setaffinity};
use serde::Serialize;

use super::spread::table;
use super::stage::Stage;
use super::steady::BusyLoop;
use super::usage::cpu_us;
use crate::harness::cluster::Terminal;
use crate::history::output::Output;

/// Clients that fill the queue.
const CLIENTS: usize = 64;
/// The window is large, since drawing takes time in proportion to it.
const WINDOW_COLUMNS: u16 = 200;
const WINDOW_ROWS: u16 = 50;
const KEYS_A_SECOND: u32 = 60;
/// A listener has fetched its songs and found its clock by then.
const SETTLE: Duration = Duration::from_secs(5);

/// How long the queue is, and how long to look.
#[derive(clap::Args)]
pub struct Screen {
    /// How long to measure each figure, in seconds
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..))]
    secs: u32,
    /// How many entries the queue has
    #[arg(long, default_value_t = 10_000)]
    entries: usize,
    /// How many processes keep a core busy while the queue scrolls
    #[arg(long, default_value_t = 2)]
    loops: usize,
    /// The song in the queue
    #[arg(long, value_name = "FILE", default_value = "docs/tunes/lantern-street.mp3")]
    song: PathBuf,
}

#[derive(Serialize)]
struct Results {
    /// Each pair has the figure of `jam join` with the screen, then that of a headless one at the
    /// same time.
    paused_cpu_percent: [f64; 2],
    playing_cpu_percent: [f64; 2],
    scrolling_cpu_percent: [f64; 2],
    scrolling_frames_per_sec: f64,
    /// The summary that the listener with the screen printed when it left.
    heard: String,
}

/// Measures two listeners side by side, one of them with the screen.
pub async fn run(args: &Screen, output: Output) -> anyhow::Result<()> {
    let mut stage = Stage::start(&args.song, CLIENTS, &["--renditions", "none"]).await?;
    let room = stage.make_rooms(1).await?.remove(0);
    stage.fill(&room, args.entries).await?;
    let results = tokio::task::block_in_place(|| measure(args, &stage, &room))?;

    let cpu = |what: &str, [screen, headless]: [f64; 2]| {
        [format!("CPU {what}, % of a core"), format!("{screen:.1}"), format!("{headless:.1}")]
    };
    let frames = format!("{:.0}", results.scrolling_frames_per_sec);
    let figures = [
        cpu("while paused", results.paused_cpu_percent),
        cpu("while playing", results.playing_cpu_percent),
        cpu("while the queue scrolls", results.scrolling_cpu_percent),
        ["frames a second while it scrolls".to_owned(), frames, String::new()],
        ["in all that time".to_owned(), results.heard.clone(), String::new()],
    ];

    output.say(table(["what", "with the screen", "headless"], figures));
    println!("{}", serde_json::to_string(&results)?);
    Ok(())
}

/// Measures the CPU use of a full-screen listener beside a headless one: paused, playing, and
/// scrolling while busy loops compete with it.
fn measure(args: &Screen, stage: &Stage, room: &str) -> anyhow::Result<Results> {
    let mut join = stage.cluster.command("ann");
    join.args(["join", room, "--output", "virtual"]);
    let mut ann = Terminal::open(&join, WINDOW_COLUMNS, WINDOW_ROWS)?;
    let bob = stage.cluster.listen_unrecorded("bob", room)?;
    ann.shows("in sync")?;

    let pids = [ann.pid()?, bob.pid()];
    let duration = Duration::from_secs(args.secs.into());
    let at_rest = || {
        std::thread::sleep(SETTLE);
        cpu_percent(pids, || {
            std::thread::sleep(duration);
            Ok(())
        })
    };
    let paused_cpu_percent = at_rest()?;
    stage.cluster.jam(&["play", room])?;
    let playing_cpu_percent = at_rest()?;

    keep_on_one_core(pids[0])?;
    let loops = (0..args.loops).map(|_| BusyLoop::start()).collect::<anyhow::Result<Vec<_>>>()?;
    // Moves the cursor to the bottom of the window, where each further key scrolls all rows.
    ann.press(&format!("2{}", "j".repeat(WINDOW_ROWS.into())))?;

    let before = ann.frames();
    let begun = Instant::now();
    let scrolling_cpu_percent = cpu_percent(pids, || {
        for key in 1..=args.secs * KEYS_A_SECOND {
            let due = begun + Duration::from_secs(key.into()) / KEYS_A_SECOND;
            std::thread::sleep(due.saturating_duration_since(Instant::now()));
            ann.press("j")?;
        }
        Ok(())
    })?;
    let scrolling_frames_per_sec = (ann.frames() - before) as f64 / begun.elapsed().as_secs_f64();
    drop(loops);

    ann.press("q")?;
    let left = ann.shows("ended with 0")?;
    let heard = left.lines().find_map(|line| line.strip_prefix("left the room: "));
    let heard = heard.context("the listener did not say how it went")?.trim().to_owned();
    Ok(Results {
        paused_cpu_percent,
        playing_cpu_percent,
        scrolling_cpu_percent,
        scrolling_frames_per_sec,
        heard,
    })
}

/// The CPU usage of two processes while `meanwhile` runs, in percent of a core.
fn cpu_percent(
    pids: [u32; 2],
    meanwhile: impl FnOnce() -> anyhow::Result<()>,
) -> anyhow::Result<[f64; 2]> {
    let spent_us = || anyhow::Ok([cpu_us([pids[0]])?, cpu_us([pids[1]])?]);
    let before_us = spent_us()?;
    let begun = Instant::now();

    meanwhile()?;

    let after_us = spent_us()?;
    let secs = begun.elapsed().as_secs_f64();
    Ok([0, 1].map(|process| (after_us[process] - before_us[process]) / secs / 1e4))
}

/// Pins all threads of a process to one core, so that drawing competes with playback.
fn keep_on_one_core(pid: u32) -> anyhow::Result<()> {
    let mut core = CpuSet::new();
    core.set(sched_getcpu());

    for thread in std::fs::read_dir(format!("/proc/{pid}/task"))? {
        let thread = Pid::from_raw(thread?.file_name().to_string_lossy().parse()?);
        match sched_setaffinity(thread, &core) {
            // The thread may have exited in the meantime.
            Ok(()) | Err(rustix::io::Errno::SRCH) => {}
            Err(error) => return Err(error).context("can't keep the listener on one core"),
        }
    }
    Ok(())
}
