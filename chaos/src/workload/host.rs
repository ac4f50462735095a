//! The host of the listeners' room. It keeps the queue filled, and occasionally controls playback.
//!
//! It edits as `jam` does, through the real client's session. Each command is numbered and saved
//! before it is sent. After an unknown outcome, the host claims the same intent again, as if the
//! command line had been typed once more. Occasionally it is killed in the middle of a command, and
//! its next process resumes the saved command.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_link::{Address, Bearer};
use jam_listener::error::Failure;
use jam_listener::net::connection::{ClusterConnection, Dialer};
use jam_listener::net::session::{Asked, Session};
use jam_proto::ids::RoomCode;
use jam_proto::time::Flicks;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::command::Kind;
use jam_world::World;
use prost::Message;
use tokio::time::{sleep, timeout};

use super::{Client, WorkloadContext};
use crate::history::seed::Stream;
use crate::history::{Answer, Hex, Request};

/// The name of the only step of each command line.
const STEP: &str = "edit";
/// The host keeps at least this many entries in the queue.
const QUEUED_MIN: usize = 4;
/// How long a command line may take.
const TIMEOUT: Duration = Duration::from_secs(4);
const RETRY_AFTER: Duration = Duration::from_millis(300);
/// One in this many runs of a command line is killed, within [`KILLED_WITHIN_MS`]. By then most
/// have sent a request, and few have finished.
const KILLED_ONE_IN: u64 = 8;
const KILLED_WITHIN_MS: u64 = 60;
/// The latest position to which the host seeks. The songs of the listeners' room are longer.
const SEEK_NS_MAX: i64 = 2_500_000_000;
/// Once the queue is filled, the host pauses for the minimum and a random part of the spread after
/// each edit.
const PAUSE_MS_MIN: u64 = 500;
const PAUSE_MS_SPREAD: u64 = 5_000;

/// The workload that edits the listeners' room.
pub struct Host {
    name: String,
    world: World,
    context: WorkloadContext,
    /// Used for reads and uploads, which need no session.
    client: Client,
    random: Stream,
    kills: Stream,
    /// The number of the current command line.
    intents: u64,
}

impl Host {
    /// Creates the host of the context's last room.
    pub fn new(name: &str, world: &World, context: WorkloadContext) -> Self {
        let incarnation = 1;
        let client = Client::new(name, incarnation, world, context.clone());
        let random = Stream::new(context.seed, name);
        let kills = Stream::new(context.seed, &format!("{name} is killed"));
        Self {
            name: name.to_owned(),
            world: world.clone(),
            context,
            client,
            random,
            kills,
            intents: 0,
        }
    }

    /// Uploads the songs, creates the room, and edits it until the workload ends.
    pub async fn run(mut self) {
        let songs = self.context.concert.clone();
        for song in songs.iter() {
            while !self.client.upload(song).await && !self.client.is_finished() {
                sleep(RETRY_AFTER).await;
            }
        }
        self.edit(Kind::Create(wire::CreateRoom { name: "concert".into() })).await;

        let mut has_begun = false;
        while !self.client.is_finished() {
            let queue = self.client.read(self.context.rooms.len() - 1).await;
            let is_filled = queue.len() >= QUEUED_MIN;

            // Of twelve draws, one each skips, pauses, seeks and goes back, four play, and four
            // enqueue. While the queue is short, those that would skip or play enqueue too.
            let kind = match (queue.first().copied(), self.random.below(12)) {
                (Some(entry), _) if is_filled && !has_begun => {
                    has_begun = true;
                    Kind::Play(wire::Play { entry })
                }
                (Some(entry), 0) if is_filled => Kind::Skip(wire::Skip { entry }),
                (Some(entry), 1) => Kind::Pause(wire::Pause { entry }),
                (Some(entry), 2) => {
                    let position = Flicks::from_nanos(self.random.within(0..=SEEK_NS_MAX)).0;
                    Kind::Seek(wire::Seek { entry, position })
                }
                (Some(entry), 3) => Kind::Back(wire::Back { entry }),
                (Some(entry), 4..=7) if is_filled => Kind::Play(wire::Play { entry }),
                _ => {
                    let song = self.random.below(songs.len() as u64) as usize;
                    let track = songs[song].track.to_vec();
                    Kind::Enqueue(wire::Enqueue { track, next: false, ..Default::default() })
                }
            };

            self.edit(kind).await;
            if is_filled {
                let pause_ms = self.random.below(PAUSE_MS_SPREAD) + PAUSE_MS_MIN;
                sleep(Duration::from_millis(pause_ms)).await;
            }
        }
    }

