//! The integrated loudness of stereo (ITU-R BS.1770-5, annex 1): the mean power after the K filter,
//! with the quiet parts gated out.
//!
//! The tests check that the result matches the `ebur128` crate. That crate filters one channel
//! after the other and squares each sample four times, which takes as long as decoding the song.
//! This module filters both channels in parallel and squares each sample once.

use std::array::from_fn;
use std::f64::consts::PI;

/// A value for the left channel and one for the right.
type Pair = [f64; 2];

/// A gating block lasts 400 ms, and a new one starts at every step of 100 ms.
const STEPS_PER_BLOCK: usize = 4;
const STEPS_PER_SECOND: u32 = 10;
/// Compensates for the filter's gain at 997 Hz, in dB.
const OFFSET: f64 = -0.691;
/// Blocks below this loudness are ignored, in LUFS.
const ABSOLUTE_GATE: f64 = -70.0;
/// Blocks that are this far below the loudness of the rest are ignored too, in LU.
const RELATIVE_GATE: f64 = 10.0;
/// Filter state below this is set to zero. It would otherwise decay into subnormal numbers, which
/// are slow to compute with.
const FLUSH_THRESHOLD: f64 = 1e-30;

// The standard gives the two filter stages only for 48 kHz. These are their analogue forms, from B.
// De Man, "Evaluation of Implementations of the EBU R128 Loudness Measurement", AES Convention 145,
// 2018.
const SHELF_HZ: f64 = 1_681.974_450_955_533;
const SHELF_Q: f64 = 0.707_175_236_955_419_6;
const SHELF_DB: f64 = 3.999_843_853_973_347;
const SHELF_MIDDLE: f64 = 0.499_666_774_154_541_6;
const HIGH_PASS_HZ: f64 = 38.135_470_876_024_44;
const HIGH_PASS_Q: f64 = 0.500_327_037_323_877_3;

/// Measures the loudness of stereo samples that are added in order.
pub(crate) struct KWeighted {
    stages: [Biquad; 2],
    step_frames: usize,
    /// The frames in the current step so far.
    frames_in_step: usize,
    /// The sum of their squares.
    squares: Pair,
    /// The power of each complete step.
    steps: Vec<f64>,
}

impl KWeighted {
    /// Returns `None` if the sample rate is too low for the filter.
    pub(crate) fn new(rate: u32) -> Option<Self> {
        (f64::from(rate) > 2.0 * SHELF_HZ).then(|| Self {
            stages: [Biquad::shelf(rate), Biquad::high_pass(rate)],
            step_frames: ((rate + STEPS_PER_SECOND / 2) / STEPS_PER_SECOND) as usize,
            frames_in_step: 0,
            squares: [0.0; 2],
            steps: Vec::new(),
        })
    }

    /// Adds interleaved stereo samples.
    pub(crate) fn add_samples(&mut self, samples: &[f32]) {
        let mut frames = samples.as_chunks::<2>().0;
        while !frames.is_empty() {
            let left_in_step = self.step_frames - self.frames_in_step;
            let (now, later) = frames.split_at(frames.len().min(left_in_step));

            // Local copies stay in registers.
            let [mut shelf, mut high_pass] = self.stages;
            let mut squares = self.squares;
            for [left, right] in now {
                let out = high_pass.next(shelf.next([f64::from(*left), f64::from(*right)]));
                squares = from_fn(|side| squares[side] + out[side] * out[side]);
            }
            self.stages = [shelf, high_pass];
            self.squares = squares;

            self.frames_in_step += now.len();
            frames = later;
            if self.frames_in_step == self.step_frames {
                self.end_step();
            }
        }
    }

    /// The integrated loudness in LUFS, or `None` if no block is loud enough.
    pub(crate) fn loudness(&self) -> Option<f64> {
        let ungated = self.loudness_above(ABSOLUTE_GATE)?;
        self.loudness_above(ABSOLUTE_GATE.max(ungated - RELATIVE_GATE))
    }

    fn end_step(&mut self) {
        self.steps.push((self.squares[0] + self.squares[1]) / self.step_frames as f64);
        self.frames_in_step = 0;
        self.squares = [0.0; 2];

        for stage in &mut self.stages {
            for value in stage.state.as_flattened_mut() {
                if value.abs() < FLUSH_THRESHOLD {
                    *value = 0.0;
                }
            }
        }
    }

