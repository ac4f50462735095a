//! Why live sound can't be sent.

use std::io;

use jam_media::stream::StreamError;

/// Why a source is not read any further.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// Raw samples without a stated format.
    #[error(
        "the sound has no WAV header; state its format, such as `--format 44100:16:2`, or convert it with `ffmpeg -i SOURCE -f wav -`"
    )]
    NoHeader,
    /// A WAV header that is damaged, or describes other samples than [`Format`](crate::Format) can.
    #[error("the WAV header {0}; convert the sound with `ffmpeg -i SOURCE -ac 2 -f wav -`")]
    Header(&'static str),
    /// Raw samples were stated, but the bytes have this container's signature.
    #[error(
        "the sound is {0}, not raw samples; leave out --format, and convert it with `ffmpeg -i SOURCE -ac 2 -f wav -`"
    )]
    NotRaw(&'static str),
    /// Samples of three bytes were stated, but every fourth byte is padding.
    #[error(
        "the samples have four bytes each, but 24 in --format means three; write 24in32 for the 24 bits of MPD and Snapcast, or else 32"
    )]
    Padded,
    /// Padded samples were stated, but the padding holds sound.
    #[error(
        "the samples are not 24 bits padded to four bytes, as 24in32 in --format means; try 24, 32 or 16"
    )]
    NotPadded,
    /// A sample rate outside the limits.
    #[error("its sample rate of {0} Hz is not between 8000 and 384000 Hz")]
    Rate(u32),
    /// A station's stream is unusable.
    #[error(transparent)]
    Stream(#[from] StreamError),
    /// A station's codec needs ffmpeg, which is not installed.
    #[error("its codec needs ffmpeg; install that on every node")]
    NeedsFfmpeg,
    /// A station's container, which is named, is not played.
    #[error(
        "its format is {0}; use the station's MP3, AAC or Ogg address, or pipe it from ffmpeg to `jam live -`"
    )]
    Container(&'static str),
    /// Reading failed.
    #[error("the sound could not be read: {0}")]
    Read(#[from] io::Error),
    /// The sender is gone, or has another source.
    #[error("the sound is no longer wanted")]
    Closed,
}

impl SourceError {
    /// Whether the bytes prove that they are not raw samples of the stated format.
    pub fn is_wrong_format(&self) -> bool {
        matches!(self, Self::NotRaw(_) | Self::Padded | Self::NotPadded)
    }
}

/// A failure of libopus. No sound can cause one.
#[derive(Debug, thiserror::Error)]
#[error("libopus can't encode the sound: {0}")]
pub struct EncodeError(&'static str);

impl From<opusic_c::ErrorCode> for EncodeError {
    fn from(code: opusic_c::ErrorCode) -> Self {
        Self(code.message())
    }
}
