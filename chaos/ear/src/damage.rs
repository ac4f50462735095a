//! Wrong sound: where a recording is not what the songs sound like.
//!
//! A player that has a song's own bytes plays it to the rounding, so that next to nothing is left
//! when the song is taken away. There the smallest fault stands out. What was encoded anew, at a
//! lower quality, is off by all that the encoder left out: only what is about as loud as the song
//! is surely wrong then.

use std::collections::VecDeque;

use super::block::{BLOCK, Block, Fault, power};
use super::heard::{Damage, Heard};
use super::reference::{RINGS, Reference};
use super::run::Run;
use super::walk::CELL;

/// Close to holes and jumps players fade, by intent: up to this length, in seconds, no fault of its
/// own.
const FADE_SECS: f64 = 0.02;
/// Encoders smear an attack over so much time, in seconds.
const SMEAR_SECS: f64 = 0.01;
/// Cells that are quieter than this don't tell whether the sound is exact.
const TELLS_RMS: f32 = 300.0;
/// What filters leave of a song's power in different ways: where one song follows the other, in so
/// many frames around the seam; in all of a song at a rate so low that half of it is compared; and
/// elsewhere.
const RINGING_AT_SEAMS: f32 = 0.02;
const SEAM: usize = 96;
const RINGING_LOW: f32 = 3e-3;
const LOW_HZ: u32 = 41_000;
const RINGING: f32 = 5e-5;
/// Sound is exact where three quarters of so many cells before it are, and behind it.
const CELLS: usize = 12;

/// A span in which sound and song differ.
struct Wrong {
    from: usize,
    to: usize,
    /// Heard however short it is. Anything else may be what an encoder makes of an attack.
    is_sure: bool,
}

/// Some 40 ms of sound.
struct Cell {
    /// Blocks that differ, by their first frames.
    faults: Vec<(usize, Fault)>,
    /// None if it is too quiet to tell.
    is_exact: Option<bool>,
}

impl Heard {
    /// Compares what sounded with what should have, block by block.
    pub(super) fn find_damage(
        &mut self,
        reference: &Reference,
        sound: &[f32],
        stretches: &[(usize, usize)],
    ) {
        let cells = stretches.iter().flat_map(|stretch| {
            let begins = (stretch.0..stretch.1).step_by(CELL);
            begins.map(|from| self.compare(reference, sound, from, stretch))
        });
        let cells: Vec<Cell> = cells.collect();
        let mut found: Vec<Wrong> = Vec::new();
        for (cell, is_exact) in cells.iter().zip(exact_around(&cells)) {
            for (from, fault) in &cell.faults {
                let is_sure = is_exact || *fault == Fault::Click;
                match found.last_mut() {
                    _ if *fault == Fault::Fine && !is_exact => {}
                    Some(last) if *from <= last.to + 2 * BLOCK => {
                        last.to = from + BLOCK;
                        last.is_sure |= is_sure;
                    }
                    _ => found.push(Wrong { from: *from, to: from + BLOCK, is_sure }),
                }
            }
        }
        let smear = (SMEAR_SECS * f64::from(self.sample_rate())) as usize;
        found.retain(|wrong| {
            (wrong.is_sure || wrong.to - wrong.from > smear) && !self.is_fade(wrong)
        });
        let damage = found.iter().map(|wrong| Damage {
            frame: wrong.from,
            frames: wrong.to - wrong.from,
            at_ns: self.instant(wrong.from),
        });
        self.damage = damage.collect();
    }

    /// Whether it is no longer than a fade, and where one is.
    fn is_fade(&self, wrong: &Wrong) -> bool {
        let fade = self.fade_frames();
        let (from, to) = (wrong.from.saturating_sub(fade), wrong.to + fade);
        let begins_there = |run: &Run| (from..=to).contains(&run.from);
        let ends_there = |run: &Run| (from..=to).contains(&run.to);
        wrong.to - wrong.from <= fade
            && (self.is_broken(from as f64, to as f64)
                || self.runs.first().is_some_and(begins_there)
                || self.runs.last().is_some_and(ends_there))
    }

