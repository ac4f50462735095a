//! Compares half a millisecond of a recording with the song.
//!
//! The *residual* is what remains of the recording after the song is subtracted. Sound is *exact*
//! if it equals the song except for rounding and resampling.

use super::interpolate::Sinc;
use super::reference::RINGS;
use super::run::Levels;
use super::walk::QUIET_RMS;

/// Sound and song are compared in blocks of this length, in frames: half a millisecond at 48 kHz.
pub(super) const BLOCK: usize = 24;
/// The largest residual of exact sound, as a share of the song's power in the block. Good
/// resamplers leave less than a thirtieth of this.
const RESIDUAL_MAX: f32 = 5e-4;
/// A block counts as exact if its residual is within this share of the tolerated one, plus the
/// rounding noise (a mean square). Even the best lossy encoders leave more.
const EXACT_SHARE: f32 = 0.02;
const ROUNDING_NOISE: f32 = 0.6;
/// The factors by which the level may differ from the usual one.
const LEVEL_MIN: f32 = 0.8;
const LEVEL_MAX: f32 = 1.25;
/// How many frames a player that begins to correct its rate may be from the interpolated position.
const SHIFT_MAX: f32 = 0.2;
/// The shift is estimated with this many more frames on each side, so that a click is not mistaken
/// for one.
const NEAR: usize = 2 * BLOCK;

/// A moving average of this many frames is a low-pass at about 3 kHz.
const LOW_PASS_FRAMES: usize = 8;

/// How a block differs from the song.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Fault {
    /// The residual is far louder than the song.
    Click,
    /// The residual is about as loud as the song.
    Gross,
    /// The residual is small, but larger than that of exact sound.
    Subtle,
}

/// The result of comparing one block. Powers are sums over its frames.
pub(super) struct Block {
    song_power: f32,
    /// The song's average power per block in the surroundings.
    context_power: f32,
    residual_power: f32,
    /// The largest residual power that is not a fault.
    tolerated_power: f32,
    is_exact: bool,
    is_other_sound: bool,
}

impl Block {
    /// Compares a block of `len` frames. Both slices have [`RINGS`] frames of context before and
    /// after it. `ringing` is the share of the context's power that filters may leave as residual.
    pub(super) fn of(
        heard_context: &[f32],
        song_context: &[f32],
        len: usize,
        levels: Levels,
        ringing: f32,
    ) -> Self {
        let heard = &heard_context[RINGS..][..len];
        let song = &song_context[RINGS..][..len];

        let song_power = power(song);
        let context_power = power(song_context) * len as f32 / song_context.len() as f32;
        let rounding = QUIET_RMS * QUIET_RMS * len as f32;
        let tolerated_power = RESIDUAL_MAX * song_power + ringing * context_power + rounding;
        let exact_max = ROUNDING_NOISE * len as f32 + EXACT_SHARE * (tolerated_power - rounding);

        let mut residual = residual_of(heard, song, levels);
        let mut is_exact = power(&residual) <= exact_max;
        if !is_exact {
            // The player may be a fraction of a frame from the expected position.
            let shifted = shifted(heard_context, song_context, len);
            let shifted_residual = residual_of(heard, &shifted, levels);
            if power(&shifted_residual) < power(&residual) {
                residual = shifted_residual;
            }
            let any_level = Levels { lowest: 0.0, highest: f32::MAX };
            is_exact = power(&residual_of(heard, &shifted, any_level)) <= exact_max;
        }

        let differs = |power: fn(&[f32]) -> f32, rounding: f32| {
            let context = power(song_context) * len as f32 / song_context.len() as f32;
            // The context's term allows for the ringing of resamplers around a sharp attack.
            power(&residual) > 0.5 * power(song) + 0.05 * context + rounding
        };
        let is_other_sound =
            differs(power, rounding) && differs(low_power, rounding / LOW_PASS_FRAMES as f32);

        let residual_power = power(&residual);
        Self {
            song_power,
            context_power,
            residual_power,
            tolerated_power,
            is_exact,
            is_other_sound,
        }
    }

    /// Whether the block equals the song at some level, except for rounding.
    pub(super) fn is_exact(&self) -> bool {
        self.is_exact
    }

    pub(super) fn fault(&self) -> Option<Fault> {
        let click_min = 4.0 * (self.song_power + self.context_power) + self.tolerated_power;
        if self.residual_power > click_min {
            Some(Fault::Click)
        } else if self.is_other_sound {
            Some(Fault::Gross)
        } else if self.residual_power > self.tolerated_power {
            Some(Fault::Subtle)
        } else {
            None
        }
    }
}

