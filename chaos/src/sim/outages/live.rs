//! `jam-chaos sim --live`: during live sound, each node fails in turn, then a listener, and at last
//! the sender.
//!
//! The nodes and the listeners are the real ones. The sender only speaks the protocol, because the
//! real one reads on threads.

use std::time::Duration;

use anyhow::{Context, Result};
use jam_link::{Address, Options};
use jam_proto::ids::EntryId;
use jam_proto::live::{Kind, chunk};
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::live_chunks_client::LiveChunksClient;
use jam_proto::wire::v1::live_client::LiveClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_world::World;
use tokio::time::{Instant, sleep, timeout};
use tonic::transport::Channel;

use super::audience::{ListenerProbe, SONGS};
use super::{Simulation, single_node_fault};
use crate::history::seed::Stream;
use crate::promises::live_sound::LiveRun;
use crate::sim::plan::{OFFICE, listener_name};
use crate::workload::WorkloadContext;

const NODES: u64 = 3;
/// A fault lasts longer than the stream's delay, so that no listener can bridge it from its buffer.
const FAULT_MS_MIN: u64 = 3_000;
/// The time for a node to restart and to synchronize its clock, before the next one fails.
const RECOVERY: Duration = Duration::from_secs(5);
const PUSH_EVERY: Duration = Duration::from_millis(200);
const PUSH_TIMEOUT: Duration = Duration::from_secs(1);
/// Each push carries this many of the newest chunks.
const CHUNKS_PER_PUSH: i64 = 2;
/// 20 ms of stereo silence, as libopus encodes it.
const SILENCE: [u8; 3] = [0xfc, 0xff, 0xfe];
/// The user who has created the room.
const DJ: &str = "host";

/// Simulates one seed, and returns a summary if all checks pass.
pub(super) fn simulate(seed: u64) -> Result<String> {
    let mut draws = Stream::new(seed, "live");
    let mut sim = Simulation::new(seed, NODES)?;
    // The first listener never fails, and the checks use what it hears.
    let steady = sim.start_listener(1)?;
    sim.start_listener(2)?;
    sim.wait_until("music", || steady.position_secs().is_some())?;
    sim.run_for(Duration::from_millis(2_000 + draws.below(5_000)))?;

    let stopped = steady.position_secs().context("the music has stopped before the live sound")?;
    let world = sim.hosts.machine(OFFICE).world();
    sim.hosts.start(OFFICE, run_sender(world, sim.context.clone()))?;
    sim.wait_until("live sound", || hears_live(&steady))?;
    sim.run_for(Duration::from_secs(1))?;

    let mut silent = Duration::ZERO;
    for node in 1..=NODES {
        let fault = single_node_fault(seed, node);
        let duration = Duration::from_millis(FAULT_MS_MIN + draws.below(2_000));
        sim.inject(node, &fault)?;
        silent += measure_silence(&mut sim, duration, &steady)?;
        sim.heal(node, &fault)?;
        silent += measure_silence(&mut sim, RECOVERY, &steady)?;
    }

    sim.hosts.kill(&listener_name(2));
    let returned = sim.start_listener(2)?;
    silent += measure_silence(&mut sim, RECOVERY, &steady)?;
    sim.wait_until("a listener that has returned", || hears_live(&returned))?;

    // The sender dies, and the queue must resume.
    sim.hosts.kill(OFFICE);
    let gone_at = sim.hosts.elapsed();
    sim.wait_until("the queue", || steady.position_secs().is_some() && !hears_live(&steady))?;

    let run = LiveRun {
        silent_secs: silent.as_secs_f64(),
        return_secs: (sim.hosts.elapsed() - gone_at).as_secs_f64(),
        stopped,
        resumed: steady.position_secs().context("the queue has stopped again")?,
    };
    run.check()?;
    Ok(format!("held: the queue returned {:.1} s after the sender had gone", run.return_secs))
}

/// Whether a listener plays the live stream, whose id follows those of the queue's entries.
fn hears_live(listener: &ListenerProbe) -> bool {
    listener.entry().is_some_and(|entry| entry > EntryId(SONGS))
}

