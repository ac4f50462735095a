//! The gate lets a player's sound out only for a stretch of shared time. Two gates that share an
//! instant make a cross-fade.
//!
//! It works in the device's callback, after rendering. So a silent player stays in phase, and a
//! change needs no new rendering.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use jam_proto::time::SharedTime;

/// The fade is linear, since both devices play the same signal and their amplitudes add up.
const FADE_SECS: f32 = 0.05;

/// The interval in which a player is audible. A fade begins at each of its ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    /// When it fades in.
    pub from: SharedTime,
    /// When it fades out.
    pub until: SharedTime,
}

impl Window {
    /// Audible at all times.
    pub const ALWAYS: Self = Self { from: SharedTime(i64::MIN), until: SharedTime(i64::MAX) };
    /// Silent at all times.
    pub const NEVER: Self = Self { from: SharedTime(i64::MAX), until: SharedTime(i64::MIN) };

    /// Whether no end is planned.
    pub fn is_open(self) -> bool {
        self.until == Self::ALWAYS.until
    }

    /// Whether it is audible at `time`.
    pub fn contains(self, time: SharedTime) -> bool {
        (self.from..self.until).contains(&time)
    }

    /// Opens at `at`, or stays open if it has not closed by `now`.
    pub fn open(&mut self, at: SharedTime, now: SharedTime) {
        let from = if self.until > now { self.from.min(at) } else { at };
        *self = Self { from, ..Self::ALWAYS };
    }

    /// Closes at `at`, unless it closes earlier.
    pub fn close(&mut self, at: SharedTime) {
        self.until = self.until.min(at);
    }
}

/// A window in device frames, which the renderer sets and the callback reads.
pub(super) struct OpenFrames {
    from: AtomicU64,
    until: AtomicU64,
}

impl OpenFrames {
    pub fn all() -> Self {
        Self { from: AtomicU64::new(0), until: AtomicU64::new(u64::MAX) }
    }

    /// Stores the start first, so that a reader never pairs a new end with an old start, which
    /// would open the gate early.
    pub fn store(&self, frames: Range<u64>) {
        self.from.store(frames.start, Ordering::Relaxed);
        self.until.store(frames.end, Ordering::Release);
    }

    pub fn load(&self) -> Range<u64> {
        let until = self.until.load(Ordering::Acquire);
        self.from.load(Ordering::Relaxed)..until
    }
}

/// The gain that follows a window. If the gate learns of an edge late, the whole fade is delayed,
/// so there is no click.
pub(super) struct Gate {
    /// `None` until the first sound, which needs no fade.
    level: Option<f32>,
    step: f32,
}

impl Gate {
    pub fn new(rate: u32) -> Self {
        Self { level: None, step: 1.0 / (FADE_SECS * rate as f32) }
    }

    /// Scales interleaved stereo that begins at the device frame `first`.
    pub fn apply(&mut self, open: &Range<u64>, first: u64, out: &mut [f32]) {
        let initial = if open.contains(&first) { 1.0 } else { 0.0 };
        let level = self.level.get_or_insert(initial);
        if *level == 1.0 && open.start <= first && open.end == u64::MAX {
            return;
        }

        for (frame, samples) in (first..).zip(out.as_chunks_mut::<2>().0) {
            let step = if open.contains(&frame) { self.step } else { -self.step };
            *level = (*level + step).clamp(0.0, 1.0);
            for sample in samples {
                *sample *= *level;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn levels(gate: &mut Gate, open: Range<u64>, first: u64) -> Vec<f32> {
        let mut sound = vec![1.0; 2 * 4_000];
        gate.apply(&open, first, &mut sound);
        sound.into_iter().step_by(2).collect()
    }

    #[test]
    fn two_gates_add_up_to_the_whole_sound() {
        let old = levels(&mut Gate::new(48_000), 0..1_000, 0);
        let new = levels(&mut Gate::new(48_000), 1_000..u64::MAX, 0);
        assert_eq!((new[999], new[3_401], old[3_401]), (0.0, 1.0, 0.0));
        assert!((new[2_200] - 0.5).abs() < 0.001);
        assert!(old.iter().zip(new).all(|(old, new)| (old + new - 1.0).abs() < 0.001));
    }

    #[test]
    fn a_late_edge_fades_too() {
        let mut gate = Gate::new(48_000);
        levels(&mut gate, 0..u64::MAX, 0);
        let late = levels(&mut gate, 0..100, 4_000);
        assert!(late[0] > 0.99 && late[2_401] == 0.0);
    }
}
