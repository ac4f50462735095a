//! Follows a room, like a non-voting follower of the log.
//!
//! It gets the committed events from whichever node answers, and applies them with the same code as
//! the nodes do. Losing the connection does not affect playback: the known room stays, and the
//! follower retries without limit and resumes where it stopped.
//!
//! If the node is cut off from the leader, or lags behind the leader's commits, the follower
//! switches to one that is up to date. The old stream stays open until the new one has begun, and
//! is kept if no node is better.

mod freshness;
mod replaced;
mod search;
mod way;

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_link::Address;
use jam_link::Backoff;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Event;
use jam_proto::ids::RoomCode;
use jam_proto::level::FeatureLevel;
use jam_proto::room::Room;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::watch_message::Kind;
use jam_trace::{Began, Step, Trace};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use crate::error::Failure;
use crate::listener::clock::Commits;
use crate::net::connection::nodes::{Departure, NodeDirectory};
use crate::net::news::{News, Outdated, Reporter};
use crate::songs::cache::SongCache;

use freshness::SearchSchedule;
use replaced::Replaced;
use search::{Ended, Search, Watch, ended};
pub use way::Way;

/// Nodes send a progress mark about once a second. One that is silent for this long is stopped or
/// cut off.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(4);
const PAUSE_MAX: Duration = Duration::from_secs(2);
/// How often the follower checks whether the node is up to date.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The refusals that are never transient, and so end the follower. `InviteVoid` is the end of a
/// guest's stay.
const FINAL: [ErrorCode; 4] =
    [ErrorCode::LoggedOut, ErrorCode::InviteVoid, ErrorCode::NotMember, ErrorCode::RoomClosed];

/// The inputs and outputs of a follower.
pub struct FollowConfig {
    /// The nodes that can be asked.
    pub nodes: Arc<NodeDirectory>,
    /// The id of the room's cluster. It is empty if it is not known yet.
    pub cluster: Vec<u8>,
    /// The room's code.
    pub code: RoomCode,
    /// Where the room is published.
    pub room: Arc<ArcSwapOption<Room>>,
    /// Where the node that sends the room is published.
    pub followed: Arc<ArcSwapOption<Followed>>,
    /// The commit indexes that leaders reported. A node that lags behind them is left.
    pub commits: Arc<Commits>,
    /// Receives the measured network delay of the room's stream.
    pub way: Arc<Way>,
    /// Receives news of the room and of the connection.
    pub reporter: Reporter,
    /// The cache that a player reads, if there is one. It is told when the current song gets
    /// another track.
    pub songs: Option<Arc<SongCache>>,
}

/// The node that sends the room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Followed {
    /// Its `--id`.
    pub node: u64,
    /// Why the room may be out of date, if it may be.
    pub outdated: Option<Outdated>,
}

/// The room as committed so far, kept up to date.
pub struct Follower {
    config: FollowConfig,
    /// Whether the next watch must start from a snapshot, because the received events could not be
    /// applied.
    start_over: bool,
    was_following: bool,
    /// The address that sent the room last.
    last: Option<Address>,
    /// Whether it has been reported that the followed node is outdated and no other is better.
    reported_outdated: bool,
}

impl Follower {
    /// Creates a follower, which does nothing until [`Self::run`] is awaited.
    pub fn new(config: FollowConfig) -> Self {
        Self {
            config,
            start_over: false,
            was_following: false,
            last: None,
            reported_outdated: false,
        }
    }

    /// Makes a new state of the room visible.
    fn publish(&self, room: Option<Room>) {
        if let Some(songs) = &self.config.songs
            && let Some(before) = self.config.room.load().as_deref()
            && let Some(after) = &room
            && let Some(Replaced { old, new }) = Replaced::between(before, after)
        {
            songs.follow_replacement(&old, &new);
        }
        self.config.room.store(room.map(Arc::new));
    }

