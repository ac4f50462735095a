//! Committed events on their way to those who watch.
//!
//! The hub hears each applied entry while the state is locked, and keeps the last events of each
//! room. A watcher has a cursor (a revision) and reads from there at its own speed: nothing is
//! queued for it, so a slow one costs nothing but itself. What has left the history is made good
//! by a snapshot. So each event comes once and in order, and never a gap.
//!
//! Lock order: the group's state, then the hub.

mod lag;
mod waiters;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use std::time::Duration;

use bytes::Bytes;
use jam_proto::event::{Event, EventKind};
use jam_proto::ids::{Revision, RoomCode};
use jam_proto::level::FeatureLevel;
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1;
use jam_proto::wire::v1::watch_message::Kind;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::net::responses::framed;
use waiters::{Waiter, Waiters};

/// Entries' worth of events that are kept of one room. A watcher that was away for longer gets a snapshot.
const ROOM_BATCHES_MAX: usize = 512;
/// And of all rooms together; a batch is a few hundred bytes.
const BATCHES_MAX: usize = 32_768;

/// A watcher that takes no message for this long is dropped.
const SLOW_TIMEOUT: Duration = Duration::from_secs(10);

/// The events of one log entry in one room.
#[derive(Debug, PartialEq)]
pub struct Batch {
    /// The room's revision before it.
    pub after: u64,
    /// And once all of it is folded.
    pub last: u64,
    /// When the leader took the command of its last event.
    pub stamp: SharedTime,
    /// Whether the room ends with it.
    pub closes: bool,
    /// What a watcher has to know to fold it.
    pub level: FeatureLevel,
    /// Whether it takes an entry from the history.
    pub goes_back: bool,
    /// When this node applied it.
    applied: Instant,
    traced: Option<lag::Traced>,
    /// As it is sent, encoded once for all who watch.
    pub message: Bytes,
}

/// What a watcher with some cursor is to be sent next.
#[derive(Debug, PartialEq)]
pub enum Next {
    /// The events that follow.
    Batch(Arc<Batch>),
    /// It has all that is applied here, up to this log index.
    UpToDate {
        /// Log index.
        applied: u64,
    },
    /// It knows more than this node does yet.
    Ahead,
    /// The events are not kept any more (or the cursor lies within an entry): only a snapshot helps.
    Missed,
}

/// The events of every room that is watched or was changed lately.
#[derive(Debug, Default)]
pub struct WatchHub {
    inner: Mutex<Inner>,
    applied: watch::Sender<u64>,
    lag: lag::Lag,
    /// This node's id, once it has started.
    node: OnceLock<u64>,
}

#[derive(Debug, Default)]
struct Inner {
    feeds: BTreeMap<RoomCode, RoomFeed>,
    /// Oldest first: which room's oldest batch goes when there are too many.
    order: VecDeque<RoomCode>,
    /// Those who watch; now and then some who have left.
    watchers: Vec<Weak<Mutex<Pace>>>,
    watching: usize,
}

/// Whether a watcher keeps up.
#[derive(Debug, Default)]
enum Pace {
    /// It asked for the next message.
    #[default]
    Waits,
    /// It was given one, and has not asked for the next since.
    Takes(Instant),
    /// It took too long over one.
    Dropped,
}

#[derive(Debug)]
struct RoomFeed {
    /// `history` holds every event after this revision.
    base: u64,
    head: u64,
    history: VecDeque<Arc<Batch>>,
    /// How many subscriptions it has.
    watching: usize,
    waiters: Waiters,
}

/// A place in one room's events. Dropping it leaves.
#[derive(Debug)]
pub struct Subscription {
    hub: Arc<WatchHub>,
    pace: Arc<Mutex<Pace>>,
    room: RoomCode,
    began: Instant,
    waiter: Waiter,
}

impl WatchHub {
    /// Last log index applied.
    pub fn applied_index(&self) -> u64 {
        *self.applied.borrow()
    }

