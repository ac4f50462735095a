//! Decides when each chunk is made, and how fast the source is resampled. It sees only times and
//! numbers of frames.
//!
//! A chunk is made once its sound is there, but no earlier than its longest lead before it is due.
//! At its shortest lead, silence fills it up. The *margin* is how much later the source could have
//! been without that. Steering keeps the least recent margin constant, which cancels the drift of a
//! source that has its own clock.

use jam_proto::live::Kind;
use jam_proto::live::chunk::{FRAMES, LENGTH, SAMPLE_RATE, due, number_at};
use jam_proto::time::{Flicks, SharedTime};

/// The sound that should be left in the queue when a chunk is made at its longest lead.
const LEFT_OVER: Flicks = Flicks::from_millis(200);
/// A source waits while the queue holds this many frames: a chunk, and twice [`LEFT_OVER`].
pub(crate) const FULL_FRAMES: usize = FRAMES + 19_200;
/// At first a pipe may queue this much. A real-time writer with a backlog stays below it, and the
/// sender then catches up. A writer that reaches it has no clock, and writes as fast as it is read.
const UNCLOCKED_FRAMES: usize = 9 * FRAMES;
/// How long a chunk waits for its sound, at the least and at the most.
const GRACE_MIN: Flicks = Flicks::from_millis(300);
const GRACE_MAX: Flicks = Flicks::from_secs(2);
/// Half of any lead above this is further grace, so that a longer delay also helps a source that
/// writes in bursts.
const USUAL_LEAD: Flicks = Flicks::from_secs(2);
/// A station starts with this lead, so that it is heard soon. The burst that servers send first
/// then lengthens the lead.
const STATION_LEAD_MIN: Flicks = Flicks::from_millis(2500);
/// A station's first margin. Ogg arrives in pages of about a second.
const STATION_MARGIN: Flicks = Flicks::from_millis(1500);
/// After a stall of the whole machine, the source gets this long to catch up.
const CATCH_UP_TIME: Flicks = Flicks::from_millis(200);

/// The speed changes every 10 s.
const WINDOW_CHUNKS: u32 = 20;
/// The largest change of speed. It is less than a cent of pitch, and more than a crystal's drift.
const STEERED_MAX: f64 = 500e-6;
/// The error at which steering is at its limit. It gives a time constant of 200 s.
const ERROR_SECS_MAX: f64 = 0.1;
/// How much faster a station plays while it keeps the queue full. Its backlog is hidden in the
/// connection's buffers, and could grow without end if its clock is fast.
const STEERED_WHEN_FULL: f64 = 200e-6;

pub(crate) struct Pacing {
    /// The steering while the source keeps the queue full. It is `None` for a pipe that may have
    /// its own clock, which is not made to wait yet.
    steered_when_full: Option<f64>,
    lead_min: Flicks,
    lead_max: Flicks,
    /// The margin with which sound starts, also after a gap.
    first_margin: Flicks,
    epoch: Option<u64>,
    /// The number of the next chunk.
    next: i64,
    /// Whether the next chunk continues the sound of the last one.
    is_flowing: bool,
    /// Since when the next chunk has been waiting for its sound.
    short_since: Option<SharedTime>,
    window: Window,
    speed: f64,
}

/// An instruction to make a chunk from the front of the queue. Missing frames are filled with
/// silence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub number: i64,
    /// Silence to put at the front of the queue first.
    pub padding_frames: usize,
}

/// The chunks since the speed last changed.
#[derive(Default)]
struct Window {
    chunks: u32,
    full_chunks: u32,
    margin_min: Option<Flicks>,
}

