//! The record of what happened in a run. The simulation and the runner of real clusters write the
//! same format.
//!
//! A history is a list of records in the order in which things happened, stored as one JSON object
//! per line. Every recorder follows these rules:
//!
//! - A client's request is recorded before it is sent, and its answer after it has arrived. Every
//!   request that changes a room or opens a session is recorded.
//! - Session ids, room codes and commands have the same form as in the log.
//! - The entries that a node applies are recorded from its first entry or snapshot on. They may be
//!   appended at the end, from the nodes' logs, which only makes the checks weaker.
//! - All times are true time, which is independent of every node's clock.

mod attempt;
mod digest;
mod heard;
mod hex;
pub(crate) mod listening;
mod login;
mod notes;
pub mod output;
mod page_room;
mod read;
pub mod recorder;
mod restore;
pub mod seed;
mod show;
mod words;

use serde::{Deserialize, Serialize};

pub use self::hex::Hex;
pub use attempt::Attempt;
pub use digest::Digest;
pub use heard::{ListenerSample, Sound, Stretch};
pub use login::LoginStep;
pub use page_room::{PageEntry, PageRoom, PageSpan};
pub use read::{HistoryError, Reader};
pub use restore::{Restore, Restored, RestoredRoom};
pub(crate) use show::reply_text;
pub(crate) use words::{Voting, command_name};

/// Everything that happened in a run, in order.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct History {
    /// The records, with `at_ns` never decreasing. Checkers refer to a record by its index here.
    pub records: Vec<Record>,
}

/// One thing that happened.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// The true time since the run began, in ns.
    pub at_ns: i64,
    /// What happened.
    pub what: What,
}

/// The kinds of record.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum What {
    /// A client sends a request.
    Invoked {
        /// The client's process. Each has at most one request in flight.
        client: String,
        /// The request's unique number. A retry has a new one, but the same command number.
        op: u64,
        /// The request.
        request: Request,
    },
    /// A request was answered. A request without an answer has an unknown outcome.
    Answered {
        /// The number of the request.
        op: u64,
        /// The answer.
        answer: Answer,
    },
    /// A node's state machine applied a log entry.
    Applied {
        /// The node's Raft id. The replacement of a node has a new one.
        node: u64,
        /// The incarnation of the process, which counts its starts from 1.
        life: u32,
        /// Log index.
        index: u64,
        /// The term that the entry was proposed in.
        term: u64,
        /// The entry.
        entry: Entry,
    },
    /// A node's state machine installed a snapshot, either its own after a start or another node's.
    Installed {
        /// The node's id.
        node: u64,
        /// The incarnation of the process.
        life: u32,
        /// The last log index that the snapshot covers.
        index: u64,
        /// That entry's term.
        term: u64,
    },
    /// The digest of a node's whole state after it applied `index`.
    Digest {
        /// The node's id.
        node: u64,
        /// The incarnation of the process.
        life: u32,
        /// Log index.
        index: u64,
        /// [`Digest::of_shard`].
        digest: Digest,
    },
    /// A node's process started.
    Started {
        /// The node's id.
        node: u64,
        /// The incarnation of the process, which counts its starts from 1.
        life: u32,
    },
    /// A node's process ended.
    Stopped {
        /// The node's id.
        node: u64,
        /// The incarnation of the process.
        life: u32,
        /// How it ended.
        how: Stop,
    },
    /// A node was elected.
    Leads {
        /// The node's id.
        node: u64,
        /// The incarnation of the process.
        life: u32,
        /// Its term.
        term: u64,
    },
    /// A watcher asks for a room's events, for the first time or again.
    Watch {
        /// The watcher's id, which is the same for all its streams.
        watcher: u64,
        /// The node that it asks.
        node: u64,
        /// The room's code.
        room: String,
        /// The revision that it already has, or 0 if it has nothing.
        after: u64,
    },
    /// A watcher received a message.
    Watched {
        /// The watcher.
        watcher: u64,
        /// The content of the message.
        got: Got,
    },
    /// A watcher's stream ended.
    WatchEnded {
        /// The watcher.
        watcher: u64,
        /// A human-readable reason.
        why: String,
    },
    /// A node reported its shared time.
    Time(TimeSample),
    /// A listener's device played this. The record may come later than the sound.
    Heard(Stretch),
    /// A listener reported its state.
    Listens(ListenerSample),
    /// A whole song was fetched from a node after all faults were healed.
    Fetched {
        /// The node's id.
        node: u64,
        /// BLAKE3 of the song's bytes, 32 bytes.
        track: Hex,
        /// A human-readable description of the failure, or `None` if the bytes were correct.
        wrong: Option<String>,
    },
    /// A process panicked.
    Panicked {
        /// The name of the process.
        process: String,
        /// The panic message.
        said: String,
    },
    /// Files of a node were damaged while it was down.
    Damaged {
        /// The node id (`--id`), which a replacement node inherits.
        #[serde(rename = "place")]
        node_id: u64,
        /// A description of the damage.
        what: String,
    },
    /// The fate of a process that ran on a copy of a node's data folder, or on the folder of a
    /// replaced node.
    Impostor {
        /// A human-readable name of the process.
        what: String,
        /// Its last message if it exited by itself, or `None` if it was still running at the end.
        said: Option<String>,
    },
    /// A backup was restored into a new cluster.
    Restore(Box<Restore>),
    /// Something happened to the login with this number.
    Login(u64, LoginStep),
    /// A person attempted an action in a room with rules.
    Tried(Box<Attempt>),
    /// The test machine itself stalled, so that no listener could have played.
    Stalled {
        /// The true time at which the stall began, in ns.
        from_ns: i64,
        /// The true time at which it ended, in ns.
        until_ns: i64,
    },
    /// A fault was injected.
    FaultBegun {
        /// The fault's unique number.
        fault: u64,
        /// A human-readable description.
        text: String,
        /// The names of the nodes, links, disks or clocks that it affects.
        affects: Vec<String>,
    },
    /// A fault was healed.
    FaultHealed {
        /// Its number.
        fault: u64,
    },
    /// A phase of the run begins.
    Phase(Phase),
    /// The run reached a situation that a batch of runs must reach at least sometimes.
    Sometimes {
        /// Its name.
        name: String,
    },
}

