//! Measures the true peak, which is the highest level that the signal reaches, even between samples
//! (ITU-R BS.1770-5, annex 2).
//!
//! The interpolation filter is that of the `ebur128` crate, so both find the same peak: a
//! Hann-windowed sinc with 48 taps at four times the rate. For speed, the samples of a block are
//! filtered in parallel lanes, and a block that can't exceed the peak so far is not filtered at
//! all.

use std::f64::consts::PI;

const CHANNELS: usize = 2;
/// The length of the filter at the oversampled rate.
const TAPS: usize = 48;
/// The number of samples that are processed in parallel, so that the compiler can vectorize.
const LANES: usize = 16;
/// The frames that are filtered or skipped together.
const BLOCK_FRAMES: usize = 64;
/// The samples that are kept from before a block. The filter reaches back by less than the taps of
/// one phase.
const HISTORY: usize = 24;

/// Measures the true peak of stereo samples that are added in order.
pub(crate) struct TruePeak {
    /// One filter for each position between two samples. The tap for the newest sample comes last.
    phases: Vec<Vec<f32>>,
    /// The largest factor by which the filtered signal can exceed its highest sample.
    gain_max: f32,
    peak: f32,
    channels: [Channel; CHANNELS],
    /// The frames in the current block so far.
    frames_in_block: usize,
}

/// The current block of one channel, preceded by its history.
#[derive(Clone)]
struct Channel {
    samples: [f32; HISTORY + BLOCK_FRAMES],
    /// The highest level in the history.
    history_peak: f32,
}

impl TruePeak {
    /// Creates a meter for this sample rate. From 192 kHz on, no oversampling is needed.
    pub(crate) fn new(rate: u32) -> Self {
        let oversampling = match rate {
            ..96_000 => 4,
            96_000..192_000 => 2,
            _ => 1,
        };

        // Phase 0 needs no filter, since it is the samples themselves.
        let phases: Vec<Vec<f32>> =
            (1..oversampling).map(|phase| taps(phase, oversampling)).collect();
        let gains = phases.iter().map(|taps| taps.iter().map(|tap| tap.abs()).sum::<f32>());
        let channel = Channel { samples: [0.0; HISTORY + BLOCK_FRAMES], history_peak: 0.0 };
        Self {
            gain_max: gains.fold(1.0, f32::max),
            phases,
            peak: 0.0,
            channels: [channel.clone(), channel],
            frames_in_block: 0,
        }
    }

    /// Adds interleaved stereo samples.
    pub(crate) fn add_samples(&mut self, samples: &[f32]) {
        let mut frames = samples.as_chunks::<CHANNELS>().0;
        while !frames.is_empty() {
            let left_in_block = BLOCK_FRAMES - self.frames_in_block;
            let (now, later) = frames.split_at(frames.len().min(left_in_block));
            for (side, channel) in self.channels.iter_mut().enumerate() {
                let slots = &mut channel.samples[HISTORY + self.frames_in_block..][..now.len()];
                for (slot, frame) in slots.iter_mut().zip(now) {
                    *slot = frame[side];
                }
            }

            self.frames_in_block += now.len();
            frames = later;
            if self.frames_in_block == BLOCK_FRAMES {
                self.end_block();
            }
        }
    }

    /// The highest true peak of either channel, relative to full scale.
    pub(crate) fn peak(mut self) -> f32 {
        // The last block is padded with silence. The filter's ringing in that padding is not
        // measured.
        let frames = self.frames_in_block;
        for channel in &mut self.channels {
            channel.samples[HISTORY + frames..].fill(0.0);
        }
        self.update_peak(frames);
        self.peak
    }

    /// Measures a full block, and keeps its end as the history of the next one.
    fn end_block(&mut self) {
        self.update_peak(BLOCK_FRAMES);
        for channel in &mut self.channels {
            channel.samples.copy_within(BLOCK_FRAMES.., 0);
        }
        self.frames_in_block = 0;
    }

    /// Looks for a higher peak in the first `frames` of the block.
    fn update_peak(&mut self, frames: usize) {
        for channel in &mut self.channels {
            let block_peak = highest(&channel.samples[HISTORY..]);
            let input_peak = block_peak.max(channel.history_peak);
            channel.history_peak = highest(&channel.samples[BLOCK_FRAMES..]);
            self.peak = self.peak.max(block_peak);

            // Filtering is skipped if it can't produce a new peak.
            if input_peak * self.gain_max <= self.peak {
                continue;
            }
            for taps in &self.phases {
                self.peak = self.peak.max(filtered_peak(taps, &channel.samples, frames));
            }
        }
    }
}