    /// Follows the room. Returns only if the nodes refuse it before it was ever received, or refuse
    /// it permanently.
    pub async fn run(mut self) -> Failure {
        let mut backoff = Backoff::default();
        loop {
            let before = self.config.room.load().as_ref().map(|room| room.revision());
            let ended = match self.search().any().await {
                Ok(watch) => self.follow(watch).await,
                Err(ended) => ended,
            };

            self.config.followed.store(None);
            self.config.nodes.lose_home();
            match ended {
                Ended::Refused(failure) if self.config.room.load().is_none() => return failure,
                Ended::Refused(failure) if FINAL.contains(&failure.code()) => {
                    return failure;
                }
                Ended::Refused(failure) => self.lost(failure.to_string()),
                Ended::Lost(why) => self.lost(why),
            }

            if self.config.room.load().as_ref().map(|room| room.revision()) != before {
                backoff.reset();
            }
            sleep(backoff.next_pause(PAUSE_MAX)).await;
        }
    }

    fn search(&self) -> Search {
        let known = self.config.room.load().as_ref().map_or(0, |room| room.revision().0);
        Search {
            nodes: self.config.nodes.clone(),
            commits: self.config.commits.clone(),
            request: wire::WatchRequest {
                cluster_id: self.config.cluster.clone(),
                room: self.config.code.as_str().to_owned(),
                after_revision: if self.start_over { 0 } else { known },
                level: FeatureLevel::CURRENT.0,
            },
            last: self.last.clone(),
        }
    }

    fn lost(&mut self, why: String) {
        if self.was_following {
            self.was_following = false;
            self.config.reporter.tell(News::Lost(why));
        }
    }