    /// Repeats a command line until its outcome is known.
    async fn edit(&mut self, kind: Kind) {
        self.intents += 1;
        let command = wire::Command { kind: Some(kind) };
        while !self.client.is_finished() && !self.run_once(&command).await {
            sleep(RETRY_AFTER).await;
        }
    }

    /// Runs the command line once, and may kill it. Returns whether its outcome is known.
    async fn run_once(&mut self, command: &wire::Command) -> bool {
        let killed = self.kills.one_in(KILLED_ONE_IN);
        let after = Duration::from_millis(self.kills.below(KILLED_WITHIN_MS) + 1);
        if !killed {
            return self.attempt(command).await.is_ok();
        }

        // As with any process that dies, the requests of a killed run have no answer in the
        // history.
        matches!(timeout(after, self.attempt(command)).await, Ok(Ok(())))
    }

    /// Runs the command line once. Fails if the outcome is unknown or no node was reached.
    async fn attempt(&mut self, command: &wire::Command) -> Result<(), Failure> {
        let dialer = Dialer::new(self.world.clone(), Bearer::default());
        let servers: Result<Vec<Address>, _> =
            self.context.addresses.iter().map(|address| Address::parse(address)).collect();
        let servers = servers.map_err(|error| Failure::Usage(error.to_string()))?;
        let mut cluster = ClusterConnection::find(dialer, servers, TIMEOUT).await?;

        let intent = format!("intent {}", self.intents);
        let mut session =
            Session::claim(&self.world, &self.context.home, cluster.id(), &self.name, &intent)?;
        let room = self.context.rooms.last().expect("there is the host's").clone();

        let ops = self.record_requests(&mut session, &room, command);
        let settled = match session.resume(&mut cluster, STEP).await {
            Ok(Some(settled)) => Ok(settled),
            Ok(None) => session.submit(&mut cluster, STEP, &room, command.clone()).await,
            Err(failure) => Err(failure),
        };

        let mut ops = std::mem::take(&mut *lock(&ops));
        let last = ops.pop();
        // The cluster had closed the sessions of the earlier requests, so the command was sent
        // again in a new session.
        for earlier in ops {
            self.context.recorder.answered(earlier, Answer::Unknown);
        }
        let answer = |answer| {
            if let Some(op) = last {
                self.context.recorder.answered(op, answer);
            }
        };

        match settled {
            Ok(settled) => {
                answer(Answer::Reply(Hex(settled.reply.encode_to_vec())));
                session.finish()
            }
            Err(unknown @ Failure::Unknown { .. }) => {
                answer(Answer::Unknown);
                Err(unknown)
            }
            Err(failure) => {
                // Either a node refused the command or the room rejected it. Both are final, and
                // the failure does not say which it was.
                answer(Answer::Unknown);
                session.finish()?;
                match failure {
                    Failure::Refused { .. } | Failure::Forgotten { .. } => Ok(()),
                    other => Err(other),
                }
            }
        }
    }

    /// Makes the session record each request in the history before sending it. Returns a list that
    /// collects the operation numbers of its commands, in order.
    fn record_requests(
        &self,
        session: &mut Session,
        room: &RoomCode,
        command: &wire::Command,
    ) -> Arc<Mutex<Vec<u64>>> {
        let requests = Arc::<Mutex<Vec<u64>>>::default();
        let ops = Arc::clone(&requests);
        let recorder = self.context.recorder.clone();
        let user = self.name.clone();
        let room = room.as_str().to_owned();
        let command = command.encode_to_vec();

        session.record(move |what| match what {
            Asked::Session(id) => {
                let request = Request::Open { session: Hex(id.to_wire()), user: user.clone() };
                let opening = recorder.invoked(&user, request);
                // The session does not report this answer. The checkers only need to know that the
                // session was requested, and for which user, so "unknown" is enough.
                recorder.answered(opening, Answer::Unknown);
            }
            Asked::Command(id, number) => {
                let request = Request::Command {
                    session: Hex(id.to_wire()),
                    number,
                    room: room.clone(),
                    command: Hex(command.clone()),
                };
                lock(&ops).push(recorder.invoked(&user, request));
            }
        });
        requests
    }
}

fn lock(requests: &Mutex<Vec<u64>>) -> MutexGuard<'_, Vec<u64>> {
    requests.lock().unwrap_or_else(PoisonError::into_inner)
}
