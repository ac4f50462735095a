//! Turns the runs of a recording into findings: gaps, jumps and wrong sound.

use super::band::compared;
use super::recording::{Index, Recording};
use super::reference::Reference;
use super::run::{Run, Span};
use super::short::insert_short_songs;
use super::walk::{SEAM_SECS, STEP_SECS, rms, walk};

/// The shortest silence that is examined. A gap is audible from about 2 ms.
const HOLE_SECS: f64 = 500e-6;
/// A silence is a gap if it replaces this much of the song, at this level in steps of 16-bit sound.
/// The ringing at the edge of a song's own silence is less.
const MISSED_SECS: f64 = 2e-3;
const MISSED_RMS: f32 = 20.0;
/// The expected sound of a silence is examined in blocks of this many frames.
const BLOCK: usize = 24;
/// This close to a gap or a jump, the song position of a sample is ambiguous.
const EDGE_SECS: f64 = 0.05;

/// The uncertainty of a rate that was measured on a short song. It adds up over a long silence.
const DRIFT_MAX: f64 = 20e-6;

/// A position in a song.
#[derive(Clone, Debug, PartialEq)]
pub struct Place {
    /// Which song, as numbered in [`Heard::songs`].
    pub song: usize,
    /// From its first frame, in nanoseconds.
    pub position_ns: i64,
}

/// Silence where the song is not silent.
#[derive(Clone, Debug, PartialEq)]
pub struct Gap {
    /// Output frame at which it begins.
    pub frame: usize,
    /// Its length in output frames.
    pub frames: usize,
    /// CLOCK_MONOTONIC at its start.
    pub at_ns: i64,
    /// Its length.
    pub length_ns: i64,
    /// What should have sounded first.
    pub place: Place,
}

/// The song position changed by a step: negative sizes repeat sound, positive ones leave some out.
#[derive(Clone, Debug, PartialEq)]
pub struct Jump {
    /// Output frame at which it happened.
    pub frame: usize,
    /// CLOCK_MONOTONIC at that frame.
    pub at_ns: i64,
    /// What would have sounded there.
    pub from: Place,
    /// What sounded instead.
    pub to: Place,
    /// The size of the step. `None` if another song began before this one was over.
    pub size_ns: Option<i64>,
}

/// Sound that is not what the song sounds like there: clicks, foreign sound, a broken decoder.
#[derive(Clone, Debug, PartialEq)]
pub struct Damage {
    /// Output frame at which it begins.
    pub frame: usize,
    /// Its length in output frames.
    pub frames: usize,
    /// CLOCK_MONOTONIC at its start.
    pub at_ns: i64,
}

/// The analysis of one recording.
pub struct Heard {
    /// Names of the songs, and their tracks (see [`super::Song::track`]).
    pub songs: Vec<(String, String)>,
    /// The gaps, in order.
    pub gaps: Vec<Gap>,
    /// The jumps, in order.
    pub jumps: Vec<Jump>,
    /// Wrong sound, in order.
    pub damage: Vec<Damage>,
    sample_rate: u32,
    pub(super) song_frames: Vec<f64>,
    /// The runs, in the order in which they were heard.
    pub(super) runs: Vec<Run>,
    /// The gaps and the jumps, as sorted spans that do not overlap.
    breaks: Vec<Span>,
    /// All digital silence, including the songs' own.
    holes: Vec<Span>,
    /// The recording's length.
    frames: usize,
    index: Index,
}

/// Analyses a whole recording.
///
/// # Panics
/// If `reference` was made for another rate than the recording's.
pub fn listen(reference: &Reference, recording: Recording) -> Heard {
    assert_eq!(reference.sample_rate, recording.sample_rate, "the reference is for this recording");

    let Recording { sample_rate, samples: raw, index } = recording;
    let holes = holes(&raw, (HOLE_SECS * f64::from(sample_rate)) as usize);
    let stretches = between(&holes, raw.len());
    let sound = compared(&raw, sample_rate);
    drop(raw);

    let mut runs = walk(reference, &sound, &stretches);
    insert_short_songs(reference, &sound, &mut runs);
    let mut heard = Heard {
        songs: reference.songs().map(|song| (song.name.clone(), song.track.clone())).collect(),
        gaps: Vec::new(),
        jumps: Vec::new(),
        damage: Vec::new(),
        sample_rate,
        song_frames: reference.tracks.iter().map(|track| track.frames).collect(),
        runs,
        breaks: Vec::new(),
        frames: sound.len(),
        holes: Vec::new(),
        index,
    };

    heard.join_runs(reference, &sound);
    heard.find_gaps(reference, &holes);
    heard.note_breaks();
    heard.find_damage(reference, &sound, &stretches);
    heard.holes = holes;
    heard
}

impl Heard {
    /// The CLOCK_MONOTONIC nanoseconds between which known sound was heard.
    pub fn span_ns(&self) -> Option<(i64, i64)> {
        let first = self.runs.first()?;
        let last = self.runs.last()?;
        Some((self.instant(first.from), self.instant(last.to)))
    }

