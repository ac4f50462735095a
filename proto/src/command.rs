//! What people ask of a room, and how a room says no.

use crate::author::Author;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::Repeat;
use crate::ids::{EntryId, Revision, RoomCode, SessionId, TrackId};
use crate::rules::{MemberChange, Setting};
use crate::time::{Flicks, SharedTime};

/// One edit of a room. Each names what its user saw, and fails if the room has moved on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Makes the room. Its code comes with the command, from the client.
    Create {
        /// What people call it.
        name: String,
    },
    /// Adds a committed track to the queue.
    Enqueue {
        /// The song.
        track: TrackId,
        /// Right after the current song, not at the end.
        next: bool,
        /// What this queue calls it; empty: as its track. From
        /// [`crate::level::FeatureLevel::NAMED`] on.
        title: String,
    },
    /// Takes an entry out. If it is the current one, the next one starts.
    Remove {
        /// The entry of the queue.
        entry: EntryId,
    },
    /// Moves an upcoming entry.
    Move {
        /// The entry of the queue.
        entry: EntryId,
        /// To just before this one; `None`: to the end.
        before: Option<EntryId>,
    },
    /// Takes every upcoming entry out; the current one plays on.
    Clear,
    /// Starts the clock of the current song, or of the next one that is queued. Does nothing while
    /// it runs.
    Play {
        /// The entry that the user heard or saw.
        entry: Option<EntryId>,
    },
    /// Stops it, whatever plays by then.
    Pause {
        /// The entry that the user heard or saw. Below [`crate::level::FeatureLevel::HEARD`] it
        /// must still be current.
        entry: Option<EntryId>,
    },
    /// Moves to a position in the current song.
    Seek {
        /// The current entry that the user saw.
        entry: EntryId,
        /// From its start.
        position: Flicks,
    },
    /// Ends the current song now.
    Skip {
        /// The entry that the user heard: two who skip at once skip one song.
        entry: EntryId,
    },
    /// Goes back to the song before, from its start.
    Back {
        /// The current entry that the user saw.
        entry: Option<EntryId>,
    },
    /// Calls the room something else.
    Rename {
        /// What people call it from now on.
        name: String,
    },
    /// Plays an upcoming entry now. What stands before it stays in the queue.
    Jump {
        /// The entry of the queue.
        entry: EntryId,
    },
    /// Puts the upcoming entries into another order.
    Shuffle {
        /// Drawn by the client. The order follows from it, so that everybody has the same one.
        seed: u64,
    },
    /// Sets what the room plays again.
    Repeat {
        /// What it plays again from now on.
        repeat: Repeat,
    },
    /// Votes to skip the current song.
    Vote {
        /// The entry that the user heard.
        entry: EntryId,
        /// How many people listen, as the leader has stamped it; 0: it does not know yet.
        present: u32,
    },
    /// Writes a note on an entry of the queue.
    Note {
        /// The entry.
        entry: EntryId,
        /// Empty: takes the note away.
        text: String,
    },
    /// Changes one setting.
    Configure(Setting),
    /// Gives a person a role, or kicks, bans or unbans them.
    Member {
        /// The log has the id alone of a person who has one.
        person: Author,
        /// What is done.
        change: MemberChange,
    },
    /// Ends the room for good.
    Close,
}

impl Command {
    /// Whether the other one is this one, sent again. A title may be there for the first time then:
    /// a node leaves it out while the cluster's feature level does not know it. A vote is stamped
    /// anew each time.
    pub(crate) fn is_repeated_by(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Enqueue { track, next, .. }, Self::Enqueue { track: again, next: too, .. }) => {
                (track, next) == (again, too)
            }
            (Self::Vote { entry, .. }, Self::Vote { entry: again, .. }) => entry == again,
            _ => self == other,
        }
    }
}

/// A command in its session, as the log holds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomCommand {
    /// The session that sends it.
    pub session: SessionId,
    /// Which one of the session's, from 1.
    pub number: u64,
    /// The room that it edits.
    pub room: RoomCode,
    /// The edit.
    pub command: Command,
}

/// What became of a command that was applied, or was judged and refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// The room's revision after it; 0 if there is no such room.
    pub revision: Revision,
    /// From when on it can be heard.
    pub effective_at: SharedTime,
    /// The new entry of an `Enqueue`.
    pub entry: Option<EntryId>,
    /// Why nothing changed, if nothing did.
    pub rejection: Option<Rejection>,
}

