//! Counts the copies of songs on the voters' disks when a log entry is first applied, which is
//! before it is acknowledged.
//!
//! The song of a new queue entry must be on a majority of each set of voters. When the voters
//! change, that must also hold for all queued songs, and for all that can't be copied again. Once
//! an object store has become the home of songs, an intact object counts instead, and because
//! voters then evict songs, all are checked regularly.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jam_engine::raft::observer::{AppliedEntry, ApplyObserver, Payload};
use jam_proto::event::EventKind;
use jam_proto::ids::TrackId;
use jam_proto::shard::Shard;

use super::machine::Machine;
use super::object_store::ObjectStore;
use crate::history::Voting;
use crate::promises::copies::Count;
use crate::report::Outcome;

/// With an object store, all songs are checked once in this many log entries.
const CHECK_ALL_EVERY: u64 = 16;

/// Checks that songs have enough copies. All nodes of a simulation share one counter.
#[derive(Default)]
pub(super) struct CopyCounter(Mutex<State>);

#[derive(Default)]
struct State {
    /// The data folders, by Raft id.
    folders: BTreeMap<u64, DataFolder>,
    /// The Raft ids whose disks a fault has wiped. The cluster is not to blame for that, so they
    /// count as holders of every song.
    wiped: BTreeSet<u64>,
    /// The Raft ids of the voters. There are two sets while the membership changes.
    voter_sets: Vec<Vec<u64>>,
    /// The index of the first log entry that no node has applied yet.
    next_index: u64,
    store: Option<Arc<ObjectStore>>,
    /// The object store has been made the home of songs.
    has_moved_to_store: bool,
}

struct DataFolder {
    machine: Machine,
    path: PathBuf,
}

impl CopyCounter {
    pub fn new(store: Option<Arc<ObjectStore>>) -> Self {
        Self(Mutex::new(State { store, ..State::default() }))
    }

    /// Registers the data folder of a node.
    pub fn add(&self, raft_id: u64, machine: Machine, path: PathBuf) {
        self.lock().folders.insert(raft_id, DataFolder { machine, path });
    }

    /// Records that a fault has destroyed all data folders on a machine.
    pub fn note_wipe(&self, machine: &Machine) {
        let State { folders, wiped, .. } = &mut *self.lock();
        for (raft_id, folder) in folders.iter() {
            if folder.machine.name() == machine.name() {
                wiped.insert(*raft_id);
            }
        }
    }

    /// Checks the songs that an entry concerns. Returns `None` if there are none, or if another
    /// node has already applied the entry.
    pub fn count(&self, entry: &AppliedEntry<'_>, shard: &Shard) -> Option<Count> {
        let mut state = self.lock();
        if entry.index < state.next_index {
            return None;
        }

        state.next_index = entry.index + 1;
        if shard.settings().is_store_primary() {
            state.has_moved_to_store = true;
        }
        if let Payload::Members(text) = &entry.payload {
            state.voter_sets = parse_voter_sets(text).expect("a membership names its voters");
        }

        let newly_queued = tracks_queued_by(entry, shard);
        let mut tracks = newly_queued.clone();
        let changes_members = matches!(entry.payload, Payload::Members(_));
        let is_periodic_check =
            state.has_moved_to_store && entry.index.is_multiple_of(CHECK_ALL_EVERY);
        if changes_members || is_periodic_check {
            let kept = shard.tracks().map(|(id, _)| *id).filter(|id| !shard.is_lost(id));
            tracks.extend(kept.filter(|id| {
                shard.is_queued(*id) || !shard.deferred_tracks().is_deferred(shard.core(), id)
            }));
        }
        if tracks.is_empty() {
            return None;
        }

        Some(Count { index: entry.index, problem: state.first_problem(&tracks, &newly_queued) })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Describes the first track that is neither on a majority of the voters nor in the store.
    fn first_problem(
        &self,
        tracks: &BTreeSet<TrackId>,
        newly_queued: &BTreeSet<TrackId>,
    ) -> Option<String> {
        for &track in tracks {
            let Some(problem) = self.missing_majority(track) else { continue };
            if self.has_moved_to_store
                && let Some(store) = &self.store
                && store.holds_evicted(track.into(), newly_queued.contains(&track))
            {
                continue;
            }
            return Some(problem);
        }
        None
    }

    /// Describes the first set of voters in which no majority holds the track.
    fn missing_majority(&self, track: TrackId) -> Option<String> {
        for voters in &self.voter_sets {
            let holders: Vec<_> =
                voters.iter().filter(|voter| self.holds(**voter, track)).collect();
            if 2 * holders.len() <= voters.len() {
                return Some(format!(
                    "of the voters {voters:?}, only {holders:?} hold song {track}"
                ));
            }
        }
        None
    }

    /// Whether a node has a copy. One that was later corrupted and set aside still counts.
    fn holds(&self, raft_id: u64, track: TrackId) -> bool {
        let Some(DataFolder { machine, path }) = self.folders.get(&raft_id) else { return false };
        let name = track.to_string();
        let files = [format!("songs/{}/{name}", &name[..2]), format!("uploads/{name}.aside")];
        self.wiped.contains(&raft_id)
            || files.iter().any(|file| machine.disk().contents(&path.join(file)).is_some())
    }
}

/// Observes one node of a simulation that records no history, and exits the process if a song has
/// too few copies.
pub(super) struct ExitOnMissingCopy {
    pub counter: Arc<CopyCounter>,
    pub machine: Machine,
    pub data_folder: PathBuf,
}

impl ApplyObserver for ExitOnMissingCopy {
    fn joined(&self, raft_id: u64) {
        self.counter.add(raft_id, self.machine.clone(), self.data_folder.clone());
    }

    fn applied(&self, entry: &AppliedEntry<'_>, shard: &Shard) {
        if let Some(Count { index, problem: Some(problem) }) = self.counter.count(entry, shard) {
            // A panic would end only this node's task.
            eprintln!("at log entry {index}, {problem}");
            std::process::exit(i32::from(Outcome::Broken.exit_code()));
        }
    }

    fn snapshot_installed(&self, _: u64, _: u64, _: &Shard) {}
}

/// The tracks that a log entry puts into the queue of any room.
fn tracks_queued_by(entry: &AppliedEntry<'_>, shard: &Shard) -> BTreeSet<TrackId> {
    let tracks = entry.events.iter().flat_map(|(code, events)| {
        events.iter().filter_map(move |event| match &event.kind {
            EventKind::Enqueued { entry, .. } => Some(entry.track),
            EventKind::WentBack { entry } => Some(shard.room(code)?.entry(*entry)?.track),
            _ => None,
        })
    });
    tracks.collect()
}

/// Parses openraft's text for a membership into the Raft ids of each set of voters.
fn parse_voter_sets(membership: &str) -> Option<Vec<Vec<u64>>> {
    let (sets, _) = membership.strip_prefix("{voters:[")?.split_once("], learners:[")?;

    let mut voter_sets = Vec::new();
    for set in sets.split("},{") {
        // `Voting::read` merges all sets, so it is given one at a time.
        let voting = Voting::read(&format!("{{voters:[{set}], learners:["))?;
        voter_sets.push(voting.node_ids.into_values().collect());
    }
    Some(voter_sets)
}