    /// The device's nominal sample rate.
    pub fn sample_rate(&self) -> u32 {
        self.sample_rate
    }

    /// The song and the position in it, in seconds, that sound at a CLOCK_MONOTONIC nanosecond.
    /// `None` where no song sounds, and close to a gap or a jump, where the player cross-fades.
    pub fn position_at(&self, instant_ns: i64) -> Option<(usize, f64)> {
        let frame = self.index.frame_at(instant_ns as f64);
        let edge = EDGE_SECS * f64::from(self.sample_rate);
        if frame < 0.0 || self.is_broken(frame - edge, frame + edge) {
            return None;
        }

        let run = self.run_at(frame as usize)?;
        Some((run.track, run.position(frame) / f64::from(self.sample_rate)))
    }

    /// Whether a gap or a jump overlaps the span between two output frames.
    pub(super) fn is_broken(&self, from: f64, to: f64) -> bool {
        let next = self.breaks.partition_point(|span| (span.to as f64) < from);
        self.breaks.get(next).is_some_and(|span| span.from as f64 <= to)
    }

    /// Computes `breaks` from the gaps and the jumps.
    fn note_breaks(&mut self) {
        let gaps = self.gaps.iter().map(|gap| Span { from: gap.frame, to: gap.frame + gap.frames });
        let jumps = self.jumps.iter().map(|jump| Span { from: jump.frame, to: jump.frame });
        let mut spans: Vec<_> = gaps.chain(jumps).collect();
        spans.sort_unstable();

        // Overlapping spans are merged, since a jump may be within a gap.
        spans.dedup_by(|next, last| {
            let overlaps = next.from <= last.to;
            if overlaps {
                last.to = last.to.max(next.to);
            }
            overlaps
        });
        self.breaks = spans;
    }

    /// The total time for which known sound was heard, without the gaps.
    pub fn sounding_secs(&self) -> f64 {
        let in_gaps: usize = self.gaps.iter().map(|gap| gap.frames).sum();
        let frames: usize = self.runs.iter().map(|run| run.to - run.from).sum();
        frames.saturating_sub(in_gaps) as f64 / f64::from(self.sample_rate)
    }

    /// The song position at which each run begins, in order.
    pub fn sequence(&self) -> Vec<Place> {
        self.runs.iter().map(|run| self.place(run, run.from)).collect()
    }

    /// The output frames that each run covers, in order.
    pub fn run_spans(&self) -> impl Iterator<Item = (usize, usize)> {
        self.runs.iter().map(|run| (run.from, run.to))
    }

    /// The spans of digital silence in output frames, in order.
    pub fn holes(&self) -> impl Iterator<Item = (usize, usize)> {
        self.holes.iter().map(|hole| (hole.from, hole.to))
    }

    /// The length of the recording, in output frames.
    pub fn frames(&self) -> usize {
        self.frames
    }

    /// The song of a run, and its position at an output frame, in frames of the recording's rate.
    pub fn position(&self, run: usize, frame: usize) -> (usize, f64) {
        let run = &self.runs[run];
        (run.track, run.position(frame as f64))
    }

    /// When an output frame sounded: nanoseconds of CLOCK_MONOTONIC.
    pub fn instant(&self, frame: usize) -> i64 {
        self.index.instant_ns(frame as f64).round() as i64
    }

    fn nanos(&self, frames: f64) -> i64 {
        (frames * 1e9 / f64::from(self.sample_rate)).round() as i64
    }

    fn place(&self, run: &Run, frame: usize) -> Place {
        Place { song: run.track, position_ns: self.nanos(run.position(frame as f64)) }
    }

    /// Makes neighbouring runs meet where the sound changes from one to the other, and records the
    /// jumps. Two runs without a step between them are merged: a search has only found the same
    /// course again.
    fn join_runs(&mut self, reference: &Reference, sound: &[f32]) {
        let mut joined: Vec<Run> = Vec::new();
        for mut b in std::mem::take(&mut self.runs) {
            let Some(a) = joined.last_mut() else {
                joined.push(b);
                continue;
            };

            if let Some(seam) = seam(a, &b, self.song_frames[a.track], self.sample_rate) {
                a.to = seam;
                b.from = seam;
                b.follows = true;
                joined.push(b);
                continue;
            }

            // The step is measured within one song or across the song boundary, whichever is
            // smaller.
            let meet = meeting(reference, sound, a, &b);
            let left = a.position(meet as f64);
            let right = b.position(meet as f64);
            let end = self.song_frames[a.track];
            let straight = (a.track == b.track).then_some(right - left);
            let seam = right - (left - end);
            let near_seam = (seam.abs() < SEAM_SECS * f64::from(self.sample_rate)).then_some(seam);
            let size = match (straight, near_seam) {
                (Some(straight), Some(seam)) if seam.abs() < straight.abs() => Some(seam),
                (Some(straight), _) => Some(straight),
                (None, seam) => seam,
            };

            let step_max = STEP_SECS * f64::from(self.sample_rate);
            if straight.is_some_and(|straight| straight.abs() < step_max) {
                a.points.append(&mut b.points);
                a.to = b.to;
                continue;
            }

            if size.is_none_or(|size| size.abs() >= step_max) {
                let jump = Jump {
                    frame: meet,
                    at_ns: self.instant(meet),
                    from: self.place(a, meet),
                    to: self.place(&b, meet),
                    size_ns: size.map(|size| self.nanos(size)),
                };
                self.jumps.push(jump);
            }
            a.to = meet;
            b.from = meet;
            joined.push(b);
        }
        self.runs = joined;
    }

