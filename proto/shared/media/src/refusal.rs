//! The reasons why a file is refused.

use std::io::{self, ErrorKind};

use symphonia::core::errors::Error;

use crate::ForeignFormat;

/// Why a file is not a song that Jam can play correctly. Each reason has a stable code, and a
/// one-sentence message that says what is wrong and what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The file has no bytes.
    #[error("the file is empty")]
    EmptyFile,
    /// The file is text, a picture, an archive, or an unknown container.
    #[error(
        "this is not a song in a format that Jam knows: MP3, FLAC, Ogg Vorbis, Opus, WAV, AIFF, AAC/M4A or ALAC"
    )]
    NotAudio,
    /// The file is a song, but in a container or codec that Jam does not play.
    #[error("this is {0}, which Jam does not play; convert it to FLAC or Opus")]
    Foreign(ForeignFormat),
    /// The container has no audio track, as in a silent film.
    #[error("the file has no sound track")]
    NoAudioTrack,
    /// The audio track has no frames.
    #[error("the song is 0 seconds long")]
    NoSound,
    /// The file ends before the song does.
    #[error("the file is cut off: {0}; get a complete copy of it")]
    Truncated(String),
    /// Too much of the file does not decode.
    #[error("the file is damaged: {0}; get an intact copy of it")]
    Damaged(String),
    /// The container is known, but there is no decoder for its codec.
    #[error("the sound in this file can't be decoded here ({0}); convert it to FLAC or Opus")]
    UnsupportedCodec(String),
    /// The channel layout would not be played correctly.
    #[error(
        "this is {codec} of {channels} channels, of which Jam plays mono and stereo; convert it to stereo, or to FLAC"
    )]
    Channels {
        /// The name of the codec or format.
        codec: &'static str,
        /// The number of channels.
        channels: usize,
    },
    /// The codec is AAC with spectral band replication, so the upper half of the spectrum would be
    /// missing.
    #[error(
        "this is HE-AAC, which Jam does not play correctly; convert it to AAC-LC, Opus or FLAC"
    )]
    HeAac,
    /// One Ogg file holds several songs.
    #[error(
        "this Ogg file is a chain of several streams, which Jam does not play correctly; split it into one file per song"
    )]
    ChainedOgg,
    /// The sample rate or the number of channels changes within the file.
    #[error("the sound changes in mid-file ({0}), which Jam does not play correctly; convert it")]
    FormatChanges(String),
    /// An MP4's edit list does more than trim the track.
    #[error(
        "the file's edit list rearranges the sound, which Jam does not play correctly; convert it"
    )]
    EditList,
    /// The file exceeds a limit that no real song reaches, and would use too much of a node's
    /// memory or time.
    #[error("the file has {0}, which Jam does not play; convert it to FLAC or Opus")]
    OutOfBounds(String),
    /// The sample rate is outside the limits. Converting to another codec would not change it.
    #[error(
        "the file has a sample rate of {rate} Hz (the limits are {min} and {max} Hz), which Jam does not play; resample it to 48000 Hz"
    )]
    SampleRate {
        /// The file's rate.
        rate: u32,
        /// The lowest rate that Jam plays.
        min: u32,
        /// The highest rate that Jam plays.
        max: u32,
    },
    /// The song is intact, but can't be split into segments within the limits for their size and
    /// number.
    #[error("the song can't be cut into segments ({0}); convert it to FLAC or Opus")]
    Unsegmentable(String),
    /// The song is longer than the limit.
    #[error("the song is longer than {limit_secs} seconds, the limit")]
    TooLong {
        /// The limit, in seconds.
        limit_secs: u64,
    },
    /// The bytes do not hold the song that was committed under their hash.
    #[error("the song decodes to {found} Hz, but {committed} Hz are committed")]
    OtherRate {
        /// The sample rate that was found.
        found: u32,
        /// The sample rate that was committed.
        committed: u32,
    },
    /// Reading failed; the song may be fine.
    #[error("the file could not be read: {0}")]
    Unreadable(String),
}

impl Refusal {
    /// Whether the file holds no audio at all. Finding such a file in a folder of songs is not an
    /// error.
    pub fn is_not_a_song(&self) -> bool {
        matches!(self, Self::NotAudio | Self::NoAudioTrack | Self::EmptyFile)
    }

    /// The refusal of a file that ends before the tables that locate its packets.
    pub(crate) fn missing_index() -> Self {
        Self::Truncated("the index at its end is missing".to_owned())
    }

    /// The stable code for programs.
    pub fn code(&self) -> &'static str {
        match self {
            Self::EmptyFile => "empty_file",
            Self::NotAudio => "not_audio",
            Self::Foreign(_) => "foreign_format",
            Self::NoAudioTrack => "no_audio_track",
            Self::NoSound => "no_sound",
            Self::Truncated(_) => "truncated",
            Self::Damaged(_) => "damaged",
            Self::UnsupportedCodec(_) => "unsupported_codec",
            Self::Channels { .. } => "channel_layout",
            Self::HeAac => "he_aac",
            Self::ChainedOgg => "chained_ogg",
            Self::FormatChanges(_) => "format_changes",
            Self::EditList => "edit_list",
            Self::OutOfBounds(_) | Self::SampleRate { .. } => "out_of_bounds",
            Self::Unsegmentable(_) => "unsegmentable",
            Self::TooLong { .. } => "too_long",
            Self::OtherRate { .. } => "other_rate",
            Self::Unreadable(_) => "unreadable",
        }
    }
}

/// Converts an I/O error to a refusal.
pub(crate) fn unreadable(error: io::Error) -> Refusal {
    Refusal::Unreadable(error.to_string())
}

/// Converts the demuxer's failure to read a packet to a refusal.
pub(crate) fn from_packet_error(error: Error) -> Refusal {
    match error {
        Error::ResetRequired => Refusal::ChainedOgg,
        Error::IoError(error) if error.kind() == ErrorKind::UnexpectedEof => {
            Refusal::Truncated("it ends before the song does".to_owned())
        }
        Error::IoError(error) => unreadable(error),
        Error::LimitError(what) => Refusal::OutOfBounds(what.to_owned()),
        error => Refusal::Damaged(error.to_string()),
    }
}
