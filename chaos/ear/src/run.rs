//! A run is a span of a recording in which one song's position advances without a step.

use super::reference::{Fit, Reference};
use super::walk::CELL;

/// The output frames from `from` to before `to`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Span {
    pub from: usize,
    pub to: usize,
}

/// A range of gains.
#[derive(Clone, Copy)]
pub(super) struct Levels {
    pub lowest: f32,
    pub highest: f32,
}

/// A measurement of the song position that sounds at an output frame.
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
    pub fn of(fit: Fit, from: usize, len: usize) -> Self {
        let middle = len as f64 / 2.0;
        let position = fit.position + fit.rate * middle;
        Self { frame: from as f64 + middle, position, gain: fit.gain, likeness: fit.likeness }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Run {
    pub track: usize,
    /// The measurements, sorted by frame. There is at least one.
    pub points: Vec<Point>,
    /// Output frames that it covers.
    pub from: usize,
    pub to: usize,
    /// Whether its song begins where the one of the run before it ends.
    pub follows: bool,
    /// Song frames per output frame when it began. The run may be too short to measure its own
    /// rate.
    usual_rate: f64,
}

/// Players change their rate so rarely that it counts as constant over this many frames.
const PIECE: usize = 256;
/// The number of latest points from which a run's likeness is taken.
const LIKENESS_POINTS: usize = 4;
/// The number of points on each side from which a level is estimated.
const LEVEL_POINTS: usize = 5;
/// The number of points on each side from which a rate is estimated.
const RATE_POINTS: usize = 8;

impl Run {
    /// A run of the frames `from..to`, with one measured point and the rate there.
    pub fn new(track: usize, point: Point, from: usize, to: usize, usual_rate: f64) -> Self {
        Self { track, points: vec![point], from, to, follows: false, usual_rate }
    }

    /// The best likeness of the latest points, so that one faulty cell does not lower it.
    pub fn likeness(&self) -> f32 {
        let latest = self.points.iter().rev().take(LIKENESS_POINTS);
        latest.map(|point| point.likeness).fold(0.0, f32::max)
    }

    /// Song frames per output frame where it ends.
    pub fn last_rate(&self) -> f64 {
        self.rate(self.points.len() - 1)
    }

    /// The output frame at which a song of this length ends, extrapolated from the last point.
    pub fn ends_at(&self, frames: f64) -> f64 {
        let last = self.points.len() - 1;
        let point = self.points[last];
        point.frame + (frames - point.position) / self.rate(last)
    }

    /// The output frame at which the song began, extrapolated from the first point.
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

    /// The range of levels that are plausible around an output frame. A volume change moves from
    /// one level to another, whereas a fault deviates and returns.
    pub fn levels(&self, frame: f64) -> Levels {
        let at = self.points.partition_point(|point| point.frame <= frame);
        // The two points next to the frame may be part of a fault, so they are skipped except at
        // the ends of the run.
        let before = &self.points[at.saturating_sub(LEVEL_POINTS + 1)..at.saturating_sub(1).max(1)];
        let last = self.points.len() - 1;
        let after = &self.points[(at + 1).min(last)..(at + 1 + LEVEL_POINTS).min(last + 1)];

        let before = median_gain(before);
        let after = median_gain(after);
        Levels { lowest: before.min(after), highest: before.max(after) }
    }

    /// Fills `out` with the song as this run plays it from output frame `frame` on.
    pub fn sound(&self, reference: &Reference, frame: usize, out: &mut [f32]) {
        for (n, piece) in out.chunks_mut(PIECE).enumerate() {
            let from = frame + n * PIECE;
            let len = piece.len();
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
        let a = self.points[at.saturating_sub(RATE_POINTS)];
        let b = self.points[(at + RATE_POINTS).min(self.points.len() - 1)];

        // Over a short span the measuring error is larger than any real clock's.
        if b.frame - a.frame < 4.0 * CELL as f64 {
            return self.usual_rate;
        }
        // No real clock is off by more than 1000 ppm.
        ((b.position - a.position) / (b.frame - a.frame)).clamp(0.999, 1.001)
    }
}

fn median_gain(points: &[Point]) -> f32 {
    let mut gains: Vec<f32> = points.iter().map(|point| point.gain).collect();
    gains.sort_by(f32::total_cmp);
    gains[gains.len() / 2]
}
