//! The commands that people send to a room, and the room's replies and rejections.

use crate::author::Author;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::Repeat;
use crate::ids::{EntryId, Revision, RoomCode, SessionId, TrackId};
use crate::phrase::{Phrase, Phrased};
use crate::rules::{MemberChange, Setting};
use crate::time::{Flicks, SharedTime};

/// One edit of a room. Each names what its user saw, and fails if the room has moved on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Creates the room. The client chooses its code, and sends it with the command.
    Create {
        /// The room's name.
        name: String,
    },
    /// Adds a committed track to the queue.
    Enqueue {
        /// The song.
        track: TrackId,
        /// Inserts it right after the current song instead of at the end.
        next: bool,
        /// The song's title in this queue. If it is empty, the track's title is used.
        title: String,
    },
    /// Removes an entry. If it is the current one, the next one starts.
    Remove {
        /// The entry of the queue.
        entry: EntryId,
    },
    /// Moves an upcoming entry.
    Move {
        /// The entry of the queue.
        entry: EntryId,
        /// The entry that it is to precede, or `None` to move it to the end.
        before: Option<EntryId>,
    },
    /// Removes every upcoming entry. The current one keeps playing.
    Clear,
    /// Starts the clock of the current song, or of the next one that is queued. Does nothing if the
    /// clock is already running.
    Play {
        /// The entry that the user heard or saw.
        entry: Option<EntryId>,
    },
    /// Stops the clock, whichever song is playing by then.
    Pause {
        /// The entry that the user heard or saw.
        entry: Option<EntryId>,
    },
    /// Moves to a position in the current song.
    Seek {
        /// The current entry that the user saw.
        entry: EntryId,
        /// The position, from the start of the song.
        position: Flicks,
    },
    /// Ends the current song now.
    Skip {
        /// The entry that the user heard. If two people skip at once, only one song is skipped.
        entry: EntryId,
    },
    /// Restarts the previous song.
    Back {
        /// The current entry that the user saw.
        entry: Option<EntryId>,
    },
    /// Renames the room.
    Rename {
        /// The new name.
        name: String,
    },
    /// Plays an upcoming entry now. The entries before it stay in the queue.
    Jump {
        /// The entry of the queue.
        entry: EntryId,
    },
    /// Shuffles the upcoming entries.
    Shuffle {
        /// Chosen at random by the client. It determines the order, so everybody computes the same
        /// one.
        seed: u64,
    },
    /// Sets the repeat mode.
    Repeat {
        /// The new mode.
        repeat: Repeat,
    },
    /// Votes to skip the current song.
    Vote {
        /// The entry that the user heard.
        entry: EntryId,
        /// The number of listeners, which the leader fills in. 0 means that it does not know yet.
        present: u32,
    },
    /// Writes a note on an entry of the queue.
    Note {
        /// The entry.
        entry: EntryId,
        /// The note. An empty text removes the note.
        text: String,
    },
    /// Changes one setting.
    Configure(Setting),
    /// Gives a person a role, or kicks, bans or unbans them.
    Member {
        /// The person. If they have an id, the log stores the id without the name.
        person: Author,
        /// The change.
        change: MemberChange,
    },
    /// Ends the room for good.
    Close,
}

impl Command {
    /// Whether `other` is a retry of this command.
    ///
    /// Titles are not compared, because a node leaves the title out while the cluster's feature
    /// level is too low for it, so it may first appear in the retry. Neither is a vote's number of
    /// listeners, which the leader fills in for each attempt.
    pub(crate) fn is_repeated_by(&self, other: &Self) -> bool {
        match (self, other) {
            (
                Self::Enqueue { track, next, .. },
                Self::Enqueue { track: other_track, next: other_next, .. },
            ) => track == other_track && next == other_next,
            (Self::Vote { entry, .. }, Self::Vote { entry: other_entry, .. }) => {
                entry == other_entry
            }
            _ => self == other,
        }
    }
}

/// A command in its session, as the log holds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomCommand {
    /// The session that sends it.
    pub session: SessionId,
    /// Its number within the session, starting at 1.
    pub number: u64,
    /// The room that it edits.
    pub room: RoomCode,
    /// The edit.
    pub command: Command,
}

/// The outcome of a command that was applied, or that was validated and rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// The room's revision after the command, or 0 if there is no such room.
    pub revision: Revision,
    /// The instant from which it can be heard.
    pub effective_at: SharedTime,
    /// The new entry of an `Enqueue`.
    pub entry: Option<EntryId>,
    /// Why nothing changed, if nothing did.
    pub rejection: Option<Rejection>,
}

