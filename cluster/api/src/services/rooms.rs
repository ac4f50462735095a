//! Rooms: edits and current reads at the leader, watching on any node.

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::{self, Empty, StreamExt};
use jam_engine::error::api_error::ApiError;
use jam_engine::group::drain::Intake;
use jam_engine::group::forward::Forwarder;
use jam_engine::group::shard::Group;
use jam_engine::metrics::labels::OpLabels;
use jam_engine::net::peers::is_forwarded;
use jam_engine::net::responses::attach;
use jam_engine::net::send_budget::{Line, Lines};
use jam_engine::rooms::expiry::Expiry;
use jam_engine::rooms::here::ListenerFeeds;
use jam_engine::rooms::rates::CommandRateLimiter;
use jam_engine::rooms::watch::{Subscription, WatchHub};
use jam_engine::time::clock::NodeClock;
use jam_engine::time::presence::Presence;
use jam_people::Requester;
use jam_proto::author::Author;
use jam_proto::command::{Command, RoomCommand};
use jam_proto::command_info::{CommandInfo, Cost};
use jam_proto::convert::session_user;
use jam_proto::ids::RoomCode;
use jam_proto::level::{self, FeatureLevel};
use jam_proto::people::Actor;
use jam_proto::rules::MemberChange;
use jam_proto::shard::{Outcome, Shard};
use jam_proto::wire::log::v1::OpenSession;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::rooms_server::Rooms;
use jam_proto::wire::v1::{
    ListRoomsReply, ListRoomsRequest, OpenSessionReply, OpenSessionRequest, StatusReply,
    StatusRequest, SubmitReply, SubmitRequest, WatchHello, WatchMessage, WatchRequest,
};
use jam_trace::{Began, Step, TRACED_KEY, Trace};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Response, Status};

use super::large::AnswerEncoder;
use super::reading::{Questions, StatusAnswer, in_time};
use super::session::session_id;
use super::watching::Watcher;
use super::{deadline, named_person, origin};
use crate::server::RemoteAddress;

/// Streams that one node serves, unless `--max-connections` is higher; each costs a task and a few
/// messages.
pub const WATCHERS_MAX: usize = 10_000;
/// How long a node that is behind is given to hear of a room that the leader has.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);
/// To look at so many entries of a queue, and to put them into another order, is as much work as an
/// ordinary command.
const ENTRIES_A_COMMAND: usize = 16;

/// The `Rooms` service.
#[derive(Clone)]
pub struct RoomsService {
    /// Where answers go.
    pub lines: Arc<Lines>,
    /// Who prepares large ones.
    pub encoder: AnswerEncoder,
    /// What many ask at one time.
    pub questions: Arc<Questions>,
    /// The state that reads come from.
    pub group: Group,
    /// The way to the leader.
    pub forwarder: Forwarder,
    /// Where watchers read.
    pub hub: Arc<WatchHub>,
    /// Who listens.
    pub presence: Arc<Presence>,
    /// Pushes who listens.
    pub here: Arc<ListenerFeeds>,
    /// Shared time.
    pub clock: Arc<NodeClock>,
    /// How fast sessions send commands.
    pub rates: Arc<CommandRateLimiter>,
    /// The most watchers, and the most pages, that this node serves.
    pub watchers_max: usize,
    /// When rooms expire.
    pub expiry: Expiry,
    /// Whether a room is private that an account makes here.
    pub makes_private_rooms: bool,
    /// This cluster's id.
    pub cluster_id: Vec<u8>,
    /// Whether clients are taken.
    pub intake: watch::Receiver<Intake>,
}

#[tonic::async_trait]
impl Rooms for RoomsService {
    /// What is really sent is attached ([`jam_engine::net::responses`]), as for the other large
    /// answers.
    type WatchStream = Empty<Result<WatchMessage, Status>>;

    async fn open_session(
        &self,
        request: Request<OpenSessionRequest>,
    ) -> Result<Response<OpenSessionReply>, Status> {
        let level = self.group.read(Shard::level);
        let origin = origin::of_request(&request, &self.cluster_id, level);
        let who = Requester::of(request.extensions());
        who.take_turn()?;
        let request = request.into_inner();
        let session = session_id(&request.session)?.to_wire();
        let (user, person) = match who.person() {
            Some(person) => (String::new(), person.to_wire()),
            None => (request.user, Vec::new()),
        };
        session_user(&person, &user).map_err(ApiError::from)?;
        let op = Op::OpenSession(OpenSession { session, user, origin, person });
        match self.forwarder.propose(op, deadline(request.deadline_ms)).await? {
            Outcome::SessionOpened { existed } => Ok(Response::new(OpenSessionReply { existed })),
            Outcome::SessionsFull(limit) => Err(ApiError::SessionsFull(limit).into()),
            other => Err(ApiError::strange(&other).into()),
        }
    }

