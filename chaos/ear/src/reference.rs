//! The songs, resampled to a recording's rate and prepared for comparing and searching.

use std::cell::OnceCell;
use std::sync::Arc;

use jam_fft::{Complex, ComplexToReal, RealToComplex};

use super::band::compared;
use super::interpolate::Sinc;
use super::resample::resample;

/// A song, decoded.
#[derive(Clone)]
pub struct Song {
    /// Its name in reports.
    pub name: String,
    /// The BLAKE3 of its file in hexadecimal, as traces name it; empty if not known.
    pub track: String,
    /// Frames per second.
    pub sample_rate: u32,
    /// Mono mix of its exact, trimmed length.
    pub samples: Vec<f32>,
}

/// Frames before a song's start and after its end in which filters still ring. See [`resample()`].
pub(super) const RINGS: usize = 256;

/// The length of the transforms that search whole songs.
const SEARCH_BLOCK: usize = 1 << 16;
/// The longest stretch of sound that a search compares. A longer one would be more reliable, but
/// clock drift blurs it: at 100 ppm, this one drifts by less than a frame.
const SEARCH_LEN: usize = 8192;
/// The extra lags on each side that interpolating the correlation needs.
const MARGIN: usize = 16;
/// Music often repeats itself, so a search refines this many correlation peaks, in `STEPS` steps a
/// frame, and then fits the best `CANDIDATES` exactly.
const PEAKS: usize = 64;
const STEPS: usize = 16;
const CANDIDATES: usize = 16;
/// The start of a stretch that was found is located by this many of its first frames.
const PART: usize = 2048;
/// The largest plausible error of a clock's rate.
const RATE_OFF_MAX: f64 = 1e-3;
/// A match with a larger residual may have been compared at the wrong rate.
const STEERED_RESIDUAL: f32 = 0.005;
/// Two candidates are the same sound if their residuals differ by at most this factor, plus a floor
/// for rounding. They are then digital copies of one passage, since two performances of a bar
/// differ far more.
const SAME_FACTOR: f32 = 1.02;
const SAME_FLOOR: f32 = 1e-6;
/// A fit ends after this many iterations, or once it moves by less than this many frames.
const FIT_ITERATIONS: usize = 6;
const CONVERGED_FRAMES: f64 = 0.02;

/// How well a stretch of sound matches a position in a song.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fit {
    /// Song position of the stretch's first sample, in frames of the recording's rate.
    pub position: f64,
    /// The normalised correlation there. It is 1 for the same sound.
    pub likeness: f32,
    /// The recorded level divided by the song's.
    pub gain: f32,
    /// The song frames per recorded frame that the comparison assumed.
    pub rate: f64,
}

impl Fit {
    /// How far the match is from a perfect one, which has 0.
    pub fn residual(&self) -> f32 {
        1.0 - self.likeness
    }
}

/// A fit, and the song that it is in.
#[derive(Clone, Copy)]
pub(super) struct Match {
    pub track: usize,
    pub fit: Fit,
}

/// One song at the recording's rate.
pub(super) struct Track {
    pub song: Song,
    /// Its length in frames of the recording's rate; rarely a whole number.
    pub frames: f64,
    /// From [`RINGS`] frames before its start to as many after its end.
    samples: Vec<f32>,
    /// Running sum of squares, to normalise a correlation at any position.
    energy: Vec<f64>,
    spectra: OnceCell<Vec<Vec<Complex<f32>>>>,
}

/// All the songs that may sound.
pub struct Reference {
    /// Frames per second of the recordings it is for.
    pub sample_rate: u32,
    pub(super) tracks: Vec<Track>,
    pub(super) sinc: Sinc,
    forward: Arc<dyn RealToComplex<f32>>,
    backward: Arc<dyn ComplexToReal<f32>>,
}

impl Reference {
    /// Prepares `songs` for recordings at `sample_rate`.
    pub fn new(songs: Vec<Song>, sample_rate: u32) -> Self {
        let tracks = songs.into_iter().map(|song| {
            let samples = resample(&song.samples, song.sample_rate, sample_rate, RINGS);
            let samples = compared(&samples, sample_rate);

            let mut sum = 0.0;
            let mut energy = vec![0.0];
            for sample in &samples {
                sum += f64::from(*sample).powi(2);
                energy.push(sum);
            }

            let frames =
                song.samples.len() as f64 * f64::from(sample_rate) / f64::from(song.sample_rate);
            Track { song, frames, samples, energy, spectra: OnceCell::new() }
        });

        Self {
            sample_rate,
            tracks: tracks.collect(),
            sinc: Sinc::new(),
            forward: jam_fft::forward(SEARCH_BLOCK),
            backward: jam_fft::inverse(SEARCH_BLOCK),
        }
    }

