//! Finds where a song becomes audible and where it falls silent.

use std::ops::Range;
use std::sync::Arc;

use jam_media::{Decoder, Refusal};
use jam_proto::crossfade::Audible;
use jam_proto::loudness::Gain;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::Track;
use jam_world::{Cursor, File};

/// How much of each end is decoded, so that a long song costs no more than a short one. A longer
/// silence is left out only up to this length.
const SEARCH_SECS: u64 = 30;
/// A sample is silence if it is this far below the song's loudness, in hundredths of a dB.
const SILENCE_BELOW: i32 = 4000;
/// The loudness that is assumed for a song without one, in hundredths of a LUFS.
const DEFAULT_LOUDNESS: i32 = -1800;
const BLOCK_FRAMES: usize = 4096;

/// Measures the audible part of a track's file. Blocks.
pub(crate) fn measure(file: Arc<dyn File>, bytes: u64, track: &Track) -> Result<Audible, Refusal> {
    let source = jam_media::source(Cursor::new(file), bytes);
    let mut decoder = Decoder::open(source, track.frames, track.sample_rate)?;

    let loudness = track.loudness.as_ref().map_or(DEFAULT_LOUDNESS, |known| known.integrated);
    let threshold = Gain(loudness.saturating_sub(SILENCE_BELOW)).factor();
    let searched = (SEARCH_SECS * u64::from(track.sample_rate)).min(track.frames);

    let head = 0..searched;
    let from = audible_frames(&mut decoder, head, threshold).map_or(searched, |found| found.start);

    let tail_start = track.frames - searched;
    let in_tail = audible_frames(&mut decoder, tail_start..track.frames, threshold);
    let until = in_tail.map_or(tail_start, |found| found.end);

    Ok(Audible {
        from: Flicks::from_frames(from, track.sample_rate),
        until: Flicks::from_frames(until, track.sample_rate),
    })
}

/// The range from the first to the last of `frames` that has a sample above `threshold`.
fn audible_frames(decoder: &mut Decoder, frames: Range<u64>, threshold: f32) -> Option<Range<u64>> {
    let mut found: Option<Range<u64>> = None;
    let mut samples = vec![0.0_f32; 2 * BLOCK_FRAMES];
    decoder.seek(frames.start);

    // The range is within the committed length, so every read advances.
    while decoder.position() < frames.end {
        let block_start = decoder.position();
        let count = decoder.read(&mut samples);

        for (frame, channels) in (block_start..frames.end).zip(samples[..2 * count].chunks(2)) {
            if channels.iter().any(|sample| sample.abs() > threshold) {
                found.get_or_insert(frame..frame).end = frame + 1;
            }
        }
    }
    found
}
