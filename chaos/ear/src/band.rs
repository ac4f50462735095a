//! The filter that is applied to both the recording and the songs before they are compared.
//!
//! Above 20 kHz every resampler leaves different artefacts, mostly where a song begins or ends at
//! full level. Two good players differ there inaudibly, so a low-pass removes that band. Music also
//! has most of its power in the bass, where neighbouring positions look alike, so a pre-emphasis
//! attenuates it: y(n) = x(n) - 0.85 x(n-1).

use std::f64::consts::PI;

const EMPHASIS: f64 = 0.85;

/// The cutoff at half amplitude, in Hz or as a share of a low sample rate. The stopband begins 2
/// kHz higher, which is still within the passband of resamplers for 44.1 kHz.
const CUTOFF_HZ: f64 = 17_000.0;
const CUTOFF_SHARE: f64 = 0.38;
/// The filter's half-length, in frames.
const REACH: usize = 32;
/// Frames that are filtered at a time, so that they stay in the L1 cache.
const BLOCK: usize = 1024;

/// Filters `samples` to the band that is compared, without delaying them.
pub(super) fn compared(samples: &[f32], sample_rate: u32) -> Vec<f32> {
    let taps = taps(f64::from(sample_rate));
    let mut padded = vec![0.0; samples.len() + taps.len()];
    padded[REACH + 1..][..samples.len()].copy_from_slice(samples);

    let mut out = vec![0.0; samples.len()];
    for (n, block) in out.chunks_mut(BLOCK).enumerate() {
        for (k, tap) in taps.iter().enumerate() {
            let from = n * BLOCK + k;
            for (out, sample) in block.iter_mut().zip(&padded[from..]) {
                *out += tap * sample;
            }
        }
    }

    out
}

/// A Blackman-windowed sinc, with the pre-emphasis applied first. The sinc is symmetric, so the
/// convolution need not reverse it.
fn taps(sample_rate: f64) -> Vec<f32> {
    let cutoff = (CUTOFF_HZ / sample_rate).min(CUTOFF_SHARE);
    let low_pass = |k: i64| {
        let x = k as f64;
        let angle = PI * k as f64 / (REACH + 1) as f64;
        let window = 0.42 + 0.5 * angle.cos() + 0.08 * (2.0 * angle).cos();
        let sinc = if k == 0 { 2.0 * cutoff } else { (2.0 * PI * cutoff * x).sin() / (PI * x) };
        if k.unsigned_abs() as usize > REACH { 0.0 } else { window * sinc }
    };

    let reach = REACH as i64;
    (-reach - 1..=reach).map(|k| (low_pass(k) - EMPHASIS * low_pass(k + 1)) as f32).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The level of a tone after the filter.
    fn level(hertz: f64) -> f64 {
        let tone = |n: usize| (2.0 * PI * hertz * n as f64 / 48_000.0).sin() as f32;
        let out = compared(&(0..4800).map(tone).collect::<Vec<_>>(), 48_000);
        let power: f64 = out[480..4320].iter().map(|s| f64::from(*s).powi(2)).sum();
        (power / 3840.0 * 2.0).sqrt()
    }

    #[test]
    fn the_filter_passes_the_audible_band_and_attenuates_the_bass() {
        let emphasis = |hertz: f64| {
            let angle = 2.0 * PI * hertz / 48_000.0;
            (1.0 - 2.0 * EMPHASIS * angle.cos() + EMPHASIS * EMPHASIS).sqrt()
        };
        for hertz in [100.0, 1000.0, 8000.0, 14_000.0] {
            assert!((level(hertz) / emphasis(hertz) - 1.0).abs() < 0.01, "{hertz}");
        }
        assert!((level(17_000.0) / emphasis(17_000.0) - 0.5).abs() < 0.01);
        assert!(level(20_000.0) < 1e-3);
    }

    #[test]
    fn the_filter_adds_no_delay() {
        let mut click = vec![0.0; 101];
        click[50] = 1.0;
        let out = compared(&click, 48_000);
        let loudest = out.iter().enumerate().max_by(|a, b| a.1.total_cmp(b.1));
        assert_eq!(loudest.map(|(n, _)| n), Some(50));
        assert!(out[..17].iter().all(|sample| *sample == 0.0));
    }
}
