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

use super::audience::{Ear, SONGS};
use super::{Scene, fault_of};
use crate::history::seed::Stream;
use crate::promises::live_sound::LiveRun;
use crate::sim::plan::{Fault, OFFICE, listener_name};
use crate::workload::WorkloadContext;

const NODES: u64 = 3;
/// Longer than the delay, so that no listener could outlast it on what it holds.
const FAULT_MS_MIN: u64 = 3_000;
/// For a node to start again and to learn the time, before the next one fails.
const RECOVERY: Duration = Duration::from_secs(5);
const PUSH_EVERY: Duration = Duration::from_millis(200);
const PUSH_TIMEOUT: Duration = Duration::from_secs(1);
/// 20 ms of stereo silence, as libopus encodes it.
const SILENCE: [u8; 3] = [0xfc, 0xff, 0xfe];
/// Who has created the room.
const DJ: &str = "host";

pub(super) fn simulate(seed: u64) -> Result<String> {
    let mut draws = Stream::new(seed, "live");
    let mut scene = Scene::new(seed, NODES)?;
    let steady = scene.listen(1)?;
    scene.listen(2)?;
    scene.wait_until("music", || steady.place().is_some())?;
    scene.pass(Duration::from_millis(2_000 + draws.below(5_000)))?;
    let stopped = steady.place().context("the music has stopped before the live sound")?;
    let world = scene.hosts.machine(OFFICE).world();
    scene.hosts.start(OFFICE, send(world, scene.context.clone()))?;
    scene.wait_until("live sound", || hears_live(&steady))?;
    scene.pass(Duration::from_secs(1))?;

    let mut silent = Duration::ZERO;
    for node in 1..=NODES {
        let fault = Fault { at_ms: 0, until_ms: 0, kind: fault_of(seed, node) };
        let lasts = Duration::from_millis(FAULT_MS_MIN + draws.below(2_000));
        scene.director.break_it(&mut scene.hosts, node, &fault)?;
        silent += silence_within(&mut scene, lasts, &steady)?;
        scene.director.heal(&mut scene.hosts, node, &fault)?;
        silent += silence_within(&mut scene, RECOVERY, &steady)?;
    }
    scene.hosts.kill(&listener_name(2));
    let returned = scene.listen(2)?;
    silent += silence_within(&mut scene, RECOVERY, &steady)?;
    scene.wait_until("a listener that has returned", || hears_live(&returned))?;

    scene.hosts.kill(OFFICE);
    let gone_at = scene.hosts.elapsed();
    scene.wait_until("the queue", || steady.place().is_some() && !hears_live(&steady))?;
    let run = LiveRun {
        silent_secs: silent.as_secs_f64(),
        return_secs: (scene.hosts.elapsed() - gone_at).as_secs_f64(),
        stopped,
        resumed: steady.place().context("the queue has stopped again")?,
    };
    run.check()?;
    Ok(format!("held: the queue returned {:.1} s after the sender had gone", run.return_secs))
}

/// A stream's id follows those of the queue's entries.
fn hears_live(ear: &Ear) -> bool {
    ear.entry().is_some_and(|entry| entry > EntryId(SONGS))
}

/// Lets time pass, and returns for how much of it a listener heard no live sound.
fn silence_within(scene: &mut Scene, span: Duration, ear: &Ear) -> Result<Duration> {
    let end = scene.hosts.elapsed() + span;
    let mut silent = Duration::ZERO;
    while scene.hosts.elapsed() < end {
        let before = scene.hosts.elapsed();
        scene.hosts.step()?;
        if !hears_live(ear) {
            silent += scene.hosts.elapsed() - before;
        }
    }
    Ok(silent)
}

async fn send(world: World, context: WorkloadContext) {
    match Sender::start(world, context).await {
        Ok(sender) => {
            tokio::join!(sender.push_to(0), sender.push_to(1));
        }
        Err(error) => tracing::error!(%error, "can't start live sound"),
    }
}

struct Sender {
    world: World,
    addresses: Vec<Address>,
    room: String,
    stream: u64,
    epoch: u64,
    began: Instant,
    began_shared: SharedTime,
}

impl Sender {
    async fn start(world: World, context: WorkloadContext) -> Result<Self> {
        let addresses = context.addresses.iter().map(|address| Address::parse(address));
        let addresses = addresses.collect::<Result<Vec<_>, _>>()?;
        let node = jam_link::channel(&world, &addresses[0], Options::default());
        let room = context.rooms[0].to_string();
        let asked = wire::StartLiveRequest {
            room: room.clone(),
            kind: Kind::Pipe.as_str().to_owned(),
            user: DJ.to_owned(),
            ..Default::default()
        };
        let stream = LiveClient::new(node.clone()).start(asked).await?.into_inner().stream;
        let asked = wire::StatusRequest { room: room.clone() };
        let status = RoomsClient::new(node).status(asked).await?.into_inner();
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
            if !matches!(timeout(PUSH_TIMEOUT, node.push(self.newest())).await, Ok(Ok(_))) {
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

    /// The last chunks that a pipe has filled by now.
    fn newest(&self) -> wire::PushChunksRequest {
        let passed_ms = self.began.elapsed().as_millis() as i64;
        let delay_ms = i64::from(Kind::Pipe.default_delay_ms(&[]));
        let filling =
            chunk::number_at(self.began_shared + Flicks::from_millis(passed_ms + delay_ms));
        let filled = |number| wire::LiveChunk {
            epoch: self.epoch,
            number,
            packets: vec![SILENCE.to_vec(); chunk::PACKETS],
            title: String::new(),
        };
        wire::PushChunksRequest {
            room: self.room.clone(),
            stream: self.stream,
            user: DJ.to_owned(),
            chunks: (filling - 2..filling).map(filled).collect(),
            problem: String::new(),
        }
    }
}
