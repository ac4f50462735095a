//! Changing a whole song's sample rate, as exactly as floating point allows.
//!
//! All samples are available at once, so no filter needs to be designed: the song's spectrum is cut
//! or extended to the other rate, and transformed back. Frame 0 stays at time 0.
//!
//! A song that begins or ends at full level rings a little before and after itself. Players produce
//! that sound too, so it is kept.

use std::f32::consts::PI;

use jam_fft::Complex;

/// Silence kept around the sound, so that the ringing of a hard edge does not wrap around from
/// the song's end to its beginning.
const MARGIN_SECS: f64 = 0.1;

/// Players' resamplers have half amplitude at the lower Nyquist frequency, and a transition band of
/// this share of the rate on each side. Above that frequency, the spectrum is mirrored.
const TRANSITION: f32 = 0.031;

/// Resamples from rate `from` to rate `to`, with `around` extra frames before and after the sound.
pub fn resample(samples: &[f32], from: u32, to: u32, around: usize) -> Vec<f32> {
    let frames = (samples.len() as u64 * u64::from(to)).div_ceil(u64::from(from)) as usize;
    let mut out = vec![0.0; frames + 2 * around];
    if from == to || samples.is_empty() {
        out[around..around + frames].copy_from_slice(samples);
        return out;
    }

    // The shortest block that is a whole number of samples long at both rates.
    let common = gcd(from, to);
    let block_in = (from / common) as usize;
    let block_out = (to / common) as usize;
    let margin = (f64::from(from) * MARGIN_SECS) as usize;
    // Powers of two times the block keep the transform's length smooth, thus fast.
    let blocks = (samples.len() + 2 * margin).div_ceil(block_in);
    let octave = (blocks as f64 / 16.0).log2().ceil().max(0.0) as u32;
    let blocks = blocks.div_ceil(1 << octave) << octave;
    let len_in = blocks * block_in;
    let len_out = blocks * block_out;

    let forward = jam_fft::forward(len_in);
    let backward = jam_fft::inverse(len_out);
    let mut time = forward.make_input_vec();
    time[..samples.len()].copy_from_slice(samples);
    let mut spectrum = forward.make_output_vec();
    forward.process(&mut time, &mut spectrum).expect("the buffers were made for this plan");

    let mut spectrum = convert(&spectrum, len_in, len_out);
    let mut sound = backward.make_output_vec();
    backward.process(&mut spectrum, &mut sound).expect("the buffers were made for this plan");

    // The ringing before the song's start has wrapped around to the end.
    let before = sound[len_out - around..].iter().chain(&sound);
    let scale = 1.0 / len_in as f32;
    for (out, sample) in out.iter_mut().zip(before) {
        *out = sample * scale;
    }
    out
}

/// Converts the `spectrum` of `len_in` samples to that of the same sound in `len_out` samples.
fn convert(spectrum: &[Complex<f32>], len_in: usize, len_out: usize) -> Vec<Complex<f32>> {
    let lower = len_in.min(len_out) as f32;
    let bin = |n: usize| {
        let over = (n as f32 / lower - 0.5) / TRANSITION;
        let level = match over {
            ..-1.0 => 1.0,
            1.0.. => return Complex::default(),
            over => 0.5 - 0.5 * (PI / 2.0 * over).sin(),
        };
        let mirrored = || spectrum[len_in - n].conj();
        spectrum.get(n).copied().unwrap_or_else(mirrored) * level
    };

    let mut converted: Vec<_> = (0..=len_out / 2).map(bin).collect();
    // The two ends of a real signal's spectrum are real by definition.
    converted[0].im = 0.0;
    converted[len_out / 2].im = 0.0;
    converted
}

fn gcd(a: u32, b: u32) -> u32 {
    if b == 0 { a } else { gcd(b, a % b) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::f64::consts::TAU;

    #[test]
    fn a_tone_keeps_its_phase_at_another_rate() {
        for (from, to) in [(44_100, 48_000), (48_000, 44_100), (32_000, 48_000), (96_000, 48_000)] {
            let tone = |n: usize, rate: u32| {
                let t = n as f64 / f64::from(rate);
                // Faded in and out: a tone that is cut off is not band-limited.
                (TAU * 997.0 * t).sin() * (0.5 - 0.5 * (TAU * t).cos())
            };
            let source: Vec<f32> = (0..from as usize).map(|n| tone(n, from) as f32).collect();
            let out = resample(&source, from, to, 100);
            assert_eq!(out.len(), to as usize + 200);
            for (n, sample) in out[100..].iter().take(to as usize).enumerate() {
                assert!(
                    (f64::from(*sample) - tone(n, to)).abs() < 1e-4,
                    "{from} -> {to}, frame {n}"
                );
            }
        }
    }
}
