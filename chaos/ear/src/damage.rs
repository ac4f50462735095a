//! Finds wrong sound, where a recording differs from the songs.
//!
//! A player that has a song's original bytes plays it exactly, except for rounding. Subtracting the
//! song then leaves almost nothing, and the smallest fault stands out. A transcoded song differs by
//! everything that the encoder dropped, so there only a difference about as loud as the song is
//! certainly a fault.

use std::collections::VecDeque;

use super::block::{BLOCK, Block, Fault, power};
use super::heard::{Damage, Heard};
use super::reference::{RINGS, Reference};
use super::run::{Levels, Run, Span};
use super::walk::CELL;

/// Players fade on purpose around gaps and jumps. A difference there of up to this length is not a
/// separate fault.
const FADE_SECS: f64 = 0.02;
/// Lossy encoders smear an attack over this time.
const SMEAR_SECS: f64 = 0.01;
/// A quieter cell does not show whether the sound is exact.
const CONCLUSIVE_RMS: f32 = 300.0;
/// The share of a song's power by which filters may differ within `SEAM_FRAMES` of a song boundary.
const RINGING_AT_SEAMS: f32 = 0.02;
const SEAM_FRAMES: usize = 96;
/// The same share for a song whose sample rate is so low that its Nyquist frequency is near the
/// compared band.
const RINGING_AT_LOW_RATE: f32 = 3e-3;
const LOW_RATE_HZ: u32 = 41_000;
/// The same share everywhere else.
const RINGING: f32 = 5e-5;
/// Sound counts as exact where three quarters of this many cells are exact, both before and after
/// it.
const NEIGHBOUR_CELLS: usize = 12;

/// A span in which the recording and the song differ.
struct Mismatch {
    from: usize,
    to: usize,
    /// It counts however short it is. Other short mismatches may be an attack that an encoder
    /// smeared.
    is_certain: bool,
}

/// The result of comparing about 40 ms of sound.
struct Cell {
    /// The blocks that differ, each with its first frame.
    faults: Vec<(usize, Fault)>,
    /// `None` if the cell is too quiet to tell.
    is_exact: Option<bool>,
}

impl Heard {
    /// Compares the recording with the expected sound, block by block, and fills `damage`.
    pub(super) fn find_damage(&mut self, reference: &Reference, sound: &[f32], stretches: &[Span]) {
        let cells = stretches.iter().flat_map(|stretch| {
            let begins = (stretch.from..stretch.to).step_by(CELL);
            begins.map(|from| self.compare(reference, sound, from, stretch))
        });
        let cells: Vec<Cell> = cells.collect();

        let mut found: Vec<Mismatch> = Vec::new();
        for (cell, is_exact) in cells.iter().zip(exact_around(&cells)) {
            for (from, fault) in &cell.faults {
                if *fault == Fault::Subtle && !is_exact {
                    continue;
                }
                let is_certain = is_exact || *fault == Fault::Click;
                match found.last_mut() {
                    Some(last) if *from <= last.to + 2 * BLOCK => {
                        last.to = from + BLOCK;
                        last.is_certain |= is_certain;
                    }
                    _ => found.push(Mismatch { from: *from, to: from + BLOCK, is_certain }),
                }
            }
        }

        let smear = (SMEAR_SECS * f64::from(self.sample_rate())) as usize;
        found.retain(|wrong| {
            (wrong.is_certain || wrong.to - wrong.from > smear) && !self.is_fade(wrong)
        });

        let damage = found.iter().map(|wrong| Damage {
            frame: wrong.from,
            frames: wrong.to - wrong.from,
            at_ns: self.instant(wrong.from),
        });
        self.damage = damage.collect();
    }

