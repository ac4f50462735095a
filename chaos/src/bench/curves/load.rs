//! Clients that call the public API directly. Each has a connection and an open session before
//! anything is timed, and numbers its commands.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use jam_link::{Address, Bearer, Options, connect};
use jam_listener::net::connection::Signed;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{
    Command, Enqueue, MoveEntry, OpenSessionRequest, RemoveEntry, Seek, SubmitReply, SubmitRequest,
};
use jam_world::World;
use tokio::task::JoinSet;
use tonic::transport::Channel;
use tonic::{Code, Status};

use super::spread::percentile;
use crate::harness::cluster::TIMEOUT;

/// The first queue entry of every room here. It stays current because the room is paused.
pub const FIRST_ENTRY: u64 = 1;
/// Seeks go to whole seconds below this limit, which is shorter than every tune.
const SEEK_SECS: u64 = 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The delay before a command is retried.
const PAUSE: Duration = Duration::from_millis(20);

/// One client.
pub struct Client {
    rooms: RoomsClient<Signed>,
    session: Vec<u8>,
    number: u64,
}

impl Client {
    /// Connects to `address` and opens session `id`.
    pub async fn open(world: &World, address: &str, id: u128) -> anyhow::Result<Self> {
        Self::open_as(Bearer::default(), world, address, id).await
    }

    /// Like [`Self::open`], but presents a token as `jam` does.
    pub async fn open_as(
        token: Bearer,
        world: &World,
        address: &str,
        id: u128,
    ) -> anyhow::Result<Self> {
        let mut rooms = RoomsClient::new(Signed::new(dial(world, address).await?, token.into()));
        let session = id.to_be_bytes().to_vec();
        let open =
            OpenSessionRequest { session: session.clone(), user: "bench".into(), deadline_ms: 0 };
        rooms.open_session(open).await.context("no session")?;
        Ok(Self { rooms, session, number: 0 })
    }

    /// Sends the next command, and retries while its outcome is unknown or there is no leader. A
    /// rejection is an error.
    pub async fn submit(&mut self, room: &str, kind: Kind) -> anyhow::Result<SubmitReply> {
        self.number += 1;
        let request = SubmitRequest {
            session: self.session.clone(),
            number: self.number,
            room: room.to_owned(),
            command: Some(Command { kind: Some(kind) }),
            deadline_ms: 0,
        };

        let give_up = Instant::now() + TIMEOUT;
        loop {
            match self.rooms.submit(request.clone()).await {
                Ok(reply) => {
                    let reply = reply.into_inner();
                    return match reply.rejection {
                        Some(rejection) => Err(anyhow!("rejected: {}", rejection.message)),
                        None => Ok(reply),
                    };
                }
                Err(status) if !is_transient(&status) || Instant::now() >= give_up => {
                    return Err(status.into());
                }
                Err(_) => tokio::time::sleep(PAUSE).await,
            }
        }
    }
}

/// Whether a retry may succeed: there is no leader at the moment, or the outcome is unknown.
pub(super) fn is_transient(status: &Status) -> bool {
    matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded)
}

/// Opens a new connection.
pub async fn dial(world: &World, address: &str) -> anyhow::Result<Channel> {
    let options = Options { connect_timeout: Some(CONNECT_TIMEOUT), ..Options::default() };
    Ok(connect(world, &Address::parse(address)?, options).await?)
}

/// Generates a client's commands, each of which causes events.
pub trait Script: Send + 'static {
    /// The next command and its room; `last` is the reply to the one before.
    fn next(&mut self, last: Option<&SubmitReply>) -> (&str, Kind);
}

/// Seeks in one paused room after another.
pub struct Seeks {
    /// The rooms, shared by all clients.
    pub rooms: Arc<[String]>,
    /// This client's position among the rooms. It starts as the client's number.
    pub at: usize,
    /// The step between positions. It is the number of clients, so that their positions differ.
    pub stride: usize,
}

impl Script for Seeks {
    fn next(&mut self, _: Option<&SubmitReply>) -> (&str, Kind) {
        self.at += self.stride;
        (&self.rooms[self.at % self.rooms.len()], seek(self.at as u64))
    }
}

