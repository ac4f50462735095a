//! `--record FILE`: writes each entry that a node applies, and samples of its clock, as JSON lines
//! for the checkers.
//!
//! Each line is written at once, so a killed node leaves all that it applied. Only the digests of
//! the whole state come later: they are computed on a thread of low priority, because a large state
//! would delay the log. The file is not synced: it describes this process, and belongs on another
//! disk than the node's own. Times are CLOCK_MONOTONIC, ns.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use jam_engine::group::shard::Group;
use jam_engine::raft::observer::{AppliedEntry, ApplyObserver, Payload};
use jam_engine::time::clock::NodeClock;
use jam_proto::shard::Shard;
use jam_world::{Clock, World};
use prost::Message;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::node::observer::NodeObserver;

/// The time between two samples of the node's clock.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The whole state is hashed after this many entries, at each snapshot, and when the node is idle.
const DIGEST_EVERY: u64 = 64;
/// A node counts as idle after this many polls without an applied entry.
const IDLE_POLLS: u32 = 10;

/// A line of a record.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RecordLine {
    /// When it was written, CLOCK_MONOTONIC, ns.
    pub mono_ns: i64,
    /// The recorded event.
    pub what: What,
}

/// An event in a node's record.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum What {
    /// A process has started as the node with this id.
    Begins {
        /// The node's id.
        node: u64,
    },
    /// An entry of the log was applied.
    Applied {
        /// The term that it was proposed in.
        term: u64,
        /// Its log index.
        index: u64,
        /// Its payload.
        entry: Entry,
    },
    /// A snapshot was installed, up to this entry.
    Installed {
        /// That entry's term.
        term: u64,
        /// That entry's log index.
        index: u64,
    },
    /// The digest of the whole state after an entry.
    State {
        /// The entry's log index.
        index: u64,
        /// BLAKE3 of the encoded state, 64 hex digits.
        digest: String,
    },
    /// A sample of the node's clock.
    Time {
        /// Its term.
        term: u64,
        /// The clock epoch; 0: none yet.
        epoch: u64,
        /// It leads and holds a live lease.
        leads: bool,
        /// Shared time, flicks.
        shared: i64,
        /// Its distance from the leader's time is at most this, ns.
        bound_ns: i64,
        /// The term of the leader that the bound is about; 0: none.
        bound_term: u64,
        /// CLOCK_MONOTONIC just before the sample, ns.
        asked_ns: i64,
    },
}

/// The payload of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Entry {
    /// The empty entry with which a leader starts its term.
    Blank,
    /// The members from here on, as text.
    Members(String),
    /// An encoded `jam.log.v1.LogBatch`, in hex digits.
    Batch(String),
}

/// Writes a record. Clones write the same one.
#[derive(Clone)]
pub struct Recorder {
    writer: Writer,
    /// The states to hash, each with the index of its last entry.
    states: UnboundedSender<(u64, Shard)>,
    last: Arc<Mutex<Option<LastApplied>>>,
}

/// The state after the entry that was applied last.
struct LastApplied {
    index: u64,
    state: Shard,
    /// How many polls have seen this state.
    polls: u32,
}

/// Writes lines. Clones write to the same file.
#[derive(Clone)]
struct Writer {
    clock: Arc<dyn Clock>,
    file: Arc<Mutex<File>>,
}

impl Recorder {
    /// Appends to a file, which is created if it is missing.
    ///
    /// # Errors
    /// If it can't be opened, or there is no thread.
    pub fn open(world: &World, path: &Path) -> io::Result<Self> {
        let file = File::options().create(true).append(true).open(path)?;
        let writer = Writer { clock: world.clock.clone(), file: Arc::new(Mutex::new(file)) };

        let (states, waiting) = unbounded_channel();
        let hashing = writer.clone().write_digests(world.clone(), waiting);
        world.worker("jam-record", Box::pin(hashing))?;
        Ok(Self { writer, states, last: Arc::default() })
    }

    /// Returns an observer that writes to this record.
    pub fn observer(self) -> NodeObserver {
        let recorder = self.clone();
        let started = move |group: &Group, clock: &Arc<NodeClock>| {
            tokio::spawn(recorder.clone().poll_node(group.clone(), clock.clone()));
        };
        NodeObserver { log: Arc::new(self), started: Arc::new(started), ..NodeObserver::default() }
    }

    fn note_state(&self, index: u64, state: &Shard) {
        let last = LastApplied { index, state: state.clone(), polls: 0 };
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(last);
    }

    fn write(&self, what: What) {
        self.writer.write(what);
    }

    fn queue_digest(&self, index: u64, state: &Shard) {
        // An error means that the process is ending.
        let _ = self.states.send((index, state.clone()));
    }

