//! A listener: everything of `jam join` but the terminal.
//!
//! Starts the parts that need each other only through what they publish, and passes on what they want of each other: the
//! follower keeps the room, the clock keeps shared time, the cache fetches songs, and the player plays from these three.
//! Whatever falls silent, the others go on with what they have.
//!
//! All that it asks of its machine it asks of its dialer's [`World`](jam_world::World), and it waits for no thread before it
//! is stopped: it runs as well in one thread and in simulated time.
//!
//! ```no_run
//! # async fn listen(config: jam_client::listener::ListenerConfig) -> Result<(), jam_client::error::Failure> {
//! let mut listener = jam_client::listener::Listener::start(config)?;
//! let refused = listener.run(|look, _news| println!("{:?}", look.status)).await;
//! # Err(refused)
//! # }
//! ```

pub(crate) mod bridge_link;
pub mod clock;
pub mod follow;
pub mod plays;
pub(crate) mod positions;
pub(crate) mod reaction;
mod retry;
pub mod speaker;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Fuse};
use jam_link::Address;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::ids::{RoomCode, device_label};
use jam_proto::quality::Quality;
use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1 as wire;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::audio::{
    ClockView, Player, PlayerConfig, PlayerInputs, PlayerState, PlayerStatus, SongSource,
};
use crate::error::Failure;
use crate::listener::clock::{Clock, ClockConfig, Commits};
use crate::listener::follow::{FollowConfig, Followed, Follower, Way};
use crate::net::connection::Dialer;
use crate::net::connection::nodes::NodeDirectory;
use crate::net::news::{News, Reporter};
use crate::songs::cache::SongCache;
use crate::songs::disk::DiskCache;
use crate::songs::plan::WantedTrack;
use crate::songs::quality::QualityLimit;

/// How often the parts are looked at.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// While a song sounds and nothing is waited for.
const CALM_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Songs that are fetched ahead, the current one included.
const SONGS_AHEAD: usize = 4;

/// Whom to listen to, and how.
pub struct ListenerConfig {
    /// How nodes are reached, and on which machine this is.
    pub dialer: Dialer,
    /// The cluster's id: nodes of another one don't count. [`ClusterConnection::id`](crate::net::connection::ClusterConnection::id)
    /// has it.
    pub cluster: Vec<u8>,
    /// The nodes that are known already; they tell of others.
    pub addresses: Vec<Address>,
    /// The room.
    pub room: RoomCode,
    /// Who listens, for those who look.
    pub user: String,
    /// Where songs are kept.
    pub cache: DiskCache,
    /// The best quality that is fetched.
    pub quality: QualityLimit,
    /// What they are played on.
    pub player: PlayerConfig,
}

/// Listens until it is stopped. Dropping it ends everything as well, without waiting for the last exchanges.
pub struct Listener {
    room_code: RoomCode,
    user: String,
    nodes: Arc<NodeDirectory>,
    room: Arc<ArcSwapOption<Room>>,
    view: Arc<ArcSwapOption<ClockView>>,
    followed: Arc<ArcSwapOption<Followed>>,
    songs: Arc<SongCache>,
    player: Player,
    clock: Clock,
    way: Arc<Way>,
    sounding: Arc<AtomicBool>,
    report: watch::Sender<Option<wire::ListenerReport>>,
    wanted: watch::Sender<Vec<WantedTrack>>,
    news: mpsc::Receiver<News>,
    following: Fuse<BoxFuture<'static, Failure>>,
    tasks: JoinSet<()>,
    pub(crate) relay: Option<Relay>,
}

/// What differs in the reports of a listener that passes its sound on.
pub(crate) struct Relay {
    /// How far its player runs ahead. That is left out of its need, or it would delay everybody's commands.
    pub ahead_ns: i64,
    /// Whom it plays to. With nobody, it sends no reports, and so does not count as a listener.
    pub audience: Option<String>,
}

impl Relay {
    fn adapt(&self, report: wire::ListenerReport) -> Option<wire::ListenerReport> {
        let need_ns = report.need_ns.map(|ns| (ns - self.ahead_ns).max(0));
        Some(wire::ListenerReport { device: self.audience.clone()?, need_ns, ..report })
    }
}

/// How it goes at one moment.
#[derive(Clone, Debug)]
pub struct ListenerSnapshot {
    /// The room as far as it is known.
    pub room: Option<Arc<Room>>,
    /// Which node sends it; `None`: none does.
    pub followed: Option<Followed>,
    /// What is known of shared time.
    pub clock: Option<Arc<ClockView>>,
    /// Shared time, by that.
    pub now: Option<SharedTime>,
    /// The raw clock at the same moment, ns.
    pub raw_ns: i64,
    /// What sounds.
    pub status: PlayerStatus,
    /// Whether the song that is current for the player is on this machine, for the next second at least.
    pub song_here: bool,
}