/// The reason why a validated command changed nothing. Each has a stable code for programs.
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
        /// The entry that is current now.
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
    /// `Back` when no song was played before.
    #[error("nothing was played before this")]
    NoHistory,
    /// The track is not committed, or was forgotten.
    #[error("the cluster does not have this song (any more); add the file again")]
    TrackGone(TrackId),
    /// The song is too short for a queue that repeats.
    #[error(
        "a song of less than a second can't be repeated; leave it out of the queue, or have `jam repeat off`"
    )]
    TooShort,
    /// The queue has reached its limit.
    #[error("the queue is full: {limit} entries at most; remove some first")]
    QueueFull {
        /// The limit in entries.
        limit: usize,
    },
    /// The cluster has reached its limit of rooms.
    #[error(
        "the limit of {limit} rooms is reached; an operator can raise it with `jam cluster settings rooms N`"
    )]
    RoomsFull {
        /// The limit in rooms.
        limit: usize,
    },
    /// All rooms together have reached their size limit.
    #[error(
        "all rooms and queues together hold as much as they may, {} MiB; clear queues or remove entries that nobody needs, or ask an operator to run `jam cluster settings state-mib N`",
        limit >> 20
    )]
    StateFull {
        /// The limit in bytes.
        limit: u64,
    },
    /// The session is unknown or has expired. This attempt was not applied, and the outcome of any
    /// earlier attempt is unknown.
    #[error(
        "this session is not open (any more), so this attempt was not applied; if the command was sent before, look at `jam queue` to see whether it was applied then"
    )]
    SessionExpired,
    /// The command's number is lower than the session's last one.
    #[error(
        "command number {number} is older than the session's last one, {last}; it is not applied now"
    )]
    Stale {
        /// The command's number.
        number: u64,
        /// The session's last number.
        last: u64,
    },
    /// The session's last number was sent again, with a different command.
    #[error("command number {0} was used for another command; use a higher one")]
    NumberReused(u64),
    /// A [`Denial`], or a rejection of a newer node that this version does not know.
    #[error("{message}")]
    Other {
        /// Its stable code.
        code: ErrorCode,
        /// Its message for people.
        message: String,
    },
}

impl Rejection {
    /// A rejection that has no fields besides its code and its message.
    pub fn other(code: ErrorCode, message: impl Into<String>) -> Self {
        Self::Other { code, message: message.into() }
    }

    /// A rejection that the web app words itself.
    pub fn phrased(code: ErrorCode, message: Phrased) -> Self {
        Self::other(code.with_phrase(message.phrase.worded()), message.english)
    }

    /// Rejects a request that the page never sends, so it needs no phrase.
    pub fn for_programs(code: ErrorCode, message: impl Into<String>) -> Self {
        Self::other(code, message)
    }

    /// Sets or removes the phrase. A pattern on the field `code` matches only without one.
    pub fn with_phrase(mut self, phrase: Option<Phrase>) -> Self {
        if let Self::Other { code, .. } = &mut self {
            *code = code.with_phrase(phrase);
        }
        self
    }

    /// Returns `None` if the page words it by its code, or never shows it.
    pub fn phrase(&self) -> Option<Phrase> {
        Some(match self {
            Self::EntryCurrent(_) => Phrase::new("entry_current"),
            Self::PastEnd { .. } => Phrase::new("past_end"),
            Self::TooShort => Phrase::new("too_short"),
            Self::QueueFull { limit } => Phrase::new("queue_full").with("limit", limit),
            Self::RoomsFull { .. } | Self::StateFull { .. } => Phrase::new("server_limit"),
            Self::Other { code, .. } => return code.phrase(),
            Self::RoomUnknown(_)
            | Self::RoomExists(_)
            | Self::EntryUnknown(_)
            | Self::NotCurrent { .. }
            | Self::AlreadySkipped(_)
            | Self::NoHistory
            | Self::TrackGone(_)
            | Self::SessionExpired
            | Self::Stale { .. }
            | Self::NumberReused(_) => return None,
        })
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
            Self::Other { code, .. } => code.with_phrase(None),
        }
    }

    /// Whether the session refused the command, so that the room never validated it.
    ///
    /// Such a rejection applies to one attempt, and says nothing about earlier attempts to send the
    /// same command. All other rejections are stored under the command's number, so every attempt
    /// gets the same one.
    pub fn is_by_session(&self) -> bool {
        matches!(self, Self::SessionExpired | Self::Stale { .. } | Self::NumberReused(_))
    }
}

/// Makes a rejection from `Code::id`, where `Code` is an error code, and the rest of a `phrase!`.
#[macro_export]
macro_rules! reject {
    ($code:ident::$id:ident, $($message:tt)+) => {
        $crate::command::Rejection::phrased(
            $crate::error_code::ErrorCode::$code,
            $crate::phrase!($id, $($message)+),
        )
    };
}

impl Reply {
    pub(crate) fn remove_phrase(&mut self) {
        self.rejection = self.rejection.take().map(|rejection| rejection.with_phrase(None));
    }
}

impl From<Rejection> for Phrased {
    fn from(rejection: Rejection) -> Self {
        Self::or_other(&rejection, rejection.phrase())
    }
}

impl From<Denial> for Rejection {
    fn from(denial: Denial) -> Self {
        Self::other(denial.code().with_phrase(denial.phrase()), denial.to_string())
    }
}

/// The end of the message of [`Rejection::NotCurrent`].
fn moved_on(current: Option<EntryId>) -> String {
    match current {
        Some(entry) => format!("entry {entry} is current now; look at `jam status` and try again"),
        None => "nothing is current now".to_owned(),
    }
}

/// Formats a position as `m:ss.mmm`, for messages.
pub fn clock_text(position: Flicks) -> String {
    let millis = position.as_nanos().max(0) / 1_000_000;
    format!("{}:{:02}.{:03}", millis / 60_000, millis / 1000 % 60, millis % 1000)
}
