//! Current reads: what was acknowledged anywhere before one began is in its answer.
//!
//! Of a room's status the leader tells the others only what it alone knows, and how far they must
//! have come: the room is here as well, and may have ten thousand entries.

use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Leader, LeaderEndpoint, RequestKind};
use jam_engine::net::peers::classify;
use jam_engine::net::responses::Message;
use jam_engine::net::send_budget::Line;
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
use jam_proto::wire::v1::{ListRoomsReply, ListRoomsRequest, StatusReply, StatusRequest};
use prost::Message as _;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::transport::Channel;
use tonic::{Code, Response, Status};

use super::large::{self, ROOM_FIELD};
use super::rooms::RoomsService;

/// A current read that takes longer than this has no use any more.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
/// What a list of the most rooms takes, encoded.
const LIST_BYTES: usize = 3 << 20;

/// What is asked of the leader, or of all rooms, once for all who ask at one time. By the leader's
/// address; none: this node leads.
#[derive(Debug, Default)]
pub struct Questions {
    statuses: SingleFlight<(String, RoomCode), Result<StatusAnswer, ApiError>>,
    lists: SingleFlight<Option<String>, Result<Bytes, ApiError>>,
    own_lists: SingleFlight<PersonId, Result<Bytes, ApiError>>,
    /// Of what this node has.
    stale_lists: SingleFlight<Option<PersonId>, Result<Bytes, ApiError>>,
}

/// A room's status.
#[derive(Clone, Debug)]
pub enum StatusAnswer {
    /// But for the room, which this node has once it has come so far.
    But(RoomStatusReply),
    /// All of it, from a leader of a release that tells no less.
    Whole(StatusReply),
}

impl RoomsService {
    pub(super) async fn current_status(&self, room: &RoomCode) -> Result<StatusAnswer, ApiError> {
        let deadline = Instant::now() + READ_TIMEOUT;
        let attempt = |leader| async {
            match leader {
                Leader::Here => self.status_here(room).await.map(StatusAnswer::But),
                Leader::There(way) => {
                    let (asks, room) = (self.clone(), room.clone());
                    let about = (way.address.clone(), room.clone());
                    let ask = move || async move { asks.status_there(&room, way.channel).await };
                    self.questions.statuses.ask(about, Handle::current(), ask).await
                }
            }
        };
        self.forwarder.at_leader(RequestKind::Read, deadline, attempt).await
    }

    async fn status_there(
        &self,
        room: &RoomCode,
        leader: Channel,
    ) -> Result<StatusAnswer, ApiError> {
        let (cluster_id, room) = (self.cluster_id.clone().into(), room.as_str().to_owned());
        let request = RoomStatusRequest { cluster_id, room: room.clone() };
        let request = self.forwarder.links().request(request);
        let mut client = ForwardClient::new(leader.clone());
        match timeout(READ_TIMEOUT, client.status(request)).await {
            Ok(Ok(reply)) => Ok(StatusAnswer::But(reply.into_inner())),
            Ok(Err(status)) if status.code() == Code::Unimplemented => {
                let request = self.forwarder.links().request(StatusRequest { room });
                let mut client =
                    RoomsClient::new(leader).max_decoding_message_size(super::MESSAGE_BYTES_MAX);
                read(client.status(request)).await.map(StatusAnswer::Whole)
            }
            Ok(Err(status)) => Err(classify(&status)),
            Err(_) => Err(ApiError::Unknown),
        }
    }

    /// What this node knows of a room as the leader, but for the room.
    pub(crate) async fn status_here(&self, code: &RoomCode) -> Result<RoomStatusReply, ApiError> {
        let (listeners, unlisted) = self.all_listeners(code).await;
        self.barrier().await?;
        let (applied, expires_in_secs) = self.look_up(code)?;
        let Now { leader, term, epoch, shared } = self.time_here()?;
        let shared_time = shared.0;
        let status = StatusReply {
            room: None,
            shared_time,
            leader,
            term,
            epoch,
            listeners,
            unlisted,
            stale_ms: None,
            expires_in_secs,
        };
        Ok(RoomStatusReply { status: Some(status), applied })
    }