/// Edits a room's queue in cycles that keep its length: seek in the current song, enqueue a song,
/// move it to the middle, and remove it.
pub struct Edits {
    /// The room.
    pub room: String,
    /// The track to enqueue.
    pub track: Vec<u8>,
    /// Songs are moved to before this entry; 0: to the end.
    pub middle: u64,
    /// The number of commands so far.
    pub step: u64,
    /// The entry that this client queued.
    pub entry: u64,
}

impl Script for Edits {
    fn next(&mut self, last: Option<&SubmitReply>) -> (&str, Kind) {
        self.step += 1;
        let kind = match self.step % 4 {
            1 => seek(self.step),
            2 => Kind::Enqueue(Enqueue {
                track: self.track.clone(),
                next: false,
                ..Default::default()
            }),
            3 => {
                self.entry = last.map_or(0, |queued| queued.entry);
                Kind::Move(MoveEntry { entry: self.entry, before: self.middle })
            }
            _ => Kind::Remove(RemoveEntry { entry: self.entry }),
        };
        (&self.room, kind)
    }
}

/// A seek in the first entry.
pub fn seek(count: u64) -> Kind {
    let position = Flicks::from_secs((count % SEEK_SECS) as i64).0;
    Kind::Seek(Seek { entry: FIRST_ENTRY, position })
}

/// The throughput and latency of a closed loop of clients.
#[derive(Debug)]
pub struct Rate {
    /// Acknowledged commands per second.
    pub per_sec: f64,
    /// Commands.
    pub commands: usize,
    /// The time until the acknowledgement, median, ms.
    pub p50_ms: f64,
    /// The same, 99th percentile.
    pub p99_ms: f64,
}

/// Runs a closed loop for `duration`: each client sends its next command as soon as the previous
/// one is acknowledged. Returns the clients too.
pub async fn closed_loop<S: Script>(
    clients: Vec<Client>,
    duration: Duration,
    script: impl Fn(usize) -> S,
) -> anyhow::Result<(Rate, Vec<Client>)> {
    let begun = Instant::now();
    let until = begun + duration;

    let mut loops = JoinSet::new();
    for (index, mut client) in clients.into_iter().enumerate() {
        let mut script = script(index);
        loops.spawn(async move {
            let mut taken_ms = Vec::new();
            let mut last = None;
            while Instant::now() < until {
                let (room, kind) = script.next(last.as_ref());
                let sent = Instant::now();
                last = Some(client.submit(room, kind).await?);
                taken_ms.push(sent.elapsed().as_secs_f64() * 1e3);
            }
            Ok::<_, anyhow::Error>((client, taken_ms))
        });
    }

    let mut clients = Vec::new();
    let mut taken_ms = Vec::new();
    while let Some(ended) = loops.join_next().await {
        let (client, taken) = ended??;
        clients.push(client);
        taken_ms.extend(taken);
    }

    let secs = begun.elapsed().as_secs_f64();
    taken_ms.sort_unstable_by(f64::total_cmp);
    let rate = Rate {
        per_sec: taken_ms.len() as f64 / secs,
        commands: taken_ms.len(),
        p50_ms: percentile(&taken_ms, 50),
        p99_ms: percentile(&taken_ms, 99),
    };
    Ok((rate, clients))
}

/// Commands that one client sends to one room, in order.
pub(super) struct Job {
    pub room: String,
    pub commands: Vec<Kind>,
}

/// Runs the jobs, assigned to the clients in turn. Returns the clients.
pub(super) async fn distribute(
    clients: Vec<Client>,
    jobs: Vec<Job>,
) -> anyhow::Result<Vec<Client>> {
    let mut shares: Vec<Vec<Job>> = clients.iter().map(|_| Vec::new()).collect();
    for (index, job) in jobs.into_iter().enumerate() {
        shares[index % clients.len()].push(job);
    }

    let mut tasks = JoinSet::new();
    for (mut client, jobs) in clients.into_iter().zip(shares) {
        tasks.spawn(async move {
            for job in jobs {
                for command in job.commands {
                    client.submit(&job.room, command).await?;
                }
            }
            Ok::<_, anyhow::Error>(client)
        });
    }

    let mut clients = Vec::new();
    while let Some(ended) = tasks.join_next().await {
        clients.push(ended??);
    }
    Ok(clients)
}
