//! Counts the silence that the output played while a song was due, whatever caused it.

use super::PlayerState;
use super::history::History;
use super::ring::Stamp;

/// The stamps of one device jitter by less than this, so a longer gap between two of them is time
/// that was not played, ns.
const STAMPS_JITTER_NS: i64 = 30_000_000;

/// Silence so far, from the first sound on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Silence {
    /// How many times the sound stopped.
    pub times: u64,
    /// The total length of the silence, ns.
    pub total_ns: i64,
}

/// Follows a device from stamp to stamp. Whether the frames of one callback had audio is known only
/// at the next callback.
#[derive(Debug, Default)]
pub(super) struct SilenceMeter {
    silence: Silence,
    /// Whether a song ever sounded.
    heard: bool,
    /// Whether the last frames that a song was due for were silent.
    is_silent: bool,
    last: Option<Callback>,
}

/// The last callback, whose frames have not been counted yet.
#[derive(Clone, Copy, Debug)]
struct Callback {
    /// `None` if the callback came from an earlier device.
    stamp: Option<Stamp>,
    raw_ns: i64,
}

impl SilenceMeter {
    /// Silence so far.
    pub(super) fn silence(&self) -> Silence {
        self.silence
    }

    /// Notes that the device is gone, so the next stamp comes from another one.
    pub(super) fn detach(&mut self) {
        if let Some(last) = &mut self.last {
            last.stamp = None;
        }
    }

    /// Counts nothing until the next sound.
    pub(super) fn suspend(&mut self) {
        *self = Self { silence: self.silence, ..Self::default() };
    }

    /// Processes a stamp whose first frame sounds at `raw_ns` on a device with this `rate`.
    /// `history` is what was rendered, and `is_due` says whether a song is due at an instant of the
    /// raw clock.
    pub(super) fn observe(
        &mut self,
        stamp: Stamp,
        raw_ns: i64,
        rate: u32,
        history: &History,
        is_due: impl FnOnce(i64) -> bool,
    ) {
        let this = Callback { stamp: Some(stamp), raw_ns };
        let Some(before) = self.last.replace(this) else { return };
        let (window, last) = match before.stamp {
            Some(last) => (last.frame..stamp.frame, last),
            None => (0..0, stamp),
        };

        // Classify what was rendered for the frames between the two stamps.
        let mut sounding = 0;
        let mut starved = 0;
        for piece in history.from(window.start).take_while(|piece| piece.block.start < window.end) {
            let frames = piece.block.end().min(window.end) - piece.block.start.max(window.start);
            match piece.state {
                PlayerState::Playing => sounding += frames,
                _ if piece.has_tail => sounding += frames,
                PlayerState::Starved => starved += frames,
                PlayerState::Paused if piece.is_interrupted => starved += frames,
                PlayerState::Joining | PlayerState::Paused | PlayerState::Ended => {}
            }
        }

        // Find the time that the device skipped.
        let in_ns = |frames: u64| (frames as f64 * 1e9 / f64::from(rate)) as i64;
        let length_ns = in_ns(window.end - window.start);
        // A move to another output shifts the stamps, which does not count as a gap.
        let late_ns =
            if stamp.moves == last.moves { raw_ns - before.raw_ns - length_ns } else { 0 };
        let ran_out = stamp.xruns != last.xruns;
        let skipped_ns = if ran_out || late_ns > STAMPS_JITTER_NS { late_ns.max(0) } else { 0 };

        // Frames without audio count only if a song was due.
        let empty = stamp.empty.saturating_sub(last.empty).min(window.end - window.start);
        let unfed_ns = in_ns(empty) + skipped_ns;
        let unfed_ns = if unfed_ns > 0 && is_due(before.raw_ns) { unfed_ns } else { 0 };
        self.count(in_ns(starved) + unfed_ns, sounding > 0);
    }

    fn count(&mut self, silent_ns: i64, sounds: bool) {
        if self.heard && silent_ns > 0 {
            if !self.is_silent {
                self.silence.times += 1;
            }
            self.silence.total_ns += silent_ns;
        }
        self.is_silent = silent_ns > 0;
        self.heard |= sounds;
    }
}
