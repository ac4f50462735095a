//! Finds where a song becomes audible and where it falls silent.
//!
//! Sound is a level that lasts. The level of a short window is compared with the song's loudness,
//! so the peaks of hiss do not count. Several windows in a row must reach it, so clicks do not.
//! The exception is a short chain of hits that leads up to the sound or follows it, as a count-in.
//!
//! Only the silence and a little of the sound next to it are decoded, so a long song costs no more
//! than a short one.

use std::ops::Range;

use jam_media::{Decoder, Refusal, Source};
use jam_proto::crossfade::Audible;
use jam_proto::loudness::Gain;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::Track;

/// Windows of 5 ms are short enough to find the gaps in the crackle of a record.
const WINDOWS_PER_SECOND: u32 = 200;
/// A block of 100 ms is decoded at once. It holds two periods of the lowest audible tone, so its
/// offset from zero is no part of the music.
const BLOCK_WINDOWS: usize = 20;
/// How many blocks of the end are searched first. Each further part is twice as long, because
/// seeking back may read the file from its start.
const FIRST_PART_BLOCKS: u64 = 100;
/// The loudness that is assumed for a song without one, in hundredths of a LUFS.
const DEFAULT_LOUDNESS: i32 = -1800;

/// Soft music, down to the end of a decay. The shortest notes last for about 50 ms.
const SOFT: Criterion = Criterion { below_loudness: 4000, windows_min: 8 };
/// A dry hit, as of a drumstick. A pop of up to 10 ms touches only three windows.
const LOUD: Criterion = Criterion { below_loudness: 2000, windows_min: 4 };

/// A hit is too short to be sound by itself. One of its windows is at most this far below the
/// song's loudness, in hundredths of a dB.
const HIT_BELOW_LOUDNESS: i32 = 2600;
/// A hit rings for at least this long, which the ticks of a record do not.
const HIT_MS_MIN: u64 = 3;
/// A hit is kept if less than this lies between it and what is kept already.
const HIT_GAP_MS: u64 = 1000;
/// A longer chain of hits is steady crackle, and none of it is kept.
const HITS_MAX: usize = 16;
/// How far from the sound hits are searched. A chain that is too long shows within this time.
const HIT_SEARCH_MS: u64 = (HITS_MAX as u64 + 2) * HIT_GAP_MS;

/// A stereo frame.
type Frame = [f32; 2];

/// One kind of sound: so many windows in a row whose RMS level is above a threshold.
#[derive(Clone, Copy)]
struct Criterion {
    /// How far the threshold is below the song's loudness, in hundredths of a dB.
    below_loudness: i32,
    windows_min: u32,
}

/// What is measured of one window.
struct Window {
    /// The RMS level of both channels.
    level: f32,
    /// From the first to the last frame that has a sample above the threshold of [`SOFT`].
    frames: Range<u64>,
}

/// The latest windows in a row that are above the threshold of a [`Criterion`].
struct Run {
    threshold: f32,
    windows_min: u32,
    windows: u32,
    /// The frame at which they begin.
    start: u64,
}

/// Searches a song for sound.
struct Search {
    decoder: Decoder,
    /// In hundredths of a LUFS.
    loudness: i32,
    window_frames: usize,
}

/// Measures the audible part of a track's file. Blocks.
pub(crate) fn measure(source: Source, track: &Track) -> Result<Audible, Refusal> {
    let decoder = Decoder::open(source, track.frames, track.sample_rate)?;
    let loudness = track.loudness.as_ref().map_or(DEFAULT_LOUDNESS, |known| known.integrated);
    let window_frames = (track.sample_rate / WINDOWS_PER_SECOND).max(1) as usize;
    let mut search = Search { decoder, loudness, window_frames };

    let blocks = track.frames.div_ceil(search.block_frames());
    let first_sound = search.sounds(0..blocks).next();
    let frames = match first_sound {
        Some(first) => {
            let first_block = first.start / search.block_frames();
            let end = search.audible_end(first_block..blocks).unwrap_or(first.end);
            search.with_hits(first.start..end, track.frames)
        }
        None => track.frames..track.frames,
    };

    Ok(Audible {
        from: Flicks::from_frames(frames.start, track.sample_rate),
        until: Flicks::from_frames(frames.end, track.sample_rate),
    })
}

impl Search {
    fn block_frames(&self) -> u64 {
        (BLOCK_WINDOWS * self.window_frames) as u64
    }

