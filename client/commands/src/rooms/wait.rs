//! `jam wait`: waits until something happens in a room.

pub mod awaited;

use std::ffi::OsStr;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use clap::Args;
use clap_complete::engine::{ArgValueCompleter, CompletionCandidate};
use futures_util::FutureExt;
use jam_cli::time_span;
use jam_listener::error::Failure;
use jam_listener::listener::follow::{FollowConfig, Follower, Way};
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::net::news::{News, Reporter};
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::{Entry, Event, EventKind};
use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};
use jam_screen::notices::{event_json, event_text};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use self::awaited::Awaited;
use crate::common::run::{Context, Run};
use crate::common::view::{View, entry_json};

/// How long after a song is due to end the room is checked. By then the next song has begun, even
/// by a clock that is slightly off.
const MARGIN: Duration = Duration::from_millis(20);

/// The description of what has happened, as JSON and as text.
struct Report {
    object: Value,
    line: String,
}

/// Wait until something happens in the room, and print it
#[derive(Args, Debug, Clone)]
#[command(
    override_usage = "jam wait [OPTIONS] [ROOM] [EVENT]...",
    after_help = "Examples:\n  jam wait\n  jam wait song && jam status\n  jam wait ABCD-EFGH-JKMN player queue --for 10m\n\nEvents:\n  song    another song begins\n  player  somebody plays, pauses, skips, votes, seeks or goes back\n  queue   songs are added, moved, shuffled or removed\n  room    its name, a setting, a member or its repeat mode changes, or it is closed"
)]
pub struct WaitArgs {
    /// What to wait for: song, player, queue or room [default: any of them]. A room may come before
    /// them
    #[arg(value_name = "EVENT", add = events())]
    pub words: Vec<String>,
    /// Give up after this time, such as 90, 20s or 1h30m
    #[arg(long = "for", value_name = "TIME", value_parser = time_span)]
    pub stay: Option<Duration>,
}

impl Run for WaitArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        wait(options, &self, output).await
    }

    fn changes_something(&self) -> bool {
        false
    }
}

/// Follows the room until an awaited event happens, and prints it. It fails once the time limit, if
/// any, has passed.
async fn wait(options: &Options, args: &WaitArgs, output: Output) -> Result<(), Failure> {
    let give_up_at = args.stay.map(|stay| Instant::now() + stay);
    let is_event = |word: &String| Awaited::parse(word).is_ok();
    let (mut target, words) = Target::find_in(options, &args.words, is_event).await?;
    let awaited = words.iter().map(|word| Awaited::parse(word)).collect::<Result<Vec<_>, _>>();
    let awaited = awaited.map_err(Failure::Usage)?;

    tokio::select! {
        report = follow_room(&mut target, options.deadline, awaited) => {
            let Report { object, line } = report?;
            output.show(|| object, || line);
            Ok(())
        }
        () = sleep_or_pend(give_up_at) => {
            Err(Failure::refused(ErrorCode::Timeout, "timed out waiting for the event"))
        }
    }
}

/// Sleeps until `at`, or forever if it is `None`.
async fn sleep_or_pend(at: Option<Instant>) {
    match at {
        Some(at) => sleep_until(at).await,
        None => std::future::pending().await,
    }
}

/// Follows the room until an awaited event happens. The following itself fails only if the nodes
/// refuse the room.
async fn follow_room(
    target: &mut Target,
    deadline: Duration,
    awaited: Vec<Awaited>,
) -> Result<Report, Failure> {
    let (known, clock) = read_room(target, deadline).await?;

    let room: Arc<ArcSwapOption<Room>> = Arc::new(Some(known.clone()).into());
    let (reporter, news) = Reporter::new();
    let cluster = &target.cluster;
    let follower = Follower::new(FollowConfig {
        nodes: NodeDirectory::new(cluster.dialer().clone(), cluster.addresses()),
        cluster: cluster.id().to_vec(),
        code: target.room.clone(),
        room: room.clone(),
        followed: Arc::default(),
        commits: Arc::default(),
        // Nothing is played here, so nothing reads the measured network delay.
        way: Arc::new(Way::new(cluster.dialer().world().clock.clone(), Arc::default())),
        reporter,
        songs: None,
    });

    let waiter = Waiter { awaited, room, clock, deadline, news };
    let mut waiting = std::pin::pin!(waiter.next_report(target, known));
    tokio::select! {
        report = &mut waiting => report,
        // The last event of a room comes together with the end of its stream.
        refused = follower.run() => waiting.now_or_never().unwrap_or(Err(refused)),
    }
}

