//! What the pages of a room are sent, encoded once for all of them.
//!
//! A feed holds only the newest state. So nothing is queued for a slow page: it skips what it has
//! missed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_api::services::rooms::RoomsService;
use jam_engine::rooms::watch::{Batch, Subscription};
use jam_proto::ids::RoomCode;
use jam_proto::time::SharedTime;
use jam_proto::wire::peer::v1::RoomListeners;
use jam_proto::wire::v1::{WatchMessage, event, watch_message};
use prost::Message;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::view::{Here, RoomView, Spans};
use crate::changes::Versioned;

/// How often a feed checks for songs that have ended and for new renditions, which have no event.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The least time between two updates, which bounds the cost of a flood of commands.
const UPDATE_GAP: Duration = Duration::from_millis(20);
/// A room with so many pages here hears of new members once in [`CHECK_INTERVAL`]. Each message
/// costs a write per page, which delays clock probes, and a party brings several guests a second.
const CROWD_PAGES: usize = 50;
/// The fields of `room` that an arrival changes.
const MEMBER_FIELDS: [&str; 3] = ["members", "revision", "stamp_ns"];
/// The newest batches that are searched for a deciding vote, which bounds the cost of a flood.
const VOTE_BATCHES: usize = 8;
const GRPC_PREFIX_BYTES: usize = 5;

/// The messages that all pages of a room get. Each is empty until it is known.
#[derive(Clone, Default)]
pub struct Feed {
    pub(super) room: Arc<Versioned>,
    pub(super) here: Arc<Versioned>,
}

/// What a feed finds when it reads its room.
enum Reading<View> {
    Changed(View),
    Unchanged,
    Gone,
}

/// The feeds of the rooms that have a page here.
pub struct Feeds {
    rooms: RoomsService,
    feeds: Mutex<BTreeMap<RoomCode, watch::Sender<Feed>>>,
}

impl Feeds {
    pub fn new(rooms: RoomsService) -> Self {
        Self { rooms, feeds: Mutex::default() }
    }

    /// `None`: this node has no such room.
    pub fn subscribe(self: &Arc<Self>, code: &RoomCode) -> Option<watch::Receiver<Feed>> {
        let mut feeds = self.lock();
        if let Some(feed) = feeds.get(code) {
            return Some(feed.subscribe());
        }

        let events = self.rooms.subscribe_here(code)?;
        let (feed, receiver) = watch::channel(Feed::default());
        feeds.insert(code.clone(), feed.clone());
        tokio::spawn(self.clone().run(code.clone(), events, feed));
        Some(receiver)
    }

    pub fn rooms(&self) -> Vec<RoomCode> {
        self.lock().keys().cloned().collect()
    }

    /// How many pages there are.
    pub fn pages(&self) -> usize {
        self.lock().values().map(watch::Sender::receiver_count).sum()
    }

    pub fn tell_listeners(&self, code: &RoomCode, listeners: &RoomListeners) {
        let Some(feed) = self.lock().get(code).cloned() else { return };
        let last = feed.borrow().here.clone();
        if let Some(here) = last.followed_by(&Here::of(listeners)) {
            feed.send_modify(|feed| feed.here = here);
        }
    }

    /// Keeps a feed up to date until its last page has left.
    async fn run(
        self: Arc<Self>,
        code: RoomCode,
        mut events: Subscription,
        feed: watch::Sender<Feed>,
    ) {
        let mut revision = 0;
        let mut spans = Spans::default();
        let mut sent_at = Instant::now();
        let mut is_deferred = false;
        let mut vote_skip = None;

        while self.remove_unless_watched(&code, &feed) {
            let batches = events.all_after(revision);
            let mut newest = batches.iter().rev().take(VOTE_BATCHES);
            vote_skip = newest.find_map(|batch| vote_skip_in(batch)).or(vote_skip);

            let now = self.rooms.clock.now();
            let reading = self.rooms.group.read(|shard| {
                let Some(room) = shard.room(&code) else { return Reading::Gone };
                let new_revision = room.revision().0;
                let new_spans = Spans::settled(shard, room, now);
                let has_changed = is_deferred || new_revision != revision || new_spans != spans;
                revision = new_revision;
                spans = new_spans;
                if !has_changed {
                    return Reading::Unchanged;
                }

                let last_batch = batches.last().filter(|batch| batch.last == revision);
                let stamp = last_batch.map(|batch| batch.stamp);
                Reading::Changed(RoomView::of(shard, room, now, stamp).with_vote_skip(vote_skip))
            });

            match reading {
                Reading::Changed(view) => {
                    let last = feed.borrow().room.clone();
                    let room = last.followed_by(&view).unwrap_or_else(|| last.clone());
                    is_deferred = feed.receiver_count() >= CROWD_PAGES
                        && sent_at.elapsed() < CHECK_INTERVAL
                        && room.equals_except(&last, &MEMBER_FIELDS);
                    if !is_deferred {
                        sent_at = Instant::now();
                        feed.send_modify(|feed| feed.room = room);
                    }

                    for batch in &batches {
                        events.deliver(batch);
                    }
                    sleep(UPDATE_GAP).await;
                }
                Reading::Unchanged => {}
                // This wakes the pages, and each finds out why the room is gone.
                Reading::Gone => feed.send_modify(|_| {}),
            }

            // The room is read again after an event and after the timeout alike.
            let _ = timeout(CHECK_INTERVAL, events.changed()).await;
        }
    }

    /// Removes a feed that has no page left. Returns whether it stays.
    fn remove_unless_watched(&self, code: &RoomCode, feed: &watch::Sender<Feed>) -> bool {
        let mut feeds = self.lock();
        let is_closed = feed.is_closed();
        if is_closed {
            feeds.remove(code);
        }
        !is_closed
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<RoomCode, watch::Sender<Feed>>> {
        // Nothing that holds it can panic half-way through a change.
        self.feeds.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// When the deciding vote in a batch takes effect.
fn vote_skip_in(batch: &Batch) -> Option<SharedTime> {
    let message = WatchMessage::decode(batch.message.get(GRPC_PREFIX_BYTES..)?).ok()?;
    let watch_message::Kind::Events(batch) = message.kind? else { return None };
    batch.events.iter().find_map(|event| match &event.kind {
        Some(event::Kind::Voted(vote)) if vote.votes >= vote.needed => {
            Some(SharedTime(event.effective_at))
        }
        _ => None,
    })
}
