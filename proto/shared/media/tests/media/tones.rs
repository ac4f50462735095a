//! A test signal whose value is known at every instant. It is a sum of sines at unrelated
//! frequencies, so it does not resemble a shifted copy of itself.
#![allow(missing_docs, dead_code)]

use std::f64::consts::TAU;

/// A sum of sines.
pub struct Tones(Vec<Sine>);

struct Sine {
    hz: f64,
    /// The phase, in turns.
    phase: f64,
}

const SINES: usize = 16;
const LEVEL: f64 = 0.5;

impl Tones {
    /// Sines at random frequencies between 100 Hz and `top_hz`.
    pub fn up_to(top_hz: f64) -> Self {
        let mut state = 99u32;
        let mut random = || {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            f64::from(state >> 8) / f64::from(1 << 24)
        };

        let mut sines = Vec::new();
        for _ in 0..SINES {
            let hz = 100.0 + random() * (top_hz - 100.0);
            let phase = random();
            sines.push(Sine { hz, phase });
        }
        Self(sines)
    }

    /// No sines at all.
    pub fn silent() -> Self {
        Self(Vec::new())
    }

    /// The value of the signal at a time.
    pub fn at(&self, secs: f64) -> f64 {
        let sum: f64 = self.0.iter().map(|sine| (TAU * (sine.hz * secs + sine.phase)).sin()).sum();
        sum * LEVEL / (SINES as f64).sqrt()
    }

    /// A 16-bit WAV file with the signal in all channels.
    pub fn wav(&self, sample_rate: u32, channels: u16, frames: u64) -> Vec<u8> {
        let mut data = Vec::new();
        for n in 0..frames {
            let sample = self.at(n as f64 / f64::from(sample_rate)) * 32767.0;
            let sample = (sample.round() as i16).to_le_bytes();
            for _ in 0..channels {
                data.extend_from_slice(&sample);
            }
        }

        let width = channels * 2;
        let mut wav = b"RIFF".to_vec();
        wav.extend_from_slice(&(36 + data.len() as u32).to_le_bytes());
        wav.extend_from_slice(b"WAVEfmt \x10\0\0\0\x01\0");
        wav.extend_from_slice(&channels.to_le_bytes());
        wav.extend_from_slice(&sample_rate.to_le_bytes());
        wav.extend_from_slice(&(sample_rate * u32::from(width)).to_le_bytes());
        wav.extend_from_slice(&width.to_le_bytes());
        wav.extend_from_slice(b"\x10\0data");
        wav.extend_from_slice(&(data.len() as u32).to_le_bytes());
        wav.extend_from_slice(&data);
        wav
    }

    /// Compares samples that should start at frame `from` with the signal. Returns their lag in
    /// frames, and their correlation at that lag, from -1 to 1. It searches two frames in each
    /// direction, including fractions of a frame.
    pub fn lag(&self, samples: &[f64], from: u64, sample_rate: u32) -> (f64, f64) {
        const STEPS: i32 = 4;
        let rate = f64::from(sample_rate);
        let correlation = |lag: f64| {
            let mut product = 0.0;
            let mut sample_energy = 0.0;
            let mut expected_energy = 0.0;
            for (n, sample) in samples.iter().enumerate() {
                let expected = self.at(((from + n as u64) as f64 - lag) / rate);
                product += sample * expected;
                sample_energy += sample * sample;
                expected_energy += expected * expected;
            }
            product / f64::sqrt(sample_energy * expected_energy).max(1e-9)
        };

        let correlations: Vec<f64> = (-2 * STEPS..=2 * STEPS)
            .map(|n| correlation(f64::from(n) / f64::from(STEPS)))
            .collect();
        let best = (0..correlations.len())
            .max_by(|a, b| correlations[*a].total_cmp(&correlations[*b]))
            .unwrap_or(0);
        if best == 0 || best == correlations.len() - 1 {
            return (f64::INFINITY, correlations[best]);
        }

        // The result is the vertex of the parabola through the best point and its neighbours.
        let before = correlations[best - 1];
        let top = correlations[best];
        let after = correlations[best + 1];
        let between = (before - after) / (2.0 * (before - 2.0 * top + after));
        ((best as f64 + between) / f64::from(STEPS) - 2.0, top)
    }
}
