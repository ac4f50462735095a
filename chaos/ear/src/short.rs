//! Finds songs that are too short for a search, or silent. They are inferred from the space between
//! two runs: it is as long as the song, and has no other sound.

use super::reference::{RINGS, Reference};
use super::run::{Point, Run};
use super::walk::{QUIET_RMS, STEP_SECS};

/// A longer song is found by a search, unless it is silent.
const SHORT_SECS: f64 = 0.1;
/// The tolerated residual, as a share of the song's power. Resamplers ring around a short sound.
const RESIDUAL_MAX: f32 = 0.3;

/// Inserts such songs between the runs that were found, and after the last one.
pub(super) fn insert_short_songs(reference: &Reference, sound: &[f32], runs: &mut Vec<Run>) {
    let mut at = 0;
    while at < runs.len() {
        let run = &runs[at];
        let ends = run.ends_at(reference.tracks[run.track].frames);
        let begins = runs.get(at + 1).map(Run::begins_at);

        // There is no space for a song where the next run continues or rewinds the same one.
        let has_space = begins.is_none_or(|begins| begins > ends);
        if has_space && let Some(short) = short_song(reference, sound, run, ends, begins) {
            runs.insert(at + 1, short);
            // The inserted run is skipped, since only a long song gives a reliable end.
            at += 1;
        }
        at += 1;
    }
}

/// The short song that fills the sound from `ends` to `begins`; without `begins`, one that follows
/// the last song.
fn short_song(
    reference: &Reference,
    sound: &[f32],
    before: &Run,
    ends: f64,
    begins: Option<f64>,
) -> Option<Run> {
    let rate = f64::from(reference.sample_rate);
    let fits = |frames: f64| match begins {
        Some(begins) => (frames - (begins - ends)).abs() < STEP_SECS * rate,
        None => true,
    };

    (0..reference.tracks.len()).find_map(|track| {
        let frames = reference.tracks[track].frames;
        let is_silent = begins.is_some() && reference.rms(track) * before.gain(ends) < QUIET_RMS;
        if !(fits(frames) && (is_silent || frames < SHORT_SECS * rate)) {
            return None;
        }

        let from = ends.max(0.0).ceil() as usize;
        let to = (ends + frames).floor().max(0.0) as usize;
        // The neighbours of a silent song ring into it.
        let rings = if is_silent { RINGS.min(to.saturating_sub(from) / 2) } else { 0 };
        let part = sound.get(from + rings..(to - rings).min(sound.len()))?;
        if part.is_empty() && !is_silent {
            return None;
        }

        let mut expected = vec![0.0; part.len()];
        reference.expect(track, (from + rings) as f64 - ends, 1.0, &mut expected);
        let dot =
            |one: &[f32], other: &[f32]| one.iter().zip(other).map(|(a, b)| a * b).sum::<f32>();
        let power = dot(&expected, &expected);
        let common = dot(part, &expected);
        let gain = if power > 0.0 && !is_silent { common / power } else { before.gain(ends) };

        let wanted = gain * gain * power;
        let residual: f32 = part.iter().zip(&expected).map(|(s, e)| (s - gain * e).powi(2)).sum();
        let floor = QUIET_RMS * QUIET_RMS * part.len() as f32;
        // A song that is not silent must be audible, or silence would match every song.
        let is_heard = is_silent || (gain > 0.0 && wanted > floor);
        let middle =
            Point { frame: ends + frames / 2.0, position: frames / 2.0, gain, likeness: 1.0 };
        (is_heard && residual <= RESIDUAL_MAX * wanted + floor)
            .then(|| Run::new(track, middle, from, to, before.last_rate()))
    })
}
