//! The leader's side of presence summaries. What an edge has sent stays valid for as long as the
//! edge keeps reporting.

use std::collections::BTreeSet;

use bytes::Bytes;
use jam_proto::ids::{InvalidName, PersonId, RoomCode};
use jam_proto::wire::peer::v1::{EdgePresence, PresenceSummary};
use jam_proto::wire::v1::Listener;
use tokio::time::Instant;

use super::{Inner, Presence, SILENCE_TIMEOUT};

/// What an edge has sent in its current session.
#[derive(Debug)]
pub(super) struct Edge {
    session: u64,
    next_sequence: u64,
    seen: Instant,
    rooms: BTreeSet<RoomCode>,
    guests: BTreeSet<PersonId>,
}

/// The listeners of a room at one edge.
pub struct EdgeListeners {
    pub edge: u64,
    pub devices: usize,
    pub named: Vec<Listener>,
}

impl Presence {
    /// Applies a report once. Returns false if earlier ones are missing, so that the edge has to
    /// start over.
    pub fn report_edge(&self, report: EdgePresence, now: Instant) -> Result<bool, InvalidName> {
        let EdgePresence { node, session, sequence, rooms, guests, guests_gone } = report;
        let codes: Vec<RoomCode> =
            rooms.iter().map(|it| RoomCode::parse(&it.room)).collect::<Result<_, _>>()?;
        let guests = ids(&guests)?;
        let guests_gone = ids(&guests_gone)?;
        let inner = &mut *self.lock();
        let known = inner.edges.get(&node).filter(|it| it.session == session);
        let expected = known.map_or(0, |it| it.next_sequence);
        if sequence != expected {
            return Ok(sequence < expected);
        }
        if sequence == 0 {
            inner.drop_edge(node, now);
        }
        let (mut with_listeners, mut connected) =
            inner.edges.remove(&node).map(|it| (it.rooms, it.guests)).unwrap_or_default();
        for (code, mut summary) in codes.into_iter().zip(rooms) {
            for named in &mut summary.named {
                // A slice would keep the buffer of the whole request alive.
                named.person = Bytes::copy_from_slice(&named.person);
            }
            match summary.devices {
                0 => with_listeners.remove(&code),
                _ => with_listeners.insert(code.clone()),
            };
            inner.set_summary(node, &code, summary, now);
        }
        for guest in guests.into_iter().filter(|guest| connected.insert(*guest)) {
            inner.guests.arrive_at_edge(guest);
        }
        for guest in guests_gone.into_iter().filter(|guest| connected.remove(guest)) {
            inner.guests.leave_edge(guest, now);
        }
        let next_sequence = sequence + 1;
        let edge =
            Edge { session, next_sequence, seen: now, rooms: with_listeners, guests: connected };
        inner.edges.insert(node, edge);
        Ok(true)
    }

    /// Returns the listeners of a room at each edge, according to the summaries.
    pub fn at_edges(&self, room: &RoomCode) -> Vec<EdgeListeners> {
        let inner = self.lock();
        let summaries = inner.rooms.get(room).into_iter().flat_map(|it| &it.summaries);
        let edges = summaries.map(|(edge, summary)| EdgeListeners {
            edge: *edge,
            devices: summary.devices as usize,
            named: summary.named.iter().filter_map(|it| it.listener.clone()).collect(),
        });
        edges.collect()
    }
}

impl Inner {
    pub(super) fn drop_silent_edges(&mut self, now: Instant) {
        let silent = self.edges.iter().filter(|(_, edge)| now >= edge.seen + SILENCE_TIMEOUT);
        let silent: Vec<u64> = silent.map(|(node, _)| *node).collect();
        for node in silent {
            self.drop_edge(node, now);
        }
    }

    fn drop_edge(&mut self, node: u64, now: Instant) {
        let Some(edge) = self.edges.remove(&node) else { return };
        for room in &edge.rooms {
            self.set_summary(node, room, PresenceSummary::default(), now);
        }
        for guest in edge.guests {
            self.guests.leave_edge(guest, now);
        }
    }

    fn set_summary(&mut self, node: u64, room: &RoomCode, summary: PresenceSummary, now: Instant) {
        if let Some(returns) = &mut self.returns {
            let listeners = summary.named.iter().filter_map(|named| named.listener.as_ref());
            for listener in listeners {
                returns.note(room, listener);
            }
        }
        let old = self.rooms.get(room).and_then(|it| it.summaries.get(&node));
        self.edge_devices -= old.map_or(0, |it| u64::from(it.devices));
        self.edge_devices += u64::from(summary.devices);
        self.change(room, now, |in_room| in_room.set_summary(node, summary));
    }
}

fn ids(wire: &[Bytes]) -> Result<Vec<PersonId>, InvalidName> {
    wire.iter().map(|id| PersonId::from_wire(id)).collect()
}
