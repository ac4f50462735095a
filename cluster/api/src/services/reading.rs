//! Reads of a room's status and of the room list. A current read is linearizable: its answer
//! includes everything that was acknowledged anywhere before it began. A stale read uses only this
//! node's state.
//!
//! For a room's status, the leader sends other nodes only what it alone knows, and the log index
//! that they must have applied. They have the room themselves, and it may have ten thousand
//! entries.

use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Leader, LeaderEndpoint, RequestKind};
use jam_engine::net::peers::classify;
use jam_engine::net::responses::Message;
use jam_engine::net::send_budget::SendBudget;
use jam_engine::task::single_flight::SingleFlight;
use jam_engine::time::presence::LISTED_MAX;
use jam_people::Requester;
use jam_proto::denial::Denial;
use jam_proto::ids::{PersonId, RoomCode};
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::peer::v1::forward_client::ForwardClient;
use jam_proto::wire::peer::v1::{PagesRequest, RoomStatusReply, RoomStatusRequest};
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{ListRoomsReply, ListRoomsRequest, StatusReply};
use prost::Message as _;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::transport::Channel;
use tonic::{Response, Status};

use super::NO_LEADER;
use super::large::{self, ROOM_FIELD};
use super::rooms::RoomsService;

/// A current read that takes longer than this is of no use any more.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
/// The encoded size of the longest room list.
const LIST_BYTES: usize = 3 << 20;

/// Whose list of rooms to make, and as of when.
struct Listing {
    person: Option<PersonId>,
    now: SharedTime,
    stale_ms: Option<u64>,
}

/// The queries that ask the leader or scan all rooms. Concurrent callers share each of them.
#[derive(Debug, Default)]
pub struct SharedQueries {
    /// Keyed by the leader's address and the room.
    statuses: SingleFlight<(String, RoomCode), Result<RoomStatusReply, ApiError>>,
    /// The list for callers without a login. It is keyed by the leader's address, which is `None`
    /// if this node leads.
    lists: SingleFlight<Option<String>, Result<Bytes, ApiError>>,
    /// The list for each person with a login.
    own_lists: SingleFlight<PersonId, Result<Bytes, ApiError>>,
    /// The lists from this node's own state.
    stale_lists: SingleFlight<Option<PersonId>, Result<Bytes, ApiError>>,
}

impl RoomsService {
    /// Gets a room's status from the leader, which may be this node.
    pub(super) async fn current_status(
        &self,
        room: &RoomCode,
    ) -> Result<RoomStatusReply, ApiError> {
        let deadline = Instant::now() + READ_TIMEOUT;
        let attempt = |leader| async {
            match leader {
                Leader::Here => self.status_here(room).await,
                Leader::There(endpoint) => {
                    let service = self.clone();
                    let room = room.clone();
                    let key = (endpoint.address.clone(), room.clone());
                    let ask =
                        move || async move { service.status_there(&room, endpoint.channel).await };
                    self.queries.statuses.ask(key, Handle::current(), ask).await
                }
            }
        };
        self.forwarder.at_leader(RequestKind::Read, deadline, attempt).await
    }

    /// Asks the leader, which is another node, for its part of a room's status. After a timeout the
    /// outcome is unknown.
    async fn status_there(
        &self,
        room: &RoomCode,
        leader: Channel,
    ) -> Result<RoomStatusReply, ApiError> {
        let cluster_id = self.cluster_id.clone().into();
        let room = room.as_str().to_owned();
        let request = RoomStatusRequest { cluster_id, room };
        let request = self.forwarder.links().request(request);

        let mut client = ForwardClient::new(leader);
        match timeout(READ_TIMEOUT, client.status(request)).await {
            Ok(Ok(reply)) => Ok(reply.into_inner()),
            Ok(Err(status)) => Err(classify(&status)),
            Err(_) => Err(ApiError::Unknown),
        }
    }

    /// Returns the current status of a room without the room itself, as the leader.
    pub(crate) async fn status_here(&self, code: &RoomCode) -> Result<RoomStatusReply, ApiError> {
        let (listeners, unlisted) = self.all_listeners(code).await;
        self.barrier().await?;

        let (applied, expires_in_secs) = self.look_up(code)?;
        let LeaderTime { leader, term, epoch, shared } = self.time_here()?;
        let status = StatusReply {
            room: None,
            shared_time: shared.0,
            leader,
            term,
            epoch,
            listeners,
            unlisted,
            stale_ms: None,
            expires_in_secs,
            walls: self.wall_ids(code),
        };
        Ok(RoomStatusReply { status: Some(status), applied })
    }