    async fn submit(
        &self,
        request: Request<SubmitRequest>,
    ) -> Result<Response<SubmitReply>, Status> {
        let who = Requester::of(request.extensions());
        let is_traced = request.metadata().contains_key(TRACED_KEY);
        Ok(Response::new(self.apply(&who, request.into_inner(), is_traced).await?))
    }

    async fn list_rooms(
        &self,
        request: Request<ListRoomsRequest>,
    ) -> Result<Response<ListRoomsReply>, Status> {
        let line = self.line_of(&request);
        let message = match Requester::of(request.extensions()).person() {
            Some(person) => self.list_of(&line, person).await?,
            None if is_forwarded(&request) => in_time(self.list_for_node(&line)).await??,
            None => self.list(&line).await?,
        };
        Ok(attach(ListRoomsReply::default(), line, stream::iter([Ok(message)])))
    }

    async fn status(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<StatusReply>, Status> {
        let (line, forwarded) = (self.line_of(&request), is_forwarded(&request));
        let who = Requester::of(request.extensions());
        let room = who.enter(&request.get_ref().room).await?;
        let known = match forwarded {
            true => StatusAnswer::But(self.status_here(&room).await.map_err(Status::from)?),
            false => self.current_status(&room).await?,
        };
        let message = in_time(self.tell(&who, &line, &room, known)).await??;
        Ok(attach(StatusReply::default(), line, stream::iter([Ok(message)])))
    }

    async fn stale_rooms(
        &self,
        request: Request<ListRoomsRequest>,
    ) -> Result<Response<ListRoomsReply>, Status> {
        let line = self.line_of(&request);
        let person = Requester::of(request.extensions()).person();
        let message = in_time(self.stale_list(&line, person)).await??;
        Ok(attach(ListRoomsReply::default(), line, stream::iter([Ok(message)])))
    }

    async fn stale_status(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<StatusReply>, Status> {
        let line = self.line_of(&request);
        let who = Requester::of(request.extensions());
        let room = who.enter(&request.get_ref().room).await?;
        let known = self.stale_status_here(&room)?;
        let message = in_time(self.tell(&who, &line, &room, known)).await??;
        Ok(attach(StatusReply::default(), line, stream::iter([Ok(message)])))
    }

    async fn watch(
        &self,
        request: Request<WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let line = self.line_of(&request);
        let who = Requester::of(request.extensions());
        let request = request.into_inner();
        let room = who.enter(&request.room).await?;
        let alias = RoomCode::parse(&request.room).ok().filter(|named| *named != room);
        if self.hub.watchers() >= self.watchers_max {
            let message = format!(
                "this node serves {} watchers, its limit (--max-connections); try another node",
                self.watchers_max
            );
            return Err(ApiError::Limit(message).into());
        }
        let ours = request.cluster_id.is_empty() || request.cluster_id == self.cluster_id;
        let connected = who.guest().map(|guest| self.presence.connect(guest));
        let watcher = Watcher {
            who,
            group: self.group.clone(),
            encoder: self.encoder.clone(),
            line: line.clone(),
            clock: self.clock.clone(),
            subscription: self.subscribe(&room).await?,
            room,
            alias,
            cursor: if ours { request.after_revision } else { 0 },
            level: FeatureLevel(request.level),
            intake: self.intake.clone(),
        };
        let hello = WatchHello {
            cluster_id: self.cluster_id.clone(),
            node: self.group.status().id,
            stale_ms: self.group.contact().stale_ms(),
            // All of it is on its way behind this: the stream looks for events later.
            applied: self.hub.applied_index(),
        };
        let messages = watcher.stream(hello).inspect(move |_| {
            let _until_the_stream_ends = &connected;
        });
        Ok(attach(stream::empty(), line, messages))
    }
}

impl RoomsService {
    /// Checks a command, and has the log judge it. `is_traced`: its sender records a span of it.
    pub async fn apply(
        &self,
        who: &Requester,
        mut request: SubmitRequest,
        is_traced: bool,
    ) -> Result<SubmitReply, ApiError> {
        let began = Began::now();
        let timeout = deadline(request.deadline_ms);
        request.session = session_id(&request.session)?.to_wire();
        let mut command = RoomCommand::from_request(&request)?;
        if let Command::Member { person, change } = &mut command.command
            && person.id().is_none()
        {
            self.forwarder.catch_up(timeout).await?;
            let room = &command.room;
            let found = self.group.read(|shard| named_person::find(shard, room, person, *change));
            if let Some(id) = found {
                *person = Author::new(Some(id), "");
            }
        }
        let album_gain = match request.command.as_ref().and_then(|it| it.kind.as_ref()) {
            Some(Kind::Enqueue(enqueue)) => enqueue.album_gain,
            _ => None,
        };
        if album_gain.is_some() {
            // A new cluster would drop it until its level has risen.
            self.group.settled_level().await;
        }
        let op = match self.operation(who.actor(), &mut command, album_gain) {
            Err(ApiError::LevelNeeded { .. }) => {
                self.group.settled_level().await;
                self.operation(who.actor(), &mut command, album_gain)?
            }
            op => op?,
        };
        let allowed = who.expect_send(&command, self.clock.now()).await;
        allowed.map_err(|error| named_person::explain(error, &command.command))?;
        let mut reply = match self.forwarder.propose(op, timeout).await? {
            Outcome::Command(reply) => reply.to_wire(),
            other => return Err(ApiError::strange(&other)),
        };
        if reply.rejection.is_none()
            && matches!(command.command, Command::Member { change: MemberChange::Ban, .. })
        {
            // The ban is applied, so no error may say that it was not.
            self.forwarder.catch_up(timeout).await.map_err(|_| ApiError::Unknown)?;
            reply.closed_link = self.group.read(|shard| shard.link_closed_by(&command));
            reply.link_closed = reply.closed_link.is_some();
        }
        if let Some(began) = began {
            began.end(Trace::of_reply(&reply), Step::Submit { has_parent: is_traced });
        }
        if reply.rejection.is_none()
            && matches!(command.command, Command::Skip { .. } | Command::Back { .. })
        {
            self.wait_for_song(&command.room, reply.revision, timeout / 2).await;
        }
        Ok(reply)
    }

    /// The song that a command has chosen may have to be copied first. Its sender expects to see it
    /// playing.
    async fn wait_for_song(&self, room: &RoomCode, revision: u64, patience: Duration) {
        let (mut applied, deadline) = (self.hub.applied_changes(), Instant::now() + patience);
        let is_switching = |shard: &Shard| {
            let both = shard.orders().stored_order(room).zip(shard.room(room));
            both.is_some_and(|(order, room)| order.is_switching() || room.revision().0 < revision)
        };
        while self.group.read(is_switching) && timeout_at(deadline, applied.changed()).await.is_ok()
        {
        }
    }

    /// What the log is to hold of a command, if it may be proposed now.
    fn operation(
        &self,
        actor: Actor,
        command: &mut RoomCommand,
        album_gain: Option<i32>,
    ) -> Result<Op, ApiError> {
        let in_force = self.group.read(Shard::level);
        if let Command::Enqueue { title, .. } = &mut command.command
            && in_force < FeatureLevel::NAMED
        {
            title.clear();
        }
        let mut logged = command.to_wire();
        if let Some(Kind::Enqueue(enqueue)) =
            logged.command.as_mut().and_then(|it| it.kind.as_mut())
        {
            enqueue.album_gain = album_gain.filter(|_| in_force >= FeatureLevel::MASTERED);
        }
        if let Actor::Device(device) = actor {
            logged.device = device.to_wire();
            logged.private = self.makes_private_rooms
                && in_force >= FeatureLevel::RULES
                && matches!(command.command, Command::Create { .. });
        }
        let cost = CommandInfo::of_message(logged.command.as_ref()).map(|info| info.cost);
        let op = Op::Command(logged);
        let needed = level::needed(&op);
        if needed > in_force {
            return Err(ApiError::LevelNeeded {
                command: OpLabels::op(&op).what,
                needed,
                in_force,
            });
        }
        self.rates.take(command.session, self.work_of(command, cost), Instant::now())?;
        Ok(op)
    }

    /// As how many ordinary commands one counts: a few look at each entry of the queue.
    fn work_of(&self, command: &RoomCommand, cost: Option<Cost>) -> usize {
        let walks = cost == Some(Cost::PerEntry);
        let entries = |shard: &Shard| {
            let room =
                shard.room(&command.room).filter(|room| walks || room.settings().counts_songs());
            let requests =
                shard.orders().stored_order(&command.room).map_or(0, |it| it.requests.len());
            room.map_or(0, |room| room.entries()).max(requests)
        };
        1 + self.group.read(entries) / ENTRIES_A_COMMAND
    }

    pub(super) fn line_of<T>(&self, request: &Request<T>) -> Arc<Line> {
        self.lines.of(RemoteAddress::of(request.extensions()))
    }

    /// A place in the room's events. A room that is not known here may have been created a moment
    /// ago, so the leader is asked before it is called unknown.
    async fn subscribe(&self, room: &RoomCode) -> Result<Subscription, ApiError> {
        if let Some(subscription) = self.subscribe_here(room) {
            return Ok(subscription);
        }
        self.current_status(room).await?;
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        let mut applied = self.hub.applied_changes();
        loop {
            if let Some(subscription) = self.subscribe_here(room) {
                return Ok(subscription);
            }
            if timeout_at(deadline, applied.changed()).await.is_err() {
                return Err(ApiError::Behind(1));
            }
        }
    }

    pub fn subscribe_here(&self, code: &RoomCode) -> Option<Subscription> {
        self.group
            .read(|shard| shard.room(code).map(|room| self.hub.subscribe(code, room.revision())))
    }
}
