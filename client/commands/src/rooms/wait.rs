//! `jam wait`: until something happens in a room.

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

/// A song that begins by itself is looked for so much later: then it surely has, also by a clock
/// that is only nearly right.
const MARGIN: Duration = Duration::from_millis(20);

/// For programs, and in words.
type Told = (Value, String);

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

async fn wait(options: &Options, args: &WaitArgs, output: Output) -> Result<(), Failure> {
    let until = args.stay.map(|stay| Instant::now() + stay);
    let is_event = |word: &String| Awaited::parse(word).is_ok();
    let (mut target, words) = Target::find_in(options, &args.words, is_event).await?;
    let awaited = words.iter().map(|word| Awaited::parse(word)).collect::<Result<Vec<_>, _>>();
    let awaited = awaited.map_err(Failure::Usage)?;
    let over = async {
        match until {
            Some(at) => sleep_until(at).await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        happened = next(&mut target, options.deadline, awaited) => {
            let (value, words) = happened?;
            output.show(|| value, || words);
            Ok(())
        }
        () = over => Err(Failure::refused(ErrorCode::Timeout, "timed out waiting for the event")),
    }
}

/// The next of what is waited for. Ends with a failure only if the nodes refuse the room.
async fn next(
    target: &mut Target,
    patience: Duration,
    awaited: Vec<Awaited>,
) -> Result<Told, Failure> {
    let (known, clock) = look(target, patience).await?;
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
        // Nothing sounds here, so nobody asks how long news take.
        way: Arc::new(Way::new(cluster.dialer().world().clock.clone(), Arc::default())),
        reporter,
    });
    let waiting = Waiting { awaited, room, clock, patience, news };
    let mut happened = std::pin::pin!(waiting.happened(target, known));
    tokio::select! {
        happened = &mut happened => happened,
        // The last event of a room comes together with the end of its stream.
        refused = follower.run() => happened.now_or_never().unwrap_or(Err(refused)),
    }
}

struct Waiting {
    /// None: anything.
    awaited: Vec<Awaited>,
    /// As it is followed.
    room: Arc<ArcSwapOption<Room>>,
    clock: RoughClock,
    /// How long a question to the cluster may take.
    patience: Duration,
    news: mpsc::Receiver<News>,
}

impl Waiting {
    async fn happened(
        mut self,
        target: &mut Target,
        mut known: Arc<Room>,
    ) -> Result<Told, Failure> {
        let mut current = self.current(&known).map(|entry| entry.id);
        loop {
            let changes = known.at(self.clock.now()).until.filter(|_| self.awaits(Awaited::Song));
            let look_at = changes.map(|at| self.clock.instant_of(at) + MARGIN);
            let song_ends = async {
                match look_at {
                    Some(at) => sleep_until(at).await,
                    None => std::future::pending().await,
                }
            };
            let news = tokio::select! {
                Some(news) = self.news.recv() => Some(news),
                () = song_ends => None,
            };
            let before = std::mem::replace(&mut known, self.newest());
            match news {
                Some(News::Happened(event)) => {
                    if let EventKind::EpochBumped { .. } = event.kind {
                        self.clock = look(target, self.patience).await?.1;
                    }
                    if self.is_awaited(&event) {
                        // What was removed is there no longer.
                        return Ok((event_json(&event), event_text(&event, Some(&before))));
                    }
                }
                // The nodes no longer know one by one what has happened.
                Some(News::Snapshot { revision, .. }) if revision > before.revision().0 => {
                    let value = json!({"event": "changed", "revision": revision});
                    return Ok((value, "some events were missed; see `jam status`".to_owned()));
                }
                _ => {}
            }
            match self.current(&known) {
                Some(entry) if current != Some(entry.id) && self.awaits(Awaited::Song) => {
                    return Ok(song(&entry));
                }
                now => current = now.map(|entry| entry.id),
            }
        }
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

fn song(entry: &Entry) -> Told {
    let mut value = entry_json(entry);
    value["event"] = json!("song");
    (value, format!("now {}", text::entry_song(entry)))
}

/// Shared time as one answer told it: right to a few milliseconds for hours, which is enough for a
/// script.
#[derive(Clone, Copy)]
struct RoughClock {
    told: SharedTime,
    at: Instant,
}

/// The room as it is, and the time.
async fn look(target: &mut Target, patience: Duration) -> Result<(Arc<Room>, RoughClock), Failure> {
    target.cluster.extend(patience);
    let view = View::of(target).await?;
    let clock = RoughClock { told: view.now(), at: Instant::now() };
    Ok((Arc::new(view.room), clock))
}

impl RoughClock {
    fn now(self) -> SharedTime {
        let passed_ns = i64::try_from(self.at.elapsed().as_nanos()).unwrap_or(i64::MAX);
        self.told + Flicks::from_nanos(passed_ns)
    }

    fn instant_of(self, time: SharedTime) -> Instant {
        let ahead_ns = time.since(self.told).as_nanos().max(0).unsigned_abs();
        self.at + Duration::from_nanos(ahead_ns)
    }
}

/// Completes what can be waited for.
fn events() -> ArgValueCompleter {
    ArgValueCompleter::new(|begun: &OsStr| {
        let fits = |name: &str| begun.to_str().is_some_and(|begun| name.starts_with(begun));
        let known = Awaited::ALL.into_iter().filter(|(name, ..)| fits(name));
        known
            .map(|(name, _, about)| CompletionCandidate::new(name).help(Some(about.into())))
            .collect::<Vec<_>>()
    })
}
