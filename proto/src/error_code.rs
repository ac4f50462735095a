//! The stable codes of all errors, which nodes, clients and the chaos checkers share.
//!
//! A node's error travels as a gRPC status with its code in the metadata [`METADATA_KEY`]. A
//! command that the state machine has validated and rejected gets an OK reply with a
//! [`Rejection`](crate::command::Rejection), whose code is also from this list. `jam --json` prints
//! these codes, and some of its own. `docs/reference/errors.md` lists them all.

use std::cmp::Ordering;

use crate::phrase::Phrase;

/// The metadata of a gRPC status that holds the code.
pub const METADATA_KEY: &str = "jam-error";

/// What an error says about the request that got it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// It was not applied and never will be. Retrying it unchanged does not help.
    Refused,
    /// It was not applied and never will be. A retry may succeed, later or on another node.
    Retryable,
    /// It may have been applied, or may still be.
    Unknown,
}

macro_rules! error_codes {
    (@grpc) => { tonic::Code::Unknown };
    (@grpc $grpc:ident) => { tonic::Code::$grpc };
    ($($(#[doc = $about:literal])+ $name:ident = $text:literal, $kind:ident $(, $grpc:ident)?;)+) => {
        /// Why something was not done, for programs. The texts are a contract and never change.
        #[derive(Clone, Debug)]
        pub enum ErrorCode {
            $($(#[doc = $about])+ $name,)+
            /// A code from a newer node, which this version does not know. Nodes use new codes only
            /// for refusals.
            Other(Box<str>),
            /// A code with the phrase of its message. It equals the plain code, which the `code`
            /// methods of errors return.
            Phrased(Box<ErrorCode>, Box<Phrase>),
        }

        impl ErrorCode {
            /// The text that is sent on the wire, and that programs match.
            pub fn as_str(&self) -> &str {
                match self {
                    $(Self::$name => $text,)+
                    Self::Other(text) => text,
                    Self::Phrased(code, _) => code.as_str(),
                }
            }

            /// What it says about the request.
            pub fn kind(&self) -> ErrorKind {
                match self {
                    $(Self::$name => ErrorKind::$kind,)+
                    Self::Other(_) => ErrorKind::Refused,
                    Self::Phrased(code, _) => code.kind(),
                }
            }

            /// The gRPC code of a node's error. Codes that no node sends as an error have
            /// [`tonic::Code::Unknown`].
            #[cfg(feature = "rpc")]
            pub fn grpc(&self) -> tonic::Code {
                match self {
                    $(Self::$name => error_codes!(@grpc $($grpc)?),)+
                    Self::Other(_) => tonic::Code::Unknown,
                    Self::Phrased(code, _) => code.grpc(),
                }
            }
        }

        impl From<&str> for ErrorCode {
            fn from(text: &str) -> Self {
                match text {
                    $($text => Self::$name,)+
                    other => Self::Other(other.into()),
                }
            }
        }

        /// Each code with its description.
        #[cfg(test)]
        const ALL: &[(ErrorCode, &str)] = &[$((ErrorCode::$name, concat!($($about),+)),)+];
    };
}

error_codes! {
    /// A majority of the voters is unreachable.
    NoQuorum = "no_quorum", Retryable, Unavailable;
    /// The nodes are electing a leader.
    NoLeader = "no_leader", Retryable, Unavailable;
    /// The node is not the leader. Used only between nodes.
    NotLeader = "not_leader", Retryable, Unavailable;
    /// The node is stopping or temporarily unavailable.
    Unavailable = "unavailable", Retryable, Unavailable;
    /// The node lags behind the caller.
    Behind = "behind", Retryable, Unavailable;
    /// A rate limit was reached. The metadata `jam-wait-ms` says how long to wait.
    TooFast = "too_fast", Retryable, ResourceExhausted;
    /// The watcher did not read what it was sent.
    SlowWatcher = "slow_watcher", Retryable, ResourceExhausted;
    /// A call between nodes had no valid peer token.
    PeerToken = "peer_token", Retryable, Unauthenticated;
    /// The access token has expired. `Auth.Refresh` renews it.
    TokenExpired = "token_expired", Retryable, Unauthenticated;

    /// It was not committed in time, and may still be. Retrying with the same number is safe.
    Unknown = "unknown", Unknown, DeadlineExceeded;
    /// A bug, or a disk that failed.
    Internal = "internal", Unknown, Internal;

    /// The request is malformed or conflicts with the state.
    Invalid = "invalid", Refused, InvalidArgument;
    /// A limit was reached. The message names it.
    Limit = "limit", Refused, ResourceExhausted;
    /// The session limit was reached.
    SessionsFull = "sessions_full", Refused, ResourceExhausted;
    /// It was repeated too often. The message says when to retry.
    TooSoon = "too_soon", Refused, ResourceExhausted;
    /// No token, or a wrong one.
    Unauthenticated = "unauthenticated", Refused, Unauthenticated;
    /// The caller may not do it, or not at this port. The message says who may.
    Forbidden = "forbidden", Refused, PermissionDenied;
    /// There is no such node.
    NodeUnknown = "node_unknown", Refused, NotFound;
    /// The target node does not answer.
    NodeSilent = "node_silent", Refused, FailedPrecondition;
    /// The node is drained, or lacks log entries or songs. The message says which.
    NodeNotReady = "node_not_ready", Refused, FailedPrecondition;
    /// The calling node has been replaced.
    NodeReplaced = "node_replaced", Refused, FailedPrecondition;
    /// The feature level cannot be raised. The message says why.
    LevelHeld = "level_held", Refused, FailedPrecondition;
    /// The cluster does not know the command or the setting yet. The message says what to do.
    LevelNeeded = "level_needed", Refused, FailedPrecondition;
    /// The caller belongs to another cluster.
    OtherCluster = "other_cluster", Refused, FailedPrecondition;

    /// The device's login has ended.
    LoggedOut = "logged_out", Refused, Unauthenticated;
    /// No account has this name and this password.
    WrongPassword = "wrong_password", Refused, Unauthenticated;
    /// An account has this name, or one that looks like it.
    NameTaken = "name_taken", Refused, AlreadyExists;
    /// The invite is unknown, used up, withdrawn, expired or made for something else.
    InviteVoid = "invite_void", Refused, PermissionDenied;
    /// There is no such person.
    PersonUnknown = "person_unknown", Refused, NotFound;

    /// Too few nodes have stored the song.
    TooFewCopies = "too_few_copies", Refused, Unavailable;
    /// The node's disk has no space for the song.
    DiskFull = "disk_full", Refused, ResourceExhausted;
    /// The upload does not match its declared hash.
    HashMismatch = "hash_mismatch", Refused, FailedPrecondition;
    /// The upload resumed at the wrong offset.
    WrongOffset = "wrong_offset", Refused, FailedPrecondition;
    /// The upload stopped before its end.
    Incomplete = "incomplete", Refused, Aborted;
    /// The song's segments changed after the client fetched its manifest.
    ManifestChanged = "manifest_changed", Refused, FailedPrecondition;
    /// The file is not supported. The metadata `jam-song-error` says why.
    UnsupportedSong = "unsupported_song", Refused, InvalidArgument;
    /// The cluster does not have the song, or not any more.
    TrackGone = "track_gone", Refused, NotFound;
    /// The song limit was reached.
    TracksFull = "tracks_full", Refused;

    /// The downloads are locked until this device reaches its cluster.
    LeaseExpired = "lease_expired", Refused;
    /// The library has nothing of this id that the caller may see.
    ItemUnknown = "item_unknown", Refused, NotFound;
    /// The song has no copy on the nodes, and none could be made: its file is missing, or its
    /// source is offline.
    NotCopied = "not_copied", Refused, FailedPrecondition;
    /// The song is not available in the caller's or the room's region, or the room excludes
    /// explicit songs. The message says which.
    Restricted = "restricted", Refused, PermissionDenied;

    /// There is no such room.
    RoomUnknown = "room_unknown", Refused, NotFound;
    /// The room was closed, or has expired.
    RoomClosed = "room_closed", Refused, NotFound;
    /// The caller may not enter the room: not invited, kicked or banned.
    NotMember = "not_member", Refused, PermissionDenied;
    /// The code of a new room is taken.
    RoomExists = "room_exists", Refused;
    /// There is no such entry in the queue.
    EntryUnknown = "entry_unknown", Refused;
    /// The song that the user saw is not the current one any more.
    NotCurrent = "not_current", Refused;
    /// Somebody else has skipped the entry.
    AlreadySkipped = "already_skipped", Refused;
    /// The current entry can't be moved.
    EntryCurrent = "entry_current", Refused;
    /// The position is past the song's end.
    PastEnd = "past_end", Refused;
    /// Nothing was played before.
    NoHistory = "no_history", Refused;
    /// The song is too short for a queue that repeats.
    TooShort = "too_short", Refused;
    /// The sender's role in the room does not allow the command.
    NotAllowed = "not_allowed", Refused, PermissionDenied;
    /// The queue is full.
    QueueFull = "queue_full", Refused;
    /// The room limit was reached.
    RoomsFull = "rooms_full", Refused;
    /// The total size limit for rooms was reached.
    StateFull = "state_full", Refused;
    /// The session is not open, or not any more. An earlier attempt may have been applied.
    SessionExpired = "session_expired", Refused;
    /// The command's number is lower than the session's last one.
    Stale = "stale", Refused;
    /// The command's number was used for another command.
    NumberReused = "number_reused", Refused;

    /// `jam`: wrong usage.
    Usage = "usage", Refused;
    /// `jam`: no node was reached.
    Unreachable = "unreachable", Retryable;
    /// `jam`: no node answered in time.
    Timeout = "timeout", Retryable;
    /// `jam`: the upload was interrupted. Run the command again to resume.
    UploadBroken = "upload_broken", Retryable;
    /// `jam`: an earlier attempt may have been applied, and its session was closed. A retry could
    /// apply it twice.
    Forgotten = "unknown_session_expired", Unknown;
    /// `jam`: the node does not know the request.
    Unimplemented = "unimplemented", Refused;
    /// `jam`: the node's reply is malformed.
    MalformedReply = "malformed_reply", Refused;
    /// `jam`: a session file is damaged.
    SessionDamaged = "session_damaged", Refused;
    /// `jam`: too many commands of one user are under way on this machine.
    TooManySessions = "too_many_sessions", Refused;
    /// A file, a playlist, a queue or the data of an export changed while it was read, or another
    /// import began. Try again.
    Changed = "changed", Refused;
    /// There are no songs to use: the folder, list or room has none, or an import found none in the
    /// library.
    NoSongs = "no_songs", Refused;
    /// A feed, a station or another address is at a private host that was not allowed.
    PrivateHost = "private_host", Refused;
    /// The server of a podcast, a station or another address did not answer, or answered with an
    /// error.
    FetchFailed = "fetch_failed", Refused;
    /// `jam`: some of several files were not added.
    SomeFailed = "some_failed", Refused;
    /// `jam`: the check of the cluster found errors.
    Unhealthy = "unhealthy", Refused;
    /// `jam`: the backup is damaged, truncated, or from a newer build. The message says where.
    BackupUnusable = "backup_unusable", Refused;
    /// `jam`: the command may lose data, and needs `--yes`. The message says what may be lost.
    NotConfirmed = "not_confirmed", Refused;
    /// `jam`: the sound card or its driver failed.
    Audio = "audio", Refused;
    /// `jam`: a local operation failed, such as reading a file.
    Local = "local", Refused;
    /// `jam`: standard output can't be written. The exit code says whether the command was done.
    Unwritten = "unwritten", Refused;
}

impl ErrorCode {
    /// The same code with this phrase, or with none.
    pub fn with_phrase(&self, phrase: Option<Phrase>) -> Self {
        let plain = if let Self::Phrased(code, _) = self { (**code).clone() } else { self.clone() };
        match phrase {
            Some(phrase) => Self::Phrased(Box::new(plain), Box::new(phrase)),
            None => plain,
        }
    }

    /// The phrase of its message, if it carries one.
    pub fn phrase(&self) -> Option<Phrase> {
        if let Self::Phrased(_, phrase) = self { Some((**phrase).clone()) } else { None }
    }
}

impl PartialEq for ErrorCode {
    fn eq(&self, other: &Self) -> bool {
        self.as_str() == other.as_str()
    }
}

impl Eq for ErrorCode {}

impl PartialOrd for ErrorCode {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for ErrorCode {
    fn cmp(&self, other: &Self) -> Ordering {
        self.as_str().cmp(other.as_str())
    }
}

impl std::fmt::Display for ErrorCode {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(self.as_str())
    }
}

#[cfg(feature = "rpc")]
impl ErrorCode {
    /// The code of a status, if a node put one there.
    pub fn of(status: &tonic::Status) -> Option<Self> {
        let text = status.metadata().get(METADATA_KEY)?.to_str().ok()?;
        Some(text.into())
    }

    /// A status with this code.
    pub fn status(&self, message: impl Into<String>) -> tonic::Status {
        self.status_as(self.grpc(), message)
    }

    /// A status with this code and the gRPC code that another node gave it.
    pub fn status_as(&self, grpc: tonic::Code, message: impl Into<String>) -> tonic::Status {
        let mut status = tonic::Status::new(grpc, message);
        // Parsing cannot fail: known codes are ASCII, and any other code was read from metadata.
        if let Ok(text) = self.as_str().parse() {
            status.metadata_mut().insert(METADATA_KEY, text);
        }
        if let Some(phrase) = self.phrase() {
            let value = tonic::metadata::BinaryMetadataValue::from_bytes(&phrase.to_wire());
            status.metadata_mut().insert_bin(crate::phrase::METADATA_KEY, value);
        }
        status
    }
}

/// Whether a call failed before any of it was sent, because no connection could be made.
#[cfg(feature = "rpc")]
pub fn never_sent(status: &tonic::Status) -> bool {
    let mut cause = std::error::Error::source(status);
    while let Some(error) = cause {
        if error.is::<tonic::ConnectError>() {
            return true;
        }
        cause = error.source();
    }
    false
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use expect_test::expect_file;

    use super::*;

    const INTRODUCTION: &str = "# Errors\n\n\
        Every error has a stable code. `jam --json` prints it as `error.code`, and a node sends it as `jam-error`.\n\
        Codes marked `jam` come from the client.\n";

    const OUTCOMES: [(ErrorKind, &str); 3] = [
        (
            ErrorKind::Retryable,
            "It was not applied. A retry may succeed, later or on another node.",
        ),
        (ErrorKind::Unknown, "It may have been applied, or may still be."),
        (ErrorKind::Refused, "It was not applied. Retrying it unchanged does not help."),
    ];

    /// Programs match these texts, so codes may be added to the list, but none may change.
    #[test]
    fn the_codes_are_those_of_the_documentation() {
        let mut page = String::from(INTRODUCTION);

        for (kind, meaning) in OUTCOMES {
            write!(page, "\n## {kind:?}\n\n{meaning}\n\n").expect("into a string");
            page.push_str("| Code | Meaning |\n| --- | --- |\n");

            for (code, about) in ALL.iter().filter(|(code, _)| code.kind() == kind) {
                writeln!(page, "| `{code}` | {} |", about.trim()).expect("into a string");
            }
        }

        expect_file!["../../docs/reference/errors.md"].assert_eq(&page);
    }

    #[test]
    fn texts_are_read_as_their_codes() {
        for (code, _) in ALL {
            assert_eq!(ErrorCode::from(code.as_str()), *code);
        }

        let newer = ErrorCode::from("from_tomorrow");
        assert_eq!((newer.as_str(), newer.kind()), ("from_tomorrow", ErrorKind::Refused));
    }
}