/// Runs the simulation for a while, and returns for how much of that time a listener heard no live
/// sound.
fn measure_silence(
    sim: &mut Simulation,
    span: Duration,
    listener: &ListenerProbe,
) -> Result<Duration> {
    let end = sim.hosts.elapsed() + span;
    let mut silent = Duration::ZERO;
    while sim.hosts.elapsed() < end {
        let before = sim.hosts.elapsed();
        sim.hosts.step()?;
        if !hears_live(listener) {
            silent += sim.hosts.elapsed() - before;
        }
    }
    Ok(silent)
}

/// Starts a live stream, and pushes its chunks to the first two nodes.
async fn run_sender(world: World, context: WorkloadContext) {
    match Sender::start(world, context).await {
        Ok(sender) => {
            tokio::join!(sender.push_to(0), sender.push_to(1));
        }
        Err(error) => tracing::error!(%error, "can't start live sound"),
    }
}

/// A stand-in for the sender of live sound, which sends silence.
struct Sender {
    world: World,
    addresses: Vec<Address>,
    room: String,
    stream: u64,
    epoch: u64,
    /// When the stream began, on the sender's own clock.
    began: Instant,
    /// When the stream began, in the cluster's shared time.
    began_shared: SharedTime,
}

impl Sender {
    /// Starts live sound from a pipe in the first room, and notes the room's epoch and shared time
    /// at that moment.
    async fn start(world: World, context: WorkloadContext) -> Result<Self> {
        let addresses = context.addresses.iter().map(|address| Address::parse(address));
        let addresses = addresses.collect::<Result<Vec<_>, _>>()?;
        let node = jam_link::channel(&world, &addresses[0], Options::default());
        let room = context.rooms[0].to_string();

        let request = wire::StartLiveRequest {
            room: room.clone(),
            kind: Kind::Pipe.as_str().to_owned(),
            user: DJ.to_owned(),
            ..Default::default()
        };
        let stream = LiveClient::new(node.clone()).start(request).await?.into_inner().stream;

        let request = wire::StatusRequest { room: room.clone() };
        let status = RoomsClient::new(node).status(request).await?.into_inner();

        Ok(Self {
            world,
            addresses,
            room,
            stream,
            epoch: status.epoch,
            began: Instant::now(),
            began_shared: SharedTime(status.shared_time),
        })
    }

    /// Pushes the newest chunks to one node again and again, over a new connection after each
    /// failure.
    async fn push_to(&self, index: usize) {
        let mut node = self.connect(index);
        loop {
            let request = self.newest_chunks();
            let is_pushed = matches!(timeout(PUSH_TIMEOUT, node.push(request)).await, Ok(Ok(_)));
            if !is_pushed {
                node = self.connect(index);
            }
            sleep(PUSH_EVERY).await;
        }
    }

    fn connect(&self, index: usize) -> LiveChunksClient<Channel> {
        LiveChunksClient::new(jam_link::channel(
            &self.world,
            &self.addresses[index],
            Options::default(),
        ))
    }

    /// A request with the last chunks that a pipe would have filled by now.
    fn newest_chunks(&self) -> wire::PushChunksRequest {
        let elapsed_ms = self.began.elapsed().as_millis() as i64;
        let delay_ms = i64::from(Kind::Pipe.default_delay_ms(&[]));
        let unfinished =
            chunk::number_at(self.began_shared + Flicks::from_millis(elapsed_ms + delay_ms));

        let silent_chunk = |number| wire::LiveChunk {
            epoch: self.epoch,
            number,
            packets: vec![SILENCE.to_vec(); chunk::PACKETS],
            title: String::new(),
        };
        wire::PushChunksRequest {
            room: self.room.clone(),
            stream: self.stream,
            user: DJ.to_owned(),
            chunks: (unfinished - CHUNKS_PER_PUSH..unfinished).map(silent_chunk).collect(),
            problem: String::new(),
            ..Default::default()
        }
    }
}
