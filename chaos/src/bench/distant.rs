//! Three nodes with default timings behind delaying proxies: commands, a handover and a failover
//! while somebody listens.

use std::path::Path;
use std::time::Instant;

use anyhow::Context;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::harness::cluster::{JoinProcess, LocalCluster, Wires, wait_until};
use crate::history::output::Output;
use crate::live::links::{Link, LinkCondition};

const SONG_RATE: u32 = 8_000;
const SONG_SECS: u32 = 180;
const COLUMNS: [(&str, &str); 7] = [
    ("rtt_ms", "round trips, ms"),
    ("command_ms", "`jam rename`, ms"),
    ("handover_ms", "handover to the next edit, ms"),
    ("failover_ms", "kill to the next edit, ms"),
    ("clock_bound_ms", "clock bound, ms"),
    ("epochs_lost", "clock epochs lost"),
    ("silent_ms", "silence, ms"),
];

#[derive(clap::Args)]
pub(crate) struct Distant {
    /// The round trips between nodes 1 and 2, 1 and 3, and 2 and 3; one run for each triple
    #[arg(long, value_name = "MS,MS,MS", num_args = 1.., value_parser = triple,
        default_values = ["0,0,0", "30,30,30", "80,120,150", "300,300,300"])]
    rtt_ms: Vec<[u16; 3]>,
    /// Up to this much is added to each round trip at random
    #[arg(long, value_name = "MS", default_value_t = 0)]
    jitter_ms: u16,
    /// Encrypt all connections
    #[arg(long)]
    tls: bool,
    /// Begin the delays only when the music plays
    #[arg(long)]
    late: bool,
}

impl Distant {
    pub(crate) fn run(&self, output: Output) -> anyhow::Result<()> {
        output.say(format_args!("| {} |", COLUMNS.map(|(_, title)| title).join(" | ")));
        output.say(format_args!("{}|", "| --- ".repeat(COLUMNS.len())));

        for rtt_ms in &self.rtt_ms {
            let row = self.measure(*rtt_ms)?;
            let cells = COLUMNS.map(|(key, _)| row[key].to_string());
            output.say(format_args!("| {} |", cells.join(" | ")));
            output.result(|| row);
        }
        Ok(())
    }

    /// Measures a command, a handover and a failover in a cluster whose three links have these
    /// round trips, while a listener plays.
    fn measure(&self, rtt_ms: [u16; 3]) -> anyhow::Result<Value> {
        let dir = tempfile::tempdir()?;
        let runtime = Runtime::new()?;
        let wires = if self.tls { Wires::Encrypted } else { Wires::OnePort };
        let mut cluster = LocalCluster::prepare(wires, dir.path(), 3, &["--renditions=none"])?;
        let links = self.start(&mut cluster, rtt_ms, &runtime)?;
        let (room, mut listener) = play(&cluster, dir.path())?;

        let before = settled(&cluster)?;
        for (link, delay) in &links {
            link.set(delay.clone(), delay.clone());
        }
        if self.late {
            cluster.jam(&["rename", &room, "Delayed"])?;
            settled(&cluster)?;
        }

        let edit = |cluster: &LocalCluster, name: &str, began: Instant| -> anyhow::Result<u64> {
            cluster.jam(&["rename", &room, name])?;
            Ok(began.elapsed().as_millis() as u64)
        };
        let command_ms = edit(&cluster, "Steady", Instant::now())?;

        let began = Instant::now();
        cluster.jam(&["cluster", "transfer"])?;
        let handover_ms = edit(&cluster, "Handed over", began)?;

        let leader = cluster.wait_for_leader()?;
        cluster.kill(leader)?;
        let failover_ms = edit(&cluster, "Failed over", Instant::now())?;

        listener.play_on(0.5)?;
        let heard = listener.last_line().context("the listener has left no trace")?;
        let after = cluster.jam(&["cluster", "status"])?;
        let grown = |key: &str| Some(after[key].as_i64()? - before[key].as_i64()?);
        let bound_ns =
            nodes(&before).iter().filter_map(|node| node["clock_error_ns"].as_i64()).max();
        Ok(json!({
            "rtt_ms": rtt_ms,
            "command_ms": command_ms,
            "handover_ms": handover_ms,
            "failover_ms": failover_ms,
            "clock_bound_ms": bound_ns.map(|ns| (ns as f64 / 1e5).ceil() / 10.0),
            "terms": grown("term"),
            "epochs_lost": grown("epoch"),
            "silent_ms": heard["silent_ns"].as_i64().map(|ns| ns / 1_000_000),
        }))
    }

    /// Starts the nodes. Returns the proxies between them, each with its delay in one direction.
    fn start(
        &self,
        cluster: &mut LocalCluster,
        rtt_ms: [u16; 3],
        runtime: &Runtime,
    ) -> anyhow::Result<Vec<(Link, LinkCondition)>> {
        let mut links = Vec::new();
        for from in 1..=3_usize {
            let mut redirects = Vec::new();
            for to in (1..=3_usize).filter(|to| *to != from) {
                let name = format!("{from} to {to}");
                let address = cluster.peer_address(to);
                let link = runtime.block_on(Link::open(&name, address.parse()?, 1))?;
                // The pairs 1-2, 1-3 and 2-3 have the indexes 0, 1 and 2.
                let one_way_ms = u64::from(rtt_ms[from + to - 3] / 2);
                let delay = LinkCondition::delay(one_way_ms, u64::from(self.jitter_ms / 2));
                if !self.late {
                    link.set(delay.clone(), delay.clone());
                }

                redirects.push(format!("{address}={}", link.address()));
                links.push((link, delay));
            }
            cluster.start_node_with(from, &["--connect-to", &redirects.join(",")])?;
        }
        cluster.wait_for_leader()?;
        Ok(links)
    }
}

/// Creates a room that plays a tone. Returns its code and a listener.
fn play(cluster: &LocalCluster, dir: &Path) -> anyhow::Result<(String, JoinProcess)> {
    let song = dir.join("tone.wav");
    let tone: Vec<f32> =
        (0..SONG_RATE * SONG_SECS).map(|at| (at % 20) as f32 / 40.0 - 0.25).collect();
    std::fs::write(&song, jam_ear::coded_noise::wav(&tone, 1, SONG_RATE))?;

    let created = cluster.jam(&["create", "Bench"])?;
    let room = created["room"].as_str().context("a room has a code")?.to_owned();
    cluster.jam(&["add", &room, &song.display().to_string()])?;

    let mut listener = cluster.listen("ann", &room, 0)?;
    cluster.jam(&["play", &room])?;
    listener.play_on(0.0)?;
    Ok((room, listener))
}

/// The cluster's status, once every node is ready.
fn settled(cluster: &LocalCluster) -> anyhow::Result<Value> {
    wait_until("all nodes to be ready", || {
        let status = cluster.jam(&["cluster", "status"])?;
        let is_ready = nodes(&status).iter().all(|node| node["ready"] == true);
        Ok(is_ready.then_some(status))
    })
}

fn nodes(status: &Value) -> &[Value] {
    status["nodes"].as_array().map_or(&[][..], Vec::as_slice)
}

fn triple(text: &str) -> Result<[u16; 3], String> {
    let numbers: Option<Vec<u16>> = text.split(',').map(|ms| ms.parse().ok()).collect();
    let triple = numbers.and_then(|numbers| <[u16; 3]>::try_from(numbers).ok());
    triple.ok_or_else(|| "give three round trips in milliseconds, such as 80,120,150".to_owned())
}
