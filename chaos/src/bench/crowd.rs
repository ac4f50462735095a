//! Measures what thousands of settled listeners cost the nodes, and the skew between two real
//! listeners among them.

mod simulated;

use std::io::{BufRead, BufReader, Write};
use std::ops::Range;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::Context;
use serde_json::json;

use super::curves::usage::{cpu_us, rss_mib};
use crate::coded_noise::{position_coded, wav};
use crate::harness::cluster::{JoinProcess, LocalCluster, monotonic_ns};
use crate::history::output::Output;
use crate::promises::skew::skew;
use crate::sound::alignment::{Heard, Recording, Reference, listen, read_song};
use simulated::Plan;

/// Listeners of one generator process. Each needs four file descriptors.
const PER_PROCESS: usize = 1_250;
const SONG_RATE: u32 = 16_000;
const SETTLE: Duration = Duration::from_secs(3);
const KB_PER_MIB: f64 = 1048.576;

#[derive(clap::Args)]
pub(crate) struct Crowd {
    /// The numbers of simulated listeners, in ascending order
    #[arg(long, value_name = "N", num_args = 1.., default_values_t = [500, 1000, 2500, 5000])]
    listeners: Vec<usize>,
    /// How long each number is measured
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=120))]
    secs: u64,
    /// Put all listeners at this many edges instead of at the three voters
    #[arg(long, value_name = "N", default_value_t = 0)]
    edges: usize,
    /// Simulate listeners that use gRPC for everything
    #[arg(long)]
    grpc: bool,
    /// Run as a generator process
    #[arg(long, hide = true, value_name = "JSON")]
    generate: Option<String>,
}

/// One period of measurement. CPU time is in µs a second.
struct Step {
    listeners: usize,
    span_ns: Range<i64>,
    cpu: f64,
    leader_cpu: f64,
    memory_kb: f64,
    probes_per_sec: f64,
}

/// Running totals at one instant.
struct Counters {
    at_ns: i64,
    cpu_us: f64,
    leader_cpu_us: f64,
    probes: f64,
}

impl Crowd {
    /// Raises the number of simulated listeners in steps, and prints the load of each step with
    /// what two real listeners heard. With a plan in `generate`, this process only simulates
    /// listeners.
    pub(super) fn run(&self, output: Output) -> anyhow::Result<()> {
        if let Some(plan) = &self.generate {
            return super::block_on(simulated::generate(serde_json::from_str(plan)?));
        }
        anyhow::ensure!(self.listeners.is_sorted(), "give --listeners in ascending order");

        let dir = tempfile::tempdir()?;
        let mut cluster = self.cluster(dir.path())?;
        let song = dir.path().join("song.wav");
        let secs = (self.listeners.len() + 1) as f64 * (self.secs + 30) as f64;
        std::fs::write(&song, wav(&position_coded(1, SONG_RATE, secs), 1, SONG_RATE))?;

        let room =
            cluster.jam(&["create", "Crowd"])?["room"].as_str().context("no room")?.to_owned();
        let added = cluster.jam(&["add", &room, &song.to_string_lossy()])?;
        let track = hex::decode(added["track"].as_str().context("no track")?)?;
        cluster.jam(&["play", &room])?;

        let leader = cluster.wait_for_leader()?;
        let mut real = Vec::new();
        for (user, node, ppm) in [("ann", 3 + self.edges.min(1), 80), ("bob", 3 + self.edges, -60)]
        {
            real.push(cluster.listen_at(node, user, &room, ppm)?);
        }
        for listener in &mut real {
            listener.play_on(2.0)?;
        }

        let nodes = cluster.running().map(|node| cluster.address(node)).collect();
        let mut plan =
            Plan { nodes, leader: leader - 1, room, track, is_grpc: self.grpc, numbers: 0..0 };
        let mut generators = Vec::new();
        let mut steps = Vec::new();
        // If the machine is too small for a step, the earlier ones are still printed.
        let mut measure_steps = || -> anyhow::Result<()> {
            for &listeners in [0].iter().chain(&self.listeners) {
                while plan.numbers.end < listeners {
                    plan.numbers = plan.numbers.end..listeners.min(plan.numbers.end + PER_PROCESS);
                    generators.push(Generator::start(&plan)?);
                }

                let step = self.measure(&cluster, &plan, &mut generators)?;
                anyhow::ensure!(
                    cluster.wait_for_leader()? == leader,
                    "the load caused an election"
                );
                steps.push(step);
            }
            Ok(())
        };
        let measured = measure_steps();

        drop(generators);
        let song = read_song(&song)?;
        let hear = |listener: JoinProcess| -> anyhow::Result<Heard> {
            let wav = listener.wav.clone();
            listener.leave()?;
            let recording = Recording::open(&wav)?;
            Ok(listen(&Reference::new(vec![song.clone()], recording.sample_rate), recording))
        };
        let heard = real.into_iter().map(hear).collect::<anyhow::Result<Vec<_>>>()?;

        print(&steps, &heard, output);
        measured
    }

