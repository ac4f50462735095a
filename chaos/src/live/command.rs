//! `jam-chaos list`, `run`, `replay`, `check`, `doctor`.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Context;
use clap::Args;
use jam_cli::time_span;
use serde_json::json;

use super::machine::doctor;
use super::machine::journal::folder;
use super::machine::tidy::tidy_orphans;
use super::perform::perform;
use super::scenario::Scenario;
use super::schedule::Schedule;
use super::verdict::{Assessment, check};
use super::{EXIT_SUCCESS, household, wifi};
use crate::history::History;
use crate::history::output::{Output, WrongUsage, wrong_usage};
use crate::report::Facts;

/// `jam-chaos run`.
#[derive(Args, Debug)]
pub struct Run {
    /// The scenario: a name from `jam-chaos list`, or a TOML file
    scenario: String,
    /// The random seed [default: a new one, which is printed]
    #[arg(long)]
    seed: Option<u64>,
    /// How long faults happen, such as 300 or 5m [default: as the scenario says]
    #[arg(long = "for", value_name = "TIME", value_parser = time_span)]
    lasts: Option<Duration>,
    /// Inject only these of the scenario's faults or attacks, such as kill or enqueues [default:
    /// all]
    #[arg(long, value_delimiter = ',', value_name = "FAULT,…")]
    only: Vec<String>,
    /// The number of nodes [default: as the scenario says]
    #[arg(long)]
    nodes: Option<u64>,
    /// The number of clients that edit [default: as the scenario says]
    #[arg(long)]
    clients: Option<u64>,
    /// The folder for runs; each gets a folder in it
    #[arg(long, value_name = "FOLDER", default_value = "target/chaos")]
    keep: PathBuf,
    /// Print the schedule, and run nothing
    #[arg(long)]
    dry: bool,
}

/// `jam-chaos replay`.
#[derive(Args, Debug)]
pub struct Replay {
    /// The schedule.json of a run
    schedule: PathBuf,
    /// The folder for runs; each gets a folder in it
    #[arg(long, value_name = "FOLDER", default_value = "target/chaos")]
    keep: PathBuf,
}

/// `jam-chaos check`.
#[derive(Args, Debug)]
pub struct Check {
    /// The folder of a run
    dir: PathBuf,
}

/// `jam-chaos doctor`.
#[derive(Args, Debug)]
pub struct Doctor {}

/// `jam-chaos list`.
pub fn list(output: Output) {
    let print = |name: &str, about: &str, needs_root: bool| {
        let root = if needs_root { " (needs root)" } else { "" };
        output.say(format_args!("{name:12} {about}{root}"));
        output.result(|| json!({"scenario": name, "about": about, "takes_root": needs_root}));
    };

    for scenario in Scenario::all() {
        print(&scenario.name, &scenario.about, scenario.needs_volumes());
    }
    // Of these two, only the second needs root.
    print(household::NAME, household::ABOUT, false);
    print(wifi::NAME, wifi::ABOUT, true);
}

impl Doctor {
    /// Prints which faults this machine supports, and cleans up after runs that were killed.
    pub fn run(&self, output: Output) -> anyhow::Result<u8> {
        let cleanups = tidy_orphans(&folder()?);
        let findings = doctor::examine();

        for line in &cleanups {
            output.say(format_args!("cleaned up: {line}"));
        }
        output.say(doctor::table(&findings));
        for finding in &findings {
            output.result(|| json!(finding));
        }
        Ok(EXIT_SUCCESS)
    }
}

impl Run {
    /// Runs a scenario, and returns the exit code.
    pub fn run(&self, output: Output) -> anyhow::Result<u8> {
        if [household::NAME, wifi::NAME].contains(&self.scenario.as_str()) {
            return self.run_scripted(output);
        }

        let scenario = self.load_scenario()?;
        let seed = self.seed.unwrap_or_else(random_seed);
        let schedule = Schedule::of(&scenario, seed);
        output.say(format_args!("{} with seed {seed}: {}", scenario.name, scenario.about));
        output.say(&schedule);
        if self.dry {
            return Ok(EXIT_SUCCESS);
        }

        let again = self.repeat_command(seed);
        let (assessment, dir) = perform(&schedule, &again, &self.keep, output.into())?;
        print_result(output, &assessment, &dir)?;
        output.say(format_args!("again: {again}"));
        Ok(assessment.outcome.exit_code())
    }