/// The largest absolute value among the samples. NaN is ignored.
pub(crate) fn highest(samples: &[f32]) -> f32 {
    let mut lanes = [0f32; LANES];
    let (chunks, rest) = samples.as_chunks::<LANES>();
    for chunk in chunks {
        for (lane, sample) in lanes.iter_mut().zip(chunk) {
            *lane = higher(*lane, *sample);
        }
    }
    lanes.iter().chain(rest).fold(0.0, |peak, sample| higher(peak, *sample))
}

fn higher(peak: f32, sample: f32) -> f32 {
    let level = sample.abs();
    if level > peak { level } else { peak }
}

/// The largest absolute value that one phase's filter produces for the first `frames` of a block.
fn filtered_peak(taps: &[f32], samples: &[f32; HISTORY + BLOCK_FRAMES], frames: usize) -> f32 {
    let mut peak = 0.0;
    for from in (0..frames).step_by(LANES) {
        let mut sums = [0f32; LANES];
        let first = HISTORY + from + 1 - taps.len();
        for (tap, at) in taps.iter().zip(first..) {
            let samples: &[f32; LANES] =
                samples[at..at + LANES].try_into().expect("they are as many as lanes");
            for (sum, sample) in sums.iter_mut().zip(samples) {
                *sum += tap * sample;
            }
        }

        let used_lanes = LANES.min(frames - from);
        peak = sums[..used_lanes].iter().fold(peak, |peak, sum| higher(peak, *sum));
    }
    peak
}

/// The taps of one phase for oversampling by `factor`. The tap for the oldest sample comes first.
fn taps(phase: usize, factor: usize) -> Vec<f32> {
    let tap = |j: usize| {
        let from_middle = (j as f64 - TAPS as f64 / 2.0) * PI / factor as f64;
        let window = 0.5 * (1.0 - f64::cos(2.0 * PI * j as f64 / TAPS as f64));
        (if from_middle == 0.0 { window } else { window * from_middle.sin() / from_middle }) as f32
    };
    (phase..TAPS).step_by(factor).map(tap).rev().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use ebur128::{EbuR128, Mode};

    fn noise(frames: usize, seed: u32) -> Vec<f32> {
        let mut state = seed;
        let sample = std::iter::repeat_with(|| {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            (state >> 8) as f32 / (1 << 23) as f32 - 1.0
        });
        sample.take(frames * CHANNELS).collect()
    }

    fn expected(rate: u32, samples: &[f32]) -> f64 {
        let mut meter = EbuR128::new(2, rate, Mode::TRUE_PEAK).expect("a rate");
        meter.add_frames_f32(samples).expect("samples");
        let peak = |channel| meter.true_peak(channel).expect("a channel");
        peak(0).max(peak(1))
    }

    fn measured(rate: u32, samples: &[f32], chunk_frames: usize) -> f64 {
        let mut meter = TruePeak::new(rate);
        for chunk in samples.chunks(chunk_frames * CHANNELS) {
            meter.add_samples(chunk);
        }
        f64::from(meter.peak())
    }

    /// The length varies, and so does the position at which the level rises.
    #[test]
    fn true_peak_matches_the_ebur128_crate() {
        for rate in [8000, 44_100, 95_999, 96_000, 191_999, 192_000, 768_000] {
            for frames in [0, 1, 11, 63, 64, 65, 127, 5000] {
                for rise in [0, frames / 3, frames] {
                    let mut samples = noise(frames, (frames + rise) as u32);
                    for sample in &mut samples[..rise * 2] {
                        *sample *= 0.3;
                    }

                    let expected = expected(rate, &samples);
                    for chunk_frames in [1, 64, 1009] {
                        let found = measured(rate, &samples, chunk_frames);
                        let off = (found - expected).abs();
                        assert!(off <= 4e-6, "{rate} Hz, {frames}: {found}, not {expected}");
                    }
                }
            }
        }
    }

    #[test]
    fn a_peak_between_two_samples_is_found() {
        // A tone at a quarter of the rate, sampled at 45°, peaks 3 dB above its samples.
        let samples: Vec<f32> =
            (0..2000).flat_map(|n| [[0.5, 0.5, -0.5, -0.5][n % 4]; CHANNELS]).collect();
        let found = measured(44_100, &samples, 100);
        assert!((found - 0.5 * 2f64.sqrt()).abs() < 0.02, "{found}");
    }

    #[test]
    fn nan_samples_are_ignored() {
        let mut samples = noise(1000, 5);
        let expected = measured(44_100, &samples, 100);
        samples.extend([f32::NAN; 2]);
        assert_eq!(measured(44_100, &samples, 100), expected);
        samples.extend([f32::INFINITY; 2]);
        assert_eq!(measured(44_100, &samples, 100), f64::INFINITY);
    }
}