    /// Wakes at each applied log entry.
    pub fn applied_changes(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    /// How many watch.
    pub fn watchers(&self) -> usize {
        self.lock().watching
    }

    /// Drops those who take nothing for too long by `now`, and says how many. Each hears of it if it ever
    /// asks again.
    pub fn drop_slow(&self, now: Instant) -> u64 {
        let mut dropped = 0;
        self.lock().watchers.retain(|pace| {
            let Some(pace) = pace.upgrade() else { return false };
            let mut pace = lock(&pace);
            let slow = matches!(*pace, Pace::Takes(since) if now >= since + SLOW_TIMEOUT);
            if slow {
                *pace = Pace::Dropped;
                dropped += 1;
            }
            !slow
        });
        dropped
    }

    /// Starts to watch a room whose revision is `revision` (0: there is none yet). Call it while the state is locked, so that no event
    /// falls between.
    pub fn subscribe(self: &Arc<Self>, room: &RoomCode, revision: Revision) -> Subscription {
        let mut inner = self.lock();
        inner.watching += 1;
        let pace = Arc::<Mutex<Pace>>::default();
        inner.watchers.push(Arc::downgrade(&pace));
        let feed = inner.feeds.entry(room.clone()).or_insert_with(|| RoomFeed::at(revision.0));
        feed.watching += 1;
        Subscription {
            hub: Arc::clone(self),
            pace,
            room: room.clone(),
            began: Instant::now(),
            waiter: feed.waiters.join(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        lock(&self.inner)
    }
}

/// Nothing that holds one of these can panic half-way through a change that matters.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl WatchHub {
    /// An entry of the log was applied, with these events.
    pub fn applied(&self, index: u64, events: &[(RoomCode, Vec<Event>)]) {
        if !events.is_empty() {
            let mut inner = self.lock();
            for (room, events) in events {
                inner.publish(index, room, events, self.trace(events));
            }
        }
        self.applied.send_replace(index);
    }

    /// A snapshot took the place of the state: whoever watches gets one, too.
    pub fn replaced(&self, index: u64, state: &Shard) {
        let mut inner = self.lock();
        inner.order.clear();
        inner.feeds.retain(|code, feed| {
            let revision = state.room(code).map_or(0, |room| room.revision().0);
            feed.start_over(revision);
            feed.watching > 0
        });
        drop(inner);
        self.applied.send_replace(index);
    }
}

impl Inner {
    fn publish(
        &mut self,
        index: u64,
        room: &RoomCode,
        events: &[Event],
        traced: Option<lag::Traced>,
    ) {
        let (Some(first), Some(last)) = (events.first(), events.last()) else { return };
        let stamp = last.stamp;
        let closes = last.kind == EventKind::Closed;
        let after = first.revision.0 - 1;
        let last = last.revision.0;
        if events.iter().any(|event| matches!(event.kind, EventKind::AuthorChanged { .. })) {
            // The events so far have the old name.
            self.feeds.get_mut(room).into_iter().for_each(|feed| feed.start_over(last));
            return;
        }
        let level = events.iter().map(|event| event.kind.watcher_level()).max().unwrap_or_default();
        let goes_back = events.iter().any(|event| matches!(event.kind, EventKind::WentBack { .. }));
        let events = v1::Events { events: events.iter().map(Event::to_wire).collect(), index };
        let message = framed(&v1::WatchMessage { kind: Some(Kind::Events(events)) });
        let batch = Arc::new(Batch {
            after,
            last,
            stamp,
            closes,
            level,
            goes_back,
            applied: Instant::now(),
            traced,
            message,
        });
        let feed = self.feeds.entry(room.clone()).or_insert_with(|| RoomFeed::at(batch.after));
        // The events of a closed room go with it, and another room may get its code one day.
        if closes || after == 0 {
            feed.start_over(after);
        }
        debug_assert_eq!(feed.head, batch.after, "revisions are contiguous");
        feed.head = batch.last;
        feed.history.push_back(batch);
        feed.waiters.wake();
        self.order.push_back(room.clone());
        if feed.history.len() > ROOM_BATCHES_MAX {
            feed.drop_oldest();
        }
        if closes {
            self.drop_unused(room);
        }
        // Where a room's own limit dropped one, its place in `order` drops another one early: that
        // costs somebody a snapshot, never an event.
        if self.order.len() > BATCHES_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            if let Some(feed) = self.feeds.get_mut(&oldest) {
                feed.drop_oldest();
            }
            self.drop_unused(&oldest);
        }
    }

    fn drop_unused(&mut self, room: &RoomCode) {
        let unused =
            |feed: &RoomFeed| feed.watching == 0 && feed.history.iter().all(|batch| batch.closes);
        if self.feeds.get(room).is_some_and(unused) {
            self.feeds.remove(room);
        }
    }
}

impl RoomFeed {
    /// Drops the history: whoever has less than `revision` gets a snapshot.
    fn start_over(&mut self, revision: u64) {
        self.history.clear();
        (self.base, self.head) = (revision, revision);
        self.waiters.wake();
    }

