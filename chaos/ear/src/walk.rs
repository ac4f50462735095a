//! Following a recording through the songs: which song position sounds at which output frame.
//!
//! The recording is cut into cells of about 43 ms. Each is expected where the last ones lead to,
//! and compared with the song there; one comparison is enough as long as the music simply goes on.
//! Where it doesn't fit, the neighbourhood is searched, then every song. What was found is a list
//! of runs: spans in which the position moves on without a step.

use super::reference::{Fit, Reference};
use super::run::{Point, Run};

/// Frames compared at once: long enough to know a place in real music, short enough to see
/// steering.
pub(super) const CELL: usize = 2048;
/// The shortest piece of sound that is looked at by itself.
const CELL_MIN: usize = 128;
/// How much alike sound and song must be for the place to count as found. The same decoded sound
/// through a good resampler reaches 0.999, another place in the same music rarely 0.9.
const LIKENESS_MIN: f32 = 0.95;
/// A likeness this far below what the run had so far calls for a look around.
const LIKENESS_DROP: f32 = 0.02;
/// So does a rest that is so many times larger than usual, and more than rounding leaves (as a mean
/// square): much music repeats itself, and only the rest tells one bar from the next.
const REST_RISE: f32 = 20.0;
const REST_FLOOR: f32 = 1e-4;
const ROUNDING: f32 = 0.3;
/// Another place is the right one if it leaves less than this share of the rest.
const REST_SHARE: f32 = 0.25;
/// A place that leaves no more than so many times the rest accounts for a sound as well.
const AS_GOOD: f32 = 1.5;
/// Cells of a run that are compared with another place at most: 11 s, or as many spread over all of
/// it.
const LOOKS: usize = 256;
/// Cells quieter than this, in steps of 16-bit sound, can't be placed.
pub(super) const QUIET_RMS: f32 = 3.0;
/// Steps smaller than this (in seconds) are steering, larger ones are jumps.
pub(super) const STEP_SECS: f64 = 100e-6;
/// Frames on either side that are searched before all the songs are.
const REACH: usize = 8192;
/// After its end a song is looked for no more; in seconds.
pub(super) const SEAM_SECS: f64 = 2.0;
/// The longest pause between two searches of all the songs, in cells.
const SEARCH_PAUSE_MAX: usize = 96;

/// Follows `sound`, as it is compared, through the songs. `stretches` are the spans that are not
/// plain silence.
pub(super) fn walk(reference: &Reference, sound: &[f32], stretches: &[(usize, usize)]) -> Vec<Run> {
    let mut walker = Walker {
        reference,
        sound,
        runs: Vec::new(),
        misses: 0,
        search_pause: 1,
        search_again: 0,
        doubt_again: 0,
    };
    for (from, to) in stretches {
        walker.stretch(*from, *to);
    }
    // Cells are of one length, so the first one may have begun in the silence before all sound.
    if let (Some(run), Some((from, _))) = (walker.runs.first_mut(), stretches.first()) {
        run.from = run.from.max(*from);
    }
    walker.runs
}

struct Walker<'a> {
    reference: &'a Reference,
    sound: &'a [f32],
    runs: Vec<Run>,
    /// Cells in a row that fitted nowhere.
    misses: usize,
    /// Cells from one fruitless search of all the songs to the next, and the frame of the next.
    search_pause: usize,
    search_again: usize,
    /// The frame from which on a place that fits well, but less well than usual, may be doubted
    /// again.
    doubt_again: usize,
}

