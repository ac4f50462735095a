//! Listeners that send what a settled `jam join` sends on a quiet network, and play nothing.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use futures_util::{StreamExt, stream};
use jam_link::upgrade::Upgradable;
use jam_link::{Address, KeepAlive, Options, ProbeStream, connect};
use jam_media::Manifest;
use jam_proto::sync::clock_follower::{LinkId, ProbePolicy, Prober};
use jam_proto::wire::v1 as wire;
use jam_world::World;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::Channel;
use tower::util::BoxService;
use tower::{ServiceExt, service_fn};

pub(super) const DESCRIPTION: &str = "Each simulated listener holds the four connections of a settled `jam join`: the room's watch; \
clock probes at the client's rate for a quiet network, with a report each second; probes to a spare; and HTTP/2 for calls, with the \
watch of presence. A fifth fetches one segment, and closes. With --grpc, it is a `jam join` behind a proxy: all is gRPC, both watches share \
a connection, and the one for sound stays open. There are no logins and no TLS. \
Fewer than 1.7 probes/s mean that the machine is overloaded, and that the row understates the cost.\n";

const VOTERS: usize = 3;
const JOINING_AT_ONCE: usize = 32;
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);
const SOURCE: LinkId = LinkId(0);
const SPARE: LinkId = LinkId(1);

type Service = BoxService<Request<Body>, Response<Body>, Status>;

fn service(channel: Channel) -> Service {
    Service::new(channel.map_err(|error| Status::from_error(error.into())))
}

static PROBES: AtomicU64 = AtomicU64::new(0);

/// What one generator process does.
#[derive(serde::Serialize, serde::Deserialize)]
pub(super) struct Plan {
    /// The voters, then the edges.
    pub nodes: Vec<String>,
    /// An index into `nodes`.
    pub leader: usize,
    pub room: String,
    pub track: Vec<u8>,
    /// The listeners use only gRPC, as they do behind a proxy that passes no upgrade.
    pub is_grpc: bool,
    /// The numbers of this process's listeners.
    pub numbers: Range<usize>,
}

/// The nodes that one listener connects to, as indexes into [`Plan::nodes`].
struct Targets {
    /// Serves the watches and the sound.
    home: usize,
    /// The source of time.
    source: usize,
    /// The spare source of time.
    spare: usize,
}

impl Plan {
    fn targets(&self, number: usize) -> Targets {
        let leader = self.leader;
        let voter = number % VOTERS;
        let follower = (leader + 1 + number % 2) % VOTERS;

        match self.nodes.len() - VOTERS {
            0 if voter == leader => Targets { home: leader, source: leader, spare: follower },
            0 => Targets { home: voter, source: leader, spare: voter },
            1 => Targets { home: VOTERS, source: VOTERS, spare: follower },
            edges => {
                let edge = VOTERS + number % edges;
                Targets { home: edge, source: edge, spare: VOTERS + (number + 1) % edges }
            }
        }
    }

    async fn dial(&self, world: &World, node: usize, ping_ms: u64) -> Result<Channel> {
        let keep_alive = Some(KeepAlive::millis(ping_ms, 30_000));
        let options = Options { keep_alive, ..Options::default() };
        Ok(connect(world, &Address::parse(&self.nodes[node])?, options).await?)
    }

    /// A connection for one stream.
    async fn dial_stream(&self, world: &World, node: usize) -> Result<Service> {
        let address = Address::parse(&self.nodes[node])?;
        if self.is_grpc {
            return Ok(service(connect(world, &address, Options::default()).await?));
        }

        let mut connection = Some(Upgradable::connect(world, &address, Options::default()).await?);
        Ok(Service::new(service_fn(move |request| {
            let connection = connection.take();
            async move {
                let connection = connection.ok_or_else(|| Status::internal("a second call"))?;
                let called = connection.call(request).await;
                called.map_err(|_| Status::unimplemented("the node has no upgrade; try --grpc"))
            }
        })))
    }
}

/// Once all have joined, answers each line of standard input with the number of probes. Ends with
/// the input or the first failure.
pub(super) async fn generate(plan: Plan) -> Result<()> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })?;

    let world = World::real();
    let mut listeners = JoinSet::new();
    let joining = stream::iter(plan.numbers.clone()).map(|number| join(&world, &plan, number));
    let mut joining = joining.buffer_unordered(JOINING_AT_ONCE);
    while let Some(joined) = joining.next().await {
        listeners.spawn(joined?.listen());
    }

    let (end, ended) = tokio::sync::oneshot::channel::<()>();
    std::thread::spawn(move || {
        for _ in std::io::stdin().lines().map_while(std::io::Result::ok) {
            println!("{}", PROBES.load(Relaxed));
        }
        drop(end);
    });

    tokio::select! {
        _ = ended => Ok(()),
        Some(failed) = listeners.join_next() => failed?,
    }
}

struct Simulated {
    number: usize,
    world: World,
    room: tonic::Streaming<wire::WatchMessage>,
    presence: tonic::Streaming<wire::Here>,
    source: ProbeStream,
    spare: ProbeStream,
    report: wire::ListenerReport,
    _sound: Option<Channel>,
}

