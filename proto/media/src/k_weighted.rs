//! Integrated loudness of stereo (ITU-R BS.1770-5, annex 1): the mean power behind the K filter,
//! without the quiet parts.
//!
//! It finds what the `ebur128` crate finds, which the tests hold it to. That crate filters one
//! channel after the other and squares each sample four times, which took as long as decoding the
//! song. Here both channels go side by side, and each sample is squared once.

use std::array::from_fn;
use std::f64::consts::PI;

/// A value for the left channel and one for the right.
type Pair = [f64; 2];

/// A gating block has 400 ms, and one begins every 100 ms.
const STEPS_PER_BLOCK: usize = 4;
const STEPS_PER_SECOND: u32 = 10;
/// Makes up for the filter's gain at 997 Hz, dB.
const OFFSET: f64 = -0.691;
/// Blocks below this count for nothing, LUFS.
const ABSOLUTE_GATE: f64 = -70.0;
/// Nor do those that are this much below the loudness of the rest, LU.
const RELATIVE_GATE: f64 = 10.0;
/// What rings in a filter is over below this. Else it would become subnormal, which processors are
/// slow with.
const RUNG_OUT: f64 = 1e-30;

// The standard gives the two stages for 48 kHz only. These are their analogue forms, from B. De
// Man, "Evaluation of Implementations of the EBU R128 Loudness Measurement", AES Convention 145,
// 2018.
const SHELF_HZ: f64 = 1_681.974_450_955_533;
const SHELF_Q: f64 = 0.707_175_236_955_419_6;
const SHELF_DB: f64 = 3.999_843_853_973_347;
const SHELF_MIDDLE: f64 = 0.499_666_774_154_541_6;
const HIGH_PASS_HZ: f64 = 38.135_470_876_024_44;
const HIGH_PASS_Q: f64 = 0.500_327_037_323_877_3;

/// Listens to stereo from its first sample to its last.
pub(crate) struct KWeighted {
    stages: [Biquad; 2],
    step_frames: usize,
    /// Frames of the current step so far, and the sum of their squares.
    held: usize,
    squares: Pair,
    /// The power of each whole step.
    steps: Vec<f64>,
}

impl KWeighted {
    /// For sound of this rate. `None`: the rate is too low for the filter.
    pub(crate) fn new(rate: u32) -> Option<Self> {
        (f64::from(rate) > 2.0 * SHELF_HZ).then(|| Self {
            stages: [Biquad::shelf(rate), Biquad::high_pass(rate)],
            step_frames: ((rate + STEPS_PER_SECOND / 2) / STEPS_PER_SECOND) as usize,
            held: 0,
            squares: [0.0; 2],
            steps: Vec::new(),
        })
    }

    /// Hears interleaved stereo.
    pub(crate) fn hear(&mut self, samples: &[f32]) {
        let mut frames = samples.as_chunks::<2>().0;
        while !frames.is_empty() {
            let (now, later) = frames.split_at(frames.len().min(self.step_frames - self.held));
            // As copies they stay in registers.
            let ([mut shelf, mut high_pass], mut squares) = (self.stages, self.squares);
            for [left, right] in now {
                let out = high_pass.next(shelf.next([f64::from(*left), f64::from(*right)]));
                squares = from_fn(|side| squares[side] + out[side] * out[side]);
            }
            (self.stages, self.squares) = ([shelf, high_pass], squares);
            self.held += now.len();
            frames = later;
            if self.held == self.step_frames {
                self.end_step();
            }
        }
    }

    /// The integrated loudness, LUFS. `None`: no block is loud enough.
    pub(crate) fn loudness(&self) -> Option<f64> {
        let ungated = self.loudness_above(ABSOLUTE_GATE)?;
        self.loudness_above(ABSOLUTE_GATE.max(ungated - RELATIVE_GATE))
    }

    fn end_step(&mut self) {
        self.steps.push((self.squares[0] + self.squares[1]) / self.step_frames as f64);
        (self.held, self.squares) = (0, [0.0; 2]);
        let rings = self.stages.iter_mut().flat_map(|stage| stage.state.as_flattened_mut());
        rings.filter(|value| value.abs() < RUNG_OUT).for_each(|value| *value = 0.0);
    }

    /// That of all blocks together that are louder than `gate`.
    fn loudness_above(&self, gate: f64) -> Option<f64> {
        let lufs = |power: f64| OFFSET + 10.0 * power.log10();
        let blocks = self.steps.windows(STEPS_PER_BLOCK);
        let powers = blocks.map(|steps| steps.iter().sum::<f64>() / STEPS_PER_BLOCK as f64);
        let loud = powers.filter(|power| lufs(*power) > gate);
        let (sum, count) = loud.fold((0.0, 0), |(sum, count), power| (sum + power, count + 1));
        (count > 0).then(|| lufs(sum / f64::from(count)))
    }
}

/// A filter of the second order, in transposed direct form II.
#[derive(Clone, Copy)]
struct Biquad {
    forward: [f64; 3],
    back: [f64; 2],
    state: [Pair; 2],
}

impl Biquad {
    /// Stands for a listener's head.
    fn shelf(rate: u32) -> Self {
        let high = 10f64.powf(SHELF_DB / 20.0);
        let zeros = bilinear([high, high.powf(SHELF_MIDDLE) / SHELF_Q, 1.0], SHELF_HZ, rate);
        let poles = bilinear([1.0, 1.0 / SHELF_Q, 1.0], SHELF_HZ, rate);
        Self::new(zeros.map(|zero| zero / poles[0]), poles)
    }

    /// Takes out the deep bass.
    fn high_pass(rate: u32) -> Self {
        Self::new([1.0, -2.0, 1.0], bilinear([1.0, 1.0 / HIGH_PASS_Q, 1.0], HIGH_PASS_HZ, rate))
    }

    fn new(forward: [f64; 3], [scale, first, second]: [f64; 3]) -> Self {
        Self { forward, back: [first / scale, second / scale], state: [[0.0; 2]; 2] }
    }

    #[inline]
    fn next(&mut self, input: Pair) -> Pair {
        let Self { forward, back, state: [near, far] } = *self;
        let out: Pair = from_fn(|side| forward[0] * input[side] + near[side]);
        self.state = [
            from_fn(|side| forward[1] * input[side] + far[side] - back[0] * out[side]),
            from_fn(|side| forward[2] * input[side] - back[1] * out[side]),
        ];
        out
    }
}

/// The bilinear transform of `a s² + b s + c`, where `s` is 1 at `hz`.
fn bilinear([a, b, c]: [f64; 3], hz: f64, rate: u32) -> [f64; 3] {
    let warped = (PI * hz / f64::from(rate)).tan();
    let (b, c) = (b * warped, c * warped * warped);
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
    fn it_is_what_ebur128_finds() {
        for rate in [8000, 11_025, 44_100, 48_000, 192_000] {
            for levels in [&[0.5][..], &[0.9, 0.0, 0.1, 0.3, 1e-4], &[6e-4, 3e-4, 1e-4]] {
                let samples = music(rate, levels);
                let mut theirs = EbuR128::new(2, rate, Mode::I).expect("a rate");
                theirs.add_frames_f32(&samples).expect("samples");
                let expected = theirs.loudness_global().expect("it was measured");
                let mut ours = KWeighted::new(rate).expect("a rate");
                samples.chunks(2 * 1009).for_each(|samples| ours.hear(samples));
                let found = ours.loudness().expect("it sounds");
                assert!((found - expected).abs() < 1e-3, "{rate} Hz: {found}, not {expected}");
            }
        }
    }
}