    /// The combined loudness of all blocks that are louder than `gate`.
    fn loudness_above(&self, gate: f64) -> Option<f64> {
        let lufs = |power: f64| OFFSET + 10.0 * power.log10();

        let mut total_power = 0.0;
        let mut blocks = 0_i32;
        for steps in self.steps.windows(STEPS_PER_BLOCK) {
            let power = steps.iter().sum::<f64>() / STEPS_PER_BLOCK as f64;
            if lufs(power) > gate {
                total_power += power;
                blocks += 1;
            }
        }
        (blocks > 0).then(|| lufs(total_power / f64::from(blocks)))
    }
}

/// A second-order filter in transposed direct form II.
#[derive(Clone, Copy)]
struct Biquad {
    feedforward: [f64; 3],
    feedback: [f64; 2],
    state: [Pair; 2],
}

impl Biquad {
    /// The first stage, which models the acoustic effect of a listener's head.
    fn shelf(rate: u32) -> Self {
        let high = 10f64.powf(SHELF_DB / 20.0);
        let zeros = bilinear([high, high.powf(SHELF_MIDDLE) / SHELF_Q, 1.0], SHELF_HZ, rate);
        let poles = bilinear([1.0, 1.0 / SHELF_Q, 1.0], SHELF_HZ, rate);
        Self::new(zeros.map(|zero| zero / poles[0]), poles)
    }

    /// The second stage, which removes the deep bass.
    fn high_pass(rate: u32) -> Self {
        Self::new([1.0, -2.0, 1.0], bilinear([1.0, 1.0 / HIGH_PASS_Q, 1.0], HIGH_PASS_HZ, rate))
    }

    /// Takes the coefficients of the numerator and the denominator, and normalizes the latter.
    fn new(feedforward: [f64; 3], [scale, first, second]: [f64; 3]) -> Self {
        Self { feedforward, feedback: [first / scale, second / scale], state: [[0.0; 2]; 2] }
    }

    #[inline]
    fn next(&mut self, input: Pair) -> Pair {
        let Self { feedforward, feedback, state: [near, far] } = *self;
        let out: Pair = from_fn(|side| feedforward[0] * input[side] + near[side]);
        self.state = [
            from_fn(|side| feedforward[1] * input[side] + far[side] - feedback[0] * out[side]),
            from_fn(|side| feedforward[2] * input[side] - feedback[1] * out[side]),
        ];
        out
    }
}

/// The bilinear transform of `a s² + b s + c`, where `s` is 1 at `hz`.
fn bilinear([a, b, c]: [f64; 3], hz: f64, rate: u32) -> [f64; 3] {
    let warped = (PI * hz / f64::from(rate)).tan();
    let b = b * warped;
    let c = c * warped * warped;
    [a + b + c, 2.0 * (c - a), a - b + c]
}

#[cfg(test)]
mod tests {
    use ebur128::{EbuR128, Mode};

    use super::*;

    /// A sweep on the left and a deep tone on the right, with a second at each of these levels.
    fn music(rate: u32, levels: &[f64]) -> Vec<f32> {
        let frames = (0..levels.len() * rate as usize).map(|frame| {
            let secs = frame as f64 / f64::from(rate);
            [2000.0 * secs * secs, 300.0 * secs].map(|turn| turn.sin() * levels[secs as usize])
        });
        frames.flatten().map(|sample| sample as f32).collect()
    }

    #[test]
    fn loudness_matches_the_ebur128_crate() {
        for rate in [8000, 11_025, 44_100, 48_000, 192_000] {
            for levels in [&[0.5][..], &[0.9, 0.0, 0.1, 0.3, 1e-4], &[6e-4, 3e-4, 1e-4]] {
                let samples = music(rate, levels);
                let mut theirs = EbuR128::new(2, rate, Mode::I).expect("a rate");
                theirs.add_frames_f32(&samples).expect("samples");
                let expected = theirs.loudness_global().expect("it was measured");

                let mut ours = KWeighted::new(rate).expect("a rate");
                for chunk in samples.chunks(2 * 1009) {
                    ours.add_samples(chunk);
                }
                let found = ours.loudness().expect("it sounds");
                assert!((found - expected).abs() < 1e-3, "{rate} Hz: {found}, not {expected}");
            }
        }
    }
}
