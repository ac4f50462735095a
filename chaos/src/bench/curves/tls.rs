//! What encryption costs: the same cluster with and without TLS, in turns.

mod flood;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use jam_link::Bearer;
use jam_proto::wire::v1::FetchRequest;
use jam_proto::wire::v1::songs_client::SongsClient;
use serde::Serialize;

use super::audience::{WATCHERS, time_commands};
use super::load::{Client, Rate, Seeks, closed_loop, dial, seek};
use super::spread::{Spread, percentile, table};
use super::stage::Stage;
use super::usage::cpu_us;
use crate::harness::cluster::Wires;
use crate::history::output::Output;

/// The numbers of clients to measure with.
const CLIENTS: [usize; 3] = [1, 16, 64];
/// Times that a leader is killed in each trial.
const KILLS: usize = 2;
/// The first session id of the clients that write while a leader is killed.
const FAILOVER_SESSION: u128 = 1 << 64;

/// How much to measure.
#[derive(clap::Args)]
pub struct Tls {
    /// How long each run takes, in seconds
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u64).range(1..))]
    secs: u64,
    /// How often both clusters are started and measured
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..))]
    trials: u64,
    /// The song that the nodes store
    #[arg(long, value_name = "FILE", default_value = "docs/tunes/lantern-street.mp3")]
    song: PathBuf,
}

/// A figure, without TLS and with it.
#[derive(Serialize)]
struct Pair {
    what: String,
    plain: Vec<f64>,
    encrypted: Vec<f64>,
}

/// Figures in the order in which they are taken.
#[derive(Default)]
struct Figures(Vec<(String, f64)>);

impl Figures {
    fn add(&mut self, what: impl Into<String>, figure: f64) {
        self.0.push((what.into(), figure));
    }
}

/// Measures, and prints a table.
pub async fn run(tls: &Tls, output: Output) -> anyhow::Result<()> {
    let mut pairs: Vec<Pair> = Vec::new();
    for trial in 0..tls.trials {
        // The order alternates, because one cluster's pending disk writes slow down the next.
        let mut turns = [Wires::TwoPorts, Wires::Encrypted];
        turns.rotate_left((trial % 2) as usize);
        for wires in turns {
            let Figures(figures) = tls.measure(wires).await?;
            for (what, figure) in figures {
                let at = pairs.iter().position(|pair| pair.what == what).unwrap_or(pairs.len());
                if at == pairs.len() {
                    pairs.push(Pair { what, plain: Vec::new(), encrypted: Vec::new() });
                }
                match wires {
                    Wires::Encrypted => pairs[at].encrypted.push(figure),
                    _ => pairs[at].plain.push(figure),
                }
            }
        }
    }

    let rows = pairs.iter().map(|pair| {
        let spread = |figures: &[f64]| Spread::of(figures.iter().copied());
        let plain = spread(&pair.plain);
        let encrypted = spread(&pair.encrypted);
        let ratio = format!("{:.2}", encrypted.median / plain.median);
        [pair.what.clone(), plain.to_string(), encrypted.to_string(), ratio]
    });
    output.say(table(["", "plaintext", "TLS", "TLS / plaintext"], rows));
    println!("{}", serde_json::to_string(&pairs)?);
    Ok(())
}

impl Tls {
    /// Measures a new cluster on these wires: idle, under commands, with watchers, sending a song,
    /// under a flood of connections, and in failovers.
    async fn measure(&self, wires: Wires) -> anyhow::Result<Figures> {
        let most = CLIENTS[CLIENTS.len() - 1];
        let mut figures = Figures::default();
        let mut stage = Stage::start_on(wires, &self.song, most, &[]).await?;
        let rooms: Arc<[String]> = stage.make_rooms(2).await?.into();
        stage.settle().await?;

        let ((), idle_us) = self.spent_us(&stage, tokio::time::sleep(self.duration())).await?;
        let share = idle_us / self.duration().as_micros() as f64 / stage.nodes() as f64;
        figures.add("an idle node, % of a core", share * 100.0);

        for count in CLIENTS {
            let (rate, spent_us) = self.load(&mut stage, &rooms[..1], count).await?;
            let who = format!("{count} client{}", if count == 1 { "" } else { "s" });
            figures.add(format!("{who}: commands/s"), rate.per_sec);
            figures.add(format!("{who}: p50, ms"), rate.p50_ms);
            figures.add(format!("{who}: p99, ms"), rate.p99_ms);
            let each_us = spent_us / rate.commands as f64;
            figures.add(format!("{who}: CPU of all nodes a command, µs"), each_us);
        }

        let taken_ms = time_commands(&mut stage, &Bearer::default(), &rooms[1]).await?;
        let what = format!("to the last of {WATCHERS} watchers, ms");
        figures.add(what, percentile(&taken_ms, 50));

        let (megabytes, spent_us) = self.fetch(&stage).await?;
        figures.add("a song's bytes, MB/s", megabytes / self.duration().as_secs_f64());
        figures.add("CPU of the node that sends them, s/GB", spent_us / megabytes / 1e3);

        let (rate, connections_per_sec) = self.flooded(&mut stage, &rooms[..1]).await?;
        figures.add(
            "connections opened and dropped a second, as fast as they can",
            connections_per_sec,
        );
        figures.add("1 client beside that: p99, ms", rate.p99_ms);

        for kill in 0..KILLS {
            let taken_ms = fail_over(&mut stage, &rooms[0], kill).await?;
            figures.add("kill -9 of the leader to the next acknowledgement, ms", taken_ms);
        }
        Ok(figures)
    }

