//! Reconstructs the sound that a recording should have, from the runs that were found in it.
//!
//! At a gapless song boundary both songs contribute, because filters ring before a start at full
//! level and after an end. Their sum is what a player produces when it resamples the two as one
//! stream.

use super::heard::Heard;
use super::reference::{RINGS, Reference};

impl Heard {
    /// Fills `out` with the expected sound from `frame` on. The first and the last run are
    /// extrapolated, because a passage may be too quiet to be located.
    pub(super) fn expect(&self, reference: &Reference, frame: usize, out: &mut [f32]) {
        out.fill(0.0);
        let end = frame + out.len();
        let mut sound = Vec::new();

        let first = self.runs.partition_point(|run| run.to + RINGS <= frame);
        for at in first.min(self.runs.len().saturating_sub(1))..self.runs.len() {
            let (from, to) = self.span(at);
            let from = from.max(frame);
            let to = to.min(end);
            if from >= end {
                break;
            }

            if from < to {
                sound.resize(to - from, 0.0);
                self.runs[at].sound(reference, from, &mut sound);
                let part = out[from - frame..to - frame].iter_mut();
                for (out, sample) in part.zip(&sound) {
                    *out += sample;
                }
            }
        }
    }

    /// The output frames to which the song of run number `at` contributes.
    fn span(&self, at: usize) -> (usize, usize) {
        let run = &self.runs[at];
        let from = match at {
            0 => 0,
            _ if run.follows => run.from.saturating_sub(RINGS),
            _ => run.from,
        };
        let to = match self.runs.get(at + 1) {
            None => usize::MAX,
            Some(next) if next.follows => run.to + RINGS,
            Some(_) => run.to,
        };
        (from, to)
    }
}