    fn frames_in(&self, ms: u64) -> u64 {
        self.window_frames as u64 * u64::from(WINDOWS_PER_SECOND) * ms / 1000
    }

    /// Extends `sound` by the chain of hits at either end.
    fn with_hits(&mut self, sound: Range<u64>, song_frames: u64) -> Range<u64> {
        let reach = self.frames_in(HIT_SEARCH_MS);
        let after = self.hits(sound.end..song_frames.min(sound.end + reach));
        let before = self.hits(sound.start.saturating_sub(reach)..sound.start);

        let start = self.end_of_chain(sound.start, before.into_iter().rev());
        start..self.end_of_chain(sound.end, after.into_iter())
    }

    /// The frame to which `hits` extend the sound. They lead away from its `edge`.
    fn end_of_chain(&self, edge: u64, hits: impl Iterator<Item = Range<u64>>) -> u64 {
        let mut end = edge;
        for (kept, hit) in hits.enumerate() {
            let is_before = hit.start < edge;
            let gap = if is_before { end.abs_diff(hit.end) } else { end.abs_diff(hit.start) };
            if gap >= self.frames_in(HIT_GAP_MS) {
                break;
            }
            if kept == HITS_MAX {
                return edge;
            }

            end = if is_before { hit.start } else { hit.end };
        }
        end
    }

    /// The hits that lie wholly within `frames`, in order.
    fn hits(&mut self, frames: Range<u64>) -> Vec<Range<u64>> {
        if frames.is_empty() {
            return Vec::new();
        }

        let blocks = frames.start / self.block_frames()..frames.end.div_ceil(self.block_frames());
        self.decoder.seek(blocks.start * self.block_frames());
        let windows: Vec<Window> = blocks.flat_map(|block| self.read_block(block)).collect();

        let soft = SOFT.threshold(self.loudness);
        let loud = Gain(self.loudness.saturating_sub(HIT_BELOW_LOUDNESS)).factor();
        let mut hits = Vec::new();
        for run in windows.chunk_by(|one, next| one.level > soft && next.level > soft) {
            let hit = run[0].frames.start..run[run.len() - 1].frames.end;
            let is_loud = run.iter().any(|window| window.level > loud);
            let rings = hit.end >= hit.start + self.frames_in(HIT_MS_MIN);
            let is_within = frames.start <= hit.start && hit.end <= frames.end;
            if is_loud && rings && is_within {
                hits.push(hit);
            }
        }
        hits
    }

    /// The frame after the last sound in `blocks`. It searches backwards.
    fn audible_end(&mut self, blocks: Range<u64>) -> Option<u64> {
        let mut part_blocks = FIRST_PART_BLOCKS;
        let mut end = blocks.end;
        while end > blocks.start {
            let start = end.saturating_sub(part_blocks).max(blocks.start);
            // The parts overlap by a block, because a short note may lie across their border.
            if let Some(last) = self.sounds(start..blocks.end.min(end + 1)).last() {
                return Some(last.end);
            }

            end = start;
            part_blocks *= 2;
        }
        None
    }

    /// For each window in `blocks` that completes or continues a sound, the frames of that sound so
    /// far. The blocks are decoded as they are asked for.
    fn sounds(&mut self, blocks: Range<u64>) -> impl Iterator<Item = Range<u64>> {
        let mut soft = Run::new(SOFT, self.loudness);
        let mut loud = Run::new(LOUD, self.loudness);
        self.decoder.seek(blocks.start * self.block_frames());

        blocks.flat_map(move |block| self.read_block(block)).filter_map(move |window| {
            soft.add(&window);
            loud.add(&window);
            (soft.is_sound() || loud.is_sound()).then_some(soft.start..window.frames.end)
        })
    }

