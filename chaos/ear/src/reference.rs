//! The songs as they should sound: at the recording's rate, ready to be compared and searched.

use std::cell::OnceCell;
use std::sync::Arc;

use jam_fft::{Complex, ComplexToReal, RealToComplex};

use super::band::compared;
use super::interpolate::Sinc;
use super::resample::resample;

/// A song, decoded.
#[derive(Clone)]
pub struct Song {
    /// How reports call it.
    pub name: String,
    /// The BLAKE3 of its file in hexadecimal, as traces name it; empty if not known.
    pub track: String,
    /// Frames per second.
    pub sample_rate: u32,
    /// Mono mix of its exact, trimmed length.
    pub samples: Vec<f32>,
}

/// Frames before a song's begin and behind its end in which its sound still rings: see
/// [`resample()`].
pub(super) const RINGS: usize = 256;

/// Lengths of the transforms that search whole songs, and of the sound they look for.
const SEARCH_BLOCK: usize = 1 << 16;
/// The longest stretch of sound that a whole-song search compares. Longer would be surer but for
/// clocks that are off: at 100 ppm the ends of this one are less than a frame apart.
const SEARCH_LEN: usize = 8192;
/// Frames on either side that a likeness between two frames is made of.
const BETWEEN: usize = 16;
/// Much music repeats itself. So this many of the places that a search finds to the frame are
/// looked at between the frames, and so many of those closely.
const PEAKS: usize = 64;
const STEPS: usize = 16;
const PLACES: usize = 16;
/// Of sound that was found somewhere, so many frames at its begin say where it begins.
const PART: usize = 2048;
/// No clock is off by more.
const RATE_OFF_MAX: f64 = 1e-3;
/// A match that is further than this from a likeness of 1 may have the wrong rate.
const STEERED_REST: f32 = 0.005;
/// Two places are the same sound if one leaves no more than this of what the other leaves, and of
/// what numbers are rounded by. Such places are the song's own copies of a part; two bars that were
/// played leave far more of each other.
const SAME: f32 = 1.02;
const SAME_FLOOR: f32 = 1e-6;

/// How a stretch of sound compares with a place in a song.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fit {
    /// Song position of the stretch's first sample, in frames of the recording's rate.
    pub position: f64,
    /// Normalised correlation there: 1 is the same sound.
    pub likeness: f32,
    /// Recorded level over the song's own.
    pub gain: f32,
    /// Song frames per recorded one, as it was compared.
    pub rate: f64,
}

/// One song at the recording's rate.
pub(super) struct Track {
    pub song: Song,
    /// Its length in frames of the recording's rate; rarely a whole number.
    pub frames: f64,
    /// From [`RINGS`] frames before its begin to as many behind its end.
    samples: Vec<f32>,
    /// Running sum of squares, to normalise a correlation at any place.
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
            energy.extend(samples.iter().map(|s| {
                sum += f64::from(*s).powi(2);
                sum
            }));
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

    /// How loud song `track` is on the whole, as it is compared.
    pub(super) fn rms(&self, track: usize) -> f32 {
        let track = &self.tracks[track];
        let power = track.energy.last().copied().unwrap_or(0.0);
        (power / track.frames.max(1.0)).sqrt() as f32
    }

    /// How loud song `track` is in the `len` frames around `position`; never 0.
    pub(super) fn level(&self, track: usize, position: f64, len: usize) -> f32 {
        let first = position.round() as i64 - len as i64 / 2;
        let power = self.tracks[track].energy_in(first, len) / len as f64;
        power.sqrt().max(1e-3) as f32
    }

    /// What song `track` sounds like from `position` on, at `rate` song frames per recorded one.
    pub(super) fn expect(&self, track: usize, position: f64, rate: f64, out: &mut [f32]) {
        self.sinc.read(&self.tracks[track].samples, position + RINGS as f64, rate, out);
    }

