//! The calls of the DJs. Each is retried at one node after another until it succeeds. A call that
//! changes a room returns the room's new revision.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{RoomCode, SessionId};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::catalog_client::CatalogClient;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::order_client::OrderClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_reference::Person;
use jam_world::World;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;
use tonic::{Response, Status};

use crate::harness::attack::SESSION_MARK;
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::promises::play_order::{Step, TOPIC};
use crate::workload::{Nodes, WorkloadContext};

/// The timeout of the first attempt. Each timeout extends the next by as much, up to
/// [`TIMEOUT_MAX`].
const TIMEOUT: Duration = Duration::from_millis(1500);
const TIMEOUT_MAX: Duration = TIMEOUT.saturating_mul(3);
const PAUSE: Duration = Duration::from_millis(100);
/// The most rows that one page has.
const ROWS: u32 = 500;

pub(super) struct Calls {
    nodes: Nodes,
    random: Stream,
    recorder: HistoryRecorder,
    sessions: BTreeMap<Person, SessionId>,
    /// The number of the last command, in whichever session.
    sent: u64,
}

impl Calls {
    pub fn new(world: &World, context: &WorkloadContext) -> Self {
        let mut random = Stream::new(context.seed, TOPIC);
        let nodes = Nodes::of(world, context, &mut random);
        let recorder = context.recorder.clone();
        Self { nodes, random, recorder, sessions: BTreeMap::new(), sent: 0 }
    }

    /// Scans the music folder, and returns the songs once the library has `count` of them.
    pub async fn songs(&mut self, count: usize) -> Vec<wire::Row> {
        self.call(wire::ScanRequest::default(), |node, request| async {
            SourcesClient::new(node).scan(request).await
        })
        .await;

        loop {
            let list =
                wire::ListRequest { r#type: "song".into(), limit: ROWS, ..Default::default() };
            let page = self
                .call(list, |node, request| async { CatalogClient::new(node).list(request).await })
                .await;
            if page.rows.len() == count {
                return page.rows;
            }
            self.next_node().await;
        }
    }

    pub async fn create(&mut self, by: Person) -> RoomCode {
        let room = RoomCode::from_random(self.random.draw());
        self.send(&room, by, Command::Create { name: TOPIC.into() }).await;
        room
    }

    /// Submits a command. It first opens a session for `by` if there is none.
    pub async fn send(&mut self, room: &RoomCode, by: Person, command: Command) -> u64 {
        if !self.sessions.contains_key(by) {
            // The checkers of commands ignore sessions with this mark.
            let session = [SESSION_MARK, &self.random.draw().to_be_bytes()].concat();
            self.sessions.insert(by, SessionId::from_wire(&session).expect("16 bytes"));
            let open = wire::OpenSessionRequest { session, user: by.into(), deadline_ms: 0 };
            self.call(open, |node, request| async {
                RoomsClient::new(node).open_session(request).await
            })
            .await;
        }

        self.sent += 1;
        let command = RoomCommand {
            session: self.sessions[by],
            number: self.sent,
            room: room.clone(),
            command,
        };
        let reply = self
            .call(command.to_request(0), |node, request| async {
                RoomsClient::new(node).submit(request).await
            })
            .await;

        if let Some(rejection) = reply.rejection {
            self.recorder.note_as(TOPIC, &Step::Failed { error: rejection.message });
        }
        reply.revision
    }

    pub async fn queue(&mut self, room: &RoomCode, by: Person, message: wire::QueueRequest) -> u64 {
        let room = room.to_string();
        let request = self.random.draw().to_string();
        let message = wire::QueueRequest { room, request, user: by.into(), ..message };
        self.call(message, |node, request| async { LibraryClient::new(node).queue(request).await })
            .await
            .revision
    }

    pub async fn edit(
        &mut self,
        room: &RoomCode,
        by: Person,
        message: wire::EditOrderRequest,
    ) -> u64 {
        let room = room.to_string();
        let request = self.random.draw().to_string();
        let message = wire::EditOrderRequest { room, request, user: by.into(), ..message };
        self.call(message, |node, request| async { OrderClient::new(node).edit(request).await })
            .await
            .revision
    }

    /// Reads a room's order at one node after another, until it satisfies `is_wanted`.
    pub async fn show(
        &mut self,
        room: &RoomCode,
        is_wanted: impl Fn(&wire::OrderPage) -> bool,
    ) -> wire::OrderPage {
        loop {
            let message = wire::ShowOrderRequest {
                room: room.to_string(),
                limit: ROWS,
                ..Default::default()
            };
            let page = self
                .call(message, |node, request| async { OrderClient::new(node).show(request).await })
                .await;
            if is_wanted(&page) {
                return page;
            }
            self.next_node().await;
        }
    }

    /// Repeats a call at one node after another until it succeeds. Errors are noted in the history,
    /// and each timeout makes the next one longer.
    async fn call<R: Clone, T, F>(&mut self, request: R, call: impl Fn(Channel, R) -> F) -> T
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let mut attempt_timeout = TIMEOUT;
        loop {
            match timeout(attempt_timeout, call(self.nodes.current(), request.clone())).await {
                Ok(Ok(answer)) => return answer.into_inner(),
                Ok(Err(status)) => {
                    self.recorder.note_as(TOPIC, &Step::Failed { error: status.message().into() })
                }
                Err(_) => attempt_timeout = (attempt_timeout + TIMEOUT).min(TIMEOUT_MAX),
            }
            self.next_node().await;
        }
    }

    async fn next_node(&mut self) {
        self.nodes.go_on();
        sleep(PAUSE).await;
    }
}