    fn fade_frames(&self) -> usize {
        (FADE_SECS * f64::from(self.sample_rate())) as usize
    }

    /// Compares the cell that begins at `at`, in a stretch of sound.
    fn compare(
        &self,
        reference: &Reference,
        sound: &[f32],
        at: usize,
        stretch: &(usize, usize),
    ) -> Cell {
        let len = CELL.min(stretch.1 - at);
        let mut song = vec![0.0; len + 2 * RINGS];
        let mut heard = song.clone();
        let (before, end) = (RINGS.min(at), sound.len().min(at + len + RINGS));
        self.expect(reference, at - before, &mut song[RINGS - before..]);
        heard[RINGS - before..][..end - (at - before)].copy_from_slice(&sound[at - before..end]);
        let fade = self.fade_frames();
        let (mut faults, mut exact) = (Vec::new(), 0);
        for from in (0..len).step_by(BLOCK) {
            let frame = at + from;
            let len = BLOCK.min(len - from);
            let (mut lowest, highest) = self.levels(frame);
            if frame < stretch.0 + fade || frame + fade > stretch.1 {
                lowest = 0.0;
            }
            let ringing = self.ringing(reference, frame);
            let block = Block::of(
                &heard[from..][..len + 2 * RINGS],
                &song[from..][..len + 2 * RINGS],
                len,
                (lowest, highest),
                ringing,
            );
            exact += usize::from(block.is_exact());
            faults.extend(block.fault().map(|fault| (frame, fault)));
        }
        let mean = power(&song[RINGS..][..len]) / len as f32;
        let tells = mean > TELLS_RMS * TELLS_RMS;
        Cell { faults, is_exact: tells.then(|| 2 * exact >= len / BLOCK) }
    }

    /// Between which levels a frame usually is, against the one it is expected to have.
    fn levels(&self, frame: usize) -> (f32, f32) {
        self.run_at(frame).map_or((1.0, 1.0), |run| {
            let (lowest, highest) = run.levels(frame as f64);
            let gain = run.gain(frame as f64);
            (lowest / gain, highest / gain)
        })
    }

    /// The share of a song's power that filters may leave of it around a frame.
    fn ringing(&self, reference: &Reference, frame: usize) -> f32 {
        let first = self.runs.partition_point(|run| run.to + RINGS <= frame);
        let mut heard = self.runs[first..].iter().take_while(|run| run.from < frame + RINGS);
        let is_low = |run: &Run| reference.tracks[run.track].song.sample_rate < LOW_HZ;
        let near = frame.saturating_sub(SEAM)..frame + SEAM;
        if heard.clone().any(|run| run.follows && near.contains(&run.from)) {
            RINGING_AT_SEAMS
        } else if heard.any(is_low) {
            RINGING_LOW
        } else {
            RINGING
        }
    }
}

/// Whether the sound is exact around each cell: before it as well as behind it, as far as there is
/// sound that tells.
fn exact_around(cells: &[Cell]) -> Vec<bool> {
    let mut behind = exact_before(cells.iter().rev());
    behind.reverse();
    let both = exact_before(cells.iter()).into_iter().zip(behind);
    both.map(|(before, behind)| before.or(behind) == Some(true) && behind != Some(false)).collect()
}

/// Whether most of the last cells before each one are exact, of those that tell.
fn exact_before<'a>(cells: impl Iterator<Item = &'a Cell>) -> Vec<Option<bool>> {
    let mut latest = VecDeque::new();
    let exact = cells.map(|cell| {
        let exact = latest.iter().filter(|is_exact| **is_exact).count();
        let before = (!latest.is_empty()).then_some(4 * exact >= 3 * latest.len());
        latest.extend(cell.is_exact);
        latest.drain(..latest.len().saturating_sub(CELLS));
        before
    });
    exact.collect()
}
