//! What should be heard at a place, by all that is known of a recording.
//!
//! Where one song follows the other, both are heard: filters ring, before a begin at full level as
//! well as behind an end. Their sum is what a player makes of the two on one tape.

use super::heard::Heard;
use super::reference::{RINGS, Reference};

impl Heard {
    /// Puts into `out` what should sound from `frame` on. Before the first run and behind the last
    /// one their songs are expected to go on: a passage may be too quiet to be placed.
    pub(super) fn expect(&self, reference: &Reference, frame: usize, out: &mut [f32]) {
        out.fill(0.0);
        let end = frame + out.len();
        let mut sound = Vec::new();
        let first = self.runs.partition_point(|run| run.to + RINGS <= frame);
        for at in first.min(self.runs.len().saturating_sub(1))..self.runs.len() {
            let (from, to) = self.span(at);
            let (from, to) = (from.max(frame), to.min(end));
            if from >= end {
                break;
            }
            if from < to {
                sound.resize(to - from, 0.0);
                self.runs[at].sound(reference, from, &mut sound);
                let part = out[from - frame..to - frame].iter_mut();
                part.zip(&sound).for_each(|(out, sample)| *out += sample);
            }
        }
    }

    /// The output frames in which a run's song is heard.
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