    fn at(revision: u64) -> Self {
        Self {
            base: revision,
            head: revision,
            history: VecDeque::new(),
            watching: 0,
            waiters: Waiters::default(),
        }
    }

    fn drop_oldest(&mut self) {
        if let Some(batch) = self.history.pop_front() {
            self.base = batch.last;
        }
    }
}

impl Subscription {
    /// What comes after `cursor`.
    pub fn next(&mut self, cursor: u64) -> Next {
        let inner = self.hub.lock();
        self.waiter.mark_seen();
        let Some(feed) = inner.feeds.get(&self.room) else { return Next::Missed };
        if cursor == feed.head {
            return Next::UpToDate { applied: self.hub.applied_index() };
        }
        if cursor > feed.head {
            return Next::Ahead;
        }
        let from = feed.history.partition_point(|batch| batch.after < cursor);
        match feed.history.get(from) {
            Some(batch) if cursor >= feed.base && batch.after == cursor => {
                Next::Batch(batch.clone())
            }
            _ => Next::Missed,
        }
    }

    /// All batches after `cursor`, as far as they are kept.
    pub fn all_after(&mut self, mut cursor: u64) -> Vec<Arc<Batch>> {
        let mut batches = Vec::new();
        while let Next::Batch(batch) = self.next(cursor) {
            cursor = batch.last;
            batches.push(batch);
        }
        batches
    }

    /// The watcher asks for its next message. False: it was dropped meanwhile.
    pub fn asked(&self) -> bool {
        let mut pace = lock(&self.pace);
        if matches!(*pace, Pace::Dropped) {
            return false;
        }
        *pace = Pace::Waits;
        true
    }

    /// To be called when the watcher takes a part of the message that it was given: it has time for the next one.
    pub fn takes_on(&self) -> impl Fn() + Send + use<> {
        let pace = Arc::clone(&self.pace);
        move || {
            let mut pace = lock(&pace);
            if matches!(*pace, Pace::Takes(_)) {
                *pace = Pace::Takes(Instant::now());
            }
        }
    }

    /// The watcher was given a message.
    pub fn given(&self) {
        let mut pace = lock(&self.pace);
        if matches!(*pace, Pace::Waits) {
            *pace = Pace::Takes(Instant::now());
        }
    }

    /// Waits until there is something that the last look at [`Self::next`] did not see.
    pub async fn changed(&mut self) {
        self.waiter.changed().await;
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut inner = self.hub.lock();
        inner.watching -= 1;
        inner.feeds.get_mut(&self.room).into_iter().for_each(|feed| feed.watching -= 1);
        inner.drop_unused(&self.room);
    }
}

#[cfg(test)]
mod tests;