    fn duration(&self) -> Duration {
        Duration::from_secs(self.secs)
    }

    /// Runs a task. Returns its output and the CPU time that the nodes used meanwhile, µs.
    async fn spent_us<T>(
        &self,
        stage: &Stage,
        task: impl Future<Output = T>,
    ) -> anyhow::Result<(T, f64)> {
        let before_us = cpu_us(stage.cluster.pids())?;
        let done = task.await;
        Ok((done, cpu_us(stage.cluster.pids())? - before_us))
    }

    /// Runs a closed loop of `count` clients. Also returns the nodes' CPU time, µs.
    async fn load(
        &self,
        stage: &mut Stage,
        rooms: &[String],
        count: usize,
    ) -> anyhow::Result<(Rate, f64)> {
        let clients = stage.clients.split_off(stage.clients.len() - count);
        let rooms: Arc<[String]> = rooms.into();
        let script = |at| Seeks { rooms: rooms.clone(), at, stride: count };
        let sending = closed_loop(clients, Duration::from_secs(self.secs), script);
        let (sent, spent_us) = self.spent_us(stage, sending).await?;
        let (rate, clients) = sent?;
        stage.clients.extend(clients);
        Ok((rate, spent_us))
    }

    /// Fetches the song from the leader again and again: megabytes, and the node's CPU time, µs.
    async fn fetch(&self, stage: &Stage) -> anyhow::Result<(f64, f64)> {
        let world = &stage.cluster.world;
        let mut songs = SongsClient::new(dial(world, &stage.cluster.address(stage.leader)).await?);
        let request = FetchRequest { id: stage.track.clone(), offset: 0, length: 0 };

        let until = Instant::now() + self.duration();
        let fetching = async {
            let mut bytes = 0;
            while Instant::now() < until {
                let mut stream = songs.fetch(request.clone()).await?.into_inner();
                while let Some(chunk) = stream.message().await? {
                    bytes += chunk.data.len();
                }
            }
            Ok::<_, tonic::Status>(bytes)
        };
        let (fetched, spent_us) = self.spent_us(stage, fetching).await?;
        Ok((fetched? as f64 / 1e6, spent_us))
    }

    /// Runs one client while connections are opened from another address as fast as the node
    /// accepts them. Also returns the connections per second.
    async fn flooded(&self, stage: &mut Stage, rooms: &[String]) -> anyhow::Result<(Rate, f64)> {
        let target = stage.cluster.address(stage.leader);
        let flood = flood::Flood::begin(&stage.cluster.world, &target)?;
        let (rate, _) = self.load(stage, rooms, 1).await?;
        Ok((rate, flood.end() as f64 / self.duration().as_secs_f64()))
    }
}

/// Kills the leader and restarts it. Returns the time from the kill until another node acknowledges
/// a command, ms.
async fn fail_over(stage: &mut Stage, room: &str, kill: usize) -> anyhow::Result<f64> {
    let leader = tokio::task::block_in_place(|| stage.cluster.wait_for_leader())?;
    let other = stage.cluster.running().find(|node| *node != leader).context("there are three")?;
    let world = &stage.cluster.world;
    let address = stage.cluster.address(other);
    let mut client = Client::open(world, &address, FAILOVER_SESSION + kill as u128).await?;

    let killed = Instant::now();
    stage.cluster.kill(leader)?;
    client.submit(room, seek(0)).await?;
    let taken_ms = killed.elapsed().as_secs_f64() * 1e3;

    stage.cluster.start_node(leader)?;
    tokio::task::block_in_place(|| stage.cluster.wait_for_all())?;
    Ok(taken_ms)
}