    /// What this node has of a room, but for the room. Asks nobody.
    pub(super) fn stale_status_here(&self, code: &RoomCode) -> Result<StatusAnswer, ApiError> {
        self.local_status(code).map(StatusAnswer::But)
    }

    pub(super) fn local_status(&self, code: &RoomCode) -> Result<RoomStatusReply, ApiError> {
        let page = self.presence.room_listeners(code, LISTED_MAX, 0, 0);
        let (applied, expires_in_secs) = self.look_up(code)?;
        let (status, stale_ms) = (self.group.status(), self.group.contact().stale_ms());
        let status = StatusReply {
            room: None,
            shared_time: self.clock.now().0,
            leader: status.leader.filter(|_| stale_ms.is_none()).unwrap_or(0),
            term: status.term,
            epoch: self.clock.epoch(),
            unlisted: page.total.saturating_sub(page.listeners.len() as u32),
            listeners: page.listeners,
            stale_ms,
            expires_in_secs,
        };
        Ok(RoomStatusReply { status: Some(status), applied })
    }

    /// The log index at which this node has a room, and the warning of its expiry.
    fn look_up(&self, code: &RoomCode) -> Result<(u64, Option<u64>), ApiError> {
        let now = self.clock.now();
        self.group.read_at(|applied, shard| match shard.room(code) {
            Some(_) => Ok((applied, self.expiry.expires_in_secs(shard, code, now))),
            None if shard.is_closed(code) => Err(Denial::RoomClosed.into()),
            None => Err(ApiError::RoomUnknown(code.clone())),
        })
    }

    /// The answer to whoever asked for a room's status.
    pub(super) async fn tell(
        &self,
        who: &Requester,
        line: &Line,
        code: &RoomCode,
        known: StatusAnswer,
    ) -> Result<Message, ApiError> {
        let failed = |error: std::io::Error| ApiError::Internal(error.to_string());
        let but = match known {
            StatusAnswer::Whole(reply) => {
                let source = line.source(reply.encoded_len()).await;
                return Ok(Message::encoded(reply.encode_to_vec().into(), source));
            }
            StatusAnswer::But(but) => but,
        };
        let mut applied = self.hub.applied_changes();
        // An error means that the node is ending.
        let _ = applied.wait_for(|applied| *applied >= but.applied).await;
        let rest = but.status.unwrap_or_default().encode_to_vec();
        let find = || {
            self.group
                .read(|shard| shard.guest_access().room_seen_by(shard.core(), who.person(), code))
        };
        let made = self.encoder.with_room(line, find, ROOM_FIELD, rest).await.map_err(failed)?;
        // When the request came, this node may not have known the room, or who is in it.
        who.expect_enter(code).await?;
        made.map(|(_, message)| message).ok_or_else(|| ApiError::RoomUnknown(code.clone()))
    }

    pub(super) async fn list(&self, line: &Line) -> Result<Message, ApiError> {
        let deadline = Instant::now() + READ_TIMEOUT;
        let source = line.source(LIST_BYTES).await;
        let attempt = |leader| async {
            let list = match leader {
                Leader::Here => self.list_here(),
                Leader::There(way) => self.list_there(way),
            };
            timeout_at(deadline, list).await.unwrap_or(Err(ApiError::Unknown))
        };
        let list = self.forwarder.at_leader(RequestKind::Read, deadline, attempt).await?;
        Ok(Message::encoded(list, source))
    }

    /// The list for a node that passes it on.
    pub(super) async fn list_for_node(&self, line: &Line) -> Result<Message, ApiError> {
        let source = line.source(LIST_BYTES).await;
        Ok(Message::encoded(self.list_here().await?, source))
    }