    /// The songs, in the order in which they were given.
    pub fn songs(&self) -> impl Iterator<Item = &Song> {
        self.tracks.iter().map(|track| &track.song)
    }

    /// The RMS of all of song `track`, after the comparison filter.
    pub(super) fn rms(&self, track: usize) -> f32 {
        let track = &self.tracks[track];
        let power = track.energy.last().copied().unwrap_or(0.0);
        (power / track.frames.max(1.0)).sqrt() as f32
    }

    /// The RMS of song `track` in the `len` frames around `position`. It is never 0.
    pub(super) fn level(&self, track: usize, position: f64, len: usize) -> f32 {
        let first = position.round() as i64 - len as i64 / 2;
        let power = self.tracks[track].energy_in(first, len) / len as f64;
        power.sqrt().max(1e-3) as f32
    }

    /// What song `track` sounds like from `position` on, at `rate` song frames per recorded one.
    pub(super) fn expect(&self, track: usize, position: f64, rate: f64, out: &mut [f32]) {
        self.sinc.read(&self.tracks[track].samples, position + RINGS as f64, rate, out);
    }

    /// Compares `sound` with song `track` near `position`, and converges on the exact position if
    /// that is within about a frame. This is a Gauss-Newton iteration over gain and shift.
    pub(super) fn fit(&self, sound: &[f32], track: usize, position: f64, rate: f64) -> Fit {
        const EDGE: usize = Sinc::SLOPE_REACH;
        let mut expected = vec![0.0; sound.len() + 2 * EDGE];
        let mut fit = Fit { position, likeness: 0.0, gain: 0.0, rate };
        for _ in 0..FIT_ITERATIONS {
            self.expect(track, fit.position - EDGE as f64 * rate, rate, &mut expected);

            // Dot products of the recording (x), the expected sound (e) and its derivative (d).
            let mut xx = 0.0f64;
            let mut ee = 0.0f64;
            let mut xe = 0.0f64;
            let mut xd = 0.0f64;
            let mut ed = 0.0f64;
            let mut dd = 0.0f64;
            for (x, around) in sound.iter().zip(expected.windows(2 * EDGE + 1)) {
                let x = f64::from(*x);
                let e = f64::from(around[EDGE]);
                let d = f64::from(Sinc::slope(around));
                xx += x * x;
                ee += e * e;
                xe += x * e;
                xd += x * d;
                ed += e * d;
                dd += d * d;
            }
            if ee <= 0.0 || xx <= 0.0 || dd <= 0.0 {
                return fit;
            }

            fit.gain = (xe / ee) as f32;
            fit.likeness = (xe / (xx * ee).sqrt()) as f32;
            if xe <= 0.0 {
                return fit;
            }

            let gain = xe / ee;
            // Slopes are per recorded frame, positions in the song's.
            let shift = ((xd - gain * ed) / (gain * dd)).clamp(-2.0, 2.0) * rate;
            fit.position += shift;
            if shift.abs() < CONVERGED_FRAMES {
                break;
            }
        }
        fit
    }

    /// Finds `sound`, played at `rate`, in song `track` within `reach` frames of `position`. Of
    /// several identical passages it returns the nearest.
    pub(super) fn search_near(
        &self,
        sound: &[f32],
        track: usize,
        position: f64,
        rate: f64,
        reach: usize,
    ) -> Option<Fit> {
        let sound = &sound[..sound.len().min(SEARCH_LEN)];
        let lags = 2 * (reach + MARGIN) + 1;
        assert!(lags + sound.len() <= SEARCH_BLOCK, "the search fits into one transform");

        let first = position.round() as i64 - (reach + MARGIN) as i64;
        let block = self.spectrum(&self.tracks[track].block(first, lags + sound.len()));
        let mut candidates =
            self.candidates(&self.spectrum(sound), sound, &block, track, first, lags);

        let off = |candidate: &Candidate| (candidate.at - position).abs();
        candidates.sort_by(|a, b| off(a).total_cmp(&off(b)));
        Some(self.closest(sound, &candidates, rate)?.fit)
    }

