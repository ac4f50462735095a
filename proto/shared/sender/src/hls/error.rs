//! Why an HLS stream can't be played.

/// Why an HLS stream can't be played. No message contains text that the server chose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HlsError {
    /// The playlist is malformed, or exceeds a limit.
    #[error("its HLS playlist {0}; check the address")]
    Playlist(&'static str),
    /// The segments are encrypted with this method.
    #[error(
        "its HLS stream is encrypted with {0}, which Jam does not play; use another address of the station"
    )]
    Encrypted(&'static str),
    /// The sound is in this codec, which has no frames that the decoder takes.
    #[error(
        "its HLS stream is in {0}, and Jam plays only AAC and MP3 from HLS; pipe it from ffmpeg to `jam live`"
    )]
    Codec(&'static str),
    /// The segments are in an unknown container, or have no track that Jam knows.
    #[error("its HLS segments have no AAC or MP3 sound; pipe it from ffmpeg to `jam live`")]
    NoSound,
    /// A segment contradicts itself, or is cut off.
    #[error("its HLS segments are damaged; try again later")]
    Damaged,
}