    /// Decodes the next block, whose index is `block`, and measures its windows.
    fn read_block(&mut self, block: u64) -> Vec<Window> {
        let mut frames: Vec<Frame> = vec![[0.0; 2]; BLOCK_WINDOWS * self.window_frames];
        let count = self.decoder.read(frames.as_flattened_mut());
        let chunks: Vec<&[Frame]> = frames[..count].chunks(self.window_frames).collect();
        let offset = [0, 1].map(|channel| dc_offset(&chunks, channel));

        let threshold = SOFT.threshold(self.loudness);
        let is_above = |frame: &Frame| frame.iter().any(|sample| sample.abs() > threshold);
        let starts = (block * self.block_frames()..).step_by(self.window_frames);

        let mut windows = Vec::with_capacity(chunks.len());
        for (chunk, start) in chunks.into_iter().zip(starts) {
            let first = chunk.iter().position(is_above).unwrap_or(0);
            let end = chunk.iter().rposition(is_above).map_or(0, |last| last + 1);
            // Where music begins within a block, its offset does not apply to the silence before.
            let level = rms(chunk, offset).min(rms(chunk, [0.0; 2]));
            windows.push(Window { level, frames: start + first as u64..start + end as u64 });
        }
        windows
    }
}

impl Criterion {
    fn threshold(self, loudness: i32) -> f32 {
        Gain(loudness.saturating_sub(self.below_loudness)).factor()
    }
}

impl Run {
    fn new(criterion: Criterion, loudness: i32) -> Self {
        let threshold = criterion.threshold(loudness);
        Self { threshold, windows_min: criterion.windows_min, windows: 0, start: 0 }
    }

    fn add(&mut self, window: &Window) {
        if self.windows == 0 {
            self.start = window.frames.start;
        }
        self.windows = if window.level > self.threshold { self.windows + 1 } else { 0 };
    }

    fn is_sound(&self) -> bool {
        self.windows >= self.windows_min
    }
}

/// The median of the windows' means in one channel. A click would shift the mean of all samples.
fn dc_offset(windows: &[&[Frame]], channel: usize) -> f32 {
    let mut means = Vec::with_capacity(windows.len());
    for window in windows {
        let sum: f32 = window.iter().map(|frame| frame[channel]).sum();
        means.push(sum / window.len() as f32);
    }

    means.sort_by(f32::total_cmp);
    means.get(means.len() / 2).copied().unwrap_or(0.0)
}

/// The root mean square of the samples of both channels, without `offset`.
fn rms(window: &[Frame], offset: Frame) -> f32 {
    let power = |frame: &Frame| (frame[0] - offset[0]).powi(2) + (frame[1] - offset[1]).powi(2);
    let sum: f32 = window.iter().map(power).sum();
    (sum / (2 * window.len()) as f32).sqrt()
}

#[cfg(test)]
mod tests {
    use std::f32::consts::{SQRT_2, TAU};
    use std::io::Cursor;

    use jam_proto::wire::v1::Loudness;
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    const RATE: u32 = 8000;

    fn frames(ms: u32) -> usize {
        (ms * RATE / 1000) as usize
    }

    /// The RMS level that is so many dB above the default loudness.
    fn level(db: i32) -> f32 {
        Gain(DEFAULT_LOUDNESS + 100 * db).factor()
    }

    fn silence(ms: u32) -> Vec<f32> {
        vec![0.0; frames(ms)]
    }

    fn note(hz: f32, db: i32, ms: u32) -> Vec<f32> {
        let amplitude = SQRT_2 * level(db);
        (0..frames(ms)).map(|at| amplitude * (TAU * hz * at as f32 / RATE as f32).sin()).collect()
    }

    fn music(ms: u32) -> Vec<f32> {
        note(400.0, 0, ms)
    }

    /// Clicks of drumsticks that peak at -12 dBFS, each at the start of 500 ms.
    fn sticks(count: usize) -> Vec<f32> {
        let sample = |at: usize| {
            let secs = (at % frames(500)) as f32 / RATE as f32;
            0.25 * (TAU * 2500.0 * secs).sin() * (-secs / 0.002).exp()
        };
        (0..count * frames(500)).map(sample).collect()
    }

    /// White noise whose peaks are 5 dB above its level.
    fn hiss(db: i32, ms: u32) -> Vec<f32> {
        let peak = 3.0_f32.sqrt() * level(db);
        let mut random = StdRng::seed_from_u64(1);
        (0..frames(ms)).map(|_| random.random_range(-peak..peak)).collect()
    }

    /// Measures a mono WAV file that consists of these parts, to the nearest 5 ms.
    fn audible_ms(parts: &[Vec<f32>], loudness: Option<Loudness>) -> Range<i64> {
        let to_bytes = |sample: &f32| ((sample * 32768.0).round() as i16).to_le_bytes();
        let samples: Vec<u8> = parts.iter().flatten().flat_map(to_bytes).collect();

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

        let millis = |time: Flicks| 5 * (time.as_secs_f64() * 200.0).round() as i64;
        millis(audible.from)..millis(audible.until)
    }

