//! Who is told what this node applies.

use jam_proto::event::Event;
use jam_proto::ids::{ContentHash, RoomCode};
use jam_proto::shard::{Evicted, Shard};
use jam_proto::wire::v1::Track;

/// What an entry of the log holds.
#[derive(Clone, Debug)]
pub enum Payload<'a> {
    /// Nothing: a leader's first one.
    Blank,
    /// The members from here on, as text.
    Members(String),
    /// An encoded `LogBatch`.
    Batch(&'a [u8]),
}

/// An entry of the log that was applied, and what it did.
#[derive(Clone, Debug)]
pub struct AppliedEntry<'a> {
    /// The term that it was proposed in.
    pub term: u64,
    /// Its place in the log.
    pub index: u64,
    /// What it holds.
    pub payload: Payload<'a>,
    /// What watchers of each room hear.
    pub events: Vec<(RoomCode, Vec<Event>)>,
    /// What is to be kept of songs since, and what is not, in the order in which the log says so.
    pub songs: Vec<SongChange>,
    /// Sessions that were closed to make room for others.
    pub evicted: Vec<Evicted>,
}

impl<'a> AppliedEntry<'a> {
    /// One that changed nothing.
    pub fn new(term: u64, index: u64, payload: Payload<'a>) -> Self {
        let (events, songs, evicted) = Default::default();
        Self { term, index, payload, events, songs, evicted }
    }
}

/// A change of the bytes that the log needs.
#[derive(Clone, Debug)]
pub enum SongChange {
    /// It needs those of this track, and of what was made of it.
    Needed(Track),
    /// It does not need these any more: a track's own, or what was made of one.
    Released(ContentHash),
}

/// Hears what is applied, in log order, while the state is locked: what it publishes and what a reader then finds in the
/// state belong together.
pub trait ApplyObserver: Send + Sync {
    /// This node takes part in the log as the node of this id. Before anything is applied.
    fn joined(&self, _node: u64) {}
    /// An entry was applied, and this is the state since.
    fn applied(&self, entry: &AppliedEntry<'_>, state: &Shard);
    /// A snapshot took the place of the state. The last entry in it is `index`, of `term`.
    fn snapshot_installed(&self, term: u64, index: u64, state: &Shard);
}
