//! Half a millisecond of sound against the song.

use super::interpolate::Sinc;
use super::reference::RINGS;
use super::walk::QUIET_RMS;

/// Sound and song are compared in blocks of this length, in frames: half a millisecond at 48 kHz.
pub(super) const BLOCK: usize = 24;
/// What may be left of exact sound, as a share of the song's power in the block. Good resamplers
/// leave less than a thirtieth of it.
const LEFT_MAX: f32 = 5e-4;
/// Exact sound has no more than this of it where the song is loud, and what numbers are rounded by,
/// as a mean square. The best encoders leave more.
const EXACT: f32 = 0.02;
const ROUNDED: f32 = 0.6;
/// A volume may be so much lower or higher than what is usual.
const LEVEL_MIN: f32 = 0.8;
const LEVEL_MAX: f32 = 1.25;
/// A player that begins to steer is so many frames from where a straight line has it, at most. That
/// is looked at together with so many frames on either side: a click is not to pass for it.
const SHIFT_MAX: f32 = 0.2;
const NEAR: usize = 2 * BLOCK;

/// A mean of so many frames has what lies below some 3 kHz.
const LOW: usize = 8;

/// How a block differs from the song.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Fault {
    /// It is far louder than the song.
    Click,
    /// What is wrong is about as loud as the song.
    Plain,
    /// Something is left of it that exact sound does not have.
    Fine,
}

/// A block of sound against the song; powers are sums over its frames.
pub(super) struct Block {
    /// The song's power in the block, and in a block of its surroundings.
    wanted: f32,
    around: f32,
    /// What is left when the song is taken away, and what may be left of exact sound.
    left: f32,
    may_be_left: f32,
    is_exact: bool,
    is_other: bool,
}

impl Block {
    /// The `len` frames of `heard` and of `song` that have [`RINGS`] frames before and behind them,
    /// where the level is usually between `levels`. Of the power around it, the share `ringing` is
    /// what filters may leave.
    pub(super) fn of(
        heard: &[f32],
        song: &[f32],
        len: usize,
        levels: (f32, f32),
        ringing: f32,
    ) -> Self {
        let (near_heard, near_song) = (heard, song);
        let (heard, song) = (&heard[RINGS..][..len], &song[RINGS..][..len]);
        let wanted = power(song);
        let around = power(near_song) * len as f32 / near_song.len() as f32;
        let rounding = QUIET_RMS * QUIET_RMS * len as f32;
        let may_be_left = LEFT_MAX * wanted + ringing * around + rounding;
        let exact = ROUNDED * len as f32 + EXACT * (may_be_left - rounding);
        let mut rest = rest_of(heard, song, levels);
        let mut is_exact = power(&rest) <= exact;
        if !is_exact {
            let shifted = shifted(near_heard, near_song, len);
            let other = rest_of(heard, &shifted, levels);
            rest = if power(&other) < power(&rest) { other } else { rest };
            is_exact = power(&rest_of(heard, &shifted, (0.0, f32::MAX))) <= exact;
        }
        let is_other = |power: fn(&[f32]) -> f32, rounding: f32| {
            let around = power(near_song) * len as f32 / near_song.len() as f32;
            // What resamplers leave around a sharp attack.
            power(&rest) > 0.5 * power(song) + 0.05 * around + rounding
        };
        let is_other = is_other(power, rounding) && is_other(low_power, rounding / LOW as f32);
        Self { wanted, around, left: power(&rest), may_be_left, is_exact, is_other }
    }

    /// Whether it is the song to the rounding, at whatever level.
    pub(super) fn is_exact(&self) -> bool {
        self.is_exact
    }

    /// What is wrong with it.
    pub(super) fn fault(&self) -> Option<Fault> {
        if self.left > 4.0 * (self.wanted + self.around) + self.may_be_left {
            return Some(Fault::Click);
        }
        match self.is_other {
            true => Some(Fault::Plain),
            false => (self.left > self.may_be_left).then_some(Fault::Fine),
        }
    }
}

/// What is left of a sound when the song is taken away, at the level it has there or at the nearest
/// one that is usual.
fn rest_of(heard: &[f32], song: &[f32], levels: (f32, f32)) -> Vec<f32> {
    let mut rest = heard.to_vec();
    let level = take_away(&mut rest, song, f32::MAX);
    if !(LEVEL_MIN * levels.0..LEVEL_MAX * levels.1).contains(&level) {
        let usual = level.clamp(levels.0, levels.1);
        return heard.iter().zip(song).map(|(heard, song)| heard - usual * song).collect();
    }
    let mut rising = rising(song);
    take_away(&mut rising, song, f32::MAX);
    take_away(&mut rest, &rising, (levels.1 - levels.0) / BLOCK as f32);
    rest
}

/// The song in a block of `len` frames, as much earlier or later as it is heard around there.
fn shifted(heard: &[f32], song: &[f32], len: usize) -> Vec<f32> {
    const REACH: usize = Sinc::SLOPE_REACH;
    let around = song[RINGS - NEAR - REACH..].windows(2 * REACH + 1);
    let slopes: Vec<f32> = around.take(len + 2 * NEAR).map(Sinc::slope).collect();
    let near = RINGS - NEAR..RINGS + len + NEAR;
    let shift = shift(&heard[near.clone()], &song[near], &slopes);
    let song = song[RINGS..].iter().zip(&slopes[NEAR..][..len]);
    song.map(|(sample, slope)| sample + shift * slope).collect()
}

/// By how many frames a sound is ahead of the song.
fn shift(heard: &[f32], song: &[f32], slopes: &[f32]) -> f32 {
    let (mut rest, mut rising, mut slopes) = (heard.to_vec(), rising(song), slopes.to_vec());
    // Each shape is freed of those before it, so that they are taken away one by one.
    let level = take_away(&mut rest, song, f32::MAX);
    take_away(&mut rising, song, f32::MAX);
    take_away(&mut slopes, song, f32::MAX);
    take_away(&mut rest, &rising, f32::MAX);
    take_away(&mut slopes, &rising, f32::MAX);
    let shift = take_away(&mut rest, &slopes, f32::MAX);
    if level > 0.0 { (shift / level).clamp(-SHIFT_MAX, SHIFT_MAX) } else { 0.0 }
}

/// What a song gains where its level rises.
fn rising(song: &[f32]) -> Vec<f32> {
    let middle = (song.len() - 1) as f32 / 2.0;
    song.iter().enumerate().map(|(n, sample)| (n as f32 - middle) * sample).collect()
}

/// Takes as much of `shape` out of a sound as is in it, `most` times at most; answers how much that
/// was.
fn take_away(sound: &mut [f32], shape: &[f32], most: f32) -> f32 {
    let power = power(shape);
    if power <= 0.0 {
        return 0.0;
    }
    let share = (dot(sound, shape) / power).clamp(-most, most);
    sound.iter_mut().zip(shape).for_each(|(sample, shape)| *sample -= share * shape);
    share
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

/// The power of the lower part of a sound: encoders keep its shape, and of the upper part no more
/// than how loud it is.
fn low_power(samples: &[f32]) -> f32 {
    samples.windows(LOW).map(|some| (some.iter().sum::<f32>() / LOW as f32).powi(2)).sum()
}
