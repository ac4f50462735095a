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
const WINDOW: (u16, u16) = (200, 50);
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
struct Seen {
    /// Each for `jam join` with the screen, and for one without it at the same time.
    paused_cpu_percent: [f64; 2],
    playing_cpu_percent: [f64; 2],
    scrolling_cpu_percent: [f64; 2],
    scrolling_frames_per_sec: f64,
    /// What the listener with the screen said when it left.
    heard: String,
}

/// Measures two listeners side by side, one of them with the screen.
pub async fn run(args: &Screen, output: Output) -> anyhow::Result<()> {
    let mut stage = Stage::start(&args.song, CLIENTS, &["--renditions", "none"]).await?;
    let room = stage.make_rooms(1).await?.remove(0);
    stage.fill(&room, args.entries).await?;
    let seen = tokio::task::block_in_place(|| measure(args, &stage, &room))?;
    let cpu = |what: &str, [screen, headless]: [f64; 2]| {
        [format!("CPU {what}, % of a core"), format!("{screen:.1}"), format!("{headless:.1}")]
    };
    let frames = format!("{:.0}", seen.scrolling_frames_per_sec);
    let figures = [
        cpu("while paused", seen.paused_cpu_percent),
        cpu("while playing", seen.playing_cpu_percent),
        cpu("while the queue scrolls", seen.scrolling_cpu_percent),
        ["frames a second while it scrolls".to_owned(), frames, String::new()],
        ["in all that time".to_owned(), seen.heard.clone(), String::new()],
    ];
    output.say(table(["what", "with the screen", "headless"], figures));
    println!("{}", serde_json::to_string(&seen)?);
    Ok(())
}

fn measure(args: &Screen, stage: &Stage, room: &str) -> anyhow::Result<Seen> {
    let mut join = stage.cluster.command("ann");
    let mut ann =
        Terminal::open(join.args(["join", room, "--output", "virtual"]), WINDOW.0, WINDOW.1)?;
    let bob = stage.cluster.listen_unrecorded("bob", room)?;
    ann.shows("in sync")?;
    let (pids, lasts) = ([ann.pid()?, bob.pid()], Duration::from_secs(args.secs.into()));
    let at_rest = || {
        std::thread::sleep(SETTLE);
        cpu_percent(pids, || {
            std::thread::sleep(lasts);
            Ok(())
        })
    };
    let paused_cpu_percent = at_rest()?;
    stage.cluster.jam(&["play", room])?;
    let playing_cpu_percent = at_rest()?;

    keep_on_one_core(pids[0])?;
    let loops = (0..args.loops).map(|_| BusyLoop::start()).collect::<anyhow::Result<Vec<_>>>()?;
    // To the lower edge of the window, from where each key moves all rows.
    ann.press(&format!("2{}", "j".repeat(WINDOW.1.into())))?;
    let (before, begun) = (ann.frames(), Instant::now());
    let scrolling_cpu_percent = cpu_percent(pids, || {
        (1..=args.secs * KEYS_A_SECOND).try_for_each(|key| {
            let due = begun + Duration::from_secs(key.into()) / KEYS_A_SECOND;
            std::thread::sleep(due.saturating_duration_since(Instant::now()));
            ann.press("j")
        })
    })?;
    let scrolling_frames_per_sec = (ann.frames() - before) as f64 / begun.elapsed().as_secs_f64();
    drop(loops);
    ann.press("q")?;
    let left = ann.shows("ended with 0")?;
    let heard = left.lines().find_map(|line| line.strip_prefix("left the room: "));
    let heard = heard.context("the listener did not say how it went")?.trim().to_owned();
    Ok(Seen {
        paused_cpu_percent,
        playing_cpu_percent,
        scrolling_cpu_percent,
        scrolling_frames_per_sec,
        heard,
    })
}

/// What two processes take of a core while something is done.
fn cpu_percent(
    pids: [u32; 2],
    meanwhile: impl FnOnce() -> anyhow::Result<()>,
) -> anyhow::Result<[f64; 2]> {
    let spent_us = || anyhow::Ok([cpu_us([pids[0]])?, cpu_us([pids[1]])?]);
    let (before_us, begun) = (spent_us()?, Instant::now());
    meanwhile()?;
    let (after_us, secs) = (spent_us()?, begun.elapsed().as_secs_f64());
    Ok([0, 1].map(|one| (after_us[one] - before_us[one]) / secs / 1e4))
}

/// All threads of a process share one core from now on: those that draw, and those that play.
fn keep_on_one_core(pid: u32) -> anyhow::Result<()> {
    let mut core = CpuSet::new();
    core.set(sched_getcpu());
    for thread in std::fs::read_dir(format!("/proc/{pid}/task"))? {
        let thread = Pid::from_raw(thread?.file_name().to_string_lossy().parse()?);
        match sched_setaffinity(thread, &core) {
            // It has ended meanwhile.
            Ok(()) | Err(rustix::io::Errno::SRCH) => {}
            Err(error) => return Err(error).context("can't keep the listener on one core"),
        }
    }
    Ok(())
}
