//! One watcher's stream: what it missed, then what happens, and a sign of life while nothing does.
//!
//! A message is made when the connection asks for it, so that a watcher costs no task and no queue.
//! One that asks for nothing more has enough to do with what it was given, and is dropped in the
//! end.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{Stream, stream};
use jam_engine::error::api_error::ApiError;
use jam_engine::group::drain::{self, Intake};
use jam_engine::group::shard::Group;
use jam_engine::net::responses::{Message, framed};
use jam_engine::net::send_budget::Line;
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

use super::large::{AnswerEncoder, SNAPSHOT_FIELD};

/// How long a watcher that knows more than this node waits for it to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);
const PROGRESS_EVERY: Duration = Duration::from_secs(1);

/// A watcher's place.
pub struct Watcher {
    /// Who watches.
    pub who: Requester,
    /// Where snapshots come from.
    pub group: Group,
    /// Who prepares them.
    pub encoder: AnswerEncoder,
    /// Where they go.
    pub line: Arc<Line>,
    /// Says when a mark goes out.
    pub clock: Arc<NodeClock>,
    /// The room.
    pub room: RoomCode,
    /// What a borrowed speaker is shown in place of the code. The only event with the code is a
    /// room's first, for which every watcher gets a snapshot.
    pub alias: Option<RoomCode>,
    /// The place in its events.
    pub subscription: Subscription,
    /// The revision that the watcher has; 0: nothing.
    pub cursor: u64,
    /// It gets a snapshot instead of events above this level.
    pub level: FeatureLevel,
    /// Whether clients are taken.
    pub intake: watch::Receiver<Intake>,
}

