//! Tracks a recording through the songs, to find the song position at each output frame.
//!
//! The recording is cut into cells of about 43 ms. The earlier cells predict the position of the
//! next, so one comparison is enough as long as the music simply continues. If a cell does not
//! match, its neighbourhood is searched, and then every song. The result is a list of runs: spans
//! in which the position advances without a step.

use super::reference::{Fit, Match, Reference};
use super::run::{Point, Run, Span};

/// Frames that are compared at once. That is long enough to identify a position in real music, and
/// short enough to follow rate corrections.
pub(super) const CELL: usize = 2048;
/// The shortest piece of sound that is compared by itself.
const CELL_MIN: usize = 128;
/// The likeness at which a position counts as found. The same decoded sound through a good
/// resampler reaches 0.999, and another position in the same music rarely 0.9.
const LIKENESS_MIN: f32 = 0.95;
/// A likeness this far below the run's usual one triggers a search nearby.
const LIKENESS_DROP: f32 = 0.02;
/// A position nearby replaces one that no longer matches if its likeness is this much higher.
const LIKENESS_GAIN: f32 = 0.005;
/// A residual that is this many times the usual one, and above the rounding noise (a mean square),
/// also triggers a search. In repetitive music, only the residual distinguishes one bar from the
/// next.
const RESIDUAL_RISE: f32 = 20.0;
const RESIDUAL_FLOOR: f32 = 1e-4;
const ROUNDING: f32 = 0.3;
/// Another position is preferred if it leaves less than this share of the residual.
const RESIDUAL_SHARE: f32 = 0.25;
/// A position counts as equally good if it leaves at most this many times the residual.
const AS_GOOD: f32 = 1.5;
/// The most cells of a run that are compared with another position. That is 11 s, and they are
/// spread out over a longer run.
const COMPARED_CELLS_MAX: usize = 256;
/// Quieter cells, in steps of 16-bit sound, can't be located.
pub(super) const QUIET_RMS: f32 = 3.0;
/// Smaller steps are rate corrections, and larger ones are jumps.
pub(super) const STEP_SECS: f64 = 100e-6;
/// Frames on either side that are searched before all the songs are.
const REACH: usize = 8192;
/// For this long after a song's end, the next song is predicted from it.
pub(super) const SEAM_SECS: f64 = 2.0;
/// The longest pause between two searches of all the songs, in cells.
const SEARCH_PAUSE_MAX: usize = 96;

/// Tracks the filtered `sound` through the songs. `stretches` are the spans that are not digital
/// silence.
pub(super) fn walk(reference: &Reference, sound: &[f32], stretches: &[Span]) -> Vec<Run> {
    let mut walker = Walker {
        reference,
        sound,
        runs: Vec::new(),
        misses: 0,
        search_pause: 1,
        search_again: 0,
        recheck_again: 0,
    };
    for stretch in stretches {
        walker.stretch(stretch.from, stretch.to);
    }

    // Cells have a fixed length, so the first one may have begun in the leading silence.
    if let (Some(run), Some(stretch)) = (walker.runs.first_mut(), stretches.first()) {
        run.from = run.from.max(stretch.from);
    }
    walker.runs
}

struct Walker<'a> {
    reference: &'a Reference,
    sound: &'a [f32],
    runs: Vec<Run>,
    /// The number of consecutive cells that matched nothing.
    misses: usize,
    /// The back-off between failed searches of all songs, in cells.
    search_pause: usize,
    /// The frame from which all songs may be searched again.
    search_again: usize,
    /// The frame from which [`Self::recheck`] may search again.
    recheck_again: usize,
}

/// Where a cell is expected, if the last run continues.
#[derive(Clone, Copy)]
struct Prediction {
    track: usize,
    position: f64,
    /// Song frames per output frame.
    rate: f64,
}

