//! Commands that perform many runs: `jam-chaos soak` and `shrink`.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use clap::Args;
use serde_json::json;

use super::EXIT_SUCCESS;
use super::perform::{Progress, perform};
use super::scenario::Scenario;
use super::schedule::Schedule;
use super::totals::Totals;
use crate::history::output::{Output, WrongUsage, wrong_usage};
use crate::report::Outcome;

/// `jam-chaos shrink`.
#[derive(Args, Debug)]
pub struct Shrink {
    /// The schedule.json of a run that broke a promise
    schedule: PathBuf,
    /// How often to run each shorter schedule; real runs are not deterministic
    #[arg(long, default_value_t = 2)]
    tries: u32,
    /// The folder for runs; each gets a folder in it
    #[arg(long, value_name = "FOLDER", default_value = "target/chaos")]
    keep: PathBuf,
}

/// `jam-chaos soak`.
#[derive(Args, Debug)]
pub struct Soak {
    /// The scenarios, which take turns
    #[arg(default_values = ["everything"])]
    scenarios: Vec<String>,
    /// How long to run, in hours
    #[arg(long, default_value_t = 1.0)]
    hours: f64,
    /// The first seed; each run takes the next one
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The folder for totals.json and for runs that broke a promise; other runs are removed
    #[arg(long, value_name = "FOLDER", default_value = "target/soak")]
    keep: PathBuf,
    /// How many runs that broke a promise are kept
    #[arg(long, default_value_t = 20)]
    kept_max: u64,
}

impl Soak {
    /// Runs one seed after another until the time is up. Returns the exit code.
    pub fn run(&self, output: Output) -> anyhow::Result<u8> {
        ensure!(self.hours > 0.0, WrongUsage("--hours must be more than 0".to_owned()));
        let scenarios: Result<Vec<Scenario>, _> =
            self.scenarios.iter().map(|name| Scenario::find(name)).collect();
        let scenarios = scenarios.map_err(wrong_usage)?;

        let until = Instant::now() + Duration::from_secs_f64(self.hours * 3600.0);
        let mut totals = Totals::default();
        for (seed, scenario) in (self.seed..).zip(scenarios.iter().cycle()) {
            if Instant::now() >= until {
                break;
            }

            let schedule = Schedule::of(scenario, seed);
            let again = format!("jam-chaos run {} --seed {seed}", scenario.name);
            let (assessment, dir) = perform(&schedule, &again, &self.keep, Progress::Hidden)?;
            totals.count(&schedule, &assessment);
            totals.write(&self.keep.join("totals.json"))?;

            output.say(format_args!("{} {seed}: {}", scenario.name, assessment.word()));
            output.result_of(&dir)?;

            let is_broken = assessment.outcome == Outcome::Broken;
            if is_broken {
                output.say(&assessment.explained);
                output.say(format_args!("again: {again}"));
            }
            if !is_broken || totals.broken > self.kept_max {
                fs::remove_dir_all(&dir)
                    .with_context(|| format!("can't remove {}", dir.display()))?;
            }
        }

        output.say(&totals);
        output.result(|| json!({"totals": totals}));

        let worst = match (totals.broken, totals.inconclusive) {
            (0, 0) => Outcome::Held,
            (0, _) => Outcome::Inconclusive,
            _ => Outcome::Broken,
        };
        Ok(worst.exit_code())
    }
}

impl Shrink {
    /// Removes faults from a schedule for as long as it still breaks a promise. Returns the exit
    /// code.
    pub fn run(&self, output: Output) -> anyhow::Result<u8> {
        let mut small = Schedule::read(&self.schedule).map_err(wrong_usage)?;
        if !self.breaks(&small)? {
            bail!(
                "{} broke no promise in {} tries; give it more with --tries",
                self.schedule.display(),
                self.tries
            );
        }

        // Try to remove each chunk of consecutive faults, then repeat with chunks half as long.
        let mut chunk_len = small.faults.len().div_ceil(2);
        while chunk_len > 0 {
            let mut start = 0;
            while start < small.faults.len() {
                let mut attempt = small.clone();
                let end = (start + chunk_len).min(attempt.faults.len());
                attempt.faults.drain(start..end);
                if self.breaks(&attempt)? {
                    output.say(format_args!("broken with {} of the faults", attempt.faults.len()));
                    small = attempt;
                } else {
                    start += chunk_len;
                }
            }
            chunk_len /= 2;
        }

        let path = self.schedule.with_extension("small.json");
        small.write(&path)?;
        output.say(&small);
        output.say(format_args!("again: jam-chaos replay {}", path.display()));
        output.result(|| json!({"schedule": path, "faults": small.faults.len()}));
        Ok(EXIT_SUCCESS)
    }

    /// Whether the schedule breaks a promise in any of the tries.
    fn breaks(&self, schedule: &Schedule) -> anyhow::Result<bool> {
        for _ in 0..self.tries {
            let again = "";
            let (assessment, dir) = perform(schedule, again, &self.keep, Progress::Hidden)?;
            fs::remove_dir_all(&dir).with_context(|| format!("can't remove {}", dir.display()))?;
            if assessment.outcome == Outcome::Broken {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
