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

/// A node says something about each second.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(4);
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(8);

/// One watcher.
pub struct Watcher {
    id: u64,
    context: WorkloadContext,
    nodes: Nodes,
    draws: Stream,
    /// Goes on where it was, or begins anew each time.
    resumes: bool,
    revision: u64,
    /// Of one that watches as a web page does, and not by gRPC.
    page: Option<World>,
}

impl Watcher {
    /// The `id`th watcher, in its `life`th life.
    pub fn new(id: u64, life: u32, world: &World, context: WorkloadContext) -> Self {
        let mut draws = Stream::new(context.seed, &format!("watcher {id}, life {life}"));
        let nodes = Nodes::of(world, &context, &mut draws);
        let resumes = !draws.one_in(4);
        Self { id, context, nodes, draws, resumes, revision: 0, page: None }
    }

    /// One that watches as a web page does.
    pub fn page(id: u64, life: u32, world: &World, context: WorkloadContext) -> Self {
        Self { resumes: false, page: Some(world.clone()), ..Self::new(id, life, world, context) }
    }

    /// Watches for ever.
    pub async fn run(mut self) {
        let room = self.context.rooms[self.id as usize % self.context.rooms.len()].clone();
        loop {
            let after = if self.resumes { self.revision } else { 0 };
            let (watcher, node) = (self.id, self.nodes.place());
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
            sleep(Duration::from_millis(self.draws.below(400) + 20)).await;
        }
    }

    /// Whether it still stays with its node. Some leave a healthy one, too, but not in the end: by
    /// then all must have everything.
    fn stay(&mut self) -> impl Fn() -> bool + use<> {
        let (context, wait_ms) = (self.context.clone(), self.draws.below(20_000) + 2_000);
        let until_ns = context.recorder.now_ns() + wait_ms as i64 * 1_000_000;
        move || !(until_ns..context.healed_ns).contains(&context.recorder.now_ns())
    }

    async fn follow_as_page(&mut self, world: &World, code: &str) -> anyhow::Result<String> {
        let address = &self.context.addresses[self.nodes.place() as usize - 1];
        let opening = async {
            WebSocket::open(world, address, "/web/room").await?.hello(code, "", "page").await
        };
        let (mut socket, stays) = (timeout(FIRST_ANSWER_TIMEOUT, opening).await??, self.stay());
        while stays() {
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

    async fn follow(&mut self, mut stream: Streaming<wire::WatchMessage>) -> String {
        let stays = self.stay();
        while stays() {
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
                    Got::Events(events.events.iter().map(|one| Hex(one.encode_to_vec())).collect())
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
