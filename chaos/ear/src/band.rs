//! What of a sound is compared, on both sides: what players agree on, and what tells places apart.
//!
//! Above 20 kHz each resampler leaves something else, most of it where a song begins or ends at
//! full level: two good players differ there, and nobody hears it. So that is left out. And music
//! has most of its power in the bass, where neighbouring places look alike: that is turned down, by
//! y(n) = x(n) - 0.85 x(n-1).

use std::f64::consts::PI;

const EMPHASIS: f64 = 0.85;

/// Half the level passes here, in Hz or as a share of a slow device's rate. The filter is shut 2
/// kHz above, where resamplers of 44.1 kHz still pass all.
const TOP_HZ: f64 = 17_000.0;
const TOP_SHARE: f64 = 0.38;
/// The filter reaches so many frames to either side.
const REACH: usize = 32;
/// Frames filtered at a time: they stay in the processor's nearest cache.
const BLOCK: usize = 1024;

/// The part of `samples` that is compared; frame for frame.
pub(super) fn compared(samples: &[f32], sample_rate: u32) -> Vec<f32> {
    let taps = taps(f64::from(sample_rate));
    let mut around = vec![0.0; samples.len() + taps.len()];
    around[REACH + 1..][..samples.len()].copy_from_slice(samples);
    let mut out = vec![0.0; samples.len()];
    for (n, block) in out.chunks_mut(BLOCK).enumerate() {
        for (k, tap) in taps.iter().enumerate() {
            let from = n * BLOCK + k;
            for (out, sample) in block.iter_mut().zip(&around[from..]) {
                *out += tap * sample;
            }
        }
    }
    out
}

/// A sinc in Blackman's window, emphasised. It is symmetric, so it needs no turning around; the
/// emphasis comes first.
fn taps(sample_rate: f64) -> Vec<f32> {
    let top = (TOP_HZ / sample_rate).min(TOP_SHARE);
    let low_pass = |k: i64| {
        let (x, turn) = (k as f64, PI * k as f64 / (REACH + 1) as f64);
        let window = 0.42 + 0.5 * turn.cos() + 0.08 * (2.0 * turn).cos();
        let sinc = if k == 0 { 2.0 * top } else { (2.0 * PI * top * x).sin() / (PI * x) };
        if k.unsigned_abs() as usize > REACH { 0.0 } else { window * sinc }
    };
    let reach = REACH as i64;
    (-reach - 1..=reach).map(|k| (low_pass(k) - EMPHASIS * low_pass(k + 1)) as f32).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The level of a tone behind the filter.
    fn level(hertz: f64) -> f64 {
        let tone = |n: usize| (2.0 * PI * hertz * n as f64 / 48_000.0).sin() as f32;
        let out = compared(&(0..4800).map(tone).collect::<Vec<_>>(), 48_000);
        let power: f64 = out[480..4320].iter().map(|s| f64::from(*s).powi(2)).sum();
        (power / 3840.0 * 2.0).sqrt()
    }

    #[test]
    fn it_passes_what_is_heard_and_turns_the_bass_down() {
        let emphasis = |hertz: f64| {
            let turn = 2.0 * PI * hertz / 48_000.0;
            (1.0 - 2.0 * EMPHASIS * turn.cos() + EMPHASIS * EMPHASIS).sqrt()
        };
        for hertz in [100.0, 1000.0, 8000.0, 14_000.0] {
            assert!((level(hertz) / emphasis(hertz) - 1.0).abs() < 0.01, "{hertz}");
        }
        assert!((level(17_000.0) / emphasis(17_000.0) - 0.5).abs() < 0.01);
        assert!(level(20_000.0) < 1e-3);
    }

    #[test]
    fn it_delays_nothing() {
        let mut click = vec![0.0; 101];
        click[50] = 1.0;
        let out = compared(&click, 48_000);
        let loudest = out.iter().enumerate().max_by(|a, b| a.1.total_cmp(b.1));
        assert_eq!(loudest.map(|(n, _)| n), Some(50));
        assert!(out[..17].iter().all(|sample| *sample == 0.0));
    }
}