/// Opens the connections of one listener: it watches the room and its listeners, fetches one
/// segment, and opens two streams of clock probes.
async fn join(world: &World, plan: &Plan, number: usize) -> Result<Simulated> {
    let Targets { home, source, spare } = plan.targets(number);
    let ping_ms = if plan.is_grpc { 2_000 } else { 15_000 };
    let shared = plan.dial(world, home, ping_ms).await?;
    let events = match plan.is_grpc {
        true => service(shared.clone()),
        false => plan.dial_stream(world, home).await?,
    };

    let request = wire::WatchRequest { room: plan.room.clone(), ..Default::default() };
    let room = wire::rooms_client::RoomsClient::new(events).watch(request).await?;
    let request = wire::StatusRequest { room: plan.room.clone() };
    let presence = wire::listeners_client::ListenersClient::new(shared).watch(request).await?;

    let sound = plan.dial(world, home, 15_000).await?;
    let receipt = fetch_segment(sound.clone(), &plan.track).await?;
    let report = wire::ListenerReport {
        room: plan.room.clone(),
        user: format!("listener{number}"),
        device: "simulated".to_owned(),
        state: "playing".to_owned(),
        kbps: Some(0),
        receipt,
        need_ns: Some(40_000_000),
        ..Default::default()
    };

    let source = open_probes(world, plan.dial_stream(world, source).await?).await?;
    let spare = open_probes(world, plan.dial_stream(world, spare).await?).await?;

    Ok(Simulated {
        number,
        world: world.clone(),
        room: room.into_inner(),
        presence: presence.into_inner(),
        source,
        spare,
        report,
        _sound: plan.is_grpc.then_some(sound),
    })
}

/// Fetches the first segment of a track, and returns its receipt.
async fn fetch_segment(channel: Channel, track: &[u8]) -> Result<Vec<u8>> {
    let mut client = wire::segments_client::SegmentsClient::new(channel);
    let request = wire::ManifestsRequest { track: track.to_vec(), kbps: vec![0] };
    let renditions = client.manifests(request).await?.into_inner().renditions;
    let manifest = Manifest::decode(&renditions.first().context("no manifest")?.manifest)?;
    let hash = manifest.segments().first().context("no segment")?.hash.to_vec();

    let request = wire::SegmentRequest { track: track.to_vec(), hash, ..Default::default() };
    let mut chunks = client.segment(request).await?.into_inner();
    let mut receipt = Vec::new();
    while let Some(chunk) = chunks.message().await? {
        receipt = chunk.receipt.to_vec();
    }
    Ok(receipt)
}

async fn open_probes(world: &World, service: Service) -> Result<ProbeStream> {
    let sync =
        |probes| async move { wire::time_client::TimeClient::new(service).sync(probes).await };
    Ok(ProbeStream::open(world.clock.clone(), sync).await?)
}

impl Simulated {
    async fn listen(self) -> Result<()> {
        tokio::select! {
            failed = drain(self.room) => failed,
            failed = drain(self.presence) => failed,
            failed = probe(&self.world, self.number, self.source, Some(self.report)) => failed,
            failed = probe(&self.world, self.number, self.spare, None) => failed,
        }
    }
}

async fn drain<T>(mut stream: tonic::Streaming<T>) -> Result<()> {
    while stream.message().await?.is_some() {}
    bail!("a node ended a watch")
}

/// Sends clock probes on the real client's schedule. With a `report` it follows the schedule for
/// the source of time, and without one the schedule for the spare.
async fn probe(
    world: &World,
    number: usize,
    mut probes: ProbeStream,
    mut report: Option<wire::ListenerReport>,
) -> Result<()> {
    let policy = ProbePolicy { leader: Some(SOURCE), ..ProbePolicy::default() };
    let mut prober = Prober::new(if report.is_some() { SOURCE } else { SPARE });

    // Skips the first minutes, and spreads the listeners over the schedule.
    let mut pause = Duration::ZERO;
    for _ in 0..200 + number % 16 {
        pause = prober.begin(policy, 0);
    }
    // Multiples of the golden ratio spread evenly between 0 and 1.
    sleep(pause.mul_f64((number as f64 * 0.618_034).fract())).await;

    loop {
        let next = Instant::now() + prober.begin(policy, world.clock.raw_ns());
        loop {
            let immediate = prober.is_immediate();
            let sent = wire::TimeProbe {
                seq: 0,
                immediate,
                report: if immediate { None } else { report.clone() },
            };
            let (measured, reply) = probes.exchange(sent, REPLY_TIMEOUT).await?;
            PROBES.fetch_add(1, Relaxed);

            // Real reports differ from second to second too.
            if let Some(report) = &mut report {
                report.offset_error_ns = Some(measured.rtt_ns() / 2);
            }
            if prober.take(measured, reply).is_some() {
                break;
            }
        }
        sleep_until(next).await;
    }
}