/// Why a command that was judged changed nothing. Each has a stable code for programs.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    /// No such room.
    #[error("there is no room {0}; `jam rooms` lists them")]
    RoomUnknown(RoomCode),
    /// `Create` with a code that is taken.
    #[error("the room code {0} is taken; create the room again")]
    RoomExists(RoomCode),
    /// No such entry in the queue.
    #[error("entry {0} is not in the queue; `jam queue` shows what is")]
    EntryUnknown(EntryId),
    /// The song that the user saw is not the current one any more.
    #[error("the room has moved on: {}", moved_on(*.current))]
    NotCurrent {
        /// What is current.
        current: Option<EntryId>,
    },
    /// `Skip` of an entry that somebody else has skipped.
    #[error("entry {0} is already skipped; nothing else was skipped")]
    AlreadySkipped(EntryId),
    /// `Move` of the current entry, or to before it.
    #[error("entry {0} is current and stays first; skip it or move others")]
    EntryCurrent(EntryId),
    /// `Seek` past the end.
    #[error("the song is {} long; seek to a position within it", clock_text(*.length))]
    PastEnd {
        /// How long the song is.
        length: Flicks,
    },
    /// `Back` with nothing before.
    #[error("nothing was played before this")]
    NoHistory,
    /// The track is not committed, or was forgotten.
    #[error("the cluster does not have this song (any more); add the file again")]
    TrackGone(TrackId),
    /// A song that lasts no time worth speaking of, in a queue that repeats.
    #[error(
        "a song of less than a second can't be repeated; leave it out of the queue, or have `jam repeat off`"
    )]
    TooShort,
    /// The queue's limit.
    #[error("the queue is full: {limit} entries at most; remove some first")]
    QueueFull {
        /// Entries.
        limit: usize,
    },
    /// The cluster's limit of rooms.
    #[error(
        "the limit of {limit} rooms is reached; an operator can raise it with `jam cluster settings rooms N`"
    )]
    RoomsFull {
        /// Rooms.
        limit: usize,
    },
    /// The limit of what all rooms hold.
    #[error(
        "all rooms and queues together hold as much as they may, {} MiB; clear queues or remove entries that nobody needs, or ask an operator to run `jam cluster settings state-mib N`",
        limit >> 20
    )]
    StateFull {
        /// The limit in bytes.
        limit: u64,
    },
    /// The session is not known, or not any more. This attempt was not applied; what became of an
    /// earlier one is not known.
    #[error(
        "this session is not open (any more), so this attempt was not applied; if the command was sent before, look at `jam queue` to see whether it was applied then"
    )]
    SessionExpired,
    /// A number lower than the session's last one.
    #[error(
        "command number {number} is older than the session's last one, {last}; it is not applied now"
    )]
    Stale {
        /// The number that came.
        number: u64,
        /// The session's last.
        last: u64,
    },
    /// The session's last number, with another command.
    #[error("command number {0} was used for another command; use a higher one")]
    NumberReused(u64),
    /// A [`Denial`], or a rejection of a newer node that this version does not know.
    #[error("{message}")]
    Other {
        /// Its stable code.
        code: ErrorCode,
        /// Its sentence.
        message: String,
    },
}

impl Rejection {
    /// A rejection that has no fields besides its code and its sentence.
    pub fn other(code: ErrorCode, message: impl Into<String>) -> Self {
        Self::Other { code, message: message.into() }
    }

    /// The stable code for programs.
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::RoomUnknown(_) => ErrorCode::RoomUnknown,
            Self::RoomExists(_) => ErrorCode::RoomExists,
            Self::EntryUnknown(_) => ErrorCode::EntryUnknown,
            Self::NotCurrent { .. } => ErrorCode::NotCurrent,
            Self::AlreadySkipped(_) => ErrorCode::AlreadySkipped,
            Self::EntryCurrent(_) => ErrorCode::EntryCurrent,
            Self::PastEnd { .. } => ErrorCode::PastEnd,
            Self::NoHistory => ErrorCode::NoHistory,
            Self::TrackGone(_) => ErrorCode::TrackGone,
            Self::TooShort => ErrorCode::TooShort,
            Self::QueueFull { .. } => ErrorCode::QueueFull,
            Self::RoomsFull { .. } => ErrorCode::RoomsFull,
            Self::StateFull { .. } => ErrorCode::StateFull,
            Self::SessionExpired => ErrorCode::SessionExpired,
            Self::Stale { .. } => ErrorCode::Stale,
            Self::NumberReused(_) => ErrorCode::NumberReused,
            Self::Other { code, .. } => code.clone(),
        }
    }

    /// Whether the session refused the command, so that the room never judged it. Such a rejection
    /// is about one attempt: it says nothing of earlier attempts to send the same command. All
    /// others are kept for the command's number, and every attempt gets the same one.
    pub fn is_by_session(&self) -> bool {
        matches!(self, Self::SessionExpired | Self::Stale { .. } | Self::NumberReused(_))
    }
}

impl From<Denial> for Rejection {
    fn from(denial: Denial) -> Self {
        Self::Other { code: denial.code(), message: denial.to_string() }
    }
}

fn moved_on(current: Option<EntryId>) -> String {
    match current {
        Some(entry) => format!("entry {entry} is current now; look at `jam status` and try again"),
        None => "nothing is current now".to_owned(),
    }
}

/// `m:ss.mmm`, for messages.
pub fn clock_text(position: Flicks) -> String {
    let millis = position.as_nanos().max(0) / 1_000_000;
    format!("{}:{:02}.{:03}", millis / 60_000, millis / 1000 % 60, millis % 1000)
}