    /// Starts three voters and the edges, with enough connections for the largest step.
    fn cluster(&self, dir: &std::path::Path) -> anyhow::Result<LocalCluster> {
        let most = self.listeners.last().copied().unwrap_or(0);
        // Every listener has one connection to the leader, and a third of them have two more. A
        // single edge may get all the connections.
        let connections = 200 + if self.edges > 0 { 4 * most } else { most * 5 / 3 };
        let connections = format!("--max-connections={connections}");

        // Nodes and generators share the cores, which must not cause elections.
        let mut cluster = LocalCluster::start_with(
            dir,
            3,
            &[&connections, "--renditions=none", "--election-ms=1500..2500"],
        )?;
        for _ in 0..self.edges {
            cluster.add_edge(&[])?;
        }
        Ok(cluster)
    }

    /// Lets the load settle, and measures the nodes' CPU time and memory and the rate of probes.
    fn measure(
        &self,
        cluster: &LocalCluster,
        plan: &Plan,
        generators: &mut [Generator],
    ) -> anyhow::Result<Step> {
        let mut read_counters = || -> anyhow::Result<Counters> {
            let probes =
                generators.iter_mut().map(Generator::probes).sum::<anyhow::Result<f64>>()?;
            let leader_cpu_us = cpu_us(cluster.pids().nth(plan.leader))?;
            let at_ns = monotonic_ns();
            Ok(Counters { at_ns, cpu_us: cpu_us(cluster.pids())?, leader_cpu_us, probes })
        };

        std::thread::sleep(SETTLE);
        let before = read_counters()?;
        std::thread::sleep(Duration::from_secs(self.secs));
        let after = read_counters()?;

        let per_sec = |growth: f64| growth * 1e9 / (after.at_ns - before.at_ns) as f64;
        Ok(Step {
            listeners: plan.numbers.end,
            span_ns: before.at_ns..after.at_ns,
            cpu: per_sec(after.cpu_us - before.cpu_us),
            leader_cpu: per_sec(after.leader_cpu_us - before.leader_cpu_us),
            memory_kb: cluster.pids().map(rss_mib).sum::<anyhow::Result<f64>>()? * KB_PER_MIB,
            probes_per_sec: per_sec(after.probes - before.probes),
        })
    }
}

/// The first step has no simulated listeners, and is subtracted from the others.
fn print(steps: &[Step], heard: &[Heard], output: Output) {
    output.say(simulated::DESCRIPTION);
    output.say("| listeners | CPU of all nodes, µs/s each | of the leader | memory of all nodes, KB each | probes/s each | skew p50, µs | p99 |");
    output.say("| --- | --- | --- | --- | --- | --- | --- |");

    for step in steps.iter().skip(1) {
        let listeners = step.listeners;
        let per_listener =
            |figure: fn(&Step) -> f64| (figure(step) - figure(&steps[0])) / listeners as f64;
        let cpu = per_listener(|step| step.cpu);
        let leader = per_listener(|step| step.leader_cpu);
        let kb = per_listener(|step| step.memory_kb);
        let probes = per_listener(|step| step.probes_per_sec);
        let (p50, p99) = match skew(&heard[0], &heard[1], step.span_ns.start, step.span_ns.end) {
            Some(skew) => (skew.p50_ns as f64 / 1e3, skew.p99_ns as f64 / 1e3),
            None => (f64::NAN, f64::NAN),
        };

        output.say(format_args!(
            "| {listeners} | {cpu:.0} | {leader:.0} | {kb:.0} | {probes:.1} | {p50:.0} | {p99:.0} |"
        ));
        output.result(|| {
            json!({
                "listeners": listeners, "cpu_us": cpu, "leader_cpu_us": leader, "memory_kb": kb,
                "probes": probes, "skew_p50_us": p50, "skew_p99_us": p99,
            })
        });
    }

    let breaks: usize = heard.iter().map(|heard| heard.gaps.len() + heard.jumps.len()).sum();
    output.say(format_args!("\nGaps and jumps in the two recordings: {breaks}."));
}

/// A process with simulated listeners.
struct Generator(Child);

impl Generator {
    /// Returns when all its listeners have joined.
    fn start(plan: &Plan) -> anyhow::Result<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["bench", "listeners", "--generate", &serde_json::to_string(plan)?]);
        let mut generator = Self(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?);
        generator.probes()?;
        Ok(generator)
    }

    /// How many probes were answered so far.
    fn probes(&mut self) -> anyhow::Result<f64> {
        const FAILED: &str = "a simulated listener has failed";
        self.0.stdin.as_mut().context(FAILED)?.write_all(b"\n").context(FAILED)?;
        let mut line = String::new();
        BufReader::new(self.0.stdout.as_mut().context(FAILED)?).read_line(&mut line)?;
        line.trim().parse::<f64>().context(FAILED)
    }
}

impl Drop for Generator {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.0.kill();
        // This only reaps it; the exit status does not matter.
        let _ = self.0.wait();
    }
}
