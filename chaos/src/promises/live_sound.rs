//! Checks that only a failure of the sender is audible in live sound, and that the queue afterwards
//! resumes where it was.

use std::ops::RangeInclusive;

use anyhow::{Result, ensure};

/// A sender may be absent for 15 s. Its last push was a moment before it failed, and the leader
/// checks twice a second.
const RETURN_SECS: RangeInclusive<f64> = 14.0..=18.0;
/// Listeners are sampled ten times a second, and commands take effect a moment after they are sent.
const SHIFT_SECS_MAX: f64 = 2.0;

/// What a listener heard of a run. Positions are in seconds from the start of the queue.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LiveRun {
    /// For how long it was silent while only nodes and other listeners failed.
    pub silent_secs: f64,
    /// The time from the sender's failure until the queue was heard again.
    pub return_secs: f64,
    /// Where the queue was when the live sound started.
    pub stopped: f64,
    /// Where the queue resumed.
    pub resumed: f64,
}

impl LiveRun {
    pub fn check(&self) -> Result<()> {
        ensure!(self.silent_secs == 0.0, "a failure other than the sender's was heard: {self:?}");

        let is_in_time = RETURN_SECS.contains(&self.return_secs);
        ensure!(is_in_time, "the queue did not return 15 s after the sender: {self:?}");

        let shift = (self.resumed - self.stopped).abs();
        ensure!(shift <= SHIFT_SECS_MAX, "the queue did not go on where it was: {self:?}");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_an_untimely_return_and_a_shifted_queue_are_each_found() {
        let good = LiveRun { silent_secs: 0.0, return_secs: 15.4, stopped: 7.0, resumed: 7.3 };
        assert!(good.check().is_ok());
        for bad in [
            LiveRun { silent_secs: 0.5, ..good },
            LiveRun { return_secs: 3.0, ..good },
            LiveRun { return_secs: 30.0, ..good },
            LiveRun { resumed: 50.0, ..good },
        ] {
            assert!(bad.check().is_err(), "{bad:?}");
        }
    }
}
