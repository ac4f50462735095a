//! Resamples a source to the rate of live sound, at a speed that may change from block to block.

use jam_media::Filter;

pub(crate) struct Resampler {
    in_rate: u32,
    /// Input frames for each output frame, at a speed of 1.
    ratio: f64,
    filter: Filter,
    left: Vec<f32>,
    right: Vec<f32>,
    /// The position of the next output frame's first tap in `left` and `right`.
    at: f64,
}

impl Resampler {
    pub(crate) fn new(in_rate: u32, out_rate: u32) -> Self {
        let ratio = f64::from(in_rate) / f64::from(out_rate);
        let filter = Filter::new(ratio);
        // The first output frame is then the first input frame.
        let preroll = vec![0.0; filter.taps() / 2 - 1];
        Self { in_rate, ratio, filter, left: preroll.clone(), right: preroll, at: 0.0 }
    }

    pub(crate) fn in_rate(&self) -> u32 {
        self.in_rate
    }

    /// Appends the frames that the input so far determines. A speed above 1 yields fewer.
    pub(crate) fn run(&mut self, stereo: &[f32], speed: f64, out: &mut Vec<f32>) {
        for [left, right] in stereo.as_chunks::<2>().0 {
            self.left.push(bounded(*left));
            self.right.push(bounded(*right));
        }

        let taps = self.filter.taps();
        while self.at as usize + taps <= self.left.len() {
            let span = self.at as usize..self.at as usize + taps;
            let fraction = self.at.fract();
            out.extend(self.filter.at(fraction, &self.left[span.clone()], &self.right[span]));
            self.at += self.ratio * speed;
        }

        let used = (self.at as usize).min(self.left.len());
        self.left.drain(..used);
        self.right.drain(..used);
        self.at -= used as f64;
    }
}

/// Floats from a pipe can have any value, and a NaN would stay in the encoder's state.
fn bounded(sample: f32) -> f32 {
    if sample.is_nan() { 0.0 } else { sample.clamp(-1.0, 1.0) }
}

#[cfg(test)]
mod tests {
    use std::f64::consts::TAU;

    use super::*;

    #[test]
    fn a_tone_stays_whole_across_blocks_at_any_speed() {
        let tone = |secs: f64| (0.5 * (TAU * 1000.0 * secs).sin()) as f32;
        for (rate, speed) in [(44_100, 1.0), (48_000, 1.0005), (96_000, 0.9995), (8_000, 1.0)] {
            let input: Vec<f32> =
                (0..rate).flat_map(|n| [tone(f64::from(n) / f64::from(rate)), 0.0]).collect();
            let mut resampler = Resampler::new(rate, 48_000);
            let mut out = Vec::new();
            for block in input.chunks(2 * 37) {
                resampler.run(block, speed, &mut out);
            }

            assert!(out.len() > 2 * 47_700, "{rate}");
            for (n, frame) in out.chunks(2).enumerate().skip(500) {
                let error = frame[0] - tone(n as f64 * speed / 48_000.0);
                assert!(error.abs() < 1e-3 && frame[1] == 0.0, "{rate}: frame {n}");
            }
        }
    }

    #[test]
    fn non_finite_input_gives_finite_output() {
        let mut out = Vec::new();
        Resampler::new(48_000, 48_000).run(&[f32::NAN, f32::INFINITY].repeat(200), 1.0, &mut out);
        assert!(!out.is_empty() && out.iter().all(|sample| sample.is_finite()));
    }
}
