//! Measures timbre from the mean spectrum, and tempo from the autocorrelation of spectral flux.

use std::f32::consts::TAU;

use crate::sound::Sound;

const RATE_HZ: usize = 11_025;
const SECS_MAX: usize = 90;
const WINDOW: usize = 512;
const HOP: usize = 128;
const BINS: usize = WINDOW / 2 + 1;
const HOPS_PER_MINUTE: f32 = 60.0 * RATE_HZ as f32 / HOP as f32;
/// In bins: about 40, 150, 400, 1,000, 2,500 and 5,500 Hz.
const BAND_EDGES: [usize; 6] = [2, 7, 19, 46, 116, BINS];
/// Mean power, 80 dB below full scale.
const SILENCE: f32 = 1e-8;
/// A tempo must hold for this many beats.
const BEATS: usize = 4;
/// With a lower correlation there is no beat.
const STRENGTH_MIN: f32 = 0.12;
/// Added to the variance of the flux, so that the ripple of a steady tone is no beat.
const RIPPLE: f32 = 4.0;
/// The range of tempos that are tried, in beats per minute.
const BPM_MIN: u8 = 60;
const BPM_MAX: u8 = 200;
const USUAL_BPM: f32 = 125.0;
/// The window over which the mean of the flux is taken.
const HALF_SECOND_HOPS: usize = RATE_HZ / 2 / HOP;
/// The length of `BEATS` beats at the slowest tempo, in hops.
const LAG_MAX: usize = BEATS * 60 * RATE_HZ / (BPM_MIN as usize * HOP);
/// In thirds of a decibel. A share of 0 would otherwise be infinitely far below the whole.
const BELOW_MAX: f32 = 150.0;

/// Collects the start of a song, and measures its [`Sound`].
#[derive(Debug)]
pub struct Analyzer {
    /// The input's rate, for all channels together.
    samples_per_sec: usize,
    /// Grows by `RATE_HZ` with each input sample. An output sample is due at `samples_per_sec`.
    phase: usize,
    /// The sum and the number of the input samples since the last output sample.
    sum: f32,
    summed: u32,
    mono: Vec<f32>,
}

impl Analyzer {
    /// For samples of this rate and number of channels.
    pub fn new(rate_hz: u32, channels: usize) -> Self {
        let samples_per_sec = (rate_hz as usize).saturating_mul(channels).max(1);
        Self { samples_per_sec, phase: 0, sum: 0.0, summed: 0, mono: Vec::new() }
    }

    /// Adds samples from -1 to 1, in pieces of any length.
    pub fn push(&mut self, interleaved: &[f32]) {
        for sample in interleaved {
            if self.is_full() {
                return;
            }

            self.sum += if sample.is_finite() { sample.clamp(-1.0, 1.0) } else { 0.0 };
            self.summed += 1;
            self.phase += RATE_HZ;

            if self.phase >= self.samples_per_sec {
                let mean = self.sum / self.summed as f32;
                let count = self.phase / self.samples_per_sec;
                self.mono.extend(std::iter::repeat_n(mean, count));
                self.sum = 0.0;
                self.summed = 0;
                self.phase %= self.samples_per_sec;
            }
        }
    }

    /// Whether it has the 90 seconds that it uses.
    pub fn is_full(&self) -> bool {
        self.mono.len() >= SECS_MAX * RATE_HZ
    }

