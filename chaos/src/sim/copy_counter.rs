//! Looks at the voters' disks at the instant when a log entry is first applied, which is before it
//! is acknowledged.
//!
//! The song of a new queue entry must be on a majority of each set of voters. When the voters
//! change, that must also hold for all queued songs, and for all that can't be copied again. Once
//! an object store has become the home of songs, an intact object counts instead, and because
//! voters then evict songs, all are checked regularly.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jam_cluster::raft::observer::{AppliedEntry, ApplyObserver, Payload};
use jam_proto::event::EventKind;
use jam_proto::ids::TrackId;
use jam_proto::shard::Shard;

use super::machine::Machine;
use super::object_store::ObjectStore;
use crate::history::Voting;
use crate::promises::copies::Count;

/// With an object store, all songs are checked at every so many log entries.
const CHECK_ALL_EVERY: u64 = 16;

/// Shared by all nodes of a simulation.
#[derive(Default)]
pub(super) struct Census(Mutex<Known>);

#[derive(Default)]
struct Known {
    /// Data folders by Raft id.
    folders: BTreeMap<u64, (Machine, PathBuf)>,
    /// A fault has destroyed what these held, so they count as holders.
    wiped: BTreeSet<u64>,
    voters: Vec<Vec<u64>>,
    next_index: u64,
    store: Option<Arc<ObjectStore>>,
    has_moved_to_store: bool,
}

impl Census {
    pub fn new(store: Option<Arc<ObjectStore>>) -> Self {
        Self(Mutex::new(Known { store, ..Known::default() }))
    }

    pub fn add(&self, node: u64, machine: Machine, data: PathBuf) {
        self.lock().folders.insert(node, (machine, data));
    }

    pub fn note_wipe(&self, machine: &Machine) {
        let Known { folders, wiped, .. } = &mut *self.lock();
        wiped
            .extend(folders.iter().filter(|(_, it)| it.0.name() == machine.name()).map(|it| *it.0));
    }

    /// `None`: another node has applied the entry before, or it concerns no song.
    pub fn count(&self, entry: &AppliedEntry<'_>, state: &Shard) -> Option<Count> {
        let mut known = self.lock();
        if entry.index < known.next_index {
            return None;
        }
        known.next_index = entry.index + 1;
        known.has_moved_to_store |= state.settings().is_store_primary();
        let queued = queued_by(entry, state);
        let mut tracks = queued.clone();
        if let Payload::Members(text) = &entry.payload {
            known.voters = voter_sets(text).expect("a membership names its voters");
        }
        if matches!(entry.payload, Payload::Members(_))
            || known.has_moved_to_store && entry.index.is_multiple_of(CHECK_ALL_EVERY)
        {
            let kept = state.tracks().map(|(id, _)| *id).filter(|id| !state.is_lost(id));
            tracks.extend(kept.filter(|id| state.is_queued(*id) || !state.is_deferred(id)));
        }
        tracks.first()?;
        let home = known.store.as_ref().filter(|_| known.has_moved_to_store);
        let problem = tracks.into_iter().find_map(|track| {
            let problem = known.problem(track)?;
            let is_new = queued.contains(&track);
            (!home.is_some_and(|it| it.holds_evicted(track.into(), is_new))).then_some(problem)
        });
        Some(Count { index: entry.index, problem })
    }

    fn lock(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One node of a simulation that records no history. A missing copy ends the run.
pub(super) struct Strict(pub Arc<Census>, pub Machine, pub PathBuf);

impl ApplyObserver for Strict {
    fn joined(&self, node: u64) {
        self.0.add(node, self.1.clone(), self.2.clone());
    }

    fn applied(&self, entry: &AppliedEntry<'_>, state: &Shard) {
        if let Some(Count { index, problem: Some(problem) }) = self.0.count(entry, state) {
            // A panic would end only this node's task.
            eprintln!("at log entry {index}, {problem}");
            std::process::exit(1);
        }
    }

    fn snapshot_installed(&self, _: u64, _: u64, _: &Shard) {}
}

impl Known {
    fn problem(&self, track: TrackId) -> Option<String> {
        self.voters.iter().find_map(|voters| {
            let holders: Vec<_> = voters.iter().filter(|node| self.holds(**node, track)).collect();
            let problem =
                || format!("of the voters {voters:?}, only {holders:?} hold song {track}");
            (2 * holders.len() <= voters.len()).then(problem)
        })
    }

    /// A copy that has rotted since, and was set aside, counts.
    fn holds(&self, node: u64, track: TrackId) -> bool {
        let Some((machine, data)) = self.folders.get(&node) else { return false };
        let name = track.to_string();
        let files = [format!("songs/{}/{name}", &name[..2]), format!("uploads/{name}.aside")];
        self.wiped.contains(&node)
            || files.iter().any(|file| machine.disk().contents(&data.join(file)).is_some())
    }
}

fn queued_by(entry: &AppliedEntry<'_>, state: &Shard) -> BTreeSet<TrackId> {
    let of_rooms = entry.events.iter().flat_map(|(code, events)| {
        events.iter().filter_map(move |event| match &event.kind {
            EventKind::Enqueued { entry, .. } => Some(entry.track),
            EventKind::WentBack { entry } => Some(state.room(code)?.entry(*entry)?.track),
            _ => None,
        })
    });
    of_rooms.collect()
}

/// Two sets while the voters change.
fn voter_sets(membership: &str) -> Option<Vec<Vec<u64>>> {
    let (sets, _) = membership.strip_prefix("{voters:[")?.split_once("], learners:[")?;
    let read = |set| Voting::read(&format!("{{voters:[{set}], learners:["));
    sets.split("},{").map(|set| Some(read(set)?.places.into_values().collect())).collect()
}
