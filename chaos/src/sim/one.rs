//! Runs one plan in a child process, and checks the history that it writes.

use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use anyhow::Context;

use super::clock::MILLISECOND_NS;
use super::entropy;
use super::plan::{CLIENTS, DESKS, LISTENERS, Plan};
use super::stage;
use super::time::Time;
use crate::history::{History, What};
use crate::promises::all::{Bounds, Checked, check};
use crate::promises::backups;
use crate::promises::sometimes::Counters;
use crate::report::{self, Facts, Link};

/// The prefix of the log line that reports a panic.
const PANIC_PREFIX: &str = "panic:";
/// The exit code of a simulation that panicked, which is that of any Rust program.
const PANIC_EXIT_CODE: i32 = 101;
/// How many lines of its log are shown for a run that crashed.
const EXCERPT_LINES: usize = 30;

/// How a run ended.
#[derive(Clone, Debug)]
pub enum Ending {
    /// All promises were kept.
    Held,
    /// At least one promise was broken.
    Broken,
    /// The run is inconclusive, for this reason.
    Open(String),
    /// The simulation itself ended early with this exit status, most often because of a panic.
    Crashed(String),
}

/// The result of one run.
pub struct Outcome {
    /// The plan that was run.
    pub plan: Plan,
    /// How the run ended.
    pub ending: Ending,
    /// The checkers' explanation, or an excerpt of the log after a crash.
    pub explained: String,
    /// How often the run reached each situation that a batch should cover.
    pub counters: Counters,
    /// The BLAKE3 hash of the history, in hexadecimal.
    pub digest: String,
    /// The number of requests that were answered.
    pub commands: usize,
    /// The real time that the run took.
    pub real_secs: f64,
    /// The path of the history file.
    pub history: PathBuf,
    /// The history and the checkers' verdicts, or `None` if the run crashed.
    checked: Option<CheckedHistory>,
}

struct CheckedHistory {
    history: History,
    verdicts: Checked,
}

/// A simulation that is running in a child process.
pub struct Run {
    plan: Plan,
    child: Child,
    history: PathBuf,
    started_at: Instant,
}

impl Run {
    /// Starts a run. The plan, the history and the log go into `folder`, named by seed and suffix.
    pub fn start(plan: Plan, folder: &Path, suffix: &str) -> anyhow::Result<Self> {
        let path = plan_path(folder, plan.seed, suffix);
        let history = path.with_extension("history");
        write_plan(&plan, &path)?;

        let program = std::env::current_exe().context("can't find the program itself")?;
        let mut command = Command::new(program);
        command.arg("sim").arg("--plan").arg(&path).arg("--inside").arg(&history);

        // The environment may change what libraries do.
        command.env_clear().env("RUST_BACKTRACE", "1");
        command.env(entropy::SEED_VARIABLE, plan.seed.to_string());
        if let Some(filter) = std::env::var_os("JAM_LOG") {
            command.env("JAM_LOG", filter);
        }

        let log = File::create(path.with_extension("log"))?;
        let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log).spawn();
        let child = child.context("can't start a simulation")?;
        Ok(Self { plan, child, history, started_at: Instant::now() })
    }

    /// Waits for the run to end, and checks its history.
    pub fn wait(mut self) -> anyhow::Result<Outcome> {
        let status = self.child.wait().context("the simulation is lost")?;
        let real_secs = self.started_at.elapsed().as_secs_f64();
        let mut outcome = Outcome {
            plan: self.plan,
            ending: Ending::Held,
            explained: String::new(),
            counters: Counters::default(),
            digest: String::new(),
            commands: 0,
            real_secs,
            history: self.history,
            checked: None,
        };

        if !status.success() {
            let log = std::fs::read_to_string(outcome.history.with_extension("log"))?;
            outcome.explained = format!("  {}\n", crash_excerpt(&log).join("\n  "));
            outcome.ending = Ending::Crashed(status.to_string());
            return Ok(outcome);
        }

        let bytes = std::fs::read(&outcome.history).context("the simulation left no history")?;
        outcome.digest = blake3::hash(&bytes).to_hex().to_string();
        let history = History::read(bytes.as_slice())?;
        let verdicts = check(&history, &checker_bounds(&outcome.plan));

        let answers =
            history.records.iter().filter(|record| matches!(record.what, What::Answered { .. }));
        outcome.commands = answers.count();
        let lacks_backups = outcome.plan.backups && !backups::is_recorded(&history);
        outcome.ending = ending(&verdicts, lacks_backups);
        outcome.explained = verdicts.explain(&history);
        outcome.counters = verdicts.counters.clone();
        outcome.checked = Some(CheckedHistory { history, verdicts });
        Ok(outcome)
    }
}

impl Outcome {
    /// A short description of how the run ended.
    pub fn word(&self) -> String {
        match &self.ending {
            Ending::Held => "all promises held".to_owned(),
            Ending::Broken => "BROKEN".to_owned(),
            Ending::Open(why) => format!("inconclusive: {why}"),
            Ending::Crashed(status) => format!("CRASHED ({status})"),
        }
    }

    /// Writes an HTML report next to the history, and returns its path. Returns `None` if the run
    /// left no history.
    pub fn report(&self) -> anyhow::Result<Option<PathBuf>> {
        let Some(CheckedHistory { history, verdicts }) = &self.checked else { return Ok(None) };
        let path = self.history.with_extension("html");
        std::fs::write(&path, report::html(&self.facts(), history, verdicts))
            .with_context(|| format!("can't write {}", path.display()))?;
        Ok(Some(path))
    }