impl Listener {
    /// Starts all parts. Needs tokio's runtime.
    ///
    /// # Errors
    /// If the output can't be opened, or there is no thread.
    pub fn start(config: ListenerConfig) -> Result<Self, Failure> {
        let nodes = NodeDirectory::new(config.dialer.clone(), config.addresses.clone());
        Self::start_among(config, nodes)
    }

    /// As [`Self::start`], with nodes whose roles are already known.
    pub(crate) fn start_among(
        config: ListenerConfig,
        nodes: Arc<NodeDirectory>,
    ) -> Result<Self, Failure> {
        let world = config.dialer.world().clone();
        let (reporter, news) = Reporter::new();
        let room: Arc<ArcSwapOption<Room>> = Arc::default();
        let view: Arc<ArcSwapOption<ClockView>> = Arc::default();
        let sounding = Arc::new(AtomicBool::new(false));
        let (report, reports) = watch::channel(None);
        let (wanted, wants) = watch::channel(Vec::new());
        let songs = SongCache::new(config.cache, nodes.clone(), config.quality, reporter.clone());
        let commits = Arc::<Commits>::default();
        let clock = Clock::start(ClockConfig {
            nodes: nodes.clone(),
            cluster: config.cluster.clone(),
            view: view.clone(),
            sounding: sounding.clone(),
            report: reports,
            commits: commits.clone(),
            reporter: reporter.clone(),
        })?;
        let followed: Arc<ArcSwapOption<Followed>> = Arc::default();
        let way = Arc::new(Way::new(world.clock.clone(), view.clone()));
        let follower = Follower::new(FollowConfig {
            nodes: nodes.clone(),
            cluster: config.cluster,
            code: config.room.clone(),
            room: room.clone(),
            followed: followed.clone(),
            commits,
            way: way.clone(),
            reporter,
        });
        let inputs = PlayerInputs { room: room.clone(), clock: view.clone(), songs: songs.clone() };
        let player = Player::start(&world, config.player, inputs)
            .map_err(|error| Failure::refused(ErrorCode::Audio, error.to_string()))?;
        let mut tasks = JoinSet::new();
        tasks.spawn(songs.clone().run(wants));
        tasks.spawn(nodes.clone().keep_login_current());
        Ok(Self {
            room_code: config.room,
            user: config.user,
            nodes,
            room,
            view,
            followed,
            songs,
            player,
            clock,
            way,
            sounding,
            report,
            wanted,
            news,
            following: follower.run().boxed().fuse(),
            tasks,
            relay: None,
        })
    }

    /// Listens until the nodes refuse the room, which they do at the beginning or when the login ends. `hear` is told how it goes, a few
    /// times a second and whenever there are news.
    pub async fn run(&mut self, mut hear: impl FnMut(ListenerSnapshot, Option<News>)) -> Failure {
        loop {
            match self.next(self.look_every()).await {
                Ok(news) => hear(self.look(), news),
                Err(refused) => return refused,
            }
        }
    }

    /// The next news, or none `within` that time. Whoever has a loop of their own calls this and [`Listener::look`] in turn:
    /// the room is followed only meanwhile. May be called off at any time.
    ///
    /// # Errors
    /// If the nodes refuse the room.
    pub async fn next(&mut self, within: Duration) -> Result<Option<News>, Failure> {
        tokio::select! {
            refused = &mut self.following => Err(refused),
            Some(news) = self.news.recv() => Ok(Some(self.pass_on(news))),
            () = sleep(within) => Ok(None),
        }
    }

    /// News that has come and that nobody has taken. Once there is none, every event of [`Listener::room`] was told.
    pub fn waiting_news(&mut self) -> Option<News> {
        let news = self.news.try_recv().ok()?;
        Some(self.pass_on(news))
    }

    /// How long the parts do without another look.
    pub fn look_every(&self) -> Duration {
        if self.sounding.load(Ordering::Relaxed) { CALM_POLL_INTERVAL } else { POLL_INTERVAL }
    }

