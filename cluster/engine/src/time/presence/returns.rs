//! Collects what listeners report when they return after an outage.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::Listener;
use tokio::time::Instant;

use super::{Presence, StreamId};
use crate::time::heard::ReturnReport;

#[derive(Debug, Default)]
pub(super) struct Returns {
    rooms: BTreeMap<RoomCode, Vec<ReturnReport>>,
    streams: BTreeSet<StreamId>,
}

impl Returns {
    /// Only a stream's first report counts. By its second one, a listener that has just joined
    /// plays as well.
    pub fn note_stream(&mut self, stream: StreamId, room: &RoomCode, listener: &Listener) {
        if self.streams.insert(stream) {
            self.note(room, listener);
        }
    }

    pub fn note(&mut self, room: &RoomCode, listener: &Listener) {
        if let Some(returned) = ReturnReport::of(listener) {
            self.rooms.entry(room.clone()).or_default().push(returned);
        }
    }
}

impl Presence {
    /// Collects the listeners that return from now on.
    pub(crate) fn await_returns(&self, now: Instant) {
        // An edge that the leader still knows would send only what has changed.
        self.drop_silent(now);
        self.lock().returns = Some(Returns::default());
    }

    pub(crate) fn returns(&self, room: &RoomCode) -> Vec<ReturnReport> {
        let inner = self.lock();
        inner.returns.as_ref().and_then(|it| it.rooms.get(room)).cloned().unwrap_or_default()
    }

    pub(crate) fn end_returns(&self) {
        self.lock().returns = None;
    }
}