    /// Finds `sound` in any song. Of several identical passages it returns the first, so that all
    /// listeners are located at the same one.
    pub(super) fn search(&self, sound: &[f32]) -> Option<Match> {
        let sound = &sound[..sound.len().min(SEARCH_LEN)];
        let wanted = self.spectrum(sound);
        let lags = SEARCH_BLOCK - SEARCH_LEN;
        let stride = lags - 2 * MARGIN;
        let mut candidates = Vec::new();

        for (number, track) in self.tracks.iter().enumerate() {
            let spectra = track.spectra.get_or_init(|| {
                (0..track.frames as usize)
                    .step_by(stride)
                    .map(|first| first as i64 - MARGIN as i64)
                    .map(|first| self.spectrum(&track.block(first, SEARCH_BLOCK)))
                    .collect()
            });
            for (block, spectrum) in spectra.iter().enumerate() {
                let first = (block * stride) as i64 - MARGIN as i64;
                candidates.extend(self.candidates(&wanted, sound, spectrum, number, first, lags));
                keep_best(&mut candidates, CANDIDATES);
            }
        }

        candidates.sort_by(|a, b| a.track.cmp(&b.track).then(a.at.total_cmp(&b.at)));
        let best = candidates.iter().max_by(|a, b| a.likeness.total_cmp(&b.likeness))?;
        let found = self.closest(sound, &candidates, self.rate(sound, best))?;
        if found.fit.residual() > STEERED_RESIDUAL
            && let Some(fit) = self.fit_steered(sound, best)
            && fit.residual() <= STEERED_RESIDUAL
        {
            return Some(Match { track: best.track, fit });
        }
        Some(found)
    }

    /// Fits the start of `sound` from a player that is catching up. Its ends are then several
    /// frames from `candidate`, which is too far for [`Self::fit`], so each end is searched.
    fn fit_steered(&self, sound: &[f32], candidate: &Candidate) -> Option<Fit> {
        let apart = sound.len().checked_sub(PART).filter(|apart| *apart > PART)?;
        let reach = (SEARCH_LEN as f64 * RATE_OFF_MAX).ceil() as usize;
        let find = |from: usize| {
            let near = candidate.at + from as f64;
            Some(
                self.search_near(&sound[from..][..PART], candidate.track, near, 1.0, reach)?
                    .position,
            )
        };

        let first = find(0)?;
        let rate = (find(apart)? - first) / apart as f64;
        // At the nominal rate, a part is aligned at its middle.
        let start = first - (rate - 1.0) * PART as f64 / 2.0;
        ((rate - 1.0).abs() < RATE_OFF_MAX)
            .then(|| self.fit(&sound[..PART], candidate.track, start, rate))
    }

    /// Estimates the song frames per recorded frame at which `sound` plays at a candidate.
    /// Comparing at the wrong rate would blur the difference between candidates.
    fn rate(&self, sound: &[f32], candidate: &Candidate) -> f64 {
        let apart = sound.len().saturating_sub(PART);
        let fit = |from: usize| {
            let part = &sound[from..sound.len().min(from + PART)];
            self.fit(part, candidate.track, candidate.at + from as f64, 1.0).position
        };

        let rate = (fit(apart) - fit(0)) / apart.max(1) as f64;
        if apart > PART && (rate - 1.0).abs() < RATE_OFF_MAX { rate } else { 1.0 }
    }

    /// Fits each candidate exactly, and returns the first that is as good as the best.
    fn closest(&self, sound: &[f32], candidates: &[Candidate], rate: f64) -> Option<Match> {
        let fit = |candidate: &Candidate| Match {
            track: candidate.track,
            fit: self.fit(sound, candidate.track, candidate.at, rate),
        };
        let matches: Vec<_> = candidates.iter().map(fit).collect();

        let least = matches.iter().map(|found| found.fit.residual()).min_by(f32::total_cmp)?;
        let is_as_good = |found: &Match| found.fit.residual() <= SAME_FACTOR * least + SAME_FLOOR;
        let Match { track, fit } = matches.into_iter().find(is_as_good)?;

        let start = &sound[..sound.len().min(PART)];
        Some(Match { track, fit: self.fit(start, track, fit.position, rate) })
    }

