//! Transcodes songs to Opus, for listeners who can't or needn't fetch the original.
//!
//! [`render`] decodes a song once, then encodes and segments it at each requested bitrate. The song
//! at one bitrate is a *rendition*. It has a manifest and segments like those from
//! [`cut`](crate::cut), at [`RENDITION_RATE`].
//!
//! * **Renditions are aligned with the song.** Frame k of a rendition plays k/48000 s after the
//!   song's first frame. The encoder's delay is preroll of the first segment, as for any other
//!   song, and the resampler has no delay. So a player may switch renditions at any frame.
//! * **Renditions are reproducible only locally.** One build of libopus on one kind of processor
//!   produces the same bytes for the same song and bitrate. Elsewhere they may differ, so a
//!   rendition is identified by its own manifest, and is never made twice for comparison.

mod at_48k;
mod mp3;
mod ogg_layout;
mod ogg_opus;
mod rendition_encoder;

use crate::segments::{RATE_MAX, Segment};
use crate::{Decoder, Manifest, Refusal, SegmentInfo, Source};
use at_48k::At48k;
pub use mp3::Mp3;
pub use ogg_opus::OggOpus;
use rendition_encoder::{PACKET_FRAMES, RenditionEncoder};

/// The bitrates of the renditions, in kbit/s. In order, they are:
///
/// 1. low enough for a poor connection, with speech and singing still intelligible,
/// 2. good,
/// 3. indistinguishable from the original for most people and most music, according to [Opus's
///    recommendations](https://wiki.xiph.org/Opus_Recommended_Settings),
/// 4. the same with a wide margin.
pub const LADDER_KBPS: [u32; 4] = [24, 96, 160, 320];
/// The sample rate of every rendition, which is the rate that Opus decodes to.
pub const RENDITION_RATE: u32 = 48_000;

/// The length of a song's renditions. They include every frame that starts before the song ends.
pub fn rendition_frames(committed_frames: u64, sample_rate: u32) -> u64 {
    let scaled = u128::from(committed_frames) * u128::from(RENDITION_RATE);
    u64::try_from(scaled.div_ceil(u128::from(sample_rate.max(1)))).unwrap_or(u64::MAX)
}

/// Encodes a song in Opus at each bitrate in `kbps`, and returns a manifest for each. The length
/// and rate must be those that [`inspect`](crate::inspect()) found.
///
/// `take` is called with the index of the bitrate in `kbps`, a segment's description, and its
/// bytes. The segments of each bitrate arrive in order.
///
/// Memory holds a decoder and the resampler's 150 KB. Each bitrate adds an encoder, one segment
/// with its preroll, and 64 bytes per finished segment. docs/decisions/0018 has timings.
///
/// # Errors
/// Any error of `take`. [`Refusal::Unreadable`] if reading fails partway, since the rendition would
/// keep the silence. [`Refusal::Unsegmentable`] if the song is longer than 22 hours or its rate
/// exceeds 768 kHz. Other refusals if the bytes are not such a song.
///
/// # Panics
/// If a bitrate is outside Opus's range of 6 to 510 kbit/s (RFC 6716, 2.1.1).
pub fn render<E: From<Refusal>>(
    source: Source,
    committed_frames: u64,
    sample_rate: u32,
    kbps: &[u32],
    mut take: impl FnMut(usize, &SegmentInfo, Vec<u8>) -> Result<(), E>,
) -> Result<Vec<Manifest>, E> {
    let decoder = Decoder::open(source, committed_frames, sample_rate)?;
    if sample_rate > RATE_MAX {
        let reason = format!("it has {sample_rate} frames per second");
        return Err(Refusal::Unsegmentable(reason).into());
    }
    if committed_frames == 0 {
        return Err(Refusal::NoSound.into());
    }

    let frames = rendition_frames(committed_frames, sample_rate);
    let mut encoders = Vec::with_capacity(kbps.len());
    for bitrate in kbps {
        encoders.push(RenditionEncoder::new(*bitrate, frames)?);
    }

    let mut reader = At48k::of(decoder, sample_rate);
    let mut samples = [0.0; PACKET_FRAMES * 2];
    while encoders.iter().any(RenditionEncoder::needs_input) {
        reader.read(&mut samples)?;
        for (index, encoder) in encoders.iter_mut().enumerate() {
            if encoder.needs_input()
                && let Some(Segment { info, bytes }) = encoder.push(&samples)?
            {
                take(index, &info, bytes)?;
            }
        }
    }

    let mut manifests = Vec::with_capacity(encoders.len());
    for (index, mut encoder) in encoders.into_iter().enumerate() {
        if let Some(Segment { info, bytes }) = encoder.finish()? {
            take(index, &info, bytes)?;
        }
        manifests.push(encoder.manifest()?);
    }
    Ok(manifests)
}