    /// Whether a mismatch is as short as a fade, and at a gap, a jump or an end of the sound.
    fn is_fade(&self, wrong: &Mismatch) -> bool {
        let fade = self.fade_frames();
        let from = wrong.from.saturating_sub(fade);
        let to = wrong.to + fade;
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
    fn compare(&self, reference: &Reference, sound: &[f32], at: usize, stretch: &Span) -> Cell {
        let len = CELL.min(stretch.to - at);

        // Both sides get context around the cell, padded with silence at the recording's ends.
        let mut song = vec![0.0; len + 2 * RINGS];
        let mut heard = song.clone();
        let before = RINGS.min(at);
        let end = sound.len().min(at + len + RINGS);
        self.expect(reference, at - before, &mut song[RINGS - before..]);
        heard[RINGS - before..][..end - (at - before)].copy_from_slice(&sound[at - before..end]);

        let fade = self.fade_frames();
        let mut faults = Vec::new();
        let mut exact_blocks = 0;
        for from in (0..len).step_by(BLOCK) {
            let frame = at + from;
            let len = BLOCK.min(len - from);
            let mut levels = self.levels(frame);
            // Next to silence, the player may be fading in or out.
            if frame < stretch.from + fade || frame + fade > stretch.to {
                levels.lowest = 0.0;
            }

            let ringing = self.ringing(reference, frame);
            let block = Block::of(
                &heard[from..][..len + 2 * RINGS],
                &song[from..][..len + 2 * RINGS],
                len,
                levels,
                ringing,
            );
            if block.is_exact() {
                exact_blocks += 1;
            }
            if let Some(fault) = block.fault() {
                faults.push((frame, fault));
            }
        }

        let mean_square = power(&song[RINGS..][..len]) / len as f32;
        let is_conclusive = mean_square > CONCLUSIVE_RMS * CONCLUSIVE_RMS;
        Cell { faults, is_exact: is_conclusive.then(|| 2 * exact_blocks >= len / BLOCK) }
    }

    /// The range of usual levels at a frame, relative to the expected level.
    fn levels(&self, frame: usize) -> Levels {
        let Some(run) = self.run_at(frame) else {
            return Levels { lowest: 1.0, highest: 1.0 };
        };

        let Levels { lowest, highest } = run.levels(frame as f64);
        let gain = run.gain(frame as f64);
        Levels { lowest: lowest / gain, highest: highest / gain }
    }

    /// The share of a song's power that filters may leave as residual around a frame.
    fn ringing(&self, reference: &Reference, frame: usize) -> f32 {
        let first = self.runs.partition_point(|run| run.to + RINGS <= frame);
        let mut heard = self.runs[first..].iter().take_while(|run| run.from < frame + RINGS);
        let is_low = |run: &Run| reference.tracks[run.track].song.sample_rate < LOW_RATE_HZ;
        let near = frame.saturating_sub(SEAM_FRAMES)..frame + SEAM_FRAMES;

        if heard.clone().any(|run| run.follows && near.contains(&run.from)) {
            RINGING_AT_SEAMS
        } else if heard.any(is_low) {
            RINGING_AT_LOW_RATE
        } else {
            RINGING
        }
    }
}

/// For each cell, whether the sound is exact both before and after it. A side without conclusive
/// cells is ignored.
fn exact_around(cells: &[Cell]) -> Vec<bool> {
    let mut after = exact_before(cells.iter().rev());
    after.reverse();
    let both = exact_before(cells.iter()).into_iter().zip(after);
    both.map(|(before, after)| before.or(after) == Some(true) && after != Some(false)).collect()
}

/// For each cell, whether most of the latest conclusive cells before it are exact. `None` if there
/// are none.
fn exact_before<'a>(cells: impl Iterator<Item = &'a Cell>) -> Vec<Option<bool>> {
    let mut latest: VecDeque<bool> = VecDeque::new();
    let mut verdicts = Vec::new();
    for cell in cells {
        let exact = latest.iter().filter(|is_exact| **is_exact).count();
        verdicts.push((!latest.is_empty()).then_some(4 * exact >= 3 * latest.len()));

        latest.extend(cell.is_exact);
        latest.drain(..latest.len().saturating_sub(NEIGHBOUR_CELLS));
    }
    verdicts
}
