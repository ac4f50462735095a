//! What clients learn of a room's listeners: a pushed page of names, or the whole list on request.

use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::{self, Empty};
use jam_engine::error::api_error::ApiError;
use jam_engine::group::drain;
use jam_engine::net::responses::{Message, attach};
use jam_engine::time::presence::{EdgeListeners, LISTED_MAX};
use jam_people::Requester;
use jam_proto::ids::RoomCode;
use jam_proto::wire::peer::v1::RoomStatusRequest;
use jam_proto::wire::peer::v1::forward_client::ForwardClient;
use jam_proto::wire::v1::listeners_server::Listeners;
use jam_proto::wire::v1::{Here, Listener, StatusRequest};
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::rooms::RoomsService;

/// For an edge that takes longer, a status has only the names in its summary.
const EDGE_TIMEOUT: Duration = Duration::from_secs(1);

#[tonic::async_trait]
impl Listeners for RoomsService {
    /// The messages are attached, as for `Rooms.Watch`.
    type WatchStream = Empty<Result<Here, Status>>;

    async fn watch(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let (line, who) = (self.line_of(&request), Requester::of(request.extensions()));
        let room = RoomCode::parse(&request.get_ref().room).map_err(ApiError::from)?;
        who.expect_enter(&room).await?;
        if self.group.read(|shard| shard.room(&room).is_none()) {
            // Only the leader can tell an unknown room from a new one.
            self.current_status(&room).await?;
            return Err(ApiError::Behind(1).into());
        }
        let state = (self.here.subscribe(&room), self.intake.clone(), who, room);
        let messages = stream::try_unfold(state, |(mut feed, mut intake, who, room)| async move {
            tokio::select! {
                biased;
                farewell = drain::closed(&mut intake) => return Err(Status::from(farewell)),
                changed = feed.changed() => if changed.is_err() { return Ok(None) },
            }
            who.expect_enter(&room).await.map_err(Status::from)?;
            let message = Message::ready(feed.borrow_and_update().clone());
            Ok(Some((message, (feed, intake, who, room))))
        });
        Ok(attach(stream::empty(), line, messages))
    }
}

impl RoomsService {
    /// The leader's list of a room's listeners, and how many it leaves out. Edges are asked for the
    /// names that their summaries lack.
    pub(super) async fn all_listeners(&self, room: &RoomCode) -> (Vec<Listener>, u32) {
        let mut listeners = self.presence.listeners(room);
        let (mut devices, mut calls) = (self.presence.direct_count(room), Vec::new());
        for at_edge in self.presence.at_edges(room) {
            let is_wanted = at_edge.devices > at_edge.named.len() && devices < LISTED_MAX;
            devices += at_edge.devices;
            calls.push(async move {
                let EdgeListeners { edge, devices, named } = at_edge;
                let all = if is_wanted { self.listeners_at(edge, room).await } else { None };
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

    /// How many listen at an edge, and their list.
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
        let status =
            timeout(EDGE_TIMEOUT, client.status(request)).await.ok()?.ok()?.into_inner().status?;
        Some((status.listeners.len() + status.unlisted as usize, status.listeners))
    }
}
