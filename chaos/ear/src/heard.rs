//! From places to events: where the sound had holes, went back or ahead, or was not the song's.

use super::band::compared;
use super::recording::{Index, Recording};
use super::reference::Reference;
use super::run::Run;
use super::short::insert_short_songs;
use super::walk::{SEAM_SECS, STEP_SECS, rms, walk};

/// Silence from this length on is looked at, in seconds. A hole is heard from about 2 ms.
const HOLE_SECS: f64 = 500e-6;
/// What the song must miss in such a silence for it to be a hole, in seconds and in steps of 16-bit
/// sound: the ringing at the edge of a song's own silence is less.
const MISSED_SECS: f64 = 2e-3;
const MISSED_RMS: f32 = 20.0;
/// What a silence should have been is looked at in blocks of this length, in frames.
const BLOCK: usize = 24;
/// This close to a gap or a jump it can't be told to which place a sample belongs, in seconds.
const EDGE_SECS: f64 = 0.05;

/// A rate is known to this much after a short song; over a long silence that adds up.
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
    /// CLOCK_MONOTONIC at its begin.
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
    /// What did.
    pub to: Place,
    /// By how much; none if another song began before this one was over.
    pub size_ns: Option<i64>,
}

/// Sound that is not what the song sounds like there: clicks, foreign sound, a broken decoder.
#[derive(Clone, Debug, PartialEq)]
pub struct Damage {
    /// Output frame at which it begins.
    pub frame: usize,
    /// Its length in output frames.
    pub frames: usize,
    /// CLOCK_MONOTONIC at its begin.
    pub at_ns: i64,
}

/// Everything that can be said about one recording.
pub struct Heard {
    /// Names of the songs, and their tracks (see [`super::Song::track`]).
    pub songs: Vec<(String, String)>,
    /// Holes, in order.
    pub gaps: Vec<Gap>,
    /// Steps, in order.
    pub jumps: Vec<Jump>,
    /// Wrong sound, in order.
    pub damage: Vec<Damage>,
    sample_rate: u32,
    pub(super) song_frames: Vec<f64>,
    pub(super) runs: Vec<Run>,
    /// Where the gaps and the jumps are: spans of output frames, in order and apart from each
    /// other.
    breaks: Vec<(usize, usize)>,
    /// Plain silence, and the recording's length, in output frames.
    holes: Vec<(usize, usize)>,
    frames: usize,
    index: Index,
}