    /// Looks at how it goes, and passes on what the parts want of each other.
    pub fn look(&self) -> ListenerSnapshot {
        let status = self.player.status();
        let room = self.room.load_full();
        let clock = self.view.load_full();
        let machine = &self.nodes.dialer().world().clock;
        let clock = clock.filter(|view| view.holds(machine.as_ref()));
        let raw_ns = machine.raw_ns();
        let now = clock.as_ref().map(|view| view.map.at(raw_ns));
        self.sounding.store(status.state == PlayerState::Playing, Ordering::Relaxed);
        if let Some(room) = &room {
            // Without a clock the room's own last instant is the best guess at what will be needed first.
            self.want(room, now.unwrap_or_else(|| room.last_effective()));
        }
        let report = self.own_report(&status, clock.as_deref());
        self.report.send_replace(match &self.relay {
            Some(relay) => relay.adapt(report),
            None => Some(report),
        });
        let current = room.as_deref().zip(status.entry).and_then(|(room, entry)| room.entry(entry));
        let song_here = current.is_some_and(|entry| self.has_sound(&entry, status.frame));
        let followed = self.followed.load().as_deref().copied();
        ListenerSnapshot { room, followed, clock, now, raw_ns, status, song_here }
    }

    /// Whether an entry's song is on this machine, for a second at least from one of its frames on.
    pub fn has_sound(&self, entry: &Entry, frame: u64) -> bool {
        self.songs.has(&entry.track, frame, frame + u64::from(entry.sample_rate))
    }

    /// What plays, to change its volume.
    pub fn player(&self) -> &Player {
        &self.player
    }

    /// The nodes that it knows.
    pub fn nodes(&self) -> &Arc<NodeDirectory> {
        &self.nodes
    }

    /// The room as far as it is known.
    pub fn room(&self) -> Option<Arc<Room>> {
        self.room.load_full()
    }

    /// Stops all parts, and waits until they have; what sounded last.
    pub async fn stop(mut self) -> PlayerStatus {
        let status = self.player.status();
        self.player.stop();
        self.clock.stop().await;
        self.tasks.shutdown().await;
        status
    }

    fn pass_on(&self, news: News) -> News {
        match &news {
            News::Happened(event) => self.player.changed(event.stamp),
            // Most of them change what is to be played.
            _ => self.player.wake(),
        }
        news
    }

    fn want(&self, room: &Room, now: SharedTime) {
        let mut wishes: Vec<WantedTrack> = Vec::with_capacity(SONGS_AHEAD);
        let sounding = room.at(now);
        let following = room.next_after(now, SONGS_AHEAD).into_iter().map(|(_, entry)| entry);
        let current = sounding.entry.as_ref().map(|current| current.id);
        for entry in sounding.entry.clone().into_iter().chain(following).take(SONGS_AHEAD) {
            let position = if current == Some(entry.id) { sounding.position } else { Flicks(0) };
            let frames = entry.frames;
            let rate = entry.sample_rate;
            let frame = u64::try_from(position.as_frames(rate)).unwrap_or(0).min(frames);
            if wishes.iter().all(|wish| wish.track != entry.track) {
                wishes.push(WantedTrack { track: entry.track, frame, frames, rate });
            }
        }
        self.wanted.send_if_modified(|old| {
            let changed = *old != wishes;
            *old = wishes;
            changed
        });
    }

    fn own_report(&self, status: &PlayerStatus, clock: Option<&ClockView>) -> wire::ListenerReport {
        let state = if self.player.window().is_open() { status.state.as_str() } else { "remote" };
        wire::ListenerReport {
            room: self.room_code.as_str().to_owned(),
            user: self.user.clone(),
            // Older nodes refuse any other name.
            device: device_label(&status.device),
            state: state.to_owned(),
            offset_error_ns: clock.map(|view| view.bound_ns),
            buffer_ms: status.buffer_ms,
            underruns: status.underruns,
            kbps: status.quality.map(Quality::to_wire),
            silences: status.silence.times,
            silent_ns: status.silence.total_ns,
            receipt: self.songs.receipt(),
            need_ns: self.need_ns(status),
            changes: status.response.changes,
            wanted_kbps: self.songs.wanted_kbps(status.quality),
            // The clock adds it when it sends the report.
            played_on_ns: None,
        }
    }

    /// How long a change takes until it can sound here: as it was lately, or by what is known of the way and the device.
    fn need_ns(&self, status: &PlayerStatus) -> Option<i64> {
        let expected_ns = || Some(self.way.ns()? + status.response.reach_ns?);
        status.response.need_ns.or_else(expected_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bridge_leaves_its_buffer_out_of_its_need() {
        let relay = Relay { ahead_ns: 500_000_000, audience: Some("bridge".into()) };
        let report = wire::ListenerReport { need_ns: Some(545_000_000), ..Default::default() };
        assert_eq!(relay.adapt(report).and_then(|it| it.need_ns), Some(45_000_000));
    }
}
