//! The interpolation filter for resampling, which computes the signal between two frames.
//!
//! A low-pass filter is tabulated for many fractions of a frame, and the taps for any other
//! fraction are interpolated linearly between two rows. So it suits a player, whose step size
//! varies, as well as a conversion at a fixed ratio. It adds no delay, because the caller names the
//! exact position.

use std::f64::consts::PI;

const CHANNELS: usize = 2;

/// A low-pass filter for any fraction of an input frame. It is a Kaiser-windowed sinc, whose length
/// and beta follow from the passband and the stopband (Oppenheim and Schafer, "Discrete-Time Signal
/// Processing", 7.5.3).
pub struct Filter {
    taps: usize,
    /// One row of taps for each of the equally spaced fractions from 0 to 1, inclusive.
    rows: Vec<f32>,
}

/// The number of taps when upsampling. Downsampling needs more, in proportion to the ratio.
///
/// The response is -6 dB at half the lower rate. At 44.1 kHz it is flat up to 20 kHz, and the
/// stopband starts at 24.1 kHz. Content between 20 and 22.05 kHz is mirrored, but only to inaudible
/// frequencies.
const TAPS: usize = 72;
/// This gives a stopband attenuation of 104 dB.
const KAISER_BETA: f64 = 10.4;
/// The error of linear interpolation between two rows is at most (2πf)²/8 times their squared
/// distance, where f is the frequency relative to the sample rate. At 20 kHz that is -108 dB.
const FRACTIONS: usize = 512;
/// This suffices for inputs of up to 1.4 MHz. A filter for the rate that a corrupt header may claim
/// would take gigabytes.
const RATIO_MAX: f64 = 32.0;
/// The number of sums that are kept in parallel, so that the compiler can vectorize them.
const LANES: usize = 8;

impl Filter {
    /// Creates a filter for `ratio` input frames per output frame.
    pub fn new(ratio: f64) -> Self {
        let stretch = ratio.clamp(1.0, RATIO_MAX);
        let taps = ((TAPS as f64 * stretch).ceil() as usize).next_multiple_of(LANES);
        // A wider filter changes less from one fraction to the next.
        let fractions = (FRACTIONS as f64 / stretch).ceil() as usize;

        let mut rows = Vec::with_capacity((fractions + 1) * taps);
        for row in 0..=fractions {
            let fraction = row as f64 / fractions as f64;
            let row: Vec<f64> =
                (0..taps).map(|tap| impulse(tap, taps, fraction, 1.0 / stretch)).collect();
            // Each row is normalized so that a constant signal passes unchanged.
            let sum: f64 = row.iter().sum();
            rows.extend(row.iter().map(|tap| (tap / sum) as f32));
        }
        Self { taps, rows }
    }

    /// The number of input frames that one output frame is computed from, a multiple of 8. Half of
    /// them are at or before its position.
    pub fn taps(&self) -> usize {
        self.taps
    }

    /// Computes one output frame from `left` and `right`, which hold [`Filter::taps`] samples each.
    ///
    /// Its position is `fraction` of a frame after the sample at index `taps / 2 - 1`. `fraction`
    /// is at least 0 and less than 1.
    pub fn at(&self, fraction: f64, left: &[f32], right: &[f32]) -> [f32; CHANNELS] {
        let fractions = self.rows.len() / self.taps - 1;
        let exact_row = fraction * fractions as f64;
        let row = exact_row as usize;
        let weight = (exact_row - row as f64) as f32;
        let (before, after) = self.rows[row * self.taps..(row + 2) * self.taps].split_at(self.taps);

        let mut sum_left = [0.0; LANES];
        let mut sum_right = [0.0; LANES];
        let taps = before.as_chunks::<LANES>().0.iter().zip(after.as_chunks::<LANES>().0);
        let samples = left.as_chunks::<LANES>().0.iter().zip(right.as_chunks::<LANES>().0);
        for ((before, after), (left, right)) in taps.zip(samples) {
            for lane in 0..LANES {
                let tap = before[lane] + weight * (after[lane] - before[lane]);
                sum_left[lane] += tap * left[lane];
                sum_right[lane] += tap * right[lane];
            }
        }

        [sum_left.iter().sum(), sum_right.iter().sum()]
    }
}

/// One tap of a filter with `taps` taps, whose peak is `fraction` after tap `taps / 2 - 1`.
fn impulse(tap: usize, taps: usize, fraction: f64, cutoff: f64) -> f64 {
    let half = taps as f64 / 2.0;
    let from_peak = tap as f64 - (half - 1.0) - fraction;
    let from_edge = 1.0 - (from_peak / half).powi(2);
    sinc(cutoff * from_peak) * bessel_i0(KAISER_BETA * from_edge.max(0.0).sqrt())
}

fn sinc(x: f64) -> f64 {
    if x == 0.0 { 1.0 } else { (PI * x).sin() / (PI * x) }
}

/// The modified Bessel function of order 0, by its power series.
fn bessel_i0(x: f64) -> f64 {
    let square = x * x / 4.0;
    let mut sum = 1.0;
    let mut term = 1.0;
    let mut n = 1.0;
    while term > 1e-12 * sum {
        term *= square / (n * n);
        sum += term;
        n += 1.0;
    }
    sum
}
