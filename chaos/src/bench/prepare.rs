//! A room and sessions for a load generator that only fills numbers into a fixed request.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use jam_link::{Address, Options, channel};
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{Command, CreateRoom, OpenSessionRequest, SubmitRequest};
use jam_world::World;
use tokio::task::JoinSet;
use tonic::Status;
use tonic::transport::Channel;

use super::room_code;
use crate::harness::cluster::TIMEOUT;

/// Requests in flight: enough for nodes to commit many with one sync.
const AT_ONCE: usize = 64;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Between two attempts at the same request.
const PAUSE: Duration = Duration::from_millis(20);
/// The session that makes the room has this instead of a number.
const MAKER: &str = "maker";

/// What to get ready.
#[derive(clap::Args)]
pub struct Prepare {
    /// The nodes
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',', required = true)]
    servers: Vec<String>,
    /// The room's code; a room that exists is left as it is
    #[arg(long, value_name = "CODE", value_parser = room_code)]
    room: RoomCode,
    /// The prefix of the session keys, before their numbers
    #[arg(long)]
    prefix: String,
    /// The sessions' numbers
    #[arg(long, value_name = "FIRST-LAST,…", value_delimiter = ',', value_parser = span, required = true)]
    sessions: Vec<RangeInclusive<u64>>,
}

impl Prepare {
    /// Creates the room and opens the sessions, unless they exist. Retries during an election.
    ///
    /// # Errors
    /// If a node refuses permanently, or no node acknowledges within [`TIMEOUT`].
    pub async fn run(&self) -> anyhow::Result<()> {
        let nodes = Nodes::new(&self.servers)?;
        let maker = format!("{}{MAKER}", self.prefix);
        nodes.open(maker.clone()).await?;
        nodes.create(maker, &self.room).await?;

        let mut opening = JoinSet::new();
        for number in self.sessions.iter().cloned().flatten() {
            if opening.len() == AT_ONCE {
                opening.join_next().await.context("some are being opened")???;
            }
            let nodes = nodes.clone();
            let key = format!("{}{number}", self.prefix);
            opening.spawn(async move { nodes.open(key).await });
        }
        opening.join_all().await.into_iter().collect()
    }
}

/// The nodes, asked in turn.
#[derive(Clone)]
struct Nodes {
    clients: Arc<[RoomsClient<Channel>]>,
    turn: Arc<AtomicUsize>,
}

impl Nodes {
    fn new(servers: &[String]) -> anyhow::Result<Self> {
        let options = Options { connect_timeout: Some(CONNECT_TIMEOUT), ..Options::default() };
        let client = |address: &String| {
            Ok(RoomsClient::new(channel(&World::real(), &Address::parse(address)?, options)))
        };
        let clients = servers.iter().map(client).collect::<anyhow::Result<_>>()?;
        Ok(Self { clients, turn: Arc::default() })
    }

    async fn open(&self, key: String) -> anyhow::Result<()> {
        let request = OpenSessionRequest {
            session: key.into_bytes(),
            user: "bench".to_owned(),
            deadline_ms: 0,
        };
        self.retry(|mut node| {
            let request = request.clone();
            async move { node.open_session(request).await }
        })
        .await?;
        Ok(())
    }

    /// Creates a room with the first command of the session `key`. A room that exists already
    /// counts as success.
    async fn create(&self, key: String, room: &RoomCode) -> anyhow::Result<()> {
        let create = Kind::Create(CreateRoom { name: "Bench".to_owned() });
        let request = SubmitRequest {
            session: key.into_bytes(),
            number: 1,
            room: room.as_str().to_owned(),
            command: Some(Command { kind: Some(create) }),
            deadline_ms: 0,
        };
        let reply = self.retry(|mut node| {
            let request = request.clone();
            async move { node.submit(request).await }
        });
        match reply.await?.into_inner().rejection {
            Some(rejection) if rejection.code != "room_exists" => {
                bail!("no room: {}", rejection.message)
            }
            _ => Ok(()),
        }
    }

    /// Tries one node after another until one succeeds. Sessions make it safe to repeat a request
    /// that was already applied.
    async fn retry<T, F: Future<Output = Result<T, Status>>>(
        &self,
        attempt: impl Fn(RoomsClient<Channel>) -> F,
    ) -> anyhow::Result<T> {
        let begun = Instant::now();
        loop {
            let turn = self.turn.fetch_add(1, Ordering::Relaxed) % self.clients.len();
            match attempt(self.clients[turn].clone()).await {
                Ok(reply) => return Ok(reply),
                Err(status) if status.code() == tonic::Code::InvalidArgument => bail!(status),
                Err(status) if begun.elapsed() > TIMEOUT => {
                    return Err(status).context("timed out waiting for an acknowledgement");
                }
                Err(_) => tokio::time::sleep(PAUSE).await,
            }
        }
    }
}

/// Parses `7` or `0-99` as an inclusive range.
fn span(text: &str) -> Result<RangeInclusive<u64>, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let number = |text: &str| text.parse::<u64>().map_err(|_| format!("'{text}' is not a number"));
    Ok(number(first)?..=number(last)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_is_one_number_or_an_inclusive_range() {
        assert_eq!(span("7"), Ok(7..=7));
        assert_eq!(span("0-99"), Ok(0..=99));
        assert!(span("0-").is_err() && span("a-b").is_err());
    }
}
