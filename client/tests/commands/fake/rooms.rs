//! The rooms of a fake node.

use std::pin::Pin;

use futures_util::{Stream, StreamExt, stream};
use jam_proto::ids::RoomCode;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::v1 as wire;
use tonic::{Request, Response, Status};
use wire::rooms_server::Rooms;

use super::{Applied, CLUSTER_ID, FakeNode, Held, room};

#[tonic::async_trait]
impl Rooms for FakeNode {
    async fn open_session(
        &self,
        request: Request<wire::OpenSessionRequest>,
    ) -> Result<Response<wire::OpenSessionReply>, Status> {
        let wire::OpenSessionRequest { session, user, .. } = request.into_inner();
        let open = log::OpenSession { session, user, ..Default::default() };
        let held = self.state().holds(Held::Open);
        if held != Some(Applied::No) {
            self.state().apply(Op::OpenSession(open));
        }
        if held.is_some() {
            return self.hold().await;
        }
        Ok(Response::new(wire::OpenSessionReply::default()))
    }

    async fn submit(
        &self,
        request: Request<wire::SubmitRequest>,
    ) -> Result<Response<wire::SubmitReply>, Status> {
        let held = self.state().holds(Held::Command);
        let submitted = match held {
            Some(Applied::No) => None,
            Some(Applied::Yes) | None => Some(self.submit_now(&request.into_inner())),
        };
        match (held, submitted) {
            (None, Some(submitted)) => submitted,
            _ => self.hold().await,
        }
    }

    async fn list_rooms(
        &self,
        request: Request<wire::ListRoomsRequest>,
    ) -> Result<Response<wire::ListRoomsReply>, Status> {
        self.ask_majority()?;
        self.stale_rooms(request).await
    }

    async fn stale_rooms(
        &self,
        _: Request<wire::ListRoomsRequest>,
    ) -> Result<Response<wire::ListRoomsReply>, Status> {
        let stale_ms = self.stale_ms();
        let state = self.state();
        let summary = |(code, room): (&RoomCode, &jam_proto::room::Room)| wire::RoomSummary {
            expires_in_secs: None,
            code: code.to_string(),
            name: room.name().to_owned(),
            playing: room.is_playing(),
            entries: room.entries() as u32,
            listeners: 0,
        };
        Ok(Response::new(wire::ListRoomsReply {
            rooms: state.shard.rooms().map(summary).collect(),
            stale_ms,
        }))
    }

    async fn status(
        &self,
        request: Request<wire::StatusRequest>,
    ) -> Result<Response<wire::StatusReply>, Status> {
        self.ask_majority()?;
        self.stale_status(request).await
    }

    async fn stale_status(
        &self,
        request: Request<wire::StatusRequest>,
    ) -> Result<Response<wire::StatusReply>, Status> {
        let stale_ms = self.stale_ms();
        let state = self.state();
        let room = room(&state.shard, &request.into_inner().room)?;
        let reply = wire::StatusReply {
            expires_in_secs: None,
            room: Some(room.to_wire()),
            shared_time: state.now,
            leader: 1,
            term: 1,
            epoch: 1,
            listeners: Vec::new(),
            unlisted: 0,
            walls: Vec::new(),
            stale_ms,
        };
        Ok(Response::new(reply))
    }

    type WatchStream = Pin<Box<dyn Stream<Item = Result<wire::WatchMessage, Status>> + Send>>;

    async fn watch(
        &self,
        request: Request<wire::WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        use wire::watch_message::Kind;

        let state = self.state();
        let wire::WatchRequest { room: code, after_revision, .. } = request.into_inner();
        let room = room(&state.shard, &code)?;

        let hello =
            wire::WatchHello { cluster_id: CLUSTER_ID.to_vec(), node: 1, ..Default::default() };
        let (snapshot, known) = match after_revision {
            0 => (Some(Kind::Snapshot(room.to_wire())), room.revision().0),
            known => (None, known),
        };
        let message = |kind| Ok(wire::WatchMessage { kind: Some(kind) });
        let first = [Some(Kind::Hello(hello)), snapshot].into_iter().flatten().map(message);

        let following = (state.events.subscribe(), room.code().clone(), known);
        let events = stream::unfold(following, move |(mut events, room, known)| async move {
            let is_new =
                |(code, event): &&(RoomCode, wire::Event)| *code == room && event.revision > known;
            let next = events.wait_for(|events| events.iter().any(|event| is_new(&event))).await;
            let next = next.ok()?.iter().find(is_new)?.1.clone();
            let known = next.revision;
            let events_of_entry = wire::Events { events: vec![next], index: 0 };
            Some((message(Kind::Events(events_of_entry)), (events, room, known)))
        });
        Ok(Response::new(Box::pin(stream::iter(first).chain(events))))
    }
}