impl Watcher {
    /// Its messages, from `hello` on, and at the end why it ended.
    pub fn stream(
        self,
        hello: WatchHello,
    ) -> impl Stream<Item = Result<Message, Status>> + Send + use<> {
        let arrival = self.group.read(|shard| {
            shard.guest_access().arrival_revision(shard.core(), self.who.person(), &self.room)
        });
        let fresh = self.cursor < arrival.map_or(1, |revision| revision.0);
        let (has_history, mut intake) = (arrival.is_none(), self.intake.clone());
        let source = Source {
            watcher: self,
            hello: Some(hello),
            fresh,
            has_history,
            is_closed: false,
            progress_at: Instant::now() + PROGRESS_EVERY,
            timer: Box::pin(sleep(PROGRESS_EVERY)),
            farewell: Box::pin(async move { drain::closed(&mut intake).await }),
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

struct Source {
    watcher: Watcher,
    hello: Option<WatchHello>,
    /// Nothing of the room was sent yet, and the watcher has nothing to continue from.
    fresh: bool,
    /// False if the watcher is a guest who may lack the beginning of the history.
    has_history: bool,
    /// The last event of the room was taken.
    is_closed: bool,
    progress_at: Instant,
    /// Ends at `progress_at` or before. It is kept from message to message, as `farewell` is: to
    /// wait for either anew costs more than a message does.
    timer: Pin<Box<Sleep>>,
    /// Ends when clients have to go.
    farewell: BoxFuture<'static, ApiError>,
}

impl Source {
    /// The next message, once there is one.
    async fn next(&mut self) -> Result<Message, ApiError> {
        if self.is_closed {
            return Err(Denial::RoomClosed.into());
        }
        let asked = self.watcher.subscription.note_request();
        let message = if asked { self.find().await } else { Err(ApiError::SlowWatcher) };
        let entered = self.watcher.who.expect_enter(&self.watcher.room).await;
        self.watcher.subscription.note_delivery();
        match entered {
            // The event that says who closed it still goes out.
            Err(ApiError::Denied(Denial::RoomClosed)) if self.is_closed => message,
            entered => entered.and(message),
        }
    }

    async fn find(&mut self) -> Result<Message, ApiError> {
        if let Some(hello) = self.hello.take() {
            return Ok(of_kind(Kind::Hello(hello)));
        }
        if std::mem::take(&mut self.fresh) {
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
                    (self.watcher.cursor, self.is_closed) = (batch.last, batch.closes);
                    self.progress_at = Instant::now() + PROGRESS_EVERY;
                    self.watcher.subscription.deliver(&batch);
                    return Ok(Message::ready(batch.message.clone()));
                }
                Next::Batch(_) | Next::Missed => return Box::pin(self.snapshot()).await,
                Next::Ahead => {
                    let since = *ahead_since.get_or_insert_with(Instant::now);
                    let changed = changed(&mut self.watcher.subscription, &mut self.farewell);
                    match timeout_at(since + CATCH_UP_TIMEOUT, changed).await {
                        Ok(changed) => changed?,
                        Err(_) => return Err(ApiError::Behind(self.watcher.cursor)),
                    }
                }
                Next::UpToDate { applied } => {
                    tokio::select! {
                        biased;
                        changed = changed(&mut self.watcher.subscription, &mut self.farewell) => changed?,
                        () = reached(self.timer.as_mut(), self.progress_at) => {
                            self.progress_at = Instant::now() + PROGRESS_EVERY;
                            let revision = self.watcher.cursor;
                            let stale_ms = self.watcher.group.contact().stale_ms();
                            let sent = self.watcher.clock.now().0;
                            let progress = Progress { revision, applied, stale_ms, sent };
                            return Ok(of_kind(Kind::Progress(progress)));
                        }
                    }
                }
            }
        }
    }

    fn can_follow(&self, batch: &Batch) -> bool {
        batch.level <= self.watcher.level && (self.has_history || !batch.goes_back)
    }

    /// The room as it is: never older than what the watcher has. This future is large and seldom
    /// needed, so callers box it.
    async fn snapshot(&mut self) -> Result<Message, ApiError> {
        let Watcher { who, group, encoder, line, room: code, alias, subscription, cursor, .. } =
            &mut self.watcher;
        let find = || {
            let room = group.read(|shard| {
                shard.guest_access().room_seen_by(shard.core(), who.person(), code)
            })?;
            Some(match alias.clone() {
                Some(alias) => Arc::new(room.with_code(alias)),
                None => room,
            })
        };
        let made = encoder.with_room(line, find, SNAPSHOT_FIELD, Vec::new()).await;
        let made = made.map_err(|error| ApiError::Internal(error.to_string()))?;
        let (room, message) = made.ok_or_else(|| ApiError::RoomUnknown(code.clone()))?;
        if room.revision().0 < *cursor {
            return Err(ApiError::Behind(*cursor));
        }
        *cursor = room.revision().0;
        self.has_history = group.read(|shard| {
            shard.guest_access().arrival_revision(shard.core(), who.person(), code).is_none()
                || shard.room(code).is_some_and(|whole| Arc::ptr_eq(whole, &room))
        });
        #[cfg(feature = "planted")]
        if jam_proto::planted::Bug::DroppedEvent.is_planted() {
            *cursor += 1;
        }
        Ok(message.telling(subscription.progress_callback()))
    }
}

fn of_kind(kind: Kind) -> Message {
    Message::ready(framed(&WatchMessage { kind: Some(kind) }))
}

/// Waits for news of the room.
async fn changed(
    subscription: &mut Subscription,
    farewell: &mut BoxFuture<'static, ApiError>,
) -> Result<(), ApiError> {
    tokio::select! {
        biased;
        () = subscription.changed() => Ok(()),
        farewell = farewell => Err(farewell),
    }
}

/// Waits until `deadline`, by a timer that ends no later.
async fn reached(mut timer: Pin<&mut Sleep>, deadline: Instant) {
    timer.as_mut().await;
    if timer.deadline() < deadline {
        timer.as_mut().reset(deadline);
        timer.await;
    }
}