struct Waiter {
    /// The kinds of events to wait for. An empty list stands for all.
    awaited: Vec<Awaited>,
    /// The room, which the follower keeps current.
    room: Arc<ArcSwapOption<Room>>,
    clock: RoughClock,
    /// How long a request to the cluster may take.
    deadline: Duration,
    news: mpsc::Receiver<News>,
}

impl Waiter {
    /// Waits for the next awaited event after the state `known`.
    async fn next_report(
        mut self,
        target: &mut Target,
        mut known: Arc<Room>,
    ) -> Result<Report, Failure> {
        let mut current = self.current(&known).map(|entry| entry.id);
        loop {
            let check_at = self.next_song_check(&known);
            let news = tokio::select! {
                Some(news) = self.news.recv() => Some(news),
                () = sleep_or_pend(check_at) => None,
            };

            let before = std::mem::replace(&mut known, self.newest());
            match news {
                Some(News::Happened(event)) => {
                    if let EventKind::EpochBumped { .. } = event.kind {
                        let (_, clock) = read_room(target, self.deadline).await?;
                        self.clock = clock;
                    }
                    if self.is_awaited(&event) {
                        // Only the room before the event still has a song that was removed.
                        let object = event_json(&event);
                        let line = event_text(&event, Some(&before));
                        return Ok(Report { object, line });
                    }
                }
                // The nodes send a snapshot if they no longer have the individual events.
                Some(News::Snapshot { revision, .. }) if revision > before.revision().0 => {
                    let object = json!({"event": "changed", "revision": revision});
                    let line = "some events were missed; see `jam status`".to_owned();
                    return Ok(Report { object, line });
                }
                _ => {}
            }

            match self.current(&known) {
                Some(entry) if current != Some(entry.id) && self.awaits(Awaited::Song) => {
                    return Ok(song_report(&entry));
                }
                entry => current = entry.map(|entry| entry.id),
            }
        }
    }

    /// When to check whether another song has begun by itself, which no event announces.
    fn next_song_check(&self, room: &Room) -> Option<Instant> {
        if !self.awaits(Awaited::Song) {
            return None;
        }
        let ends_at = room.at(self.clock.now()).until?;
        Some(self.clock.instant_of(ends_at) + MARGIN)
    }

    fn newest(&self) -> Arc<Room> {
        self.room.load_full().expect("it was known from the start")
    }

    fn current(&self, room: &Room) -> Option<Entry> {
        room.at(self.clock.now()).entry
    }

    fn awaits(&self, kind: Awaited) -> bool {
        self.awaited.is_empty() || self.awaited.contains(&kind)
    }

    fn is_awaited(&self, event: &Event) -> bool {
        self.awaited.is_empty() || self.awaited.iter().any(|kind| kind.is(event))
    }
}

fn song_report(entry: &Entry) -> Report {
    let mut object = entry_json(entry);
    object["event"] = json!("song");
    Report { object, line: format!("now {}", text::entry_song(entry)) }
}

/// Reads the current room, and sets a clock by the reply.
async fn read_room(
    target: &mut Target,
    deadline: Duration,
) -> Result<(Arc<Room>, RoughClock), Failure> {
    target.cluster.extend(deadline);
    let view = View::of(target).await?;
    let clock = RoughClock { reported: view.now(), received_at: Instant::now() };
    Ok((Arc::new(view.room), clock))
}

/// The shared time, extrapolated from one reply. It stays accurate to a few milliseconds for hours,
/// which is enough for a script.
#[derive(Clone, Copy)]
struct RoughClock {
    reported: SharedTime,
    received_at: Instant,
}

impl RoughClock {
    fn now(self) -> SharedTime {
        let passed_ns = i64::try_from(self.received_at.elapsed().as_nanos()).unwrap_or(i64::MAX);
        self.reported + Flicks::from_nanos(passed_ns)
    }

    fn instant_of(self, time: SharedTime) -> Instant {
        let ahead_ns = time.since(self.reported).as_nanos().max(0).unsigned_abs();
        self.received_at + Duration::from_nanos(ahead_ns)
    }
}

/// Completes the names of events in a shell.
fn events() -> ArgValueCompleter {
    ArgValueCompleter::new(|typed: &OsStr| {
        let fits = |name: &str| typed.to_str().is_some_and(|typed| name.starts_with(typed));
        let known = Awaited::ALL.into_iter().filter(|(name, ..)| fits(name));
        known
            .map(|(name, _, about)| CompletionCandidate::new(name).help(Some(about.into())))
            .collect::<Vec<_>>()
    })
}
