//! Totals over many runs.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use anyhow::Context;
use serde::Serialize;

use super::schedule::Schedule;
use super::verdict::Assessment;
use crate::report::Outcome;

/// Sums over runs.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Totals {
    /// The number of runs that were checked.
    pub runs: u64,
    /// How many of them broke a promise.
    pub broken: u64,
    /// How many of them were inconclusive.
    pub inconclusive: u64,
    /// The total duration of all runs.
    pub seconds: f64,
    /// The number of acknowledged requests.
    pub acknowledged: u64,
    /// The number of faults of each kind.
    pub faults: BTreeMap<&'static str, u64>,
    /// The sum of each "sometimes" counter.
    pub reached: BTreeMap<String, u64>,
}

impl Totals {
    /// Counts a run.
    pub fn count(&mut self, schedule: &Schedule, assessment: &Assessment) {
        self.runs += 1;
        match assessment.outcome {
            Outcome::Broken => self.broken += 1,
            Outcome::Inconclusive => self.inconclusive += 1,
            Outcome::Held => {}
        }
        self.seconds += assessment.facts.seconds;

        let figures = assessment.facts.figures.iter();
        let acknowledged = figures.filter(|figure| figure.name == super::figures::ACKNOWLEDGED);
        self.acknowledged += acknowledged.map(|figure| figure.value as u64).sum::<u64>();

        for fault in &schedule.faults {
            *self.faults.entry(fault.what.name()).or_default() += 1;
        }
        for (name, count) in assessment.checked.counters.iter() {
            *self.reached.entry(name.to_owned()).or_default() += count;
        }
    }

    /// Writes the totals to a file, so that they survive if the batch is stopped.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn write(&self, path: &Path) -> anyhow::Result<()> {
        let text = serde_json::to_string_pretty(self)? + "\n";
        std::fs::write(path, text).with_context(|| format!("can't write {}", path.display()))
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { runs, broken, inconclusive, seconds, acknowledged, faults, reached } = self;
        let hours = seconds / 3600.0;
        writeln!(out, "{runs} runs, {hours:.1} h: {broken} broken, {inconclusive} inconclusive")?;
        writeln!(out, "{acknowledged} requests acknowledged")?;
        writeln!(out, "{} faults: {}", faults.values().sum::<u64>(), list(faults))?;
        writeln!(out, "reached: {}", list(reached))
    }
}

fn list<N: fmt::Display>(counts: &BTreeMap<N, u64>) -> String {
    let parts: Vec<_> = counts.iter().map(|(name, count)| format!("{name} {count}")).collect();
    parts.join(", ")
}