impl Pacing {
    pub(crate) fn new(kind: Kind, delay: Flicks) -> Self {
        let lead_max = delay - LENGTH;
        let is_station = kind == Kind::Station;
        let spare = Flicks((lead_max - USUAL_LEAD).0 / 2);
        let grace = (GRACE_MIN + spare).clamp(GRACE_MIN, GRACE_MAX);
        let lead_min = lead_max - grace;

        Self {
            steered_when_full: is_station.then_some(STEERED_WHEN_FULL),
            lead_min: if is_station { lead_min.min(STATION_LEAD_MIN) } else { lead_min },
            lead_max,
            first_margin: if is_station { STATION_MARGIN } else { grace + LEFT_OVER },
            epoch: None,
            next: 0,
            is_flowing: false,
            short_since: None,
            window: Window::default(),
            speed: 1.0,
        }
    }

    /// How much faster than its stated rate the source should be played.
    pub(crate) fn speed(&self) -> f64 {
        self.speed
    }

    /// Whether the source has to wait, with this many frames in the queue.
    pub(crate) fn must_wait(&mut self, frames: usize) -> bool {
        if frames >= UNCLOCKED_FRAMES {
            self.steered_when_full.get_or_insert(0.0);
        }
        frames >= FULL_FRAMES && self.steered_when_full.is_some()
    }

    /// Moves to the present at the start, in a new clock epoch, and when the next chunk is too late
    /// to be heard. Returns whether it did.
    pub(crate) fn align(&mut self, epoch: u64, now: SharedTime) -> bool {
        if self.epoch == Some(epoch) && now <= due(self.next) {
            return false;
        }

        self.epoch = Some(epoch);
        self.next = number_at(now + self.lead_min) + 1;
        self.is_flowing = false;
        self.short_since = None;
        true
    }

    /// The chunk to make now, if any. `has_ended` says that no more frames will be queued.
    pub(crate) fn step(&mut self, now: SharedTime, frames: usize, has_ended: bool) -> Option<Step> {
        let lead = due(self.next).since(now);
        if lead > self.lead_max || (frames == 0 && has_ended) {
            return None;
        }

        let slack = lead - self.lead_min;
        let margin = Flicks::from_frames(frames as u64, SAMPLE_RATE) - LENGTH + slack;
        let mut padding_frames = 0;
        if self.is_flowing && (frames >= FRAMES || has_ended) {
            match self.short_since {
                // The chunk had to wait. The frames that came with the awaited ones were just as
                // late, so they add no margin.
                Some(_) => self.steer(slack, false),
                None => self.steer(margin, frames >= FULL_FRAMES),
            }
        } else if self.is_flowing {
            // The source is behind. Wait as long as possible, and then accept a gap.
            let short_since = *self.short_since.get_or_insert(now);
            if slack > Flicks::ZERO || now.since(short_since) < CATCH_UP_TIME {
                return None;
            }
            self.is_flowing = false;
        } else if frames > 0 {
            // Sound starts or resumes. Silence before it builds up the first margin.
            let missing = (self.first_margin - margin).as_frames(SAMPLE_RATE);
            padding_frames = usize::try_from(missing).unwrap_or(0);
            self.is_flowing = true;
            self.window = Window::default();
        } else if slack > Flicks::ZERO {
            // There is no sound yet, and a silent chunk can still wait.
            return None;
        }

        let number = self.next;
        self.next += 1;
        self.short_since = None;
        Some(Step { number, padding_frames })
    }

    /// Records the margin of a chunk, and adjusts the speed at the end of each window.
    fn steer(&mut self, margin: Flicks, is_full: bool) {
        let margin_min = self.window.margin_min.map_or(margin, |least| least.min(margin));
        self.window.margin_min = Some(margin_min);
        self.window.chunks += 1;
        if is_full {
            self.window.full_chunks += 1;
        }
        if self.window.chunks < WINDOW_CHUNKS {
            return;
        }

        let target = self.lead_max - self.lead_min + LEFT_OVER;
        let error = (margin_min - target).as_secs_f64() / ERROR_SECS_MAX;
        let steered = match self.steered_when_full {
            Some(steered) if self.window.full_chunks == WINDOW_CHUNKS => steered,
            _ => error.clamp(-1.0, 1.0) * STEERED_MAX,
        };
        self.speed = 1.0 + steered;
        self.window = Window::default();
    }
}

#[cfg(test)]
mod tests;