    /// Returns the status of a room without the room itself, from this node's own state.
    pub(super) fn local_status(&self, code: &RoomCode) -> Result<RoomStatusReply, ApiError> {
        // No version of the list is known yet, so its term and version are 0.
        let page = self.presence.room_listeners(code, LISTED_MAX, 0, 0);
        let (applied, expires_in_secs) = self.look_up(code)?;

        let status = self.group.status();
        let stale_ms = self.group.contact().stale_ms();
        let live_leader = if stale_ms.is_none() { status.leader } else { None };
        let status = StatusReply {
            room: None,
            shared_time: self.clock.now().0,
            leader: live_leader.unwrap_or(NO_LEADER),
            term: status.term,
            epoch: self.clock.epoch(),
            unlisted: page.total.saturating_sub(page.listeners.len() as u32),
            listeners: page.listeners,
            stale_ms,
            expires_in_secs,
            walls: self.wall_ids(code),
        };
        Ok(RoomStatusReply { status: Some(status), applied })
    }

    fn wall_ids(&self, code: &RoomCode) -> Vec<Vec<u8>> {
        self.group.read(|shard| {
            shard.walls(code).iter().filter_map(|wall| Some(wall.id()?.to_wire())).collect()
        })
    }

    /// Checks that a room exists. Returns the applied log index, and the seconds until the room
    /// expires if that needs a warning.
    fn look_up(&self, code: &RoomCode) -> Result<(u64, Option<u64>), ApiError> {
        let now = self.clock.now();
        self.group.read_at(|applied, shard| match shard.room(code) {
            Some(_) => Ok((applied, self.expiry.expires_in_secs(shard, code, now))),
            None if shard.is_closed(code) => Err(Denial::RoomClosed.into()),
            None => Err(ApiError::RoomUnknown(code.clone())),
        })
    }

    /// Encodes the reply to a status request. The room is added from this node's state, as the
    /// caller may see it.
    pub(super) async fn status_message(
        &self,
        who: &Requester,
        budget: &SendBudget,
        code: &RoomCode,
        partial: RoomStatusReply,
    ) -> Result<Message, ApiError> {
        let mut applied = self.hub.applied_changes();
        // An error only means that the node is shutting down.
        let _ = applied.wait_for(|applied| *applied >= partial.applied).await;

        let rest = partial.status.unwrap_or_default().encode_to_vec();
        let find = || {
            self.group
                .read(|shard| shard.guest_access().room_seen_by(shard.core(), who.person(), code))
        };
        let encoded = self.encoder.with_room(budget, find, ROOM_FIELD, rest).await;
        let encoded = encoded.map_err(|error| ApiError::Internal(error.to_string()))?;

        // Access is checked again. When the request came, this node may not have known the room, or
        // who is in it.
        who.expect_enter(code).await?;
        encoded.map(|(_, message)| message).ok_or_else(|| ApiError::RoomUnknown(code.clone()))
    }

    /// The current room list for a caller without a login, from the leader.
    pub(super) async fn list(&self, budget: &SendBudget) -> Result<Message, ApiError> {
        let deadline = Instant::now() + READ_TIMEOUT;
        let source = budget.source(LIST_BYTES).await;

        let attempt = |leader| async {
            let list = match leader {
                Leader::Here => self.list_here(),
                Leader::There(endpoint) => self.list_there(endpoint),
            };
            timeout_at(deadline, list).await.unwrap_or(Err(ApiError::Unknown))
        };
        let list = self.forwarder.at_leader(RequestKind::Read, deadline, attempt).await?;
        Ok(Message::encoded(list, source))
    }

    /// The current room list for a node that has forwarded the request to this one.
    pub(super) async fn list_for_node(&self, budget: &SendBudget) -> Result<Message, ApiError> {
        let source = budget.source(LIST_BYTES).await;
        let list = self.list_here().await?;
        Ok(Message::encoded(list, source))
    }

