//! The observer of the entries that this node applies.

use jam_proto::event::Event;
use jam_proto::ids::{ContentHash, RoomCode};
use jam_proto::shard::{Evicted, Shard};
use jam_proto::wire::v1::Track;

/// The payload of a log entry.
#[derive(Clone, Debug)]
pub enum Payload<'a> {
    /// An empty entry, which is a leader's first.
    Blank,
    /// The new membership, as text.
    Members(String),
    /// An encoded `LogBatch`.
    Batch(&'a [u8]),
}

/// An applied log entry and its effects.
#[derive(Clone, Debug)]
pub struct AppliedEntry<'a> {
    /// The term that it was proposed in.
    pub term: u64,
    /// Its index in the log.
    pub index: u64,
    /// Its payload.
    pub payload: Payload<'a>,
    /// The events for the watchers of each room.
    pub events: Vec<(RoomCode, Vec<Event>)>,
    /// The song data that became needed or was released, in log order.
    pub songs: Vec<SongChange>,
    /// Sessions that were closed to make room for others.
    pub evicted: Vec<Evicted>,
}

impl<'a> AppliedEntry<'a> {
    /// Creates an entry without effects.
    pub fn new(term: u64, index: u64, payload: Payload<'a>) -> Self {
        Self { term, index, payload, events: Vec::new(), songs: Vec::new(), evicted: Vec::new() }
    }
}

/// A change in which song data the log needs.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "a change is handled at once, and never stored")]
pub enum SongChange {
    /// This track's data is needed, and so is the data derived from it.
    Needed(Track),
    /// This blob is no longer needed. It is a track's own data, or was derived from a track.
    Released(ContentHash),
}

/// Observes applied entries in log order. It is called while the state is locked, so what it
/// publishes is consistent with what a reader then finds in the state.
pub trait ApplyObserver: Send + Sync {
    /// Called with this node's Raft id, before anything is applied.
    fn joined(&self, _node: u64) {}
    /// Called after an entry was applied, with the resulting state.
    fn applied(&self, entry: &AppliedEntry<'_>, state: &Shard);
    /// Called after a snapshot replaced the state. The snapshot's last entry has this `term` and
    /// `index`.
    fn snapshot_installed(&self, term: u64, index: u64, state: &Shard);
}