    /// Follows until the current stream ends, and switches to a better node when needed.
    async fn follow(&mut self, mut watch: Watch) -> Ended {
        self.begin_stream(&watch);
        let mut heard = Instant::now();
        let mut schedule = SearchSchedule::default();
        let mut search: Option<BoxFuture<'static, Option<Watch>>> = None;
        let mut poll = interval(POLL_INTERVAL);
        poll.set_missed_tick_behavior(MissedTickBehavior::Delay);

        loop {
            let searched = async {
                match &mut search {
                    Some(search) => search.await,
                    // Without a search, this future never completes.
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                // Messages go first, so that a stall of this process is not mistaken for the node's
                // silence.
                biased;
                message = watch.stream.message() => {
                    let message = match message {
                        Ok(Some(message)) => message,
                        Ok(None) => return Ended::Lost("the node ended the stream".into()),
                        Err(status) => return ended(&status),
                    };

                    heard = Instant::now();
                    if let Err(why) = self.handle_message(message, &mut watch) {
                        return Ended::Lost(why);
                    }
                }
                found = searched => {
                    search = None;
                    if let Some(found) = self.choose(&watch, found) {
                        watch = found;
                        heard = Instant::now();
                        schedule = SearchSchedule::default();
                    }
                }
                _tick = poll.tick() => {
                    let now = Instant::now();
                    if now.saturating_duration_since(heard) > SILENCE_TIMEOUT {
                        return Ended::Lost("the node stopped responding".into());
                    }

                    self.config.nodes.close_idle_sound(&watch.address);
                    let departs = self.config.nodes.departure().is_some();
                    let is_outdated = self.publish_followed(&watch, now).is_some() || departs;
                    // The clock's probes already spread departures over a second.
                    let jitter = if departs { 0.0 } else { rand::random_range(0.0..1.0) };
                    let is_due = schedule.is_due(is_outdated, now, jitter);

                    if !is_outdated {
                        search = None;
                    } else if is_due && search.is_none() {
                        let current = watch.address.clone();
                        search = Some(self.search().better_than(current).boxed());
                    }
                }
            }
        }
    }

    /// Starts to use a stream after there was none. The room counts as followed only once some of
    /// it is known, because a node may send its hello and then have to wait.
    fn begin_stream(&mut self, watch: &Watch) {
        self.config.cluster.clone_from(&watch.cluster);
        self.config.nodes.set_home(watch.address.clone(), watch.client.clone());
        self.publish_followed(watch, Instant::now());
        if !self.was_following {
            let again = self.config.room.load().is_some();
            self.was_following = true;
            self.config.reporter.tell(News::Following { node: watch.node, again });
        }
    }

    /// Publishes which node sends the room, and returns why the room may be out of date, if it may
    /// be.
    fn publish_followed(&mut self, watch: &Watch, now: Instant) -> Option<Outdated> {
        self.last = Some(watch.address.clone());
        let outdated = watch.freshness.outdated(self.config.commits.due(now));
        let followed = Followed { node: watch.node, outdated };
        if self.config.followed.load().as_deref() != Some(&followed) {
            self.config.followed.store(Some(Arc::new(followed)));
        }
        if outdated.is_none() && std::mem::take(&mut self.reported_outdated) {
            self.config.reporter.tell(News::UpToDate { node: watch.node });
        }
        outdated
    }

    /// Handles the result of a search. Returns the new watch if the follower switches nodes.
    fn choose(&mut self, from: &Watch, found: Option<Watch>) -> Option<Watch> {
        let outdated = self.publish_followed(from, Instant::now());
        let Some(to) = found else {
            self.report_outdated(from, outdated?);
            return None;
        };

        let changed = |why| News::Changed { from: from.node, to: to.node, why };
        self.config.reporter.tell(match (outdated, self.config.nodes.departure()) {
            (Some(why), _) => changed(why),
            (None, Some(Departure::Slow)) => changed(Outdated::Lags),
            (None, Some(Departure::Return)) => News::Following { node: to.node, again: true },
            // The current node has caught up meanwhile.
            (None, None) => return None,
        });

        self.config.nodes.shun(&from.address);
        self.config.nodes.set_home(to.address.clone(), to.client.clone());
        self.reported_outdated = false;
        self.publish_followed(&to, Instant::now());
        Some(to)
    }

    /// Reports, once, that the followed node is outdated and no other is better.
    fn report_outdated(&mut self, watch: &Watch, why: Outdated) {
        if !std::mem::replace(&mut self.reported_outdated, true) {
            self.config.reporter.tell(News::Outdated { node: watch.node, why });
        }
    }

    /// Handles one message. An error ends the stream.
    fn handle_message(
        &mut self,
        message: wire::WatchMessage,
        watch: &mut Watch,
    ) -> Result<(), String> {
        match message.kind {
            Some(Kind::Snapshot(snapshot)) => self.apply_snapshot(&snapshot),
            Some(Kind::Events(events)) => {
                self.apply_events(&events.events, watch.node)?;
                watch.freshness.reach(events.index);
                Ok(())
            }
            Some(Kind::Progress(progress)) => {
                watch.freshness.stale = progress.stale_ms.is_some();
                watch.freshness.reach(progress.applied);
                self.config.way.mark(progress.sent);
                Ok(())
            }
            Some(Kind::Hello(_)) | None => Ok(()),
        }
    }

    /// Replaces the room with a snapshot, and reports that. It refuses a snapshot of another room,
    /// or one that is older than the known state.
    fn apply_snapshot(&mut self, snapshot: &wire::RoomSnapshot) -> Result<(), String> {
        let room =
            Room::from_wire(snapshot).map_err(|error| format!("a snapshot is invalid: {error}"))?;
        if room.code() != &self.config.code {
            return Err("the node sent another room".into());
        }
        let known = self.config.room.load().as_ref().map(|known| known.revision());
        if known.is_some_and(|known| known > room.revision()) {
            return Err("the node's state is older than this client's".into());
        }

        self.start_over = false;
        let name = room.name().to_owned();
        let revision = room.revision().0;
        self.config.reporter.tell(News::Snapshot { room: room.code().clone(), name, revision });
        self.publish(Some(room));
        Ok(())
    }

    /// Applies the events of one log entry, which `node` sent. They become visible together.
    fn apply_events(&mut self, events: &[wire::Event], node: u64) -> Result<(), String> {
        let known = self.config.room.load_full();
        let mut room: Option<Room> = known.as_deref().cloned();
        let mut applied = Vec::with_capacity(events.len());

        for event in events {
            let event = Event::from_wire(event)
                // The event may come from a newer release. A snapshot contains its effect.
                .inspect_err(|_| self.start_over = true)
                .map_err(|error| format!("an event is invalid: {error}"))?;
            match &mut room {
                Some(room) if event.revision <= room.revision() => continue,
                Some(room) => {
                    if let Err(out_of_order) = room.apply(&event) {
                        self.start_over = true;
                        return Err(out_of_order.to_string());
                    }
                }
                None => room = Some(Room::begin(&event).ok_or("events came before the room")?),
            }
            applied.push(event);
        }

        self.publish(room);
        if let (Some(began), Some(last)) = (Began::now(), applied.last()) {
            let ahead = self.config.way.until(last.effective_at);
            began.end(Trace::of_event(last), Step::Listen { node, ahead });
        }
        for event in applied {
            self.config.reporter.tell(News::Happened(event));
        }
        Ok(())
    }
}