    fn list_there(&self, way: LeaderEndpoint) -> BoxFuture<'static, Result<Bytes, ApiError>> {
        let asks = self.clone();
        let ask = move || async move {
            let request = asks.forwarder.links().request(ListRoomsRequest {});
            let mut client =
                RoomsClient::new(way.channel).max_decoding_message_size(super::MESSAGE_BYTES_MAX);
            let reply = read(client.list_rooms(request)).await?;
            asks.encode(move || reply.encode_to_vec()).await
        };
        self.questions.lists.ask(Some(way.address), Handle::current(), ask).boxed()
    }

    fn list_here(&self) -> BoxFuture<'static, Result<Bytes, ApiError>> {
        let asks = self.clone();
        let ask = move || async move {
            asks.barrier().await?;
            asks.encode_list(None, asks.time_here()?.shared, None).await
        };
        self.questions.lists.ask(None, Handle::current(), ask).boxed()
    }

    /// The rooms that this node has for a person. Asks nobody.
    pub(super) async fn stale_list(
        &self,
        line: &Line,
        person: Option<PersonId>,
    ) -> Result<Message, ApiError> {
        let source = line.source(LIST_BYTES).await;
        let asks = self.clone();
        let ask = move || async move {
            asks.encode_list(person, asks.clock.now(), asks.group.contact().stale_ms()).await
        };
        let list = self.questions.stale_lists.ask(person, Handle::current(), ask).await?;
        Ok(Message::encoded(list, source))
    }

    /// The current list of somebody who has logged in. Each has another one, so the leader is asked
    /// only for the listeners.
    pub(super) async fn list_of(&self, line: &Line, person: PersonId) -> Result<Message, ApiError> {
        self.forwarder.catch_up(READ_TIMEOUT).await?;
        if self.clock.leads_in().is_some() {
            return in_time(self.stale_list(line, Some(person))).await?;
        }
        let source = in_time(line.source(LIST_BYTES)).await?;
        let asks = self.clone();
        let ask = move || async move { asks.counted_list(person).await };
        let list = in_time(self.questions.own_lists.ask(person, Handle::current(), ask)).await??;
        Ok(Message::encoded(list, source))
    }

    /// The rooms that this node has for a person, with the leader's counts of listeners.
    async fn counted_list(&self, person: PersonId) -> Result<Bytes, ApiError> {
        let list = self.encode_list(Some(person), self.clock.now(), None).await?;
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

    async fn encode_list(
        &self,
        person: Option<PersonId>,
        now: SharedTime,
        stale_ms: Option<u64>,
    ) -> Result<Bytes, ApiError> {
        let (state, presence, expiry) =
            (self.group.read(Shard::clone), self.presence.clone(), self.expiry);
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

    /// Shared time now, of this leader. One whose `ClockEpoch` is not committed yet has no time of
    /// any epoch to tell: whoever asks tries again in a moment.
    fn time_here(&self) -> Result<Now, ApiError> {
        let status = self.group.status();
        // Until its epoch is committed, a new leader has no time that anybody else knows.
        let led = self.clock.leads_at(status.term);
        // Until rooms have resumed from an outage, they would show songs that nobody has heard.
        let led = led.filter(|_| self.group.read(Shard::outage).is_none());
        let (epoch, shared) = led.ok_or(ApiError::NotLeader)?;
        Ok(Now { leader: status.id, term: status.term, epoch, shared })
    }

    async fn barrier(&self) -> Result<(), ApiError> {
        #[cfg(feature = "planted")]
        if jam_proto::planted::Bug::StaleRead.is_planted() {
            return Ok(());
        }
        Ok(self.group.read_barrier(READ_TIMEOUT).await?)
    }
}

/// Shared time, and whose it is.
struct Now {
    leader: u64,
    term: u64,
    epoch: u64,
    shared: SharedTime,
}

/// A read at another node.
async fn read<T>(call: impl Future<Output = Result<Response<T>, Status>>) -> Result<T, ApiError> {
    match timeout(READ_TIMEOUT, call).await {
        Ok(Ok(reply)) => Ok(reply.into_inner()),
        Ok(Err(status)) => Err(classify(&status)),
        Err(_) => Err(ApiError::Unknown),
    }
}

/// An answer that is not made in time is refused: its connection, or this node, has too many to
/// make.
pub(super) async fn in_time<T>(made: impl Future<Output = T>) -> Result<T, ApiError> {
    timeout(READ_TIMEOUT, made).await.map_err(|_| {
        let busy = "this node is busy with too many large responses; try again, or another node";
        ApiError::Unavailable(busy.to_owned())
    })
}
