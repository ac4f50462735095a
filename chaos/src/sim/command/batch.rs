//! Adds up the runs of one command, and checks them as a whole.

use serde_json::json;

use crate::history::output::Output;
use crate::promises::sometimes::{self, Counters};
use crate::report;
use crate::sim::one::{Ending, Outcome};

/// The situations that a batch must have reached. Otherwise it is inconclusive.
const REQUIRED_COVERAGE: [&str; 10] = [
    sometimes::MUSIC_HEARD,
    sometimes::LEADER_CHANGED,
    sometimes::LEADER_CHANGED_IN_MID_SONG,
    sometimes::PLAYED_ON,
    sometimes::SNAPSHOT_INSTALLED,
    sometimes::RETRY_DEDUPLICATED,
    sometimes::CONFLICT,
    sometimes::EPOCH_BUMPED,
    sometimes::NODE_REPLACED,
    sometimes::PAGE_SERVED,
];

/// The totals of all runs of one command.
#[derive(Default)]
pub(super) struct Batch {
    has_store: bool,
    runs: usize,
    broken: usize,
    inconclusive: usize,
    pub nondeterministic: usize,
    simulated_secs: f64,
    counters: Counters,
}

impl Batch {
    pub fn new(has_store: bool) -> Self {
        Self { has_store, ..Self::default() }
    }

    pub fn add(&mut self, outcome: &Outcome) {
        self.runs += 1;
        self.simulated_secs += outcome.plan.for_ms as f64 / 1e3;
        self.counters.merge(&outcome.counters);
        match outcome.ending {
            Ending::Held => {}
            Ending::Broken | Ending::Crashed(_) => self.broken += 1,
            Ending::Open(_) => self.inconclusive += 1,
        }
    }

    pub fn print_summary(&self, real_secs: f64, output: Output) {
        output.say(format_args!(
            "{} seeds, {:.2} simulated hours in {:.0} s ({:.0} times as fast): {} broken, {} inconclusive",
            self.runs,
            self.simulated_secs / 3600.0,
            real_secs,
            self.simulated_secs / real_secs,
            self.broken,
            self.inconclusive
        ));
        let reached: Vec<String> =
            self.counters.iter().map(|(name, count)| format!("{name} {count}")).collect();
        output.say(format_args!("reached: {}", reached.join(", ")));

        output.result(|| {
            json!({
                "seeds": self.runs,
                "broken": self.broken,
                "inconclusive": self.inconclusive,
                "reached": self.counters,
            })
        });
    }

    /// Returns the overall outcome. With `requires_coverage`, it is inconclusive unless the runs
    /// have reached all required situations, and the missing ones are printed.
    pub fn conclude(&self, requires_coverage: bool, output: Output) -> report::Outcome {
        if self.broken > 0 || self.nondeterministic > 0 {
            return report::Outcome::Broken;
        }

        let mut required = REQUIRED_COVERAGE.to_vec();
        if self.has_store {
            required.push(sometimes::EVICTED_SONG_QUEUED);
        }
        let coverage = self.counters.check(&required);
        if requires_coverage && !coverage.is_held() {
            output.say(format_args!("inconclusive: {coverage}"));
            return report::Outcome::Inconclusive;
        }

        if self.inconclusive > 0 { report::Outcome::Inconclusive } else { report::Outcome::Held }
    }
}