    fn list_there(&self, endpoint: LeaderEndpoint) -> BoxFuture<'static, Result<Bytes, ApiError>> {
        let service = self.clone();
        let ask = move || async move {
            let request = service.forwarder.links().request(ListRoomsRequest {});
            let mut client = RoomsClient::new(endpoint.channel)
                .max_decoding_message_size(super::MESSAGE_BYTES_MAX);
            let reply = read(client.list_rooms(request)).await?;
            service.encode(move || reply.encode_to_vec()).await
        };
        self.queries.lists.ask(Some(endpoint.address), Handle::current(), ask).boxed()
    }

    fn list_here(&self) -> BoxFuture<'static, Result<Bytes, ApiError>> {
        let service = self.clone();
        let ask = move || async move {
            service.barrier().await?;
            let now = service.time_here()?.shared;
            service.encode_list(Listing { person: None, now, stale_ms: None }).await
        };
        self.queries.lists.ask(None, Handle::current(), ask).boxed()
    }

    /// The rooms of a person, from this node's own state.
    pub(super) async fn stale_list(
        &self,
        budget: &SendBudget,
        person: Option<PersonId>,
    ) -> Result<Message, ApiError> {
        let source = budget.source(LIST_BYTES).await;

        let service = self.clone();
        let ask = move || async move {
            let now = service.clock.now();
            let stale_ms = service.group.contact().stale_ms();
            service.encode_list(Listing { person, now, stale_ms }).await
        };
        let list = self.queries.stale_lists.ask(person, Handle::current(), ask).await?;
        Ok(Message::encoded(list, source))
    }

    /// The current room list of somebody who has logged in. Each person has their own list, so it
    /// is made here, and the leader is asked only for the numbers of listeners.
    pub(super) async fn list_of(
        &self,
        budget: &SendBudget,
        person: PersonId,
    ) -> Result<Message, ApiError> {
        self.forwarder.catch_up(READ_TIMEOUT).await?;
        if self.clock.leads_in().is_some() {
            // The leader has those numbers itself.
            return in_time(self.stale_list(budget, Some(person))).await?;
        }

        let source = in_time(budget.source(LIST_BYTES)).await?;
        let service = self.clone();
        let ask = move || async move { service.counted_list(person).await };
        let list = in_time(self.queries.own_lists.ask(person, Handle::current(), ask)).await??;
        Ok(Message::encoded(list, source))
    }

    /// The rooms that this node has for a person, with the leader's counts of listeners.
    async fn counted_list(&self, person: PersonId) -> Result<Bytes, ApiError> {
        let listing = Listing { person: Some(person), now: self.clock.now(), stale_ms: None };
        let list = self.encode_list(listing).await?;
        let mut list =
            ListRoomsReply::decode(list).map_err(|error| ApiError::Internal(error.to_string()))?;

        let rooms = list.rooms.iter().map(|room| room.code.clone()).collect();
        let request = PagesRequest { rooms, counts_only: true, ..PagesRequest::default() };
        let (counts, _) = self.exchange_presence(request).await?;
        for (room, count) in list.rooms.iter_mut().zip(counts.rooms) {
            room.listeners = count.total;
        }
        self.encode(move || list.encode_to_vec()).await
    }

    async fn encode_list(&self, listing: Listing) -> Result<Bytes, ApiError> {
        let Listing { person, now, stale_ms } = listing;
        let state = self.group.read(Shard::clone);
        let presence = self.presence.clone();
        let expiry = self.expiry;
        self.encode(move || {
            large::list(&state, person, expiry, now, &presence, stale_ms).encode_to_vec()
        })
        .await
    }

    async fn encode(
        &self,
        encode: impl FnOnce() -> Vec<u8> + Send + 'static,
    ) -> Result<Bytes, ApiError> {
        let encoded = self.encoder.prepare(encode).await;
        encoded.map(Bytes::from).map_err(|error| ApiError::Internal(error.to_string()))
    }

    /// Returns the current shared time, as the leader. After an error, the caller tries again in a
    /// moment.
    fn time_here(&self) -> Result<LeaderTime, ApiError> {
        let status = self.group.status();
        // Until its `ClockEpoch` is committed, a new leader has no time that anybody else knows.
        let (epoch, shared) = self.clock.leads_at(status.term).ok_or(ApiError::NotLeader)?;
        // Until rooms have resumed from an outage, they would show songs that nobody has heard.
        if self.group.read(Shard::outage).is_some() {
            return Err(ApiError::NotLeader);
        }
        Ok(LeaderTime { leader: status.id, term: status.term, epoch, shared })
    }

    /// Waits until this leader may answer a current read.
    async fn barrier(&self) -> Result<(), ApiError> {
        #[cfg(feature = "planted")]
        if jam_proto::planted::Bug::StaleRead.is_planted() {
            return Ok(());
        }
        Ok(self.group.read_barrier(READ_TIMEOUT).await?)
    }
}

/// A reading of shared time, with the leader, term and epoch that it belongs to.
struct LeaderTime {
    leader: u64,
    term: u64,
    epoch: u64,
    shared: SharedTime,
}

/// Waits for the reply to a read at another node.
async fn read<T>(call: impl Future<Output = Result<Response<T>, Status>>) -> Result<T, ApiError> {
    match timeout(READ_TIMEOUT, call).await {
        Ok(Ok(reply)) => Ok(reply.into_inner()),
        Ok(Err(status)) => Err(classify(&status)),
        Err(_) => Err(ApiError::Unknown),
    }
}

/// Limits the time for preparing a response. It runs out if the connection, or this node, has too
/// many responses to prepare.
pub(super) async fn in_time<T>(work: impl Future<Output = T>) -> Result<T, ApiError> {
    timeout(READ_TIMEOUT, work).await.map_err(|_| {
        let busy = "this node is busy with too many large responses; try again, or another node";
        ApiError::Unavailable(busy.to_owned())
    })
}