    /// Hashes the state once nothing was applied for a while, as happens on all nodes at the end of
    /// a run.
    fn digest_if_idle(&self) {
        let mut guard = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(last) = guard.as_mut() else { return };

        last.polls = last.polls.saturating_add(1);
        if last.polls == IDLE_POLLS {
            let index = last.index;
            let state = last.state.clone();
            drop(guard);
            self.queue_digest(index, &state);
        }
    }

    /// Samples the clock and checks for an idle state, until the group stops.
    async fn poll_node(self, group: Group, clock: Arc<NodeClock>) {
        while !group.is_stopped() {
            tokio::time::sleep(POLL_INTERVAL).await;
            self.digest_if_idle();

            let status = group.status();
            let asked_ns = self.writer.clock.mono_ns();
            let leads = status.leads_with_lease && clock.leads_in() == Some(status.term);
            let epoch = clock.epoch();
            let bound_term = clock.bound_term();
            let shared = clock.now().0;
            let bound_ns = clock.error_bound_ns();
            let term = status.term;
            self.write(What::Time { term, epoch, leads, shared, bound_ns, bound_term, asked_ns });
        }
    }
}

impl Writer {
    fn write(&self, what: What) {
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        // Stamped under the lock: the lines of a file are in order.
        let line = RecordLine { mono_ns: self.clock.mono_ns(), what };
        let mut text = serde_json::to_vec(&line).expect("a line is plain data");
        text.push(b'\n');

        if let Err(error) = file.write_all(&text) {
            // A record with a gap proves nothing, so the process must not continue. The message
            // bypasses the log, which writes too late. If it fails too, nothing else can be done.
            let _ =
                writeln!(std::io::stderr(), "jamd: the record can't be written: {error}; exiting");
            std::process::abort();
        }
    }

    /// Hashes the queued states in order.
    async fn write_digests(self, world: World, mut states: UnboundedReceiver<(u64, Shard)>) {
        while let Some((index, state)) = states.recv().await {
            let digest =
                move || blake3::hash(&state.to_wire().encode_to_vec()).to_hex().to_string();
            // An error means that the process is ending.
            if let Ok(digest) = world.heavy(digest).await {
                self.write(What::State { index, digest });
            }
        }
    }
}

impl ApplyObserver for Recorder {
    fn joined(&self, node: u64) {
        self.write(What::Begins { node });
    }

    fn applied(&self, entry: &AppliedEntry<'_>, state: &Shard) {
        let term = entry.term;
        let index = entry.index;
        self.note_state(index, state);

        let entry = match &entry.payload {
            Payload::Blank => Entry::Blank,
            Payload::Members(text) => Entry::Members(text.clone()),
            Payload::Batch(bytes) => Entry::Batch(hex(bytes)),
        };
        self.write(What::Applied { term, index, entry });

        if index.is_multiple_of(DIGEST_EVERY) {
            self.queue_digest(index, state);
        }
    }

    fn snapshot_installed(&self, term: u64, index: u64, state: &Shard) {
        self.note_state(index, state);
        self.write(What::Installed { term, index });
        self.queue_digest(index, state);
    }
}

fn hex(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.map(|digit| char::from(DIGITS[usize::from(digit)])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Waits until the record has `count` lines, because another thread writes the digests.
    fn read(path: &Path, count: u64) -> Vec<RecordLine> {
        loop {
            let text = std::fs::read_to_string(path).expect("it is there");
            let lines = text.lines().map_while(|line| serde_json::from_str(line).ok());
            let lines: Vec<RecordLine> = lines.collect();
            if lines.len() as u64 >= count {
                return lines;
            }
            std::thread::yield_now();
        }
    }

    #[test]
    fn a_record_is_read_as_it_was_written() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("record");
        let world = World::real();
        for node in 1..=2 {
            let recorder = Recorder::open(&world, &path).expect("opens");
            recorder.joined(node);
            let entry = AppliedEntry::new(3, 64 * node, Payload::Batch(&[0, 0xab]));
            recorder.applied(&entry, &Shard::default());
            read(&path, 3 * node);
        }

        let lines = read(&path, 6);
        assert_eq!(lines[0].what, What::Begins { node: 1 });
        let entry = Entry::Batch("00ab".to_owned());
        assert_eq!(lines[1].what, What::Applied { term: 3, index: 64, entry });
        assert!(matches!(&lines[2].what, What::State { index: 64, digest } if digest.len() == 64));
        assert_eq!(lines[3].what, What::Begins { node: 2 });
        assert!(lines.is_sorted_by_key(|line| line.mono_ns));
    }
}
