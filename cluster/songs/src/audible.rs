//! Finds where a song becomes audible and where it falls silent.
//!
//! Only the silence and a little of the sound next to it are decoded, so a long song costs no more
//! than a short one.

use std::ops::Range;

use jam_media::{Decoder, Refusal, Source};
use jam_proto::crossfade::Audible;
use jam_proto::loudness::Gain;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::Track;

/// How much of the end is searched first. Each further part is twice as long, because seeking back
/// may read the file from its start.
const FIRST_PART_SECS: u64 = 10;
/// A sample is silence if it is this far below the song's loudness, in hundredths of a dB.
const SILENCE_BELOW: i32 = 4000;
/// The loudness that is assumed for a song without one, in hundredths of a LUFS.
const DEFAULT_LOUDNESS: i32 = -1800;
const BLOCK_FRAMES: usize = 4096;

/// Searches a song for frames that have a sample above a threshold.
struct Search {
    decoder: Decoder,
    threshold: f32,
}

/// Measures the audible part of a track's file. Blocks.
pub(crate) fn measure(source: Source, track: &Track) -> Result<Audible, Refusal> {
    let decoder = Decoder::open(source, track.frames, track.sample_rate)?;
    let loudness = track.loudness.as_ref().map_or(DEFAULT_LOUDNESS, |known| known.integrated);
    let threshold = Gain(loudness.saturating_sub(SILENCE_BELOW)).factor();
    let mut search = Search { decoder, threshold };

    let first = search.audible_frames(0..track.frames).next().unwrap_or(track.frames);
    let end = search.audible_end(first, FIRST_PART_SECS * u64::from(track.sample_rate));
    Ok(Audible {
        from: Flicks::from_frames(first, track.sample_rate),
        until: Flicks::from_frames(end, track.sample_rate),
    })
}

impl Search {
    /// The frame after the last audible one. It searches backwards as far as frame `first`.
    fn audible_end(&mut self, first: u64, mut part_frames: u64) -> u64 {
        let mut end = self.decoder.frames();
        while end > first {
            let start = end.saturating_sub(part_frames).max(first);
            if let Some(last) = self.audible_frames(start..end).last() {
                return last + 1;
            }

            end = start;
            part_frames *= 2;
        }
        first
    }

    /// The audible ones among `frames`, in order. They are decoded as they are asked for.
    fn audible_frames(&mut self, frames: Range<u64>) -> impl Iterator<Item = u64> {
        let mut block = vec![0.0_f32; 2 * BLOCK_FRAMES];
        let start = frames.start;
        self.decoder.seek(start);

        frames.filter(move |frame| {
            let index = ((frame - start) % BLOCK_FRAMES as u64) as usize;
            if index == 0 {
                self.decoder.read(&mut block);
            }
            block[2 * index..2 * index + 2].iter().any(|sample| sample.abs() > self.threshold)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use jam_proto::wire::v1::Loudness;

    use super::*;

    const RATE: u32 = 8000;
    const LOUD: i16 = 8000;
    /// About 70 dB below full scale.
    const HISS: i16 = 10;

    /// Measures a mono WAV file of square waves. Each part is an amplitude and its seconds.
    fn audible_secs(parts: &[(i16, u32)], loudness: Option<Loudness>) -> Range<f64> {
        let wave = |(amplitude, secs): &(i16, u32)| {
            [*amplitude, -*amplitude].into_iter().cycle().take((secs * RATE) as usize)
        };
        let samples: Vec<u8> = parts.iter().flat_map(wave).flat_map(i16::to_le_bytes).collect();

        let size = samples.len() as u32;
        let mut file = b"RIFF".to_vec();
        file.extend((36 + size).to_le_bytes());
        file.extend(b"WAVEfmt ");
        file.extend([16, 0x0001_0001, RATE, 2 * RATE, 0x0010_0002].map(u32::to_le_bytes).concat());
        file.extend(b"data");
        file.extend(size.to_le_bytes());
        file.extend(samples);

        let frames = u64::from(size / 2);
        let track = Track { frames, sample_rate: RATE, loudness, ..Track::default() };
        let bytes = file.len() as u64;
        let audible = measure(jam_media::source(Cursor::new(file), bytes), &track).expect("a song");
        audible.from.as_secs_f64()..audible.until.as_secs_f64()
    }

    #[test]
    fn a_song_without_silence_is_audible_throughout() {
        assert_eq!(audible_secs(&[(LOUD, 3)], None), 0.0..3.0);
    }

    #[test]
    fn silence_of_any_length_is_left_out_at_the_ends_only() {
        let parts = [(0, 35), (LOUD, 1), (0, 20), (LOUD, 2), (HISS, 75)];
        assert_eq!(audible_secs(&parts, None), 35.0..58.0);
    }

    #[test]
    fn a_silent_song_has_no_audible_part() {
        assert!(audible_secs(&[(0, 2)], None).is_empty());
    }

    #[test]
    fn the_threshold_follows_the_loudness() {
        let quiet = Loudness { integrated: -5000, true_peak: -4500 };
        assert_eq!(audible_secs(&[(0, 1), (HISS, 2), (0, 1)], Some(quiet)), 1.0..3.0);
    }
}