/// Subtracts the song from `heard` at the level that fits best, or at the nearest usual level if
/// that one is implausible.
fn residual_of(heard: &[f32], song: &[f32], levels: Levels) -> Vec<f32> {
    let mut residual = heard.to_vec();
    let level = subtract(&mut residual, song, f32::MAX);
    if !(LEVEL_MIN * levels.lowest..LEVEL_MAX * levels.highest).contains(&level) {
        let usual = level.clamp(levels.lowest, levels.highest);
        return heard.iter().zip(song).map(|(heard, song)| heard - usual * song).collect();
    }

    // The volume may be changing within the block.
    let mut ramp = ramped(song);
    subtract(&mut ramp, song, f32::MAX);
    subtract(&mut residual, &ramp, (levels.highest - levels.lowest) / BLOCK as f32);
    residual
}

/// The block's `len` frames of the song, shifted by the fraction of a frame that fits the recording
/// best.
fn shifted(heard: &[f32], song: &[f32], len: usize) -> Vec<f32> {
    const REACH: usize = Sinc::SLOPE_REACH;
    let windows = song[RINGS - NEAR - REACH..].windows(2 * REACH + 1);
    let slopes: Vec<f32> = windows.take(len + 2 * NEAR).map(Sinc::slope).collect();

    let near = RINGS - NEAR..RINGS + len + NEAR;
    let shift = shift(&heard[near.clone()], &song[near], &slopes);

    let song = song[RINGS..].iter().zip(&slopes[NEAR..][..len]);
    song.map(|(sample, slope)| sample + shift * slope).collect()
}

/// By how many frames the recording is ahead of the song.
fn shift(heard: &[f32], song: &[f32], slopes: &[f32]) -> f32 {
    let mut residual = heard.to_vec();
    let mut ramp = ramped(song);
    let mut slopes = slopes.to_vec();

    // Gram-Schmidt: each shape is made orthogonal to the earlier ones, so that they can be
    // subtracted one by one.
    let level = subtract(&mut residual, song, f32::MAX);
    subtract(&mut ramp, song, f32::MAX);
    subtract(&mut slopes, song, f32::MAX);
    subtract(&mut residual, &ramp, f32::MAX);
    subtract(&mut slopes, &ramp, f32::MAX);
    let shift = subtract(&mut residual, &slopes, f32::MAX);

    if level > 0.0 { (shift / level).clamp(-SHIFT_MAX, SHIFT_MAX) } else { 0.0 }
}

/// The song times a linear ramp through its middle, which is what a rising volume adds to it.
fn ramped(song: &[f32]) -> Vec<f32> {
    let middle = (song.len() - 1) as f32 / 2.0;
    song.iter().enumerate().map(|(n, sample)| (n as f32 - middle) * sample).collect()
}

/// Subtracts from `sound` its projection onto `shape`, and returns the factor, whose magnitude is
/// limited to `factor_max`.
fn subtract(sound: &mut [f32], shape: &[f32], factor_max: f32) -> f32 {
    let power = power(shape);
    if power <= 0.0 {
        return 0.0;
    }

    let factor = (dot(sound, shape) / power).clamp(-factor_max, factor_max);
    for (sample, shape) in sound.iter_mut().zip(shape) {
        *sample -= factor * shape;
    }
    factor
}

fn dot(one: &[f32], other: &[f32]) -> f32 {
    // Eight sums side by side, which the compiler turns into vector instructions.
    let mut sums = [0.0f32; 8];
    let (one, one_rest) = one.as_chunks::<8>();
    let (other, other_rest) = other.as_chunks::<8>();
    for (one, other) in one.iter().zip(other) {
        for lane in 0..8 {
            sums[lane] += one[lane] * other[lane];
        }
    }

    let rest = one_rest.iter().zip(other_rest).map(|(one, other)| one * other);
    sums.into_iter().chain(rest).sum()
}

pub(super) fn power(samples: &[f32]) -> f32 {
    dot(samples, samples)
}

/// The power of the low frequencies. Lossy encoders preserve their waveform, but only the loudness
/// of the high ones.
fn low_power(samples: &[f32]) -> f32 {
    let mean = |window: &[f32]| window.iter().sum::<f32>() / LOW_PASS_FRAMES as f32;
    samples.windows(LOW_PASS_FRAMES).map(|window| mean(window).powi(2)).sum()
}
