//! Why a song was not stored, fetched or committed.

use jam_engine::disk::space::RoomError;
use jam_media::Refusal;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{ContentHash, InvalidName};
use jam_proto::limits::{SONG_BYTES_MAX, TAG_BYTES_MAX};
use jam_proto::phrase::Phrase;
use tonic::Status;
use tonic::metadata::MetadataValue;

use crate::packs::CutError;

/// Why an operation on a song failed.
///
/// A refused song is not visible to anybody. The received bytes stay for the next attempt, unless
/// they are of no use.
#[derive(Debug, thiserror::Error)]
pub enum SongError {
    /// The request is malformed.
    #[error("{0}")]
    Invalid(String),
    /// The file exceeds the size limit.
    #[error("the file has {0} bytes; a song may have {SONG_BYTES_MAX}")]
    TooLarge(u64),
    /// The file name exceeds the length limit.
    #[error("a file name may have {TAG_BYTES_MAX} bytes")]
    NameTooLong,
    /// The disk has no space for the song.
    #[error(
        "this node's disk has no space for {needed} more bytes; free some space there, keep fewer copies with `jam library budget`, or try another node"
    )]
    DiskFull {
        /// How many bytes are needed.
        needed: u64,
    },
    /// The received bytes do not match the declared hash.
    #[error("the received bytes do not match the declared hash; send them again from the start")]
    HashMismatch,
    /// The client tried to resume beyond the bytes that this node has.
    #[error(
        "this node holds {held} bytes of it, so it can't resume at offset {offset}; query the upload's offset again"
    )]
    WrongOffset {
        /// How many bytes this node has.
        held: u64,
        /// Where the client wants to resume.
        offset: u64,
    },
    /// The stream ended early or stalled.
    #[error("the upload stopped at {held} of {bytes} bytes; resume from there")]
    Incomplete {
        /// How many bytes this node has.
        held: u64,
        /// The length of the whole file.
        bytes: u64,
    },
    /// Another upload of the same song is under way.
    #[error("somebody else is sending this song just now; try again in a minute")]
    Busy,
    /// The file is not a song that Jam can play correctly.
    #[error("{0}")]
    Unsupported(#[from] Refusal),
    /// Too few nodes hold the song.
    #[error(
        "only {copies} of the {needed} nodes that are needed have the song; what was sent is kept, try again when more nodes are up"
    )]
    NoQuorum {
        /// How many durable copies there are.
        copies: usize,
        /// How many copies make a majority.
        needed: usize,
    },
    /// The song is not committed.
    #[error("the cluster does not have song {0} (any more); add the file again")]
    Gone(ContentHash),
    /// The song is committed, but this node does not hold it.
    #[error("this node has no complete copy of song {0} yet; try again, or try another node")]
    NotHere(ContentHash),
    /// The client's manifest is out of date.
    #[error("this song's segments have been regenerated; ask for its manifest again")]
    ManifestChanged,
    /// No node that answers has the bytes.
    #[error("no node that answers has the bytes of song {0}; try again when more nodes are up")]
    Unreachable(ContentHash),
    /// The disk failed.
    #[error("this node could not store or read the song: {0}")]
    Disk(#[from] std::io::Error),
    /// An error from another part of this node, or from another node.
    #[error("{}", .0.message())]
    Relayed(Status),
}

impl From<RoomError> for SongError {
    fn from(error: RoomError) -> Self {
        match error {
            RoomError::Full { needed } => Self::DiskFull { needed },
            RoomError::Disk(error) => Self::Disk(error),
        }
    }
}

impl SongError {
    /// The stable code for programs.
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::Invalid(_) => ErrorCode::Invalid,
            Self::TooLarge(_) | Self::NameTooLong => ErrorCode::Limit,
            Self::DiskFull { .. } => ErrorCode::DiskFull,
            Self::HashMismatch => ErrorCode::HashMismatch,
            Self::WrongOffset { .. } => ErrorCode::WrongOffset,
            Self::Incomplete { .. } => ErrorCode::Incomplete,
            Self::Busy | Self::NotHere(_) | Self::Unreachable(_) => ErrorCode::Unavailable,
            Self::ManifestChanged => ErrorCode::ManifestChanged,
            Self::Unsupported(_) => ErrorCode::UnsupportedSong,
            Self::NoQuorum { .. } => ErrorCode::NoQuorum,
            Self::Gone(_) => ErrorCode::TrackGone,
            Self::Disk(_) => ErrorCode::Internal,
            Self::Relayed(status) => ErrorCode::of(status).unwrap_or(ErrorCode::Internal),
        }
    }

    pub fn phrase(&self) -> Option<Phrase> {
        Some(match self {
            Self::TooLarge(_) => Phrase::new("large_song"),
            Self::Unsupported(refusal) => match refusal {
                Refusal::EmptyFile => Phrase::new("empty_file"),
                Refusal::NotAudio => Phrase::new("not_audio"),
                Refusal::Foreign(format) => Phrase::new("unplayed_format").with("format", format),
                Refusal::NoAudioTrack | Refusal::NoSound => Phrase::new("no_sound"),
                Refusal::Truncated(_) => Phrase::new("cut_off"),
                Refusal::Damaged(_) => Phrase::new("damaged"),
                Refusal::TooLong { limit_secs } => {
                    Phrase::new("long_song").with("limit", limit_secs)
                }
                _ => return None,
            },
            _ => return None,
        })
    }

    /// Converts the error of a failed write of `needed` bytes.
    pub(crate) fn of_write(error: std::io::Error, needed: u64) -> Self {
        match error.kind() {
            std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded => {
                Self::DiskFull { needed }
            }
            _ => Self::Disk(error),
        }
    }
}

impl From<CutError> for SongError {
    fn from(error: CutError) -> Self {
        match error {
            CutError::Refused(refusal) => refusal.into(),
            CutError::Disk(error) => error.into(),
        }
    }
}

impl From<InvalidName> for SongError {
    fn from(error: InvalidName) -> Self {
        Self::Invalid(error.to_string())
    }
}

impl From<SongError> for Status {
    fn from(error: SongError) -> Self {
        if let SongError::Relayed(status) = error {
            return status;
        }

        let mut status = error.code().with_phrase(error.phrase()).status(error.to_string());
        if let SongError::Unsupported(refusal) = &error {
            let code = MetadataValue::from_static(refusal.code());
            status.metadata_mut().insert("jam-song-error", code);
        }
        status
    }
}
