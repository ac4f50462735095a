//! A cluster with a playing room, and the checks of what its listeners recorded.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::{Context, Result, ensure};
use jam_chaos::coded_noise::{position_coded, wav};
use jam_chaos::harness::cluster::{JoinProcess, LocalCluster};
use jam_chaos::promises::skew::{Skew, common_span, skew};
use jam_chaos::promises::sound::broken;
use jam_chaos::sound::alignment::{Heard, Recording, Reference, listen, read_song};
use jam_chaos::sound::card::Card;
use tempfile::TempDir;

pub const RATE: u32 = 48_000;

/// These tests run in real time, and would take the processors from each other.
static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

pub struct Stage {
    pub cluster: LocalCluster,
    pub room: String,
    pub reference: Reference,
    dir: TempDir,
    _turn: MutexGuard<'static, ()>,
}

impl Stage {
    /// One node that plays `secs` of position-coded noise.
    pub fn with_noise(secs: f64) -> Result<Self> {
        Self::new(1, |dir| {
            let song = dir.join("noise.wav");
            fs::write(&song, wav(&position_coded(1, RATE, secs), 1, RATE))?;
            Ok(vec![song])
        })
    }

    pub fn new(nodes: usize, songs: impl FnOnce(&Path) -> Result<Vec<PathBuf>>) -> Result<Self> {
        let turn = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
        let dir = tempfile::tempdir()?;
        let cluster = LocalCluster::start(dir.path(), nodes)?;
        let created = cluster.jam(&["create", "Test"])?;
        let room = created["room"].as_str().context("a room code")?.to_owned();
        let mut decoded = Vec::new();
        for song in songs(dir.path())? {
            cluster.jam(&["add", &room, &song.to_string_lossy()])?;
            decoded.push(read_song(&song)?);
        }
        let reference = Reference::new(decoded, RATE);
        cluster.jam(&["play", &room])?;
        Ok(Self { cluster, room, reference, dir, _turn: turn })
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// The test card, with a clock that is fast by `ppm`.
    pub fn card(&self, ppm: i32) -> Result<Card> {
        let library = self.path("card.so");
        if !library.exists() {
            let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/card.c");
            let mut cc = Command::new("cc");
            cc.args(["-O2", "-shared", "-fPIC", "-DPIC", source, "-lasound", "-o"]).arg(&library);
            ensure!(cc.status()?.success(), "the sound card does not compile");
        }
        Ok(Card::Alsa { library, ppm })
    }

    /// Starts a listener, whose output `connect` sets.
    pub fn join(
        &self,
        user: &str,
        connect: impl FnOnce(&mut Command) -> Result<()>,
    ) -> Result<JoinProcess> {
        let mut join = self.cluster.command(user);
        join.args(["join", &self.room, "--headless", "--quality", "original", "--trace"]);
        join.arg(JoinProcess::trace_path(self.dir.path(), user)).stdin(Stdio::null());
        connect(&mut join)?;
        JoinProcess::start(join, self.dir.path(), user)
    }

    /// The device names of the listeners that the leader knows.
    pub fn devices(&self) -> Result<Vec<String>> {
        let status = self.cluster.jam(&["status", &self.room])?;
        let listeners = status["listeners"].as_array().context("a list of listeners")?;
        Ok(listeners.iter().filter_map(|one| one["device"].as_str()).map(str::to_owned).collect())
    }

    pub fn hear(&self, recording: Recording) -> Heard {
        listen(&self.reference, recording)
    }
}

/// Fails on less than `secs` of music, and on any gap, jump or wrong sound at an instant that is
/// not `excused`.
pub fn expect_unbroken(
    name: &str,
    heard: &Heard,
    secs: f64,
    excused: impl Fn(i64) -> bool,
) -> Result<()> {
    let (mut faults, sounded) = (broken(heard, heard.instant(0)), heard.sounding_secs());
    println!("{name}: {sounded:.1} s, {} faults", faults.len());
    faults.retain(|fault| !excused(fault.at_ns));
    ensure!(faults.is_empty(), "{name}: {faults:#?}");
    ensure!(sounded >= secs, "{name} played for only {sounded} s");
    Ok(())
}

/// The skew of the pair with the highest p99, once all have settled. It is also printed.
pub fn worst_skew(name: &str, all: &[Heard]) -> Result<Skew> {
    let (from_ns, to_ns) =
        common_span(&Vec::from_iter(all)).context("they never played together")?;
    let pairs = all.iter().enumerate().flat_map(|(n, a)| all[..n].iter().map(move |b| (a, b)));
    let skews = pairs.map(|(a, b)| skew(a, b, from_ns, to_ns)).collect::<Option<Vec<_>>>();
    let worst = skews.into_iter().flatten().max_by_key(|skew| skew.p99_ns);
    let worst = worst.context("they never played the same song")?;
    let [p50, p99, max] = [worst.p50_ns, worst.p99_ns, worst.max_ns].map(|ns| ns / 1000);
    println!("{name}: skew p50 {p50} µs, p99 {p99} µs, max {max} µs");
    Ok(worst)
}

/// A process that is killed when dropped.
pub struct Process(Child);

impl Process {
    pub fn start(command: &mut Command) -> Result<Self> {
        let child = command.stdin(Stdio::null()).stderr(Stdio::null()).spawn();
        let name = command.get_program().display();
        child.map(Self).with_context(|| format!("can't start {name}; is it installed?"))
    }

    /// Gives all its threads real-time priority, as RealtimeKit does for sound on a desktop, if
    /// this user may.
    pub fn raise_priority(&self) -> Result<()> {
        let pid = self.0.id().to_string();
        Command::new("chrt").args(["--all-tasks", "--rr", "--pid", "2", &pid]).output()?;
        Ok(())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
