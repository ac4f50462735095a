//! Publishes a room's listeners to the streams of `Listeners.Watch`. Each message is encoded once
//! for all streams of the room.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use bytes::Bytes;
use jam_proto::ids::RoomCode;
use jam_proto::wire::peer::v1::RoomListeners;
use jam_proto::wire::v1::Here;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::net::responses::framed;
use crate::task::lock;
use crate::time::presence::identity;

/// Statistics are sent this often, and so are the changes of a room with more listeners than names.
const REFRESH: Duration = Duration::from_secs(5);

/// The rooms that have a stream at this node.
#[derive(Default)]
pub struct ListenerFeeds(Mutex<BTreeMap<RoomCode, Feed>>);

#[derive(Default)]
struct Feed {
    message: watch::Sender<Bytes>,
    sent: Option<(Here, Instant)>,
}

impl ListenerFeeds {
    /// Subscribes to a room. The receiver is marked as changed as soon as there is a message.
    pub fn subscribe(&self, room: &RoomCode) -> watch::Receiver<Bytes> {
        let mut feeds = lock(&self.0);
        let feed = feeds.entry(room.clone()).or_default();
        let mut receiver = feed.message.subscribe();
        if feed.sent.is_some() {
            receiver.mark_changed();
        }
        receiver
    }

    /// Returns the rooms that still have a stream, and drops the feeds of the others.
    pub fn rooms(&self) -> Vec<RoomCode> {
        let mut feeds = lock(&self.0);
        feeds.retain(|_, feed| !feed.message.is_closed());
        feeds.keys().cloned().collect()
    }

    /// Sends a room's listeners to its streams if they have changed, or if the last message is
    /// `REFRESH` old. A room with more devices than the message names gets only that periodic
    /// refresh.
    pub fn publish(&self, room: &RoomCode, new: &RoomListeners) {
        let mut feeds = lock(&self.0);
        let Some(feed) = feeds.get_mut(room) else { return };
        let is_due = feed.sent.as_ref().is_none_or(|(old, at)| {
            let is_crowd = old.devices as usize > old.listeners.len();
            let is_same = old.devices == new.total
                && old.listeners.iter().map(identity).eq(new.listeners.iter().map(identity));
            at.elapsed() >= REFRESH || !(is_crowd || is_same)
        });
        if is_due {
            let here = Here {
                devices: new.total,
                people: new.people,
                listeners: new.listeners.clone(),
                walls: new.walls.clone(),
            };
            feed.message.send_replace(framed(&here));
            feed.sent = Some((here, Instant::now()));
        }
    }
}