    /// `None`: the song is silent, or shorter than a second.
    pub fn finish(self) -> Option<Sound> {
        let power =
            self.mono.iter().map(|sample| sample * sample).sum::<f32>() / self.mono.len() as f32;
        if self.mono.len() < RATE_HZ || power < SILENCE {
            return None;
        }

        let (spectrum, flux) = spectrum_and_flux(&self.mono, power.sqrt().recip());
        let audible = &spectrum[BAND_EDGES[0]..];
        let total = audible.iter().sum::<f32>();
        let bins = audible.len() as f32;
        // How far a share of the power is below the whole, in thirds of a decibel.
        let below = |share: f32| (-30.0 * share.log10()).min(BELOW_MAX);
        let flatness = audible.iter().map(|power| below(power * bins / total)).sum::<f32>() / bins;

        let (bpm, strength) = tempo(&flux);
        // The layout is that of `Sound`: tempo, strength in percent, flatness, and then the five
        // bands.
        let mut bytes = [bpm, (strength * 100.0) as u8, flatness as u8, 0, 0, 0, 0, 0];
        for (byte, band) in bytes[3..].iter_mut().zip(BAND_EDGES.windows(2)) {
            *byte = below(spectrum[band[0]..band[1]].iter().sum::<f32>() / total) as u8;
        }
        Some(Sound(bytes))
    }
}

/// The power of each bin, and how much the spectrum rises with each hop.
fn spectrum_and_flux(mono: &[f32], gain: f32) -> (Vec<f32>, Vec<f32>) {
    let mut fft = jam_fft::PowerOfTwo::new(WINDOW);
    let hann = |at| gain * (0.5 - 0.5 * (TAU * at as f32 / WINDOW as f32).cos());
    let window: Vec<_> = (0..WINDOW).map(hann).collect();

    let mut input = Vec::new();
    let mut spectrum = vec![0.0; BINS];
    // Starting at the maximum makes the rise of the first frame zero.
    let mut levels = [f32::MAX; BINS];
    let mut flux = Vec::new();
    for frame in mono.windows(WINDOW).step_by(HOP) {
        input.clear();
        input.extend(frame.iter().zip(&window).map(|(sample, weight)| sample * weight));
        let output = fft.spectrum(&input);

        let mut rise = 0.0;
        for ((bin, sum), level) in output.iter().zip(&mut spectrum).zip(&mut levels) {
            let now = bin.norm_sqr().sqrt().ln_1p();
            rise += (now - std::mem::replace(level, now)).max(0.0);
            *sum += bin.norm_sqr();
        }
        flux.push(rise);
    }
    (spectrum, flux)
}

/// Beats per minute or 0, and the strength of the beat from 0 to 1.
fn tempo(flux: &[f32]) -> (u8, f32) {
    // Smoothed, and without the mean of the surrounding half second, so that a crescendo is no
    // beat.
    let mean = |part: &[f32]| part.iter().sum::<f32>() / part.len() as f32;
    let middle = HALF_SECOND_HOPS / 2;
    let onset = |near: &[f32]| mean(&near[middle - 1..=middle + 1]) - mean(near);
    let onsets: Vec<_> = flux.windows(HALF_SECOND_HOPS).map(onset).collect();
    // Interpolating at the longest lag also reads the one after it.
    let lags = 0..=LAG_MAX + 1;
    let products: Vec<f32> =
        lags.map(|lag| onsets.iter().skip(lag).zip(&onsets).map(|(a, b)| a * b).sum()).collect();

    let correlation = |lag: f32| {
        let before = products[lag as usize];
        let after = products[lag as usize + 1];
        (before + (after - before) * lag.fract()) / (products[0] + RIPPLE * onsets.len() as f32)
    };
    let strength = |bpm: u8| {
        let lags = (1..=BEATS).map(|beats| beats as f32 * HOPS_PER_MINUTE / f32::from(bpm));
        lags.map(correlation).sum::<f32>() / BEATS as f32
    };

    // Half a tempo correlates as well as the tempo, so usual ones are preferred.
    let likelihood =
        |bpm: u8| strength(bpm) * (-0.5 * (f32::from(bpm) / USUAL_BPM).log2().powi(2)).exp();
    let best = (BPM_MIN..=BPM_MAX).max_by(|a, b| likelihood(*a).total_cmp(&likelihood(*b)));
    best.map(|bpm| (bpm, strength(bpm)))
        .filter(|(_, strength)| *strength >= STRENGTH_MIN)
        .unwrap_or_default()
}
