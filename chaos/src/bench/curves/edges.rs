//! What each edge adds to the leader's cost of a write.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use tokio::time::sleep;

use super::paced::Paced;
use super::spread::{percentile, table};
use super::stage::Stage;
use super::usage::cpu_us;
use crate::history::output::Output;

const CLIENTS: usize = 32;
const ROOMS: usize = 100;
/// All nodes share the cores. An election would move the work to another process.
const FLAGS: [&str; 2] = ["--renditions=none", "--election-ms=400..700"];

/// How much to measure.
#[derive(clap::Args)]
pub(crate) struct Edges {
    /// The numbers of edges to measure with, besides none
    #[arg(long, value_name = "COUNT", num_args = 1.., default_values_t = [1, 2, 4, 8], value_parser = clap::value_parser!(u32).range(1..=64))]
    edges: Vec<u32>,
    /// Writes per second
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// How long each number is measured, in seconds
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u64).range(1..))]
    secs: u64,
    /// The song in the queues
    #[arg(long, value_name = "FILE", default_value = "docs/tunes/lantern-street.mp3")]
    song: PathBuf,
}

impl Edges {
    /// Measures, and prints a table.
    pub(crate) async fn run(&self, output: Output) -> anyhow::Result<()> {
        let mut stage = Stage::start(&self.song, CLIENTS, &FLAGS).await?;
        let rooms: Arc<[String]> = stage.make_rooms(ROOMS).await?.into();
        let leader = stage.cluster.pids().nth(stage.leader - 1).context("the leader is down")?;

        let mut rows = Vec::new();
        let mut without_edges_us = 0.0;
        for edges in 0..=self.edges.iter().copied().max().unwrap_or(0) {
            if edges > 0 {
                stage.cluster.add_edge(&[])?;
                if !self.edges.contains(&edges) {
                    continue;
                }
            }

            let before_us = cpu_us([leader])?;
            let paced = Paced::start(&mut stage.clients, &rooms, self.rate);
            sleep(Duration::from_secs(self.secs)).await;
            let written = paced.stop(&mut stage.clients).await?;
            let each_us = (cpu_us([leader])? - before_us) / written.taken_ms.len() as f64;

            let per_edge = if edges == 0 {
                without_edges_us = each_us;
                "-".to_owned()
            } else {
                format!("{:.1}", (each_us - without_edges_us) / f64::from(edges))
            };
            rows.push([
                edges.to_string(),
                format!("{:.0}", written.per_sec()),
                format!("{:.1}", percentile(&written.taken_ms, 50)),
                format!("{each_us:.0}"),
                per_edge,
                stage.leader_changes().await?.to_string(),
            ]);
        }

        let head = [
            "Edges",
            "Writes/s",
            "p50, ms",
            "Leader CPU per write, µs",
            "Added per edge, µs",
            "Elections so far",
        ];
        output.say(table(head, rows));
        Ok(())
    }
}
