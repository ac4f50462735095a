//! Selects the packets of a long song that are decoded for an estimate: a short excerpt for each
//! point of its waveform.

use crate::waveform::POINTS_MAX;

/// The length of an excerpt, which is 0.19 s at 44.1 kHz. All excerpts together last three minutes
/// at most.
const EXCERPT_FRAMES: u64 = 1 << 13;

/// Excerpts that are spread evenly over a song.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sampling {
    /// The frames from the start of one excerpt to the start of the next.
    pub(crate) period: u64,
}

impl Sampling {
    /// Chooses the period for a song that is `frames` long.
    pub(crate) fn for_length(frames: u64) -> Self {
        Self { period: frames.div_ceil(POINTS_MAX as u64).next_power_of_two() }
    }

    /// Whether a packet overlaps an excerpt.
    pub(crate) fn includes(self, start: u64, frames: u64) -> bool {
        let offset = start % self.period;
        offset < EXCERPT_FRAMES || offset + frames > self.period
    }
}
