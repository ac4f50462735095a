//! One watcher's stream: first what it has missed, then new events, and a progress message every
//! second while there are none.
//!
//! A message is made when the connection asks for it, so that a watcher costs no task and no queue.
//! A watcher that asks for no more messages is still busy with earlier ones, and is eventually
//! dropped.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{Stream, stream};
use jam_engine::error::api_error::ApiError;
use jam_engine::group::drain::{self, Intake};
use jam_engine::group::shard::Group;
use jam_engine::net::responses::{Message, framed};
use jam_engine::net::send_budget::SendBudget;
use jam_engine::rooms::watch::{Batch, Next, Subscription};
use jam_engine::time::clock::NodeClock;
use jam_people::Requester;
use jam_proto::denial::Denial;
use jam_proto::ids::RoomCode;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::watch_message::Kind;
use jam_proto::wire::v1::{Progress, WatchHello, WatchMessage};
use tokio::sync::watch;
use tokio::time::{Instant, Sleep, sleep, timeout_at};
use tonic::Status;

use super::FIRST_REVISION;
use super::large::{AnswerEncoder, SNAPSHOT_FIELD};

/// How long a watcher that knows more than this node waits for it to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);
const PROGRESS_EVERY: Duration = Duration::from_secs(1);

/// A client that watches a room, and its position in the room's events.
pub struct Watcher {
    /// The client.
    pub who: Requester,
    /// The Raft group, from whose state snapshots are made.
    pub group: Group,
    /// Encodes the snapshots.
    pub encoder: AnswerEncoder,
    /// The send budget of the client's connection.
    pub budget: Arc<SendBudget>,
    /// Provides the timestamps of progress messages.
    pub clock: Arc<NodeClock>,
    /// The room.
    pub room: RoomCode,
    /// The alias that a borrowed speaker is shown instead of the room's code. The only event with
    /// the code is a room's first, for which every watcher gets a snapshot.
    pub alias: Option<RoomCode>,
    /// The subscription to the room's events.
    pub subscription: Subscription,
    /// The revision that the watcher has, or 0 if it has nothing.
    pub cursor: u64,
    /// The feature level that the client knows. It gets a snapshot instead of events above this
    /// level.
    pub level: FeatureLevel,
    /// Whether the node accepts clients.
    pub intake: watch::Receiver<Intake>,
}

impl Watcher {
    /// Returns the watcher's messages, beginning with `hello`. The last item is the error that has
    /// ended the stream.
    pub fn stream(
        self,
        hello: WatchHello,
    ) -> impl Stream<Item = Result<Message, Status>> + Send + use<> {
        let arrival = self.group.read(|shard| {
            shard.guest_access().first_revision_seen_by(shard.core(), self.who.person(), &self.room)
        });
        let needs_snapshot = self.cursor < arrival.map_or(FIRST_REVISION, |revision| revision.0);
        let has_history = arrival.is_none();

        let mut intake = self.intake.clone();
        let source = Source {
            watcher: self,
            hello: Some(hello),
            needs_snapshot,
            has_history,
            is_closed: false,
            progress_at: Instant::now() + PROGRESS_EVERY,
            timer: Box::pin(sleep(PROGRESS_EVERY)),
            intake_closed: Box::pin(async move { drain::closed(&mut intake).await }),
        };

        stream::unfold(Some(source), |source| async {
            let mut source = source?;
            match source.next().await {
                Ok(message) => Some((Ok(message), Some(source))),
                Err(refusal) => Some((Err(refusal.into()), None)),
            }
        })
    }
}

/// The state of a watcher's stream between two messages.
struct Source {
    watcher: Watcher,
    hello: Option<WatchHello>,
    /// Whether the watcher has no revision to continue from, and has not been sent a snapshot yet.
    needs_snapshot: bool,
    /// False if the watcher may lack the beginning of the history.
    has_history: bool,
    /// Whether the room's last event, which closes it, has been taken.
    is_closed: bool,
    /// When the next progress message is due.
    progress_at: Instant,
    /// Ends at `progress_at` or before. Like `intake_closed`, it is kept from message to message,
    /// because setting up either wait again costs more than a message does.
    timer: Pin<Box<Sleep>>,
    /// Ends with the error for clients once the node stops accepting them.
    intake_closed: BoxFuture<'static, ApiError>,
}

impl Source {
    /// Waits for the next message, and checks that the watcher may still see the room.
    async fn next(&mut self) -> Result<Message, ApiError> {
        if self.is_closed {
            return Err(Denial::RoomClosed.into());
        }

        let is_subscribed = self.watcher.subscription.note_request();
        let message = if is_subscribed { self.find().await } else { Err(ApiError::SlowWatcher) };
        let access = self.watcher.who.expect_enter(&self.watcher.room).await;
        self.watcher.subscription.note_delivery();

        match access {
            // The event that says who has closed the room is still sent.
            Err(ApiError::Denied(Denial::RoomClosed)) if self.is_closed => message,
            access => access.and(message),
        }
    }

