//! The listeners of a room, as clients see them: a page of names that is pushed, or the whole list
//! on request.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use futures_util::stream::{self, Empty};
use jam_engine::error::api_error::ApiError;
use jam_engine::group::drain::{self, Intake};
use jam_engine::net::responses::{Message, attach};
use jam_engine::time::presence::{EdgeListeners, LISTED_MAX};
use jam_people::Requester;
use jam_proto::ids::RoomCode;
use jam_proto::wire::peer::v1::RoomStatusRequest;
use jam_proto::wire::peer::v1::forward_client::ForwardClient;
use jam_proto::wire::v1::listeners_server::Listeners;
use jam_proto::wire::v1::{Here, Listener, StatusRequest};
use tokio::sync::watch;
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::FIRST_REVISION;
use super::rooms::RoomsService;

/// If an edge takes longer than this to answer, a status has only the names from its summary.
const EDGE_TIMEOUT: Duration = Duration::from_secs(1);

/// The state of one client's `Listeners.Watch` stream.
struct ListenerWatch {
    /// The room's latest message, already encoded.
    feed: watch::Receiver<Bytes>,
    intake: watch::Receiver<Intake>,
    who: Requester,
    room: RoomCode,
}

#[tonic::async_trait]
impl Listeners for RoomsService {
    /// The messages are attached, as for `Rooms.Watch`.
    type WatchStream = Empty<Result<Here, Status>>;

    async fn watch(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let budget = self.budget_of(&request);
        let who = Requester::of(request.extensions());
        let room = RoomCode::parse(&request.get_ref().room).map_err(ApiError::from)?;
        who.expect_enter(&room).await?;
        if self.group.read(|shard| shard.room(&room).is_none()) {
            // Only the leader can distinguish an unknown room from a new one.
            self.current_status(&room).await?;
            return Err(ApiError::Behind(FIRST_REVISION).into());
        }

        let state = ListenerWatch {
            feed: self.here.subscribe(&room),
            intake: self.intake.clone(),
            who,
            room,
        };
        let messages = stream::try_unfold(state, |mut state| async move {
            tokio::select! {
                biased;
                refusal = drain::closed(&mut state.intake) => return Err(Status::from(refusal)),
                changed = state.feed.changed() => if changed.is_err() { return Ok(None) },
            }

            // The client may have lost its access to the room since the last message.
            state.who.expect_enter(&state.room).await.map_err(Status::from)?;
            let message = Message::ready(state.feed.borrow_and_update().clone());
            Ok(Some((message, state)))
        });
        Ok(attach(stream::empty(), budget, messages))
    }
}

impl RoomsService {
    /// The leader's list of a room's listeners, and how many it leaves out. Edges are asked for the
    /// names that their summaries lack.
    pub(super) async fn all_listeners(&self, room: &RoomCode) -> (Vec<Listener>, u32) {
        let mut listeners = self.presence.listeners(room);

        // An edge is asked only if the list still has room for its names.
        let mut devices_before = self.presence.direct_count(room);
        let mut calls = Vec::new();
        for at_edge in self.presence.at_edges(room) {
            let should_ask = at_edge.devices > at_edge.named.len() && devices_before < LISTED_MAX;
            devices_before += at_edge.devices;
            calls.push(async move {
                let EdgeListeners { edge, devices, named } = at_edge;
                let all = if should_ask { self.listeners_at(edge, room).await } else { None };
                all.unwrap_or((devices, named))
            });
        }

        let mut devices = self.presence.direct_count(room);
        for (count, named) in join_all(calls).await {
            devices += count;
            listeners.extend(named);
        }

        listeners.truncate(LISTED_MAX);
        let unlisted = devices.saturating_sub(listeners.len()) as u32;
        (listeners, unlisted)
    }

    /// Asks an edge for the number of its listeners and their list. Any failure gives `None`, and
    /// the caller then uses the edge's summary.
    async fn listeners_at(&self, edge: u64, room: &RoomCode) -> Option<(usize, Vec<Listener>)> {
        let links = self.forwarder.links();
        let channel = {
            let status = self.group.status();
            let member = status.members.iter().find(|member| member.id == edge)?;
            links.to(&member.addresses.peers).ok()?
        };

        let cluster_id = self.cluster_id.clone().into();
        let request = links.request(RoomStatusRequest { cluster_id, room: room.to_string() });
        let mut client = ForwardClient::new(channel);
        let reply = timeout(EDGE_TIMEOUT, client.status(request)).await.ok()?;
        let status = reply.ok()?.into_inner().status?;
        Some((status.listeners.len() + status.unlisted as usize, status.listeners))
    }
}
