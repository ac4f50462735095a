//! Writers that find nodes and repeat commands as `jam` does, for as long as an operator works on
//! their cluster.

use std::cell::Cell;
use std::time::{Duration, Instant};

use anyhow::ensure;
use futures_util::future::{join_all, try_join_all};
use jam_link::{Addresses, Bearer};
use jam_listener::error::Failure;
use jam_listener::net::connection::{ClusterConnection, Dialer};
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::{Command, CreateRoom, OpenSessionRequest, RenameRoom, SubmitRequest};
use jam_world::World;
use serde_json::json;
use tokio::task::spawn_blocking;

/// The same deadline as in `jam`.
const DEADLINE: Duration = Duration::from_secs(10);
/// The same length as the values that are written to the systems under comparison.
const NAME_BYTES: usize = 256;

/// Where to write, and how many do.
#[derive(clap::Args)]
pub struct Writers {
    /// The nodes of a new cluster
    #[arg(long, value_name = "HOST:PORT,…")]
    servers: Addresses,
    /// How many clients write, each one command at a time
    #[arg(long, value_name = "N", default_value_t = 64, value_parser = clap::value_parser!(u32).range(1..))]
    writers: u32,
    /// How many rooms each one makes first
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    rooms: u32,
}

impl Writers {
    /// Makes the rooms and prints a line. Then renames rooms until standard input ends, and prints
    /// the figures as JSON.
    ///
    /// # Errors
    /// If the rooms can't be made.
    pub async fn run(&self) -> anyhow::Result<()> {
        let mut writers = try_join_all((0..self.writers).map(|id| self.writer(id))).await?;
        println!("{}", json!({"rooms": u64::from(self.writers) * u64::from(self.rooms)}));

        let input = spawn_blocking(|| std::io::stdin().lines().map_while(Result::ok).count());
        let began = Instant::now();
        let is_running = || !input.is_finished();
        let sent =
            join_all(writers.iter_mut().map(|writer| writer.rename_while(&is_running))).await;
        let sent: Vec<Sent> = sent.into_iter().flatten().collect();

        let acknowledged = sent.iter().filter(|write| write.outcome == Outcome::Acknowledged);
        let mut ends: Vec<Instant> =
            acknowledged.map(|write| write.ended).chain([began, Instant::now()]).collect();
        ends.sort_unstable();

        let count = |outcome| sent.iter().filter(|write| write.outcome == outcome).count();
        let ms = |time: Option<Duration>| time.unwrap_or_default().as_secs_f64() * 1e3;
        let figures = json!({
            "acknowledged": count(Outcome::Acknowledged),
            "refused": count(Outcome::Refused),
            "unknown": count(Outcome::Unknown),
            "repeated": sent.iter().filter(|write| write.attempts > 1).count(),
            "pause_ms": ms(ends.windows(2).map(|pair| pair[1] - pair[0]).max()),
            "slowest_ms": ms(sent.iter().map(|write| write.ended - write.began).max()),
        });
        println!("{figures}");
        Ok(())
    }

    /// Connects a writer, opens its session, and creates its rooms. It then writes to the last of
    /// them.
    async fn writer(&self, id: u32) -> anyhow::Result<Writer> {
        let dialer = Dialer::new(World::real(), Bearer::new(None)?);
        let mut cluster = ClusterConnection::find(dialer, self.servers.0.clone(), DEADLINE).await?;

        let session = format!("a-writer-of-a-bench-{id}").into_bytes();
        let user = format!("w{id}");
        let open = OpenSessionRequest { session: session.clone(), user, deadline_ms: 0 };
        cluster
            .ask("a session", async |node, _| node.rooms().open_session(open.clone()).await)
            .await?;

        let code = |room: u32| RoomCode::from_random(u64::from(id * self.rooms + room));
        let mut writer = Writer { cluster, session, number: 0, room: code(0) };
        for room in 0..self.rooms {
            writer.room = code(room);
            let sent = writer.send(|name| Kind::Create(CreateRoom { name })).await;
            ensure!(
                sent.outcome == Outcome::Acknowledged,
                "no room was made; is the cluster a new one?"
            );
        }
        Ok(writer)
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Outcome {
    Acknowledged,
    Refused,
    Unknown,
}

/// One command, with all its attempts.
struct Sent {
    began: Instant,
    ended: Instant,
    attempts: u32,
    outcome: Outcome,
}

struct Writer {
    cluster: ClusterConnection,
    session: Vec<u8>,
    number: u64,
    room: RoomCode,
}

impl Writer {
    async fn rename_while(&mut self, is_running: &impl Fn() -> bool) -> Vec<Sent> {
        let mut sent = Vec::new();
        while is_running() {
            sent.push(self.send(|name| Kind::Rename(RenameRoom { name })).await);
        }
        sent
    }

    /// Submits the session's next command with the client's usual retries, and times it.
    /// `with_name` builds the command around a name of fixed length.
    async fn send(&mut self, with_name: impl Fn(String) -> Kind) -> Sent {
        self.number += 1;
        let request = SubmitRequest {
            session: self.session.clone(),
            number: self.number,
            room: self.room.as_str().to_owned(),
            command: Some(Command {
                kind: Some(with_name(format!("{:0NAME_BYTES$}", self.number))),
            }),
            deadline_ms: 0,
        };

        let began = Instant::now();
        let attempts = Cell::new(0);
        let mut maybe_applied = false;
        self.cluster.extend(DEADLINE);
        let replied = self.cluster.edit("a write", &mut maybe_applied, async |node, time_left| {
            attempts.set(attempts.get() + 1);
            let deadline_ms = time_left.as_millis() as u32;
            node.rooms().submit(SubmitRequest { deadline_ms, ..request.clone() }).await
        });

        let outcome = match replied.await {
            Ok(reply) if reply.rejection.is_none() => Outcome::Acknowledged,
            Err(Failure::Unknown { .. }) => Outcome::Unknown,
            Ok(_) | Err(_) => Outcome::Refused,
        };
        Sent { began, ended: Instant::now(), attempts: attempts.get(), outcome }
    }
}
