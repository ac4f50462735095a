//! Hand-offs between two real players, judged from their recordings alone.

use std::fs;
use std::ops::Range;

use anyhow::{Context, Result};
use jam_ear::{Heard, Recording, Reference, listen, read_song};

use crate::coded_noise::{position_coded, wav};
use crate::harness::cluster::{JoinProcess, monotonic_ns};
use crate::harness::household::{DESK, Household};
use crate::history::output::Output;

const MACHINES: [&str; 2] = ["laptop", "kitchen"];
const RATE: u32 = 48_000;
/// Levels are compared in blocks of this length.
const BLOCK_NS: i64 = 5_000_000;
/// A player's phase is read so far from the fade.
const CLEAR_NS: i64 = 300_000_000;
const SETTLE_SECS: f64 = 1.5;

/// One hand-off, as it was heard.
#[derive(Debug)]
#[non_exhaustive]
pub struct Handoff {
    /// From the start of `jam here --on` until the new player is at half its level.
    pub took_ms: f64,
    /// From then until the old one is.
    pub overlap_ms: f64,
    /// How long the new one takes from a tenth of its level to nine tenths.
    pub rise_ms: f64,
    /// How far apart the two are in the song.
    pub skew_ms: f64,
    /// The lowest level of both together; 1: that of one alone.
    pub lowest_level: f64,
}

/// Moves the sound to and fro. For each hand-off, `kills` has after how many ms of it the leader is
/// killed, if at all.
pub fn record(flags: &[&str], kills: &[Option<u64>]) -> Result<Vec<Handoff>> {
    let mut home = Household::start(3, flags, &MACHINES)?;
    let (song, path) =
        (position_coded(7, RATE, 40.0 + 5.0 * kills.len() as f64), home.path("song.wav"));
    fs::write(&path, wav(&song, 1, RATE))?;
    let first = home.player(MACHINES[0], &["listen"], 80)?;
    home.expect_speakers(&["laptop*"])?;
    let mut players = [first, home.player(MACHINES[1], &["listen"], -60)?];
    home.expect_speakers(&["laptop*", "kitchen"])?;
    home.jam(MACHINES[0], &["add", &path.to_string_lossy()])?;
    home.jam(MACHINES[1], &["play"])?;
    players.iter_mut().try_for_each(|player| player.play_on(SETTLE_SECS))?;
    let mut spans = Vec::new();
    for (number, kill) in kills.iter().enumerate() {
        spans.push(hand_off(&mut home, &mut players[1 - number % 2], *kill)?);
    }
    let (reference, mut ears) = (Reference::new(vec![read_song(&path)?], RATE), Vec::new());
    for player in players {
        let wav = player.wav.clone();
        player.leave()?;
        ears.push((listen(&reference, Recording::open(&wav)?), Recording::open(&wav)?));
    }
    let judged =
        |(number, span): (usize, _)| judge(&song, &ears[number % 2], &ears[1 - number % 2], span);
    spans.into_iter().enumerate().map(judged).collect()
}

/// Prints a Markdown table of so many hand-offs of each kind.
pub fn run(runs: u64, output: Output) -> Result<()> {
    output.say("| what | median | lowest | highest |\n| --- | --- | --- | --- |");
    for (kind, kills) in [("steady", false), ("leader killed", true)] {
        let all = record(&[], &Vec::from_iter((0..runs).map(|run| kills.then_some(run % 8 * 5))))?;
        let row = |what: &str, figure: fn(&Handoff) -> f64| {
            super::row(output, &format!("{kind}: {what}"), &Vec::from_iter(all.iter().map(figure)));
        };
        row("command to sound, ms", |it| it.took_ms);
        row("both sound, ms", |it| it.overlap_ms);
        row("skew, µs", |it| it.skew_ms * 1e3);
        row("lowest level, %", |it| it.lowest_level * 100.0);
    }
    Ok(())
}

/// Returns the time from the command until the sound has settled.
fn hand_off(
    home: &mut Household,
    to: &mut JoinProcess,
    kill_ms: Option<u64>,
) -> Result<Range<i64>> {
    let (leader, mut command) = (home.cluster.wait_for_leader()?, home.cluster.command(DESK));
    let asked_ns = monotonic_ns();
    let mut asking =
        command.args(["here", "--on", &to.user]).stdout(std::process::Stdio::null()).spawn()?;
    if let Some(ms) = kill_ms {
        std::thread::sleep(std::time::Duration::from_millis(ms));
        home.cluster.kill(leader)?;
    }
    anyhow::ensure!(asking.wait()?.success(), "`jam here --on` failed");
    to.play_on(SETTLE_SECS)?;
    let span = asked_ns..monotonic_ns() - CLEAR_NS;
    if kill_ms.is_some() {
        home.cluster.start_node(leader)?;
        home.cluster.wait_for_all()?;
    }
    Ok(span)
}

fn judge(
    song: &[f32],
    old: &(Heard, Recording),
    new: &(Heard, Recording),
    span: Range<i64>,
) -> Result<Handoff> {
    // When the song began, by what a player played at an instant.
    let origin_ns = |heard: &Heard, at: i64| {
        let (_, secs) = heard.position_at(at).context("a player lacks the song around its fade")?;
        anyhow::Ok(at as f64 - secs * 1e9)
    };
    let began_ns = origin_ns(&old.0, span.start - CLEAR_NS)?;
    let gain = |recording: &Recording, at: i64| {
        let due = rms(song, (at as f64 - began_ns) * f64::from(RATE) / 1e9);
        rms(&recording.samples, recording.frame_at(at as f64)) / due
    };
    let full = gain(&old.1, span.start - CLEAR_NS);
    let blocks = span.clone().step_by(1_000_000);
    let levels: Vec<_> =
        blocks.map(|at| (at, gain(&old.1, at) / full, gain(&new.1, at) / full)).collect();
    let reaches = |level: f64| {
        levels.iter().find(|it| it.2 > level).map(|it| it.0).context("the new player stays silent")
    };
    let (half, last) = (reaches(0.5)?, levels.iter().rfind(|it| it.1 > 0.5).context("no sound")?.0);
    anyhow::ensure!(levels.last().is_some_and(|it| it.1 < 0.001), "the old player plays on");
    Ok(Handoff {
        took_ms: (half + BLOCK_NS / 2 - span.start) as f64 / 1e6,
        overlap_ms: (last - half) as f64 / 1e6 + 1.0,
        rise_ms: (reaches(0.9)? - reaches(0.1)?) as f64 / 1e6,
        skew_ms: (origin_ns(&old.0, half - CLEAR_NS)? - origin_ns(&new.0, half + CLEAR_NS)?).abs()
            / 1e6,
        lowest_level: levels.iter().map(|it| it.1 + it.2).fold(f64::INFINITY, f64::min),
    })
}

/// Of the block that begins at a frame.
fn rms(samples: &[f32], frame: f64) -> f64 {
    let frames = (BLOCK_NS * i64::from(RATE) / 1_000_000_000) as usize;
    let block = samples.iter().skip(frame.round() as usize).take(frames);
    (block.map(|sample| f64::from(*sample).powi(2)).sum::<f64>() / frames as f64).sqrt()
}