    /// Runs one of the scenarios that are written in code and have no schedule.
    fn run_scripted(&self, output: Output) -> anyhow::Result<u8> {
        let has_overrides = self.lasts.is_some()
            || !self.only.is_empty()
            || self.nodes.is_some()
            || self.clients.is_some();
        if has_overrides {
            let why = "this scenario takes only --seed, --keep and --dry";
            return Err(WrongUsage(why.to_owned()).into());
        }

        let run = if self.scenario == wifi::NAME { wifi::run } else { household::run };
        run(self.seed.unwrap_or_else(random_seed), &self.keep, self.dry, output)
    }

    /// Loads the scenario, and applies the flags that override it.
    fn load_scenario(&self) -> anyhow::Result<Scenario> {
        let mut scenario = Scenario::find(&self.scenario).map_err(wrong_usage)?;
        if !self.only.is_empty() {
            scenario = scenario.only(&self.only).map_err(wrong_usage)?;
        }
        scenario.secs = self.lasts.map_or(scenario.secs, |lasts| lasts.as_secs());
        scenario.cluster.nodes = self.nodes.unwrap_or(scenario.cluster.nodes);
        scenario.load.clients = self.clients.unwrap_or(scenario.load.clients);

        scenario.check().map_err(wrong_usage)?;
        Ok(scenario)
    }

    /// The command line that repeats this run.
    fn repeat_command(&self, seed: u64) -> String {
        let mut command = format!("jam-chaos run {} --seed {seed}", self.scenario);
        if !self.only.is_empty() {
            command += &format!(" --only {}", self.only.join(","));
        }

        let secs = self.lasts.map(|lasts| lasts.as_secs());
        let overrides = [("--for", secs), ("--nodes", self.nodes), ("--clients", self.clients)];
        for (flag, value) in overrides {
            if let Some(value) = value {
                command += &format!(" {flag} {value}");
            }
        }
        command
    }
}

impl Replay {
    /// Runs a schedule, and returns the exit code.
    pub fn run(&self, output: Output) -> anyhow::Result<u8> {
        let schedule = Schedule::read(&self.schedule).map_err(wrong_usage)?;
        let again = format!("jam-chaos replay {}", self.schedule.display());
        output.say(&schedule);

        let (assessment, dir) = perform(&schedule, &again, &self.keep, output.into())?;
        print_result(output, &assessment, &dir)?;
        Ok(assessment.outcome.exit_code())
    }
}

impl Check {
    /// Checks a run again from the files in its folder, and returns the exit code.
    pub fn run(&self, output: Output) -> anyhow::Result<u8> {
        let schedule = Schedule::read(&self.dir.join("schedule.json")).map_err(wrong_usage)?;

        let path = self.dir.join("history.jsonl");
        let file = fs::File::open(&path)
            .map_err(|error| WrongUsage(format!("can't read {}: {error}", path.display())))?;
        let history = History::read(std::io::BufReader::new(file))
            .with_context(|| format!("{} is not a history", path.display()))?;

        let path = self.dir.join("facts.json");
        let facts: Facts = match fs::read(&path) {
            Ok(bytes) => serde_json::from_slice(&bytes)
                .with_context(|| format!("{} is damaged; remove it", path.display()))?,
            // The history can be checked without the facts, which an interrupted run lacks.
            Err(error) if error.kind() == ErrorKind::NotFound => Facts::default(),
            Err(error) => {
                return Err(error).with_context(|| format!("can't read {}", path.display()));
            }
        };

        let assessment = check(&schedule, facts, &history);
        assessment.write(&self.dir, &history)?;
        print_result(output, &assessment, &self.dir)?;
        Ok(assessment.outcome.exit_code())
    }
}

/// Prints the result of the run whose files are in `dir`.
fn print_result(output: Output, assessment: &Assessment, dir: &Path) -> anyhow::Result<()> {
    output.say(&assessment.explained);
    output.say(format_args!("{}: {}", assessment.word(), dir.join("report.html").display()));
    output.result_of(dir)
}

/// A seed of at most six digits, taken from the clock. Any value will do.
fn random_seed() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::from(now.subsec_nanos()) % 1_000_000
}
