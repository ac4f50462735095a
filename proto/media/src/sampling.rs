//! Which packets of a long song are decoded for an estimate: a short excerpt for each point of its
//! waveform.

use crate::waveform::POINTS_MAX;

/// Frames of an excerpt: 0.19 s of a CD. All excerpts together are three minutes at most.
const EXCERPT_FRAMES: u64 = 1 << 13;

/// Excerpts that are spread evenly over a song.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sample {
    /// Frames from one excerpt to the next.
    pub(crate) period: u64,
}

impl Sample {
    /// For a song of so many frames.
    pub(crate) fn of(frames: u64) -> Self {
        Self { period: frames.div_ceil(POINTS_MAX as u64).next_power_of_two() }
    }

    /// Whether a packet overlaps an excerpt.
    pub(crate) fn includes(self, start: u64, frames: u64) -> bool {
        let offset = start % self.period;
        offset < EXCERPT_FRAMES || offset + frames > self.period
    }
}