    /// A link from the report to the run's file with this extension.
    fn link(&self, text: &str, extension: &str) -> Link {
        let file = self.history.with_extension(extension);
        let name = file.file_name().unwrap_or_default();
        Link { text: text.to_owned(), path: name.to_string_lossy().into_owned() }
    }

    /// What the report shows about the run besides its history.
    fn facts(&self) -> Facts {
        let plan = &self.plan;
        let links = vec![
            self.link("history", "history"),
            self.link("plan", "json"),
            self.link("log", "log"),
        ];

        Facts {
            scenario: format!("simulation, {:?}", plan.profile).to_lowercase(),
            purpose:
                "The whole cluster and its clients in one process, broken as drawn from the seed."
                    .to_owned(),
            seed: plan.seed,
            seconds: plan.for_ms as f64 * 1e-3,
            again: format!(
                "jam-chaos sim --plan {}",
                self.history.with_extension("json").display()
            ),
            nodes: plan.nodes,
            clients: CLIENTS * DESKS,
            listeners: LISTENERS,
            versions: vec![("jam-chaos".to_owned(), env!("CARGO_PKG_VERSION").to_owned())],
            links,
            ..Facts::default()
        }
    }

    /// Deletes the files that the run wrote into `folder`, and those of its repetition by
    /// `--twice`.
    pub fn forget(&self, folder: &Path) {
        for suffix in ["", "-again"] {
            let plan = plan_path(folder, self.plan.seed, suffix);
            let outputs =
                ["history", "html", "log"].map(|extension| plan.with_extension(extension));
            for path in outputs.into_iter().chain([plan]) {
                // The file may never have been written.
                let _ = std::fs::remove_file(path);
            }
        }
    }
}

/// The part of a log that explains a crash: the panic with its innermost calls, or else the last
/// lines.
fn crash_excerpt(log: &str) -> Vec<&str> {
    let lines: Vec<&str> = log.lines().collect();
    let panic_line = lines.iter().position(|line| line.starts_with(PANIC_PREFIX));
    let first_line = panic_line.unwrap_or(lines.len().saturating_sub(EXCERPT_LINES));
    lines.into_iter().skip(first_line).take(EXCERPT_LINES).collect()
}

/// The checkers' tolerances for a simulation.
fn checker_bounds(plan: &Plan) -> Bounds {
    // Messages arrive at whole milliseconds, and clocks are read up to one millisecond late.
    let mut bounds = Bounds::default();
    bounds.shared_time.slack_ns = MILLISECOND_NS;
    bounds.hearing.slack_ns = MILLISECOND_NS;

    // A new leader can't measure the asymmetry of its path, and half of it remains in its time
    // (decision 6).
    let asymmetry_ms = plan.latency_ms_max.saturating_sub(plan.latency_ms_min);
    bounds.shared_time.phase_ns += asymmetry_ms as i64 * (MILLISECOND_NS / 2);
    bounds
}

/// Sums up the verdicts. `lacks_backups` means that backups were planned, but none was taken.
fn ending(verdicts: &Checked, lacks_backups: bool) -> Ending {
    if verdicts.broken() {
        return Ending::Broken;
    }
    if lacks_backups {
        return Ending::Open("backups: none was taken; JAM_LOG=warn logs why".to_owned());
    }

    match verdicts.promises.iter().find(|result| !result.verdict.is_held()) {
        Some(result) => Ending::Open(format!("{}: {}", result.promise, result.verdict)),
        None => Ending::Held,
    }
}

/// The child's side of a [`Run`]: simulates a plan in this process, and writes its history to
/// `out`.
pub fn inside(plan: &Plan, out: &Path) -> anyhow::Result<()> {
    // A panic in a task would only end that task.
    std::panic::set_hook(Box::new(|panic| {
        eprintln!("{PANIC_PREFIX} {panic}\n{}", std::backtrace::Backtrace::force_capture());
        std::process::exit(PANIC_EXIT_CODE);
    }));

    let time = Time::new();
    super::log::start(time.clone());
    if let Some(bug) = &plan.planted {
        plant(bug)?;
    }

    let history = stage::run(plan, &time)?;
    let mut file = BufWriter::new(File::create(out)?);
    history.write(&mut file)?;
    file.flush()?;
    tracing::info!(asked = ?entropy::asked(), "done");
    Ok(())
}

/// Activates a deliberate bug, which the checkers must find.
#[cfg(feature = "planted")]
fn plant(bug: &str) -> anyhow::Result<()> {
    jam_proto::planted::plant(bug).map_err(anyhow::Error::msg)
}

#[cfg(not(feature = "planted"))]
fn plant(bug: &str) -> anyhow::Result<()> {
    anyhow::bail!("to inject {bug}, build jam-chaos with --features planted")
}

/// The path of a seed's plan file.
pub fn plan_path(folder: &Path, seed: u64, suffix: &str) -> PathBuf {
    folder.join(format!("seed-{seed}{suffix}.json"))
}

/// Reads a plan from a JSON file.
pub fn read_plan(path: &Path) -> anyhow::Result<Plan> {
    let file =
        File::open(path).with_context(|| format!("can't read the plan {}", path.display()))?;
    serde_json::from_reader(BufReader::new(file))
        .with_context(|| format!("{} is not a plan", path.display()))
}

/// Writes a plan to a JSON file.
pub fn write_plan(plan: &Plan, path: &Path) -> anyhow::Result<()> {
    let json = serde_json::to_vec_pretty(plan)?;
    std::fs::write(path, json).with_context(|| format!("can't write {}", path.display()))
}