    /// Measures 1 s of music with `edge` before and after it, each between two seconds of silence.
    fn audible_ms_between(edge: Vec<f32>) -> Range<i64> {
        let padded = [silence(1000), edge, silence(1000)].concat();
        audible_ms(&[padded.clone(), music(1000), padded], None)
    }

    #[test]
    fn a_song_without_silence_is_audible_throughout() {
        assert_eq!(audible_ms(&[music(3015)], None), 0..3015);
    }

    #[test]
    fn silence_of_any_length_is_left_out_at_the_ends_only() {
        let parts = [silence(35_000), music(1000), silence(20_000), music(2000), silence(75_000)];
        assert_eq!(audible_ms(&parts, None), 35_000..58_000);
    }

    #[test]
    fn sound_with_an_offset_does_not_begin_before_its_time() {
        let shifted: Vec<f32> = music(1060).into_iter().map(|sample| sample + 0.05).collect();
        assert_eq!(audible_ms(&[silence(1020), shifted, silence(1000)], None), 1020..2080);
    }

    #[test]
    fn a_silent_song_has_no_audible_part() {
        assert!(audible_ms(&[silence(2000)], None).is_empty());
    }

    #[test]
    fn the_threshold_follows_the_loudness() {
        let quiet = Loudness { integrated: -5000, true_peak: -4500 };
        let parts = [silence(1000), note(400.0, -50, 2000), silence(1000)];
        assert_eq!(audible_ms(&parts, Some(quiet)), 1000..3000);
    }

    #[test]
    fn clicks_crackle_and_hiss_are_silence() {
        let clicks = |every_ms: u32, width: usize, height: f32| -> Vec<f32> {
            let sample = |at: usize| if at % frames(every_ms) < width { height } else { 0.0 };
            (0..frames(1000)).map(sample).collect()
        };

        for (name, edge) in [
            ("a faint click", clicks(1000, 1, 0.03)),
            ("a click at full scale", clicks(1000, 1, 1.0)),
            ("pops", clicks(333, frames(8), 0.5)),
            ("crackle", clicks(17, 2, 0.1)),
            ("hiss", hiss(-43, 1000)),
            ("an offset", vec![0.01; frames(1000)]),
        ] {
            assert_eq!(audible_ms_between(edge), 3000..4000, "{name}");
        }
    }

    #[test]
    fn a_count_in_and_closing_hits_are_kept_but_a_lone_hit_is_not() {
        let lone = [silence(2000), sticks(1), silence(2000)].concat();
        let parts = [lone.clone(), sticks(4), music(1000), silence(500), sticks(2), lone];
        assert_eq!(audible_ms(&parts, None), 4500..8510);
    }

    #[test]
    fn steady_crackle_next_to_the_music_is_silence() {
        for (every_ms, width_ms) in [(700, 2), (100, 8)] {
            let period = [
                silence(every_ms / 2),
                vec![0.3; frames(width_ms)],
                silence(every_ms / 2 - width_ms),
            ];
            let crackle = period.concat().repeat((7000 / every_ms) as usize);
            let parts = [crackle.clone(), music(1000), crackle];
            assert_eq!(audible_ms(&parts, None), 7000..8000, "every {every_ms} ms");
        }
    }

    #[test]
    fn short_soft_and_low_notes_are_kept() {
        for (hz, db, ms) in [(400.0, -37, 50), (55.0, -33, 200), (1000.0, -10, 20)] {
            let kept = 1000..4000 + 2 * i64::from(ms);
            assert_eq!(audible_ms_between(note(hz, db, ms)), kept, "{hz} Hz");
        }
    }

    #[test]
    fn a_last_note_across_two_parts_of_the_search_is_kept() {
        let parts = [music(1000), silence(975), note(400.0, -35, 50), silence(9975)];
        assert_eq!(audible_ms(&parts, None), 0..2025);
    }

    #[test]
    fn a_slow_swell_and_a_long_decay_are_kept_down_to_the_threshold() {
        let decay: Vec<Vec<f32>> = (0..20).map(|step| note(400.0, -3 * step, 500)).collect();
        let swell: Vec<Vec<f32>> = decay.iter().rev().cloned().collect();
        assert_eq!(audible_ms(&[swell, decay].concat(), None), 3000..17_000);
    }
}
