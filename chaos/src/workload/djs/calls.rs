//! Calls that are repeated at one node after another until one answers. Changes return the room's
//! revision.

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

/// Each further attempt waits this much longer, up to three times as long.
const TIMEOUT: Duration = Duration::from_millis(1500);
const PAUSE: Duration = Duration::from_millis(100);
/// The most that one page has.
const ROWS: u32 = 500;

pub(super) struct Calls {
    nodes: Nodes,
    draws: Stream,
    recorder: HistoryRecorder,
    sessions: BTreeMap<Person, SessionId>,
    sent: u64,
}

impl Calls {
    pub fn new(world: &World, context: &WorkloadContext) -> Self {
        let mut draws = Stream::new(context.seed, TOPIC);
        let (nodes, recorder) = (Nodes::of(world, context, &mut draws), context.recorder.clone());
        Self { nodes, draws, recorder, sessions: BTreeMap::new(), sent: 0 }
    }

    /// Waits until the library has so many.
    pub async fn songs(&mut self, count: usize) -> Vec<wire::Row> {
        self.call(wire::ScanRequest::default(), |node, it| async {
            SourcesClient::new(node).scan(it).await
        })
        .await;
        loop {
            let list =
                wire::ListRequest { r#type: "song".into(), limit: ROWS, ..Default::default() };
            let page =
                self.call(list, |node, it| async { CatalogClient::new(node).list(it).await }).await;
            if page.rows.len() == count {
                return page.rows;
            }
            self.next_node().await;
        }
    }

    pub async fn create(&mut self, by: Person) -> RoomCode {
        let room = RoomCode::from_random(self.draws.draw());
        self.send(&room, by, Command::Create { name: TOPIC.into() }).await;
        room
    }

    pub async fn send(&mut self, room: &RoomCode, by: Person, command: Command) -> u64 {
        if !self.sessions.contains_key(by) {
            // The checkers of commands leave sessions with this mark alone.
            let session = [SESSION_MARK, &self.draws.draw().to_be_bytes()].concat();
            self.sessions.insert(by, SessionId::from_wire(&session).expect("16 bytes"));
            let open = wire::OpenSessionRequest { session, user: by.into(), deadline_ms: 0 };
            self.call(open, |node, it| async { RoomsClient::new(node).open_session(it).await })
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
            .call(command.to_request(0), |node, it| async {
                RoomsClient::new(node).submit(it).await
            })
            .await;
        if let Some(rejection) = reply.rejection {
            self.recorder.note_as(TOPIC, &Step::Failed { error: rejection.message });
        }
        reply.revision
    }

    pub async fn queue(&mut self, room: &RoomCode, by: Person, asked: wire::QueueRequest) -> u64 {
        let (room, request) = (room.to_string(), self.draws.draw().to_string());
        let asked = wire::QueueRequest { room, request, user: by.into(), ..asked };
        self.call(asked, |node, it| async { LibraryClient::new(node).queue(it).await })
            .await
            .revision
    }

    pub async fn edit(
        &mut self,
        room: &RoomCode,
        by: Person,
        asked: wire::EditOrderRequest,
    ) -> u64 {
        let (room, request) = (room.to_string(), self.draws.draw().to_string());
        let asked = wire::EditOrderRequest { room, request, user: by.into(), ..asked };
        self.call(asked, |node, it| async { OrderClient::new(node).edit(it).await }).await.revision
    }

    pub async fn show(
        &mut self,
        room: &RoomCode,
        is_wanted: impl Fn(&wire::OrderPage) -> bool,
    ) -> wire::OrderPage {
        loop {
            let asked = wire::ShowOrderRequest {
                room: room.to_string(),
                limit: ROWS,
                ..Default::default()
            };
            let page =
                self.call(asked, |node, it| async { OrderClient::new(node).show(it).await }).await;
            if is_wanted(&page) {
                return page;
            }
            self.next_node().await;
        }
    }

    async fn call<R: Clone, T, F>(&mut self, request: R, call: impl Fn(Channel, R) -> F) -> T
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let mut patience = TIMEOUT;
        loop {
            match timeout(patience, call(self.nodes.current(), request.clone())).await {
                Ok(Ok(answer)) => return answer.into_inner(),
                Ok(Err(status)) => {
                    self.recorder.note_as(TOPIC, &Step::Failed { error: status.message().into() })
                }
                Err(_) => patience = (patience + TIMEOUT).min(3 * TIMEOUT),
            }
            self.next_node().await;
        }
    }

    async fn next_node(&mut self) {
        self.nodes.go_on();
        sleep(PAUSE).await;
    }
}
