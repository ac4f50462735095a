//! `jam-chaos selftest`: do the judges find bugs in real processes? Plants one after the other and
//! runs scenarios until one breaks a promise.

use std::path::PathBuf;

use clap::Args;

use crate::history::output::Output;

/// What is planted, the scenario that it shows in, and the judge who has to find it.
#[cfg(feature = "planted")]
const PLANTED: &[(&str, &str, &str)] = &[
    // The vote file tells that the journal was lost: the node gives its disk up, which no power cut
    // may cost it.
    ("skipped-sync", "power", "standing"),
    ("stale-read", "network", "order"),
    ("no-deduplication", "leader-loss", "acknowledged"),
    ("dropped-event", "network", "streams"),
    // The judges replay the log by the right rule, and come to other rooms than the nodes.
    ("backward-stamp", "ci", "agreement"),
    ("wall-clock-time", "leader-loss", "shared_time"),
    // A restarted node has entries of a later term than its own. The others refuse such messages,
    // so it is never elected.
    ("forgotten-vote", "power", "progress"),
    ("wrong-phase", "ci", "hearing"),
    ("bad-song", "ci", "songs"),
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
    /// Runs it; the exit code.
    #[cfg(not(feature = "planted"))]
    pub fn run(&self, _: Output) -> anyhow::Result<u8> {
        let Self { bugs, tries, keep } = self;
        anyhow::bail!(
            "this build has no bugs to inject (asked for: {bugs:?}, {tries} tries, in {}); `scripts/planted --real` makes one",
            keep.display()
        )
    }

    /// Runs it; the exit code.
    #[cfg(feature = "planted")]
    pub fn run(&self, output: Output) -> anyhow::Result<u8> {
        use serde_json::json;

        use super::perform::perform;
        use super::scenario::Scenario;
        use super::schedule::Schedule;
        use crate::history::output::WrongUsage;

        for bug in &self.bugs {
            let known = PLANTED.iter().any(|(name, ..)| name == bug);
            anyhow::ensure!(known, WrongUsage(format!("there is no bug '{bug}' to inject")));
        }
        let mut missed = 0;
        for (bug, scenario, judge) in PLANTED {
            if !self.bugs.is_empty() && !self.bugs.iter().any(|named| named == bug) {
                continue;
            }
            let scenario = Scenario::find(scenario)?;
            let mut found = None;
            for seed in 1..=self.tries {
                let schedule =
                    Schedule { planted: Some((*bug).to_owned()), ..Schedule::of(&scenario, seed) };
                let (judgement, _) = perform(&schedule, "", &self.keep, false)?;
                if judgement.judged.violates(judge) {
                    found = Some((seed, judgement.word()));
                    break;
                }
            }
            let (name, tries) = (&scenario.name, self.tries);
            let seed = found.as_ref().map(|(seed, _)| *seed);
            output.result(|| json!({"bug": bug, "scenario": name, "found_by_seed": seed}));
            match found {
                Some((seed, word)) => {
                    output.say(format_args!("{bug}: found by {name} {seed}: {word}"));
                }
                None => {
                    missed += 1;
                    output
                        .say(format_args!("{bug}: NOT FOUND by '{judge}' in {name} 1 to {tries}"));
                }
            }
        }
        Ok(u8::from(missed > 0))
    }
}