    /// Compares `sound` with song `track` near `position`, and follows it to the exact place if
    /// that is less than about a frame away (Gauss and Newton: the best level and the best shift,
    /// again and again).
    pub(super) fn fit(&self, sound: &[f32], track: usize, position: f64, rate: f64) -> Fit {
        const EDGE: usize = Sinc::SLOPE_REACH;
        let mut expected = vec![0.0; sound.len() + 2 * EDGE];
        let mut fit = Fit { position, likeness: 0.0, gain: 0.0, rate };
        for _ in 0..6 {
            self.expect(track, fit.position - EDGE as f64 * rate, rate, &mut expected);
            let (mut xx, mut ee, mut xe) = (0.0f64, 0.0f64, 0.0f64);
            let (mut xd, mut ed, mut dd) = (0.0f64, 0.0f64, 0.0f64);
            for (x, around) in sound.iter().zip(expected.windows(2 * EDGE + 1)) {
                let (x, e, d) =
                    (f64::from(*x), f64::from(around[EDGE]), f64::from(Sinc::slope(around)));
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
            if shift.abs() < 0.02 {
                break;
            }
        }
        fit
    }

    /// Finds `sound`, played at `rate`, in song `track` within `reach` frames of `position`; of
    /// places that are the same sound, the nearest.
    pub(super) fn search_near(
        &self,
        sound: &[f32],
        track: usize,
        (position, rate): (f64, f64),
        reach: usize,
    ) -> Option<Fit> {
        let sound = &sound[..sound.len().min(SEARCH_LEN)];
        let lags = 2 * (reach + BETWEEN) + 1;
        assert!(lags + sound.len() <= SEARCH_BLOCK, "the search fits into one transform");
        let first = position.round() as i64 - (reach + BETWEEN) as i64;
        let block = self.spectrum(&self.tracks[track].block(first, lags + sound.len()));
        let mut places = self.places(&self.spectrum(sound), sound, &block, track, first, lags);
        let off = |place: &Place| (place.at - position).abs();
        places.sort_by(|a, b| off(a).total_cmp(&off(b)));
        Some(self.closest(sound, &places, rate)?.1)
    }

    /// Finds `sound` in any song; of places that are the same sound, the first, so that all
    /// listeners are taken to hear one.
    pub(super) fn search(&self, sound: &[f32]) -> Option<(usize, Fit)> {
        let sound = &sound[..sound.len().min(SEARCH_LEN)];
        let wanted = self.spectrum(sound);
        let lags = SEARCH_BLOCK - SEARCH_LEN;
        let pace = lags - 2 * BETWEEN;
        let mut places = Vec::new();
        for (number, track) in self.tracks.iter().enumerate() {
            let spectra = track.spectra.get_or_init(|| {
                (0..track.frames as usize)
                    .step_by(pace)
                    .map(|first| first as i64 - BETWEEN as i64)
                    .map(|first| self.spectrum(&track.block(first, SEARCH_BLOCK)))
                    .collect()
            });
            for (block, spectrum) in spectra.iter().enumerate() {
                let first = (block * pace) as i64 - BETWEEN as i64;
                places.extend(self.places(&wanted, sound, spectrum, number, first, lags));
                keep_best(&mut places, PLACES);
            }
        }
        places.sort_by(|a, b| a.track.cmp(&b.track).then(a.at.total_cmp(&b.at)));
        let best = places.iter().max_by(|a, b| a.likeness.total_cmp(&b.likeness))?;
        let found = self.closest(sound, &places, self.rate(sound, best))?;
        if 1.0 - found.1.likeness > STEERED_REST
            && let Some(fit) = self.fit_steered(sound, best)
            && 1.0 - fit.likeness <= STEERED_REST
        {
            return Some((best.track, fit));
        }
        Some(found)
    }

    /// Fits the start of `sound` from a player that is catching up. Its ends are then several
    /// frames from `place`, which is too far for [`Self::fit`], so each end is searched.
    fn fit_steered(&self, sound: &[f32], place: &Place) -> Option<Fit> {
        let apart = sound.len().checked_sub(PART).filter(|apart| *apart > PART)?;
        let reach = (SEARCH_LEN as f64 * RATE_OFF_MAX).ceil() as usize;
        let find = |from: usize| {
            let near = (place.at + from as f64, 1.0);
            Some(self.search_near(&sound[from..][..PART], place.track, near, reach)?.position)
        };
        let first = find(0)?;
        let rate = (find(apart)? - first) / apart as f64;
        // At the nominal rate, a part is aligned at its middle.
        let start = first - (rate - 1.0) * PART as f64 / 2.0;
        ((rate - 1.0).abs() < RATE_OFF_MAX)
            .then(|| self.fit(&sound[..PART], place.track, start, rate))
    }

    /// How fast `sound` is played at a place: song frames per recorded one. A clock that is off
    /// blurs what differs between two places.
    fn rate(&self, sound: &[f32], place: &Place) -> f64 {
        let apart = sound.len().saturating_sub(PART);
        let fit = |from: usize| {
            let part = &sound[from..sound.len().min(from + PART)];
            self.fit(part, place.track, place.at + from as f64, 1.0).position
        };
        let rate = (fit(apart) - fit(0)) / apart.max(1) as f64;
        if apart > PART && (rate - 1.0).abs() < RATE_OFF_MAX { rate } else { 1.0 }
    }

    /// The first place that is as much like the sound as any, between the frames too.
    fn closest(&self, sound: &[f32], places: &[Place], rate: f64) -> Option<(usize, Fit)> {
        let fit = |place: &Place| (place.track, self.fit(sound, place.track, place.at, rate));
        let fits: Vec<_> = places.iter().map(fit).collect();
        let least = fits.iter().map(|(_, fit)| 1.0 - fit.likeness).min_by(f32::total_cmp)?;
        let is_as_good = |fit: &Fit| 1.0 - fit.likeness <= SAME * least + SAME_FLOOR;
        let (track, fit) = fits.into_iter().find(|(_, fit)| is_as_good(fit))?;
        let begin = &sound[..sound.len().min(PART)];
        Some((track, self.fit(begin, track, fit.position, rate)))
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

    /// The places of `sound` in a block of the song that begins at frame `first`: where it is more
    /// alike than right before and behind. The outermost [`BETWEEN`] of the `lags` are there for
    /// the others only.
    fn places(
        &self,
        wanted: &[Complex<f32>],
        sound: &[f32],
        block: &[Complex<f32>],
        track: usize,
        first: i64,
        lags: usize,
    ) -> Vec<Place> {
        let mut product: Vec<_> = block.iter().zip(wanted).map(|(b, w)| b * w.conj()).collect();
        product[0].im = 0.0;
        product[SEARCH_BLOCK / 2].im = 0.0;
        let mut correlation = self.backward.make_output_vec();
        self.backward
            .process(&mut product, &mut correlation)
            .expect("the buffers were made for this plan");
        let song = &self.tracks[track];
        let own = sound.iter().map(|s| f64::from(*s).powi(2)).sum::<f64>();
        // In places much quieter than the song there is only what the transform is rounded by.
        let least = f64::from(self.rms(track)).powi(2) * sound.len() as f64 * 1e-7;
        if own <= 0.0 || least <= 0.0 {
            return Vec::new();
        }
        let energy = |lag: f64| {
            let whole = first + lag as i64;
            let now = song.energy_in(whole, sound.len());
            now + lag.fract() * (song.energy_in(whole + 1, sound.len()) - now)
        };
        let place = |lag: f64, common: f32| {
            let scale = SEARCH_BLOCK as f64 * (own * energy(lag).max(least)).sqrt();
            Place { track, at: first as f64 + lag, likeness: (f64::from(common) / scale) as f32 }
        };
        let whole: Vec<Place> = (0..lags).map(|lag| place(lag as f64, correlation[lag])).collect();
        let is_peak =
            |around: &&[Place]| around[1].likeness >= around[0].likeness.max(around[2].likeness);
        let peaks = whole[BETWEEN - 1..=lags - BETWEEN].windows(3).filter(is_peak);
        let mut places = peaks.map(|around| around[1]).collect();
        keep_best(&mut places, PEAKS);
        for peak in &mut places {
            let from = peak.at - first as f64 - 1.0;
            let mut common = [0.0; 2 * STEPS + 1];
            self.sinc.read(&correlation, from, 1.0 / STEPS as f64, &mut common);
            let between = common.iter().enumerate();
            let between = between.map(|(n, common)| place(from + n as f64 / STEPS as f64, *common));
            *peak = between.fold(
                *peak,
                |best, place| if place.likeness > best.likeness { place } else { best },
            );
        }
        keep_best(&mut places, PLACES);
        places
    }
}

/// Where a sound may be.
#[derive(Clone, Copy)]
struct Place {
    track: usize,
    at: f64,
    likeness: f32,
}

fn keep_best(places: &mut Vec<Place>, count: usize) {
    if places.len() > count {
        places.select_nth_unstable_by(count, |a, b| b.likeness.total_cmp(&a.likeness));
        places.truncate(count);
    }
}

impl Track {
    /// `len` frames of the song from frame `first` on; silence outside of it.
    fn block(&self, first: i64, len: usize) -> Vec<f32> {
        let mut out = vec![0.0; len];
        let (from, to) = (self.index(first), self.index(first + len as i64));
        if to > from {
            let at = (from as i64 - RINGS as i64 - first) as usize;
            out[at..at + to - from].copy_from_slice(&self.samples[from..to]);
        }
        out
    }

    fn energy_in(&self, first: i64, len: usize) -> f64 {
        self.energy[self.index(first + len as i64)] - self.energy[self.index(first)]
    }

    /// Which sample a frame of the song is, or the nearest.
    fn index(&self, frame: i64) -> usize {
        (frame + RINGS as i64).clamp(0, self.samples.len() as i64) as usize
    }
}
