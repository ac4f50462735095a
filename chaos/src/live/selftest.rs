//! `jam-chaos selftest`, which proves that the checkers find bugs in real processes. It plants one
//! bug after the other, and runs a scenario until a promise is broken.

use std::path::PathBuf;

use clap::Args;

use crate::history::output::Output;

/// A planted bug, the scenario that exposes it, and the checker that must find it.
#[cfg(feature = "planted")]
struct Case {
    bug: &'static str,
    scenario: &'static str,
    checker: &'static str,
}

#[cfg(feature = "planted")]
const CASES: &[Case] = &[
    // The vote file shows that the journal was lost, so the node abandons its disk. A power cut
    // must never cause that.
    Case { bug: "skipped-sync", scenario: "power", checker: "standing" },
    Case { bug: "stale-read", scenario: "network", checker: "order" },
    Case { bug: "no-deduplication", scenario: "leader-loss", checker: "acknowledged" },
    Case { bug: "dropped-event", scenario: "network", checker: "streams" },
    // The checkers replay the log by the correct rule, and arrive at other room states than the
    // nodes.
    Case { bug: "backward-stamp", scenario: "ci", checker: "agreement" },
    Case { bug: "wall-clock-time", scenario: "leader-loss", checker: "shared_time" },
    // A restarted node has entries of a later term than its own. The others refuse such messages,
    // so it is never elected.
    Case { bug: "forgotten-vote", scenario: "power", checker: "progress" },
    Case { bug: "wrong-phase", scenario: "ci", checker: "hearing" },
    Case { bug: "bad-song", scenario: "ci", checker: "songs" },
];

/// `jam-chaos selftest`.
#[derive(Args, Debug)]
pub struct Selftest {
    /// The bugs to inject [default: all]
    bugs: Vec<String>,
    /// The maximum number of runs to find each bug; each run takes the next seed
    #[arg(long, default_value_t = 4)]
    tries: u64,
    /// The folder for runs; each gets a folder in it
    #[arg(long, value_name = "FOLDER", default_value = "target/selftest")]
    keep: PathBuf,
}

impl Selftest {
    /// Fails, because this build has no planted bugs.
    #[cfg(not(feature = "planted"))]
    pub fn run(&self, _: Output) -> anyhow::Result<u8> {
        let Self { bugs, tries, keep } = self;
        anyhow::bail!(
            "this build has no bugs to inject (asked for: {bugs:?}, {tries} tries, in {}); `scripts/planted --real` makes one",
            keep.display()
        )
    }

    /// Plants each bug and looks for it. Returns the exit code, which is that of a broken promise
    /// if a bug was missed.
    #[cfg(feature = "planted")]
    pub fn run(&self, output: Output) -> anyhow::Result<u8> {
        use serde_json::json;

        use super::perform::{Progress, perform};
        use super::scenario::Scenario;
        use super::schedule::Schedule;
        use crate::history::output::WrongUsage;
        use crate::report::Outcome;

        for bug in &self.bugs {
            let known = CASES.iter().any(|case| case.bug == bug.as_str());
            anyhow::ensure!(known, WrongUsage(format!("there is no bug '{bug}' to inject")));
        }

        let mut outcome = Outcome::Held;
        for Case { bug, scenario, checker } in CASES {
            if !self.bugs.is_empty() && !self.bugs.iter().any(|named| named == bug) {
                continue;
            }

            let scenario = Scenario::find(scenario)?;
            let mut found = None;
            for seed in 1..=self.tries {
                let schedule =
                    Schedule { planted: Some((*bug).to_owned()), ..Schedule::of(&scenario, seed) };
                let again = "";
                let (assessment, _) = perform(&schedule, again, &self.keep, Progress::Hidden)?;
                if assessment.checked.violates(checker) {
                    found = Some((seed, assessment.word()));
                    break;
                }
            }

            let name = &scenario.name;
            let tries = self.tries;
            let seed = found.as_ref().map(|(seed, _)| *seed);
            output.result(|| json!({"bug": bug, "scenario": name, "found_by_seed": seed}));
            match found {
                Some((seed, word)) => {
                    output.say(format_args!("{bug}: found by {name} {seed}: {word}"));
                }
                None => {
                    outcome = Outcome::Broken;
                    output.say(format_args!(
                        "{bug}: NOT FOUND by '{checker}' in {name} 1 to {tries}"
                    ));
                }
            }
        }

        Ok(outcome.exit_code())
    }
}