impl Walker<'_> {
    fn stretch(&mut self, from: usize, to: usize) {
        let mut at = from;
        while to - at >= CELL_MIN {
            let len = if to - at < CELL * 3 / 2 { to - at } else { CELL };
            at += self.cell(at, len, to);
        }
    }

    /// Locates the cell of `len` frames at `at`, in a stretch that ends at `end`. Returns how many
    /// frames it has consumed.
    fn cell(&mut self, at: usize, len: usize, end: usize) -> usize {
        let cell = &self.sound[at..at + len];
        if rms(cell) < QUIET_RMS {
            return len;
        }

        if let Some(predicted) = self.predict(at) {
            let Prediction { track, position, rate } = predicted;
            let left = (self.reference.tracks[track].frames - position) / rate;
            if left < 1.0 {
                if self.next_song(at, len, -left, rate) {
                    return len;
                }
            } else if left < len as f64 {
                // The song ends in this cell, so the next cell starts at the song boundary.
                let head = left as usize;
                if head >= CELL_MIN {
                    let fit = self.reference.fit(&cell[..head], track, position, rate);
                    self.accept(at, head, track, fit, Some(position));
                }
                return head;
            } else if self.follow(at, len, end, predicted) {
                return len;
            }
        }

        self.misses += 1;
        if (self.misses >= 2 || self.runs.is_empty()) && at >= self.search_again {
            if let Some(Match { track, fit }) = self.reference.search(&self.sound[at..end])
                && fit.likeness >= LIKENESS_MIN
            {
                self.accept(at, len.min(CELL), track, fit, None);
                self.reach_back();
                return len.min(CELL);
            }
            self.search_again = at + self.search_pause * CELL;
            self.search_pause = (self.search_pause * 2).min(SEARCH_PAUSE_MAX);
        }
        len
    }

    /// Accepts a cell at or near its predicted position. Returns whether it matched.
    fn follow(&mut self, at: usize, len: usize, end: usize, predicted: Prediction) -> bool {
        let Prediction { track, position, rate } = predicted;
        let cell = &self.sound[at..at + len];
        let fit = self.reference.fit(cell, track, position, rate);

        let usual = self.runs.last().map_or(1.0, Run::likeness);
        let residual = fit.residual();
        let residual_max =
            RESIDUAL_RISE * (1.0 - usual) + RESIDUAL_FLOOR + ROUNDING / rms(cell).powi(2);
        let continues = residual <= (1.0 - usual + LIKENESS_DROP).min(1.0 - LIKENESS_MIN);
        if continues && residual <= residual_max {
            self.accept(at, len, track, fit, Some(position));
            return true;
        }

        let around = &self.sound[at..end.min(at + 2 * CELL)];
        let found = self.reference.search_near(around, track, position, rate, REACH);
        // The longer piece may contain a step, so its match is verified on this cell alone.
        let found = found.map(|found| self.reference.fit(cell, track, found.position, rate));
        let is_better = |found: &Fit| {
            if continues {
                found.residual() < RESIDUAL_SHARE * residual
            } else {
                found.likeness > fit.likeness + LIKENESS_GAIN
            }
        };
        let mut best = Match { track, fit: found.filter(is_better).unwrap_or(fit) };
        if best.fit.likeness < LIKENESS_MIN {
            return false;
        }

        let mut expected = Some(position);
        if best.fit.residual() > residual_max
            && let Some(found) = self.recheck(at, end, best.fit.residual())
        {
            best = found;
            expected = None;
        }

        let runs = self.runs.len();
        self.accept(at, len, best.track, best.fit, expected);
        if self.runs.len() > runs {
            self.reach_back();
        }
        true
    }

    /// Searches all songs for a much better match, since in repetitive music a wrong position
    /// leaves only a small residual. The longer a run is, the more rarely this is done.
    fn recheck(&mut self, at: usize, end: usize, residual: f32) -> Option<Match> {
        let begin = self.runs.last().map_or(at, |run| run.from);
        // A short sound matches many positions.
        if at < self.recheck_again || end - at < 2 * CELL {
            return None;
        }

        self.recheck_again = at + (at - begin) / 4;
        let found = self.reference.search(&self.sound[at..end])?;
        (found.fit.residual() < RESIDUAL_SHARE * residual).then_some(found)
    }

    /// Accepts a cell as the start of any song, after the previous one ended `late` frames ago.
    /// Returns whether it matched.
    fn next_song(&mut self, at: usize, len: usize, late: f64, rate: f64) -> bool {
        let reference = self.reference;
        let cell = &self.sound[at..at + len];
        let by_likeness = |a: &Match, b: &Match| a.fit.likeness.total_cmp(&b.fit.likeness);
        let is_found = |found: &Match| found.fit.likeness >= LIKENESS_MIN;
        let on_time = |track: usize| Match { track, fit: reference.fit(cell, track, late, rate) };
        let nearby = |track: usize| {
            let fit = reference.search_near(cell, track, late, rate, REACH)?;
            Some(Match { track, fit })
        };

        let tracks = 0..reference.tracks.len();
        let mut best = tracks.clone().map(on_time).max_by(by_likeness).filter(is_found);
        if best.is_none() {
            best = tracks.filter_map(nearby).max_by(by_likeness).filter(is_found);
        }

        let Some(Match { track, fit }) = best else { return false };
        self.accept(at, len, track, fit, None);
        true
    }

    /// Adds a point to the last run if it is at the `expected` position, or else starts a new run.
    fn accept(&mut self, at: usize, len: usize, track: usize, fit: Fit, expected: Option<f64>) {
        if fit.likeness < LIKENESS_MIN {
            return;
        }

        self.misses = 0;
        self.search_pause = 1;
        self.search_again = 0;

        let point = Point::of(fit, at, len);
        let step_max = self.step_max();
        match (self.runs.last_mut(), expected) {
            (Some(run), Some(position)) if (fit.position - position).abs() < step_max => {
                run.points.push(point);
                run.to = at + len;
            }
            _ => {
                self.recheck_again = 0;
                self.runs.push(Run::new(track, point, at, at + len, fit.rate));
            }
        }
    }

    /// Extends the last run backwards as long as it matches, since a search may have found it late.
    /// If it explains the whole previous run equally well, the two are merged: the song repeats
    /// itself, and that run was located in the wrong repetition.
    fn reach_back(&mut self) {
        let Some(mut run) = self.runs.pop() else { return };
        while let Some(mut before) = self.runs.pop() {
            self.extend_back(&mut run, before.to);
            let Some(ahead) = self.covers(&run, &before) else {
                self.runs.push(before);
                self.runs.push(run);
                return;
            };

            // If both runs are at the same position, the earlier points need no correction.
            let is_same_position = ahead.abs() < self.step_max();
            if !is_same_position {
                for point in &mut before.points {
                    let old_level = self.reference.level(before.track, point.position, CELL);
                    point.position += ahead;
                    // The two passages sound alike, but one may be louder.
                    point.gain *= old_level / self.reference.level(run.track, point.position, CELL);
                }
            }
            before.points.append(&mut run.points);
            run.points = before.points;
            run.from = before.from;
        }

        self.extend_back(&mut run, 0);
        self.runs.push(run);
    }

    /// Moves the start of `run` back, cell by cell, while it matches, but not before frame `end`.
    fn extend_back(&self, run: &mut Run, end: usize) {
        let rate = run.rate(0);
        let mut first = run.points[0];
        let mut points = Vec::new();
        while run.from >= end + CELL {
            let from = run.from - CELL;
            let position = first.position - (first.frame - from as f64) * rate;
            let predicted = Prediction { track: run.track, position, rate };
            let Some(fit) = self.confirm(predicted, from, CELL, LIKENESS_MIN) else {
                break;
            };
            first = Point::of(fit, from, CELL);
            points.push(first);
            run.from = from;
        }
        run.points.splice(0..0, points.into_iter().rev());
    }

    /// If `run` explains the sound of `before` equally well, returns how far its song position is
    /// ahead of that run's. Only a bounded number of cells is compared. A difference between them
    /// is later reported as wrong sound.
    fn covers(&self, run: &Run, before: &Run) -> Option<f64> {
        let begins = (before.from..before.to).step_by(CELL);
        let stride = begins.len().div_ceil(COMPARED_CELLS_MAX).max(1);
        let mut ahead = None;
        for from in begins.rev().step_by(stride) {
            let len = CELL.min(before.to - from);
            let cell = &self.sound[from..from + len];
            if len < CELL_MIN || rms(cell) < QUIET_RMS {
                continue;
            }

            let (old_position, rate) = before.course(from, len);
            let residual = self.reference.fit(cell, before.track, old_position, rate).residual();
            let likeness_min = (1.0 - AS_GOOD * residual - RESIDUAL_FLOOR).max(LIKENESS_MIN);

            let position =
                ahead.map_or_else(|| run.position(from as f64), |ahead| old_position + ahead);
            let predicted = Prediction { track: run.track, position, rate };
            let fit = self.confirm(predicted, from, len, likeness_min)?;
            ahead.get_or_insert(fit.position - old_position);
        }
        ahead
    }

    /// The fit of the `len` frames at `from`, if they match at the predicted position.
    fn confirm(
        &self,
        predicted: Prediction,
        from: usize,
        len: usize,
        likeness_min: f32,
    ) -> Option<Fit> {
        let Prediction { track, position, rate } = predicted;
        let fit = self.reference.fit(&self.sound[from..from + len], track, position, rate);
        let is_there = (fit.position - position).abs() < self.step_max();
        (is_there && fit.likeness >= likeness_min).then_some(fit)
    }

    /// [`STEP_SECS`] in frames.
    fn step_max(&self) -> f64 {
        STEP_SECS * f64::from(self.reference.sample_rate)
    }

    /// Extrapolates the last run to frame `at`. `None` if its song ended too long before that.
    fn predict(&self, at: usize) -> Option<Prediction> {
        let run = self.runs.last()?;
        let position = run.position(at as f64);
        let over = position - self.reference.tracks[run.track].frames;
        (over < SEAM_SECS * f64::from(self.reference.sample_rate)).then(|| Prediction {
            track: run.track,
            position,
            rate: run.last_rate(),
        })
    }
}

/// Root of the mean square.
pub(super) fn rms(samples: &[f32]) -> f32 {
    (samples.iter().map(|s| s * s).sum::<f32>() / samples.len().max(1) as f32).sqrt()
}