    fn spectrum(&self, samples: &[f32]) -> Vec<Complex<f32>> {
        let mut time = self.forward.make_input_vec();
        time[..samples.len()].copy_from_slice(samples);
        let mut spectrum = self.forward.make_output_vec();
        self.forward
            .process(&mut time, &mut spectrum)
            .expect("the buffers were made for this plan");
        spectrum
    }

    /// The best peaks of the correlation of `sound` with a block of a song that begins at frame
    /// `first`. `wanted` and `block` are their spectra. The outermost [`MARGIN`] of the `lags` only
    /// serve the interpolation.
    fn candidates(
        &self,
        wanted: &[Complex<f32>],
        sound: &[f32],
        block: &[Complex<f32>],
        track: usize,
        first: i64,
        lags: usize,
    ) -> Vec<Candidate> {
        let mut product: Vec<_> = block.iter().zip(wanted).map(|(b, w)| b * w.conj()).collect();
        // The inverse transform requires the first and the last bin of a real signal to be real.
        product[0].im = 0.0;
        product[SEARCH_BLOCK / 2].im = 0.0;
        let mut correlation = self.backward.make_output_vec();
        self.backward
            .process(&mut product, &mut correlation)
            .expect("the buffers were made for this plan");

        let song = &self.tracks[track];
        let sound_energy = sound.iter().map(|s| f64::from(*s).powi(2)).sum::<f64>();
        // The floor keeps the transform's rounding noise from matching in very quiet passages.
        let least = f64::from(self.rms(track)).powi(2) * sound.len() as f64 * 1e-7;
        if sound_energy <= 0.0 || least <= 0.0 {
            return Vec::new();
        }

        let energy = |lag: f64| {
            let whole = first + lag as i64;
            let now = song.energy_in(whole, sound.len());
            now + lag.fract() * (song.energy_in(whole + 1, sound.len()) - now)
        };
        let candidate = |lag: f64, common: f32| {
            let scale = SEARCH_BLOCK as f64 * (sound_energy * energy(lag).max(least)).sqrt();
            Candidate {
                track,
                at: first as f64 + lag,
                likeness: (f64::from(common) / scale) as f32,
            }
        };

        let whole: Vec<Candidate> =
            (0..lags).map(|lag| candidate(lag as f64, correlation[lag])).collect();
        let is_peak = |around: &&[Candidate]| {
            around[1].likeness >= around[0].likeness.max(around[2].likeness)
        };
        let peaks = whole[MARGIN - 1..=lags - MARGIN].windows(3).filter(is_peak);
        let mut candidates: Vec<Candidate> = peaks.map(|around| around[1]).collect();
        keep_best(&mut candidates, PEAKS);

        // Each peak is refined to a fraction of a frame.
        for peak in &mut candidates {
            let from = peak.at - first as f64 - 1.0;
            let mut common = [0.0; 2 * STEPS + 1];
            self.sinc.read(&correlation, from, 1.0 / STEPS as f64, &mut common);
            for (n, common) in common.iter().enumerate() {
                let refined = candidate(from + n as f64 / STEPS as f64, *common);
                if refined.likeness > peak.likeness {
                    *peak = refined;
                }
            }
        }
        keep_best(&mut candidates, CANDIDATES);
        candidates
    }
}

/// A position in a song at which a sound may begin.
#[derive(Clone, Copy)]
struct Candidate {
    track: usize,
    at: f64,
    likeness: f32,
}

fn keep_best(candidates: &mut Vec<Candidate>, count: usize) {
    if candidates.len() > count {
        candidates.select_nth_unstable_by(count, |a, b| b.likeness.total_cmp(&a.likeness));
        candidates.truncate(count);
    }
}

impl Track {
    /// `len` frames of the song from frame `first` on; silence outside of it.
    fn block(&self, first: i64, len: usize) -> Vec<f32> {
        let mut out = vec![0.0; len];
        let from = self.index(first);
        let to = self.index(first + len as i64);
        if to > from {
            let at = (from as i64 - RINGS as i64 - first) as usize;
            out[at..at + to - from].copy_from_slice(&self.samples[from..to]);
        }
        out
    }

    fn energy_in(&self, first: i64, len: usize) -> f64 {
        self.energy[self.index(first + len as i64)] - self.energy[self.index(first)]
    }

    /// The index in `samples` of a song frame, clamped to their range.
    fn index(&self, frame: i64) -> usize {
        (frame + RINGS as i64).clamp(0, self.samples.len() as i64) as usize
    }
}