    /// Waits until there is something to send.
    async fn find(&mut self) -> Result<Message, ApiError> {
        if let Some(hello) = self.hello.take() {
            return Ok(message_of(Kind::Hello(hello)));
        }
        if std::mem::take(&mut self.needs_snapshot) {
            // Boxed, so that a stream that waits for events holds only a small future.
            return Box::pin(self.snapshot()).await;
        }

        let mut ahead_since = None;
        loop {
            let next = self.watcher.subscription.next(self.watcher.cursor);
            if next != Next::Ahead {
                ahead_since = None;
            }

            match next {
                Next::Batch(batch) if self.can_follow(&batch) => {
                    self.watcher.cursor = batch.last;
                    self.is_closed = batch.closes;
                    self.progress_at = Instant::now() + PROGRESS_EVERY;
                    self.watcher.subscription.deliver(&batch);
                    return Ok(Message::ready(batch.message.clone()));
                }
                Next::Batch(_) | Next::Missed => return Box::pin(self.snapshot()).await,
                // The watcher has seen a later revision at another node, so wait for this one to
                // catch up.
                Next::Ahead => {
                    let since = *ahead_since.get_or_insert_with(Instant::now);
                    let changed = changed(&mut self.watcher.subscription, &mut self.intake_closed);
                    match timeout_at(since + CATCH_UP_TIMEOUT, changed).await {
                        Ok(changed) => changed?,
                        Err(_) => return Err(ApiError::Behind(self.watcher.cursor)),
                    }
                }
                Next::UpToDate { applied } => {
                    tokio::select! {
                        biased;
                        changed = changed(&mut self.watcher.subscription, &mut self.intake_closed) => changed?,
                        () = reached(self.timer.as_mut(), self.progress_at) => {
                            self.progress_at = Instant::now() + PROGRESS_EVERY;
                            let revision = self.watcher.cursor;
                            let stale_ms = self.watcher.group.contact().stale_ms();
                            let sent = self.watcher.clock.now().0;
                            let progress = Progress { revision, applied, stale_ms, sent };
                            return Ok(message_of(Kind::Progress(progress)));
                        }
                    }
                }
            }
        }
    }

    /// Whether the watcher can apply these events to what it has. Otherwise it needs a snapshot.
    fn can_follow(&self, batch: &Batch) -> bool {
        batch.level <= self.watcher.level
            && (self.has_history || !batch.goes_back)
            && !self.may_miss_a_fade()
    }

    /// Whether the room fades and the watcher knows no fades, so that it may have ended a song at
    /// another time than the room did.
    fn may_miss_a_fade(&self) -> bool {
        let Watcher { level, group, room: code, .. } = &self.watcher;
        *level < FeatureLevel::CROSSFADE
            && group.read(|shard| {
                shard.room(code).is_some_and(|room| room.settings().crossfade().is_some())
            })
    }

    /// Encodes the room's current state, which must not be older than what the watcher has. This
    /// future is large and seldom needed, so callers box it.
    async fn snapshot(&mut self) -> Result<Message, ApiError> {
        let Watcher {
            who, group, encoder, budget, room: code, alias, subscription, cursor, ..
        } = &mut self.watcher;
        let find = || {
            let room = group.read(|shard| {
                shard.guest_access().room_seen_by(shard.core(), who.person(), code)
            })?;
            Some(match alias.clone() {
                Some(alias) => Arc::new(room.with_code(alias)),
                None => room,
            })
        };

        let encoded = encoder.with_room(budget, find, SNAPSHOT_FIELD, Vec::new()).await;
        let encoded = encoded.map_err(|error| ApiError::Internal(error.to_string()))?;
        let (room, message) = encoded.ok_or_else(|| ApiError::RoomUnknown(code.clone()))?;

        if room.revision().0 < *cursor {
            return Err(ApiError::Behind(*cursor));
        }
        *cursor = room.revision().0;
        self.has_history = group.read(|shard| {
            shard.guest_access().first_revision_seen_by(shard.core(), who.person(), code).is_none()
                || shard.room(code).is_some_and(|whole| Arc::ptr_eq(whole, &room))
        });

        #[cfg(feature = "planted")]
        if jam_proto::planted::Bug::DroppedEvent.is_planted() {
            *cursor += 1;
        }
        Ok(message.telling(subscription.progress_callback()))
    }
}

fn message_of(kind: Kind) -> Message {
    Message::ready(framed(&WatchMessage { kind: Some(kind) }))
}

/// Waits for a change of the room, or fails once the node stops accepting clients.
async fn changed(
    subscription: &mut Subscription,
    intake_closed: &mut BoxFuture<'static, ApiError>,
) -> Result<(), ApiError> {
    tokio::select! {
        biased;
        () = subscription.changed() => Ok(()),
        refusal = intake_closed => Err(refusal),
    }
}

/// Waits until `deadline`, with a timer that is set to end no later than that.
async fn reached(mut timer: Pin<&mut Sleep>, deadline: Instant) {
    timer.as_mut().await;
    if timer.deadline() < deadline {
        timer.as_mut().reset(deadline);
        timer.await;
    }
}
