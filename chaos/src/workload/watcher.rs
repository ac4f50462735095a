//! Watches a room for the whole run, from one node after another.

use std::time::Duration;

use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::watch_message::Kind;
use jam_world::World;
use prost::Message;
use tokio::time::{sleep, timeout};
use tonic::Streaming;

use super::{Nodes, WorkloadContext};
use crate::harness::web_socket::WebSocket;
use crate::history::seed::Stream;
use crate::history::{Got, Hex, What};
use crate::promises::sometimes;

/// A node sends a message about once a second, so a longer silence means that the stream is dead.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(4);
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(8);

/// A workload that records every message of a room's stream.
pub struct Watcher {
    id: u64,
    context: WorkloadContext,
    nodes: Nodes,
    random: Stream,
    /// Whether it resumes from its revision on a new stream. Otherwise it starts with a snapshot
    /// each time.
    resumes: bool,
    revision: u64,
    /// Set if it watches through a WebSocket, as a web page does, instead of through gRPC.
    page: Option<World>,
}

impl Watcher {
    /// Creates the watcher `id` in its incarnation `life`.
    pub fn new(id: u64, life: u32, world: &World, context: WorkloadContext) -> Self {
        let mut random = Stream::new(context.seed, &format!("watcher {id}, life {life}"));
        let nodes = Nodes::of(world, &context, &mut random);
        let resumes = !random.one_in(4);
        Self { id, context, nodes, random, resumes, revision: 0, page: None }
    }

    /// Creates a watcher that behaves like a web page.
    pub fn page(id: u64, life: u32, world: &World, context: WorkloadContext) -> Self {
        Self { resumes: false, page: Some(world.clone()), ..Self::new(id, life, world, context) }
    }

    /// Watches for ever.
    pub async fn run(mut self) {
        let room = self.context.rooms[self.id as usize % self.context.rooms.len()].clone();
        loop {
            let after = if self.resumes { self.revision } else { 0 };
            let watcher = self.id;
            let node = self.nodes.node_id();
            let code = room.as_str().to_owned();
            self.context.recorder.note(What::Watch { watcher, node, room: code.clone(), after });

            let why = match self.page.clone() {
                Some(world) => {
                    self.follow_as_page(&world, &code).await.unwrap_or_else(|why| why.to_string())
                }
                None => self.watch(code, after).await,
            };
            self.context.recorder.note(What::WatchEnded { watcher, why });

            self.nodes.go_on();
            sleep(Duration::from_millis(self.random.below(400) + 20)).await;
        }
    }

    /// Returns a test of whether to stay with the current node. After a random time, the watcher
    /// leaves even a healthy node. It stays once all faults are healed, because it must then catch
    /// up.
    fn stay_condition(&mut self) -> impl Fn() -> bool + use<> {
        let context = self.context.clone();
        let wait_ms = self.random.below(20_000) + 2_000;
        let until_ns = context.recorder.now_ns() + wait_ms as i64 * 1_000_000;
        move || !(until_ns..context.healed_ns).contains(&context.recorder.now_ns())
    }

    /// Records the messages of a page's socket, and returns why it ended.
    async fn follow_as_page(&mut self, world: &World, code: &str) -> anyhow::Result<String> {
        let address = &self.context.addresses[self.nodes.node_id() as usize - 1];
        let opening = async {
            WebSocket::open(world, address, "/web/room").await?.hello(code, "", "page").await
        };
        let mut socket = timeout(FIRST_ANSWER_TIMEOUT, opening).await??;

        let should_stay = self.stay_condition();
        while should_stay() {
            let message = timeout(SILENCE_TIMEOUT, socket.next()).await??;
            match message["type"].as_str() {
                Some("room") => {
                    let got = Got::Page(serde_json::from_value(message)?);
                    self.context.recorder.note(What::Watched { watcher: self.id, got });
                    self.context.recorder.sometimes(sometimes::PAGE_SERVED);
                }
                Some("bye") => return Ok(message["error"]["message"].to_string()),
                _ => {}
            }
        }
        Ok("it had enough".to_owned())
    }

    /// Opens a gRPC stream and records its messages. Returns why it ended.
    async fn watch(&mut self, room: String, after_revision: u64) -> String {
        let request = wire::WatchRequest {
            cluster_id: Vec::new(),
            room,
            after_revision,
            level: FeatureLevel::CURRENT.0,
        };
        let mut rooms = RoomsClient::new(self.nodes.current());
        match timeout(FIRST_ANSWER_TIMEOUT, rooms.watch(request)).await {
            Ok(Ok(stream)) => self.follow(stream.into_inner()).await,
            Ok(Err(status)) => status.message().to_owned(),
            Err(_) => "no answer".to_owned(),
        }
    }

    /// Records the stream's messages in the history until it ends, falls silent, or it is time to
    /// leave. Returns the reason.
    async fn follow(&mut self, mut stream: Streaming<wire::WatchMessage>) -> String {
        let should_stay = self.stay_condition();
        while should_stay() {
            let message = match timeout(SILENCE_TIMEOUT, stream.message()).await {
                Ok(Ok(Some(message))) => message,
                Ok(Ok(None)) => return "the node ended it".to_owned(),
                Ok(Err(status)) => return status.message().to_owned(),
                Err(_) => return "silence".to_owned(),
            };

            let got = match message.kind {
                Some(Kind::Snapshot(snapshot)) => {
                    self.revision = snapshot.revision;
                    Got::Snapshot(Hex(snapshot.encode_to_vec()))
                }
                Some(Kind::Events(events)) => {
                    self.revision =
                        events.events.last().map_or(self.revision, |last| last.revision);
                    Got::Events(
                        events.events.iter().map(|event| Hex(event.encode_to_vec())).collect(),
                    )
                }
                Some(Kind::Progress(mark)) => {
                    Got::Progress { revision: mark.revision, applied: mark.applied }
                }
                Some(Kind::Hello(_)) | None => continue,
            };
            self.context.recorder.note(What::Watched { watcher: self.id, got });
        }
        "it had enough".to_owned()
    }
}