/// Listens to a whole recording.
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
        let (first, last) = (self.runs.first()?, self.runs.last()?);
        Some((self.instant(first.from), self.instant(last.to)))
    }

    /// Output frames per second, by the device's claim.
    pub fn sample_rate(&self) -> u32 {
        self.sample_rate
    }

    /// The position that sounds at a CLOCK_MONOTONIC nanosecond, with its fraction: song, seconds.
    /// None where it is no song's, and close to a gap or a jump, where one place fades into
    /// another.
    pub fn position_at(&self, instant_ns: i64) -> Option<(usize, f64)> {
        let frame = self.index.frame_at(instant_ns as f64);
        let edge = EDGE_SECS * f64::from(self.sample_rate);
        if frame < 0.0 || self.is_broken(frame - edge, frame + edge) {
            return None;
        }
        let run = self.run_at(frame as usize)?;
        Some((run.track, run.position(frame) / f64::from(self.sample_rate)))
    }

    /// Whether a gap or a jump lies between two output frames, or in part.
    pub(super) fn is_broken(&self, from: f64, to: f64) -> bool {
        let next = self.breaks.partition_point(|span| (span.1 as f64) < from);
        self.breaks.get(next).is_some_and(|span| span.0 as f64 <= to)
    }

    fn note_breaks(&mut self) {
        let gaps = self.gaps.iter().map(|gap| (gap.frame, gap.frame + gap.frames));
        let jumps = self.jumps.iter().map(|jump| (jump.frame, jump.frame));
        let mut spans: Vec<_> = gaps.chain(jumps).collect();
        spans.sort_unstable();
        // A jump may lie within a gap.
        spans.dedup_by(|next, last| {
            let is_within = next.0 <= last.1;
            last.1 = if is_within { last.1.max(next.1) } else { last.1 };
            is_within
        });
        self.breaks = spans;
    }

    /// How long known sound was heard in all, without the holes, in seconds.
    pub fn sounding_secs(&self) -> f64 {
        let held: usize = self.gaps.iter().map(|gap| gap.frames).sum();
        let frames: usize = self.runs.iter().map(|run| run.to - run.from).sum();
        frames.saturating_sub(held) as f64 / f64::from(self.sample_rate)
    }

    /// The first places of each run of sound: what was heard, in order.
    pub fn sequence(&self) -> Vec<Place> {
        self.runs.iter().map(|run| self.place(run, run.from)).collect()
    }

    /// The output frames that each run covers, in order.
    pub fn run_spans(&self) -> impl Iterator<Item = (usize, usize)> {
        self.runs.iter().map(|run| (run.from, run.to))
    }

    /// Plain silence, in order: output frames.
    pub fn holes(&self) -> impl Iterator<Item = (usize, usize)> {
        self.holes.iter().copied()
    }

    /// The length of the recording, in output frames.
    pub fn frames(&self) -> usize {
        self.frames
    }

    /// Song, and the position in it in frames of the recording's rate, at an output frame of a run.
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

    /// Makes neighbouring runs meet where the sound changes from one to the other, and notes the
    /// steps. Where there is none, a search has found the place again at which the song went on:
    /// they become one.
    fn join_runs(&mut self, reference: &Reference, sound: &[f32]) {
        let mut joined: Vec<Run> = Vec::new();
        for mut b in std::mem::take(&mut self.runs) {
            let Some(a) = joined.last_mut() else {
                joined.push(b);
                continue;
            };
            if let Some(seam) = seam(a, &b, self.song_frames[a.track], self.sample_rate) {
                (a.to, b.from, b.follows) = (seam, seam, true);
                joined.push(b);
                continue;
            }
            let meet = meeting(reference, sound, a, &b);
            let (left, right) = (a.position(meet as f64), b.position(meet as f64));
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
            (a.to, b.from) = (meet, meet);
            joined.push(b);
        }
        self.runs = joined;
    }

    fn find_gaps(&mut self, reference: &Reference, holes: &[(usize, usize)]) {
        let (Some(first), Some(last)) = (self.runs.first(), self.runs.last()) else { return };
        let (from, to) = (first.from, last.to);
        let mut gaps = Vec::new();
        let mut expected = [0.0; BLOCK];
        for (begin, end) in holes.iter().copied().filter(|hole| hole.0 > from && hole.1 < to) {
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

    /// The run that accounts for an output frame; none outside of all known sound.
    pub(super) fn run_at(&self, frame: usize) -> Option<&Run> {
        let at = self.runs.partition_point(|run| run.from <= frame);
        self.runs[..at].last().filter(|run| frame < run.to)
    }
}

/// Where run `b` goes on with a song that begins as the one of run `a`, of `frames` frames, ends.
/// The sound would not always tell: between a fade-out and a fade-in there may be seconds of nearly
/// nothing.
fn seam(a: &Run, b: &Run, frames: f64, sample_rate: u32) -> Option<usize> {
    let (ends, begins) = (a.ends_at(frames), b.begins_at());
    let unheard = (ends - a.to as f64).max(0.0) + (b.from as f64 - begins).max(0.0);
    let off_max = STEP_SECS * f64::from(sample_rate) + DRIFT_MAX * unheard;
    let is_between = (a.from as f64..b.to as f64).contains(&ends);
    (is_between && (begins - ends).abs() < off_max).then(|| ends.round() as usize)
}

/// The frame from which on run `b` explains the sound better than `a` does.
fn meeting(reference: &Reference, sound: &[f32], a: &Run, b: &Run) -> usize {
    let last = a.points[a.points.len() - 1].frame as usize;
    let from = last.min(a.to).max(a.from);
    let to = (b.points[0].frame as usize).max(from + 1).min(sound.len());
    let expected = |run: &Run| {
        let mut out = vec![0.0; to - from];
        run.sound(reference, from, &mut out);
        out
    };
    let (ours, theirs) = (expected(a), expected(b));
    // Every frame before the meeting is a's to explain, every one behind it b's.
    let (mut cost, mut best, mut meet) = (0.0f64, 0.0f64, from);
    for (n, sample) in sound[from..to].iter().enumerate() {
        cost += f64::from((sample - ours[n]).powi(2) - (sample - theirs[n]).powi(2));
        if cost < best {
            (best, meet) = (cost, from + n + 1);
        }
    }
    meet
}

/// Spans of at least `least` frames of plain silence.
fn holes(samples: &[f32], least: usize) -> Vec<(usize, usize)> {
    let mut found = Vec::new();
    let mut begin = None;
    for (n, sample) in samples.iter().chain(std::iter::once(&f32::MAX)).enumerate() {
        match (sample.abs() <= 1.0, begin) {
            (true, None) => begin = Some(n),
            (false, Some(from)) => {
                if n - from >= least {
                    found.push((from, n));
                }
                begin = None;
            }
            _ => {}
        }
    }
    found
}

fn between(holes: &[(usize, usize)], len: usize) -> Vec<(usize, usize)> {
    let mut found = Vec::new();
    let mut from = 0;
    for (begin, end) in holes.iter().copied().chain(std::iter::once((len, len))) {
        if begin > from {
            found.push((from, begin));
        }
        from = end;
    }
    found
}