impl Walker<'_> {
    fn stretch(&mut self, from: usize, to: usize) {
        let mut at = from;
        while to - at >= CELL_MIN {
            let len = if to - at < CELL * 3 / 2 { to - at } else { CELL };
            at += self.cell(at, len, to);
        }
    }

    /// Places the cell of `len` frames at `at`; answers how many frames it dealt with.
    fn cell(&mut self, at: usize, len: usize, end: usize) -> usize {
        let cell = &self.sound[at..at + len];
        if rms(cell) < QUIET_RMS {
            return len;
        }
        if let Some((track, position, rate)) = self.predict(at) {
            let left = (self.reference.tracks[track].frames - position) / rate;
            if left < 1.0 {
                if self.next_song(at, len, -left, rate) {
                    return len;
                }
            } else if left < len as f64 {
                // The song ends in this cell: judge what is left of it, and begin anew behind it.
                let head = left as usize;
                if head >= CELL_MIN {
                    let fit = self.reference.fit(&cell[..head], track, position, rate);
                    self.accept(at, head, track, fit, Some(position));
                }
                return head;
            } else if self.follow(at, len, end, track, position, rate) {
                return len;
            }
        }
        self.misses += 1;
        if (self.misses >= 2 || self.runs.is_empty()) && at >= self.search_again {
            if let Some((track, fit)) = self.reference.search(&self.sound[at..end])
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

    /// The song goes on where it should, or not far from there.
    fn follow(
        &mut self,
        at: usize,
        len: usize,
        end: usize,
        track: usize,
        position: f64,
        rate: f64,
    ) -> bool {
        let cell = &self.sound[at..at + len];
        let fit = self.reference.fit(cell, track, position, rate);
        let usual = self.runs.last().map_or(1.0, Run::likeness);
        let rest = 1.0 - fit.likeness;
        let rest_max = REST_RISE * (1.0 - usual) + REST_FLOOR + ROUNDING / rms(cell).powi(2);
        let goes_on = rest <= (1.0 - usual + LIKENESS_DROP).min(1.0 - LIKENESS_MIN);
        if goes_on && rest <= rest_max {
            self.accept(at, len, track, fit, Some(position));
            return true;
        }
        let around = &self.sound[at..end.min(at + 2 * CELL)];
        let found = self.reference.search_near(around, track, (position, rate), REACH);
        // What fits the longer piece must fit this cell too: a step may lie between.
        let found = found.map(|found| self.reference.fit(cell, track, found.position, rate));
        let is_better = |found: &Fit| match goes_on {
            true => 1.0 - found.likeness < REST_SHARE * rest,
            false => found.likeness > fit.likeness + 0.005,
        };
        let mut best = (track, found.filter(is_better).unwrap_or(fit));
        if best.1.likeness < LIKENESS_MIN {
            return false;
        }
        let mut expected = Some(position);
        if 1.0 - best.1.likeness > rest_max
            && let Some(found) = self.doubt(at, end, 1.0 - best.1.likeness)
        {
            (best, expected) = (found, None);
        }
        let runs = self.runs.len();
        self.accept(at, len, best.0, best.1, expected);
        if self.runs.len() > runs {
            self.reach_back();
        }
        true
    }

    /// Music that repeats itself has places that fit well, but for a small rest: is there one that
    /// fits much better? The longer a run is, the more seldom that is asked.
    fn doubt(&mut self, at: usize, end: usize, rest: f32) -> Option<(usize, Fit)> {
        let begin = self.runs.last().map_or(at, |run| run.from);
        // A short sound is like many places.
        if at < self.doubt_again || end - at < 2 * CELL {
            return None;
        }
        self.doubt_again = at + (at - begin) / 4;
        let found = self.reference.search(&self.sound[at..end])?;
        (1.0 - found.1.likeness < REST_SHARE * rest).then_some(found)
    }

    /// After a song's end: any song may begin here, `late` frames ago.
    fn next_song(&mut self, at: usize, len: usize, late: f64, rate: f64) -> bool {
        let cell = &self.sound[at..at + len];
        let exact =
            (0..self.reference.tracks.len()).map(|t| (t, self.reference.fit(cell, t, late, rate)));
        let best = exact.max_by(|a, b| a.1.likeness.total_cmp(&b.1.likeness));
        let best = best.filter(|(_, fit)| fit.likeness >= LIKENESS_MIN).or_else(|| {
            (0..self.reference.tracks.len())
                .filter_map(|t| {
                    Some((t, self.reference.search_near(cell, t, (late, rate), REACH)?))
                })
                .max_by(|a, b| a.1.likeness.total_cmp(&b.1.likeness))
        });
        match best {
            Some((track, fit)) if fit.likeness >= LIKENESS_MIN => {
                self.accept(at, len, track, fit, None);
                true
            }
            _ => false,
        }
    }

    /// Notes a place: in the run at hand if it goes on there, else in a new one.
    fn accept(&mut self, at: usize, len: usize, track: usize, fit: Fit, expected: Option<f64>) {
        if fit.likeness < LIKENESS_MIN {
            return;
        }
        (self.misses, self.search_pause, self.search_again) = (0, 1, 0);
        let point = Point::of(fit, (at, len));
        let step_max = self.step_max();
        match (self.runs.last_mut(), expected) {
            (Some(run), Some(position)) if (fit.position - position).abs() < step_max => {
                run.points.push(point);
                run.to = at + len;
            }
            _ => {
                self.doubt_again = 0;
                self.runs.push(Run::new(track, point, (at, at + len), fit.rate));
            }
        }
    }

    /// A run that was found by searching may have begun before: goes back as long as it fits. If it
    /// accounts for all of the run before it as well as that does itself, there was no step: the
    /// song repeats itself, and that run was taken for another place in it.
    fn reach_back(&mut self) {
        let Some(mut run) = self.runs.pop() else { return };
        while let Some(mut before) = self.runs.pop() {
            self.extend_back(&mut run, before.to);
            let Some(ahead) = self.covers(&run, &before) else {
                self.runs.push(before);
                self.runs.push(run);
                return;
            };
            // At the same place, what was measured there is right as it is.
            let points =
                if ahead.abs() < self.step_max() { &mut [][..] } else { &mut before.points };
            for point in points {
                let theirs = self.reference.level(before.track, point.position, CELL);
                point.position += ahead;
                // The two places sound alike, and one may be louder.
                point.gain *= theirs / self.reference.level(run.track, point.position, CELL);
            }
            before.points.append(&mut run.points);
            (run.points, run.from) = (before.points, before.from);
        }
        self.extend_back(&mut run, 0);
        self.runs.push(run);
    }

    /// Lets `run` begin earlier, cell by cell, as long as it fits; not before `end`.
    fn extend_back(&self, run: &mut Run, end: usize) {
        let rate = run.rate(0);
        let mut first = run.points[0];
        let mut points = Vec::new();
        while run.from >= end + CELL {
            let from = run.from - CELL;
            let position = first.position - (first.frame - from as f64) * rate;
            let Some(fit) = self.fits(run.track, (from, CELL), (position, rate), LIKENESS_MIN)
            else {
                break;
            };
            first = Point::of(fit, (from, CELL));
            points.push(first);
            run.from = from;
        }
        run.points.splice(0..0, points.into_iter().rev());
    }

    /// How far ahead of `before` song `run` would be during that run's sound, if it is its own as
    /// well. So many cells are looked at, however long it is: a difference between two of them is
    /// found as wrong sound.
    fn covers(&self, run: &Run, before: &Run) -> Option<f64> {
        let begins = (before.from..before.to).step_by(CELL);
        let pause = begins.len().div_ceil(LOOKS).max(1);
        let mut ahead = None;
        for from in begins.rev().step_by(pause) {
            let len = CELL.min(before.to - from);
            let cell = &self.sound[from..from + len];
            if len < CELL_MIN || rms(cell) < QUIET_RMS {
                continue;
            }
            let (theirs, rate) = before.course(from, len);
            let rest = 1.0 - self.reference.fit(cell, before.track, theirs, rate).likeness;
            let likeness_min = (1.0 - AS_GOOD * rest - REST_FLOOR).max(LIKENESS_MIN);
            let ours = ahead.map_or_else(|| run.position(from as f64), |ahead| theirs + ahead);
            let fit = self.fits(run.track, (from, len), (ours, rate), likeness_min)?;
            ahead.get_or_insert(fit.position - theirs);
        }
        ahead
    }

    /// How the `len` frames from `from` on compare with a song, if they sound as it does from a
    /// position on, at a rate.
    fn fits(
        &self,
        track: usize,
        (from, len): (usize, usize),
        (position, rate): (f64, f64),
        likeness_min: f32,
    ) -> Option<Fit> {
        let fit = self.reference.fit(&self.sound[from..from + len], track, position, rate);
        let is_there = (fit.position - position).abs() < self.step_max();
        (is_there && fit.likeness >= likeness_min).then_some(fit)
    }

    /// In frames.
    fn step_max(&self) -> f64 {
        STEP_SECS * f64::from(self.reference.sample_rate)
    }

    /// Where the last run leads to: song, position at frame `at`, song frames per output frame.
    fn predict(&self, at: usize) -> Option<(usize, f64, f64)> {
        let run = self.runs.last()?;
        let position = run.position(at as f64);
        let over = position - self.reference.tracks[run.track].frames;
        (over < SEAM_SECS * f64::from(self.reference.sample_rate))
            .then(|| (run.track, position, run.last_rate()))
    }
}

/// Root of the mean square.
pub(super) fn rms(samples: &[f32]) -> f32 {
    (samples.iter().map(|s| s * s).sum::<f32>() / samples.len().max(1) as f32).sqrt()
}
