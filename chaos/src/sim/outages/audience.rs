//! The people of an outage: one fills the room, and the others listen.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_audio::{OutputSpec, PlayerConfig, PlayerState, PlayerStatus, Trims, VirtualSpec};
use jam_link::{Address, Bearer};
use jam_listener::error::Failure;
use jam_listener::listener::{Listener, ListenerConfig};
use jam_listener::net::connection::{ClusterConnection, Dialer};
use jam_listener::net::session::Session;
use jam_listener::songs::disk::DiskCache;
use jam_listener::songs::quality::QualityLimit;
use jam_proto::ids::EntryId;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::command::Kind;
use jam_world::World;
use tokio::time::sleep;

use crate::coded_noise::{position_coded, wav};
use crate::sim::Time;
use crate::workload::{Client, Song, WorkloadContext};

/// More than a listener fetches ahead, and longer in all than it plays on.
pub(super) const SONGS: u64 = 9;
const SONG_SECS: f64 = 20.0;
const SONG_RATE: u32 = 8000;
const CACHE_BYTES: u64 = 64 << 20;
const TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(300);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The queue in which an [`Ear`] knows its place.
pub(super) fn long_songs() -> Vec<Song> {
    let song = |number| {
        let samples = position_coded(number, SONG_RATE, SONG_SECS);
        Song::new(wav(&samples, 1, SONG_RATE), SONG_SECS)
    };
    (0..SONGS).map(song).collect()
}

/// Creates the room, queues these songs and starts them.
pub(super) async fn fill_room(world: World, context: WorkloadContext, songs: Vec<Song>) {
    let mut client = Client::new("host", 1, &world, context.clone());
    let mut commands = vec![Kind::Create(wire::CreateRoom { name: "outage".into() })];
    for song in songs {
        while !client.upload(&song).await {
            sleep(RETRY_PAUSE).await;
        }
        let track = song.track.to_vec();
        commands.push(Kind::Enqueue(wire::Enqueue { track, ..Default::default() }));
    }
    commands.push(Kind::Play(wire::Play { entry: 1 }));
    for kind in commands {
        if let Err(failure) = submit(&world, &context, kind).await {
            return tracing::error!(%failure, "can't fill the room");
        }
    }
}

async fn submit(world: &World, context: &WorkloadContext, kind: Kind) -> Result<(), Failure> {
    let mut cluster = connect(world, context).await?;
    let mut session = Session::claim(world, &context.home, cluster.id(), "host", "fill")?;
    let command = wire::Command { kind: Some(kind) };
    session.submit(&mut cluster, "edit", &context.rooms[0], command).await?;
    session.finish()
}

async fn connect(world: &World, context: &WorkloadContext) -> Result<ClusterConnection, Failure> {
    let servers: Result<Vec<Address>, _> =
        context.addresses.iter().map(|address| Address::parse(address)).collect();
    let servers = servers.map_err(|error| Failure::Usage(error.to_string()))?;
    ClusterConnection::find(Dialer::new(world.clone(), Bearer::default()), servers, TIMEOUT).await
}

/// What one listener hears.
#[derive(Clone)]
pub(super) struct Ear {
    time: Arc<Time>,
    heard: Arc<Mutex<Heard>>,
}

#[derive(Default)]
struct Heard {
    entry: Option<EntryId>,
    place: Option<f64>,
    secs: f64,
    noted_ns: i64,
}

impl Ear {
    pub fn new(time: Arc<Time>) -> Self {
        Self { time, heard: Arc::default() }
    }

    /// In seconds from the start of the queue. `None`: it is silent.
    pub fn place(&self) -> Option<f64> {
        self.lock().place
    }

    /// The entry or the live stream that sounds.
    pub fn entry(&self) -> Option<EntryId> {
        self.lock().entry
    }

    /// For how long it has sounded in all.
    pub fn heard_secs(&self) -> f64 {
        self.lock().secs
    }

    pub async fn listen(self, name: String, world: World, context: WorkloadContext) {
        while let Err(failure) = self.join(&name, &world, &context).await {
            tracing::info!(listener = name, %failure, "can't listen");
            sleep(RETRY_PAUSE).await;
        }
    }

    async fn join(
        &self,
        name: &str,
        world: &World,
        context: &WorkloadContext,
    ) -> Result<(), Failure> {
        let cluster = connect(world, context).await?;
        let cache = DiskCache::open(world, context.home.join("songs"), CACHE_BYTES);
        let mut listener = Listener::start(ListenerConfig {
            dialer: cluster.dialer().clone(),
            cluster: cluster.id().to_vec(),
            addresses: cluster.addresses(),
            room: context.rooms[0].clone(),
            user: name.to_owned(),
            cache: cache.map_err(|error| Failure::local("no cache", error))?,
            quality: QualityLimit::Original,
            player: PlayerConfig {
                normalizes: false,
                output: OutputSpec::Virtual(VirtualSpec::default()),
                host: None,
                volume: 1.0,
                trim_ns: None,
                trims: Trims::default(),
                trace: None,
                sink: None,
                urgent: false,
            },
        })?;
        loop {
            listener.next(POLL_INTERVAL).await?;
            self.note(&listener.look().status);
        }
    }

    fn note(&self, status: &PlayerStatus) {
        let now_ns = self.time.now_ns();
        let mut heard = self.lock();
        let passed_secs = (now_ns - std::mem::replace(&mut heard.noted_ns, now_ns)) as f64 / 1e9;
        if heard.place.is_some() {
            // More than that is a leap, in which nothing sounds.
            heard.secs += passed_secs.min(2.0 * POLL_INTERVAL.as_secs_f64());
        }
        let entry = status.entry.filter(|_| status.state == PlayerState::Playing);
        heard.entry = entry;
        let position_secs = status.frame as f64 / f64::from(SONG_RATE);
        heard.place = entry.map(|id| (id.0 - 1) as f64 * SONG_SECS + position_secs);
    }

    fn lock(&self) -> MutexGuard<'_, Heard> {
        self.heard.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
