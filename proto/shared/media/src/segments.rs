//! Splits songs into segments that can be fetched, verified and decoded independently.
//!
//! [`cut`] makes a [`Manifest`] and segments from an original. A segment is a run of the codec's
//! own packets, preceded by those that its decoder needs first (the *preroll*). [`SegmentDecoder`]
//! needs only a segment and the manifest to produce the segment's frames.
//!
//! * **Deterministic.** The same bytes, committed length and [`SEGMENTER`] give the same segments
//!   and the same manifest, byte for byte. Any change to the output must change that number.
//! * **Only the manifest trims.** A segment's decoder drops the segment's preroll and stops after
//!   its frames. The encoder's delay is preroll of the first segment, and its padding is whatever
//!   follows the last frame.
//! * **Bounded.** A segment is limited by [`SEGMENT_SECS_MAX`] and [`SEGMENT_BYTES_MAX`], and a
//!   manifest to 16,384 segments and 1 MiB. A song that does not fit is refused as
//!   [`Refusal::Unsegmentable`](crate::Refusal::Unsegmentable).
//!
//! # The format of a segment
//!
//! A segment is a version byte (1), followed by packets up to its end. Numbers are LEB128 in their
//! shortest form. Each packet consists of:
//!
//! 1. its length in bytes times 2, plus 1 if it has as many frames as the previous packet,
//! 2. its number of frames, unless that is the same as before,
//! 3. its bytes.
//!
//! That many frames are taken from the start of the decoder's output, and padded with silence if
//! there are fewer. A packet without bytes stands for a gap, and is silence.

mod codec_config;
mod cut;
mod decoder;
mod framing;
mod manifest;
mod placeholders;
mod timeline;
mod wire;

pub(crate) use codec_config::CodecConfig;
pub(crate) use cut::{Cutter, Segment};
pub(crate) use timeline::Timeline;

pub use cut::{GradualCut, cut};
pub use decoder::{SegmentDecoder, SegmentError};
pub use manifest::{Manifest, ManifestError, SegmentInfo};

/// The version of the segmenting algorithm. Other versions produce different manifests and
/// segments. MP3 has a version of its own.
pub const SEGMENTER: u32 = 1;
/// Version 1 starts an MP3 with iTunes' gapless comment 529 frames too early. [`SEGMENTER`] can't
/// be raised to fix that, because a node refuses stored renditions of another version.
const MP3_SEGMENTER: u32 = SEGMENTER + 1;
/// The longest duration of a segment, which keeps the wait short for a listener who joins late. Its
/// preroll may be as long again, which only MP3s of the lowest bitrates approach.
pub const SEGMENT_SECS_MAX: u32 = 5;
/// The largest size of a segment, including its preroll. Only uncompressed and hi-res songs reach
/// it.
pub const SEGMENT_BYTES_MAX: usize = 1 << 20;
/// The most segments in a song. It is twice what six hours in 2 GiB can need.
const SEGMENTS_MAX: usize = 16_384;
/// The largest manifest. It has room for the most segments, at up to 43 bytes each, and the codec's
/// headers.
const MANIFEST_BYTES_MAX: usize = 1 << 20;
/// The largest size of a codec's headers. Vorbis needs the most, with 3 to 8 KiB of codebooks.
const EXTRA_BYTES_MAX: usize = 64 << 10;
/// The highest sample rate. No converter exceeds 768 kHz.
pub(crate) const RATE_MAX: u32 = 768_000;

/// The version of the segmenter that this build uses for a codec.
fn segmenter_of(config: &CodecConfig) -> u32 {
    if config.codec == "mp3" { MP3_SEGMENTER } else { SEGMENTER }
}

/// The most frames in a segment, in its preroll, and in any one of its packets.
fn frames_max(sample_rate: u32) -> u64 {
    u64::from(SEGMENT_SECS_MAX) * u64::from(sample_rate)
}
