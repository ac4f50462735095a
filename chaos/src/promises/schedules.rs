//! Checks that a scheduled time fires once and never late, and is reported if it does not fire. A
//! scheduled start is either heard or reported, and loses no request.

use std::ops::Range;

use anyhow::{Result, ensure};

/// The longest delay that Jam allows for a scheduled time.
const LATE_SECS_MAX: f64 = 600.0;
/// Nodes count whole seconds, and an entry takes a moment to commit.
const TOLERANCE_SECS: f64 = 2.0;
/// Within this time, a cluster whose nodes are back has a leader and running rooms.
const RECOVERY_SECS: f64 = 30.0;

/// A speaker that is running plays within this time, also if an election comes first.
const JOIN_SECS: f64 = 15.0;

/// What became of one occurrence. Instants are true seconds after it was due.
#[derive(Clone, Debug)]
pub(crate) struct Occurrence {
    /// When nodes were down.
    pub fault: Range<f64>,
    /// When its action was applied.
    pub firings: Vec<f64>,
    /// How many times it was reported to the owner as missed.
    pub misses: usize,
}

impl Occurrence {
    /// Checks that the time fired once and punctually, or else that a long fault prevented it and
    /// the miss was reported once.
    pub fn check(&self) -> Result<()> {
        ensure!(self.firings.len() <= 1, "it fired {} times: {self:?}", self.firings.len());
        let Some(&fired) = self.firings.first() else {
            let is_excused = self.fault.end + RECOVERY_SECS > LATE_SECS_MAX;
            ensure!(is_excused, "it did not fire, although the cluster was back in time: {self:?}");
            ensure!(
                self.misses == 1,
                "it was missed, and reported {} times: {self:?}",
                self.misses
            );
            return Ok(());
        };

        ensure!(fired >= -TOLERANCE_SECS, "it fired early: {self:?}");
        // An entry that was written in time may be applied only after a fault that struck before
        // its commit.
        let was_in_flight = (0.0..TOLERANCE_SECS).contains(&self.fault.start);
        ensure!(
            fired <= LATE_SECS_MAX + TOLERANCE_SECS || was_in_flight,
            "it fired late: {self:?}"
        );

        ensure!(self.misses == 0, "it fired, and was reported as missed: {self:?}");
        Ok(())
    }
}

/// What became of one start on a speaker. Instants are true seconds after it was due.
#[derive(Clone, Debug)]
pub(crate) struct Start {
    /// Whether it could reach its speaker at some point.
    pub can_be_heard: bool,
    /// When the speaker started running.
    pub speaker_there: f64,
    /// When the speaker began to play it.
    pub heard: Option<f64>,
    /// How many times it was reported to the owner as missed, by the end of the run.
    pub misses: usize,
    /// The requests that waited before it, and were not in the queue afterwards.
    pub lost_requests: usize,
}

impl Start {
    pub fn check(&self) -> Result<()> {
        ensure!(self.lost_requests == 0, "it lost requests: {self:?}");
        let Some(heard) = self.heard else {
            ensure!(!self.can_be_heard, "its speaker stayed silent: {self:?}");
            ensure!(self.misses == 1, "nobody heard it, and it was not reported once: {self:?}");
            return Ok(());
        };

        ensure!(heard >= -TOLERANCE_SECS, "it was heard early: {self:?}");
        let is_prompt = heard <= self.speaker_there + JOIN_SECS;
        ensure!(is_prompt || !self.can_be_heard, "its speaker joined late: {self:?}");
        ensure!(self.misses == 0, "it was heard, and reported as missed: {self:?}");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(fault: Range<f64>, firings: &[f64], misses: usize) -> String {
        let occurrence = Occurrence { fault, firings: firings.to_vec(), misses };
        occurrence.check().err().map(|error| error.to_string()).unwrap_or_default()
    }

    #[test]
    fn silent_late_and_misreported_starts_are_found() {
        let verdict =
            |start: Start| start.check().err().map(|error| error.to_string()).unwrap_or_default();
        let good = Start {
            can_be_heard: true,
            speaker_there: 40.0,
            heard: Some(42.0),
            misses: 0,
            lost_requests: 0,
        };
        let missed = Start { can_be_heard: false, heard: None, misses: 1, ..good.clone() };
        assert_eq!(verdict(good.clone()), "");
        assert_eq!(verdict(missed.clone()), "");

        for (start, wanted) in [
            (Start { lost_requests: 1, ..good.clone() }, "it lost requests"),
            (Start { heard: Some(70.0), ..good.clone() }, "its speaker joined late"),
            (Start { misses: 1, ..good.clone() }, "it was heard, and reported"),
            (Start { can_be_heard: true, ..missed.clone() }, "its speaker stayed silent"),
            (Start { misses: 0, ..missed }, "nobody heard it"),
        ] {
            assert!(verdict(start).starts_with(wanted), "{wanted}");
        }
    }

    #[test]
    fn repeated_late_and_unreported_times_are_found() {
        assert_eq!(verdict(-5.0..480.0, &[490.0], 0), "");
        assert_eq!(verdict(-5.0..660.0, &[], 1), "");
        assert!(verdict(0.5..10.0, &[0.4, 12.0], 0).starts_with("it fired 2 times"));
        assert!(verdict(-0.2..660.0, &[665.0], 0).starts_with("it fired late"));
        assert!(verdict(-5.0..10.0, &[-60.0], 0).starts_with("it fired early"));
        assert!(verdict(-5.0..480.0, &[], 1).starts_with("it did not fire"));
        assert!(verdict(-5.0..660.0, &[], 0).starts_with("it was missed"));
    }
}