/// A client's request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Opens a session.
    Open {
        /// Its id, 16 bytes.
        session: Hex,
        /// The user who owns the session.
        user: String,
    },
    /// Applies a command.
    Command {
        /// Its session, 16 bytes.
        session: Hex,
        /// Its number in the session.
        number: u64,
        /// The room's code.
        room: String,
        /// An encoded `jam.v1.Command`.
        command: Hex,
    },
    /// Stores a song.
    Upload {
        /// BLAKE3 of its bytes, 32 bytes.
        track: Hex,
    },
    /// Reads the state of a room, linearizably.
    Read {
        /// The room's code.
        room: String,
    },
}

/// The answer to a client's request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// The session is open.
    Opened,
    /// An encoded `jam.v1.SubmitReply`. The command was either applied or rejected by validation.
    Reply(Hex),
    /// The song is stored.
    Stored,
    /// The room that was asked for.
    Room {
        /// Its revision.
        revision: u64,
        /// [`Digest::of_room`].
        digest: Digest,
    },
    /// There is no such room.
    NoRoom,
    /// The request was not applied and never will be.
    Refused {
        /// The refusal's stable code.
        code: String,
    },
    /// The request may have been applied, or may yet be.
    Unknown,
}

/// The content of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Entry {
    /// The empty entry with which a leader begins its term.
    Blank,
    /// A membership, as text. Equal memberships have equal texts.
    Membership(String),
    /// An encoded `jam.log.v1.LogBatch`.
    Batch(Hex),
}

/// How a process ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stop {
    /// It was asked to shut down.
    Stop,
    /// It exited with an error.
    Failed {
        /// Its error message.
        why: String,
    },
    /// It was killed; its disk has all that was written.
    Crash,
    /// Its machine lost power; its disk has all that was synced.
    Power,
    /// Its disk is gone. This node never comes back.
    Wiped,
}

/// The content of one message to a watcher.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Got {
    /// An encoded `jam.v1.RoomSnapshot`.
    Snapshot(Hex),
    /// Encoded `jam.v1.Event`s, in the message's order.
    Events(Vec<Hex>),
    /// A progress mark, which confirms that the watcher has missed nothing.
    Progress {
        /// The room's revision.
        revision: u64,
        /// The node's last log index applied.
        applied: u64,
    },
    /// The message `room` of a web page's socket.
    Page(PageRoom),
}

/// A node's report of shared time. The clock was read at some instant between `asked_ns` and the
/// time of the record.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimeSample {
    /// The node's id.
    pub node: u64,
    /// The incarnation of the process.
    pub life: u32,
    /// The node's term.
    pub term: u64,
    /// The clock epoch, or 0 if there is none yet.
    pub epoch: u64,
    /// Whether the node is the leader and holds a valid lease.
    pub leads: bool,
    /// The shared time, in flicks.
    pub shared: i64,
    /// The bound on its offset from the leader's time in ns, or `i64::MAX` if it is unknown.
    pub bound_ns: i64,
    /// The term of the leader that `bound_ns` refers to. That is the last leader that the node
    /// heard of, or 0 if there was none.
    pub bound_term: u64,
    /// The true time of the request, in ns. It equals the record's time if the clock was read
    /// directly.
    pub asked_ns: i64,
}

/// The phases of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// Any fault may occur. Nothing incorrect may happen, but no progress is required.
    Safety,
    /// A connected majority stays healthy, while the other faults remain. Progress is required.
    Liveness,
    /// All faults are healed. All nodes and clients must converge.
    Healed,
}

impl History {
    /// Appends a record.
    pub fn push(&mut self, at_ns: i64, what: What) {
        self.records.push(Record { at_ns, what });
    }

    /// Merges several histories, each of which is in order. Within one nanosecond, requests come
    /// first. That order proves the least, because it never places a request after an answer
    /// without evidence.
    pub fn merge(parts: impl IntoIterator<Item = Self>) -> Self {
        let mut records: Vec<Record> = parts.into_iter().flat_map(|part| part.records).collect();
        records.sort_by_key(|record| (record.at_ns, !matches!(record.what, What::Invoked { .. })));
        Self { records }
    }

    /// The time of the last record, ns.
    pub fn end_ns(&self) -> i64 {
        self.records.last().map_or(0, |record| record.at_ns)
    }

    /// The index and the time in ns of the record with which a phase first began.
    pub fn phase(&self, phase: Phase) -> Option<(usize, i64)> {
        let index = self.records.iter().position(|record| record.what == What::Phase(phase))?;
        Some((index, self.records[index].at_ns))
    }
}
