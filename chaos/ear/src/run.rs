//! A run: a span in which one song's position moves on without a step.

use super::reference::{Fit, Reference};
use super::walk::CELL;

/// A measured place: which song position sounds at an output frame.
#[derive(Clone, Copy, Debug)]
pub(super) struct Point {
    pub frame: f64,
    /// In frames of the recording's rate.
    pub position: f64,
    pub gain: f32,
    pub likeness: f32,
}

impl Point {
    /// The middle of the `len` frames from `from` on, which begin at the fit's position.
    pub fn of(fit: Fit, (from, len): (usize, usize)) -> Self {
        let middle = len as f64 / 2.0;
        let position = fit.position + fit.rate * middle;
        Self { frame: from as f64 + middle, position, gain: fit.gain, likeness: fit.likeness }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Run {
    pub track: usize,
    pub points: Vec<Point>,
    /// Output frames that it covers.
    pub from: usize,
    pub to: usize,
    /// Whether its song begins where the one of the run before it ends.
    pub follows: bool,
    /// Song frames per output frame as they were when it began: it may be too short to tell.
    usual_rate: f64,
}

/// A player that steers changes its rate so seldom that this many frames are heard at one.
const PIECE: usize = 256;
/// Points by which it is known how exact a sound is.
const LATEST: usize = 4;
/// Points on either side by which a level is judged.
const LEVELS: usize = 5;

impl Run {
    /// A run of which one place is known, and the rate there.
    pub fn new(track: usize, point: Point, (from, to): (usize, usize), usual_rate: f64) -> Self {
        Self { track, points: vec![point], from, to, follows: false, usual_rate }
    }

    /// How much alike the latest sound and the song are; a cell with a fault does not count.
    pub fn likeness(&self) -> f32 {
        let latest = self.points.iter().rev().take(LATEST);
        latest.map(|point| point.likeness).fold(0.0, f32::max)
    }

    /// Song frames per output frame where it ends.
    pub fn last_rate(&self) -> f64 {
        self.rate(self.points.len() - 1)
    }

    /// The output frame at which a song of this length ends, if it goes on as it did.
    pub fn ends_at(&self, frames: f64) -> f64 {
        let last = self.points.len() - 1;
        let point = self.points[last];
        point.frame + (frames - point.position) / self.rate(last)
    }

    /// The output frame at which the song began, if it always went on as it does here.
    pub fn begins_at(&self) -> f64 {
        let point = self.points[0];
        point.frame - point.position / self.rate(0)
    }

    /// The song position at an output frame, also before and after the run.
    pub fn position(&self, frame: f64) -> f64 {
        let at = self.points.partition_point(|point| point.frame <= frame);
        if at == 0 {
            let first = self.points[0];
            return first.position + (frame - first.frame) * self.rate(0);
        }
        let known = self.points[at - 1];
        match self.points.get(at) {
            Some(next) => {
                known.position
                    + (frame - known.frame) * (next.position - known.position)
                        / (next.frame - known.frame)
            }
            None => known.position + (frame - known.frame) * self.rate(self.points.len() - 1),
        }
    }

    /// The song position at an output frame, and song frames per output frame in the `len` frames
    /// from there on.
    pub fn course(&self, from: usize, len: usize) -> (f64, f64) {
        let position = self.position(from as f64);
        (position, (self.position((from + len) as f64) - position) / len as f64)
    }

    /// The level at an output frame.
    pub fn gain(&self, frame: f64) -> f32 {
        let at = self.points.partition_point(|point| point.frame <= frame);
        let known = self.points[at.saturating_sub(1)];
        match self.points.get(at) {
            Some(next) if at > 0 => {
                let share = (frame - known.frame) / (next.frame - known.frame);
                known.gain + share as f32 * (next.gain - known.gain)
            }
            _ => known.gain,
        }
    }

    /// The lowest and the highest level that may be heard around an output frame: a volume goes
    /// from one level to another, and only a fault goes away and comes back.
    pub fn levels(&self, frame: f64) -> (f32, f32) {
        let at = self.points.partition_point(|point| point.frame <= frame);
        // The two points around the frame may be of a fault themselves; at the ends of a run there
        // is no other.
        let before = &self.points[at.saturating_sub(LEVELS + 1)..at.saturating_sub(1).max(1)];
        let last = self.points.len() - 1;
        let after = &self.points[(at + 1).min(last)..(at + 1 + LEVELS).min(last + 1)];
        let (before, after) = (middle(before), middle(after));
        (before.min(after), before.max(after))
    }

    /// What is heard of the song from output frame `frame` on.
    pub fn sound(&self, reference: &Reference, frame: usize, out: &mut [f32]) {
        for (n, piece) in out.chunks_mut(PIECE).enumerate() {
            let (from, len) = (frame + n * PIECE, piece.len());
            let (position, rate) = self.course(from, len);
            reference.expect(self.track, position, rate, piece);
            let gain = self.gain(from as f64);
            let rise = (self.gain((from + len) as f64) - gain) / len as f32;
            for (n, sample) in piece.iter_mut().enumerate() {
                *sample *= gain + n as f32 * rise;
            }
        }
    }

    /// Song frames per output frame around point `at`: 1 and a few ppm.
    pub fn rate(&self, at: usize) -> f64 {
        let (a, b) =
            (self.points[at.saturating_sub(8)], self.points[(at + 8).min(self.points.len() - 1)]);
        // Over a short span the measuring error is larger than any real clock's.
        if b.frame - a.frame < 4.0 * CELL as f64 {
            return self.usual_rate;
        }
        ((b.position - a.position) / (b.frame - a.frame)).clamp(0.999, 1.001)
    }
}

/// The level of most of these points.
fn middle(points: &[Point]) -> f32 {
    let mut gains: Vec<f32> = points.iter().map(|point| point.gain).collect();
    gains.sort_by(f32::total_cmp);
    gains[gains.len() / 2]
}