    /// Finds the silences within known sound in which the song is not silent.
    fn find_gaps(&mut self, reference: &Reference, holes: &[Span]) {
        let (Some(first), Some(last)) = (self.runs.first(), self.runs.last()) else { return };
        let inner = holes.iter().filter(|hole| hole.from > first.from && hole.to < last.to);

        let mut gaps = Vec::new();
        let mut expected = [0.0; BLOCK];
        for &Span { from: begin, to: end } in inner {
            let mut missed = 0;
            for block in (begin..end).step_by(BLOCK) {
                let expected = &mut expected[..BLOCK.min(end - block)];
                self.expect(reference, block, expected);
                if rms(expected) > MISSED_RMS {
                    missed += expected.len();
                }
            }

            let enough = (MISSED_SECS * f64::from(self.sample_rate)) as usize;
            if missed >= enough.min((end - begin) / 2)
                && let Some(run) = self.run_at(begin)
            {
                let place = self.place(run, begin);
                gaps.push(Gap {
                    frame: begin,
                    frames: end - begin,
                    at_ns: self.instant(begin),
                    length_ns: self.instant(end) - self.instant(begin),
                    place,
                });
            }
        }

        self.gaps = gaps;
    }

    /// The run that covers an output frame. `None` outside all known sound.
    pub(super) fn run_at(&self, frame: usize) -> Option<&Run> {
        let at = self.runs.partition_point(|run| run.from <= frame);
        self.runs[..at].last().filter(|run| frame < run.to)
    }
}

/// The output frame of the song boundary, if the song of run `b` begins just as that of run `a`
/// ends, which is `frames` long. It is computed from the positions, because there may be seconds of
/// near silence between a fade-out and a fade-in.
fn seam(a: &Run, b: &Run, frames: f64, sample_rate: u32) -> Option<usize> {
    let ends = a.ends_at(frames);
    let begins = b.begins_at();
    let unheard = (ends - a.to as f64).max(0.0) + (b.from as f64 - begins).max(0.0);
    let off_max = STEP_SECS * f64::from(sample_rate) + DRIFT_MAX * unheard;

    let is_between = (a.from as f64..b.to as f64).contains(&ends);
    (is_between && (begins - ends).abs() < off_max).then(|| ends.round() as usize)
}

/// The frame from which run `b` matches the sound better than run `a`.
fn meeting(reference: &Reference, sound: &[f32], a: &Run, b: &Run) -> usize {
    let last = a.points[a.points.len() - 1].frame as usize;
    let from = last.min(a.to).max(a.from);
    let to = (b.points[0].frame as usize).max(from + 1).min(sound.len());

    let expected = |run: &Run| {
        let mut out = vec![0.0; to - from];
        run.sound(reference, from, &mut out);
        out
    };
    let sound_a = expected(a);
    let sound_b = expected(b);

    // Minimises the squared error of taking `a` before the meeting point and `b` after it.
    let mut cost = 0.0f64;
    let mut best = 0.0f64;
    let mut meet = from;
    for (n, sample) in sound[from..to].iter().enumerate() {
        cost += f64::from((sample - sound_a[n]).powi(2) - (sample - sound_b[n]).powi(2));
        if cost < best {
            best = cost;
            meet = from + n + 1;
        }
    }
    meet
}

/// The spans of digital silence that have at least `frames_min` frames.
fn holes(samples: &[f32], frames_min: usize) -> Vec<Span> {
    let mut found = Vec::new();
    let mut begin = None;

    // The extra loud sample ends a silence that lasts to the end.
    for (n, sample) in samples.iter().chain(std::iter::once(&f32::MAX)).enumerate() {
        match (sample.abs() <= 1.0, begin) {
            (true, None) => begin = Some(n),
            (false, Some(from)) => {
                if n - from >= frames_min {
                    found.push(Span { from, to: n });
                }
                begin = None;
            }
            _ => {}
        }
    }
    found
}

/// The spans of sound between `holes`, in a recording of `len` frames.
fn between(holes: &[Span], len: usize) -> Vec<Span> {
    let mut found = Vec::new();
    let mut from = 0;
    for hole in holes.iter().copied().chain(std::iter::once(Span { from: len, to: len })) {
        if hole.from > from {
            found.push(Span { from, to: hole.from });
        }
        from = hole.to;
    }
    found
}
