//! A scheduled time fires once and never late, and is reported if it does not fire.

use std::ops::Range;

use anyhow::{Result, ensure};

/// The promise.
const LATE_SECS_MAX: f64 = 600.0;
/// Nodes count whole seconds, and an entry takes a moment to commit.
const TOLERANCE_SECS: f64 = 2.0;
/// After this long, a cluster that is whole again has a leader whose rooms run.
const RECOVERY_SECS: f64 = 30.0;

/// What became of one occurrence. Instants are true seconds after it was due.
#[derive(Clone, Debug)]
pub(crate) struct Occurrence {
    /// When nodes were down.
    pub fault: Range<f64>,
    /// When its action was applied.
    pub firings: Vec<f64>,
    /// How often the owner is told that it was missed.
    pub misses: usize,
}

impl Occurrence {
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
        // An entry that was written in time may be applied only after a fault that struck before its commit.
        let was_in_flight = (0.0..TOLERANCE_SECS).contains(&self.fault.start);
        ensure!(
            fired <= LATE_SECS_MAX + TOLERANCE_SECS || was_in_flight,
            "it fired late: {self:?}"
        );
        ensure!(self.misses == 0, "it fired, and was reported as missed: {self:?}");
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
