//! Performs a run from its schedule to its report, in a folder of its own.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, bail};
use chrono::{DateTime, SecondsFormat, Utc};

use super::between_stalls::stalls_of;
use super::figures::figures;
use super::machine::doctor;
use super::machine::journal::folder;
use super::machine::tidy::tidy_orphans;
use super::run::{Measured, Ran, run_with_figures};
use super::schedule::Schedule;
use super::under_attack;
use super::verdict::{Assessment, check};
use crate::history::output::{Output, print_line};
use crate::report::{self, Facts};

/// How long the runtime's remaining tasks may take to end after a run.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether a run prints its progress.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    Printed,
    Hidden,
}

impl From<Output> for Progress {
    fn from(output: Output) -> Self {
        if output.is_text() { Self::Printed } else { Self::Hidden }
    }
}

/// Runs and checks a schedule in a new folder under `keep`, and returns the result and that folder.
/// `again` is the command line that repeats the run.
pub(super) fn perform(
    schedule: &Schedule,
    again: &str,
    keep: &Path,
    progress: Progress,
) -> anyhow::Result<(Assessment, PathBuf)> {
    for line in tidy_orphans(&folder()?) {
        eprintln!("cleaned up after an earlier run: {line}");
    }
    check_machine(schedule)?;

    let scenario = &schedule.scenario;
    let dir = fresh_folder(keep, &format!("{}-{}", scenario.name, schedule.seed))?;
    schedule.write(&dir.join("schedule.json"))?;

    let started_at =
        DateTime::<Utc>::from(SystemTime::now()).to_rfc3339_opts(SecondsFormat::Secs, true);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let begun = Instant::now();
    let result = runtime.block_on(run_until_interrupted(schedule, &dir, progress));
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    let (Ran { history, heard, attacked, stalls }, measured) = result?;
    let Measured { guest_figures, contention } = measured;

    let mut facts = Facts {
        scenario: scenario.name.clone(),
        purpose: scenario.about.clone(),
        seed: schedule.seed,
        seconds: begun.elapsed().as_secs_f64(),
        started_at: Some(started_at),
        again: again.to_owned(),
        nodes: scenario.cluster.nodes,
        clients: scenario.load.clients,
        listeners: scenario.load.listeners + scenario.load.gallery,
        versions: vec![("jam".to_owned(), env!("CARGO_PKG_VERSION").to_owned())],
        links: links(&dir),
        could_not: Vec::new(),
        unreported: Vec::new(),
        figures: figures(&history, heard.as_ref(), stalls, &scenario.budget),
    };

    let is_calm = !stalls_of(&history).are_too_many();
    let attacks =
        under_attack::measure_with(&history, &attacked, &contention, &scenario.budget, is_calm);
    facts.figures.extend(attacks.figures.into_iter().chain(guest_figures));
    facts.unreported = attacks.unreported;
    if !is_calm {
        facts.unreported.push("stalls of the machine cover over half of the run".to_owned());
    }
    // JSON can't represent NaN or infinity.
    facts.figures.retain(|figure| figure.value.is_finite());
    fs::write(dir.join("facts.json"), serde_json::to_vec_pretty(&facts)?)?;

    let assessment = check(schedule, facts, &history);
    assessment.write(&dir, &history)?;
    Ok((assessment, dir))
}

/// Runs a schedule, and fails if Ctrl-C is pressed before it ends.
async fn run_until_interrupted(
    schedule: &Schedule,
    dir: &Path,
    progress: Progress,
) -> anyhow::Result<(Ran, Measured)> {
    let mut on_progress = |line: String| {
        if progress == Progress::Printed {
            print_line(line);
        }
    };

    tokio::select! {
        ran = run_with_figures(schedule, dir, &mut on_progress) => ran,
        // The run also stops if the handler for Ctrl-C can't be installed.
        _ = tokio::signal::ctrl_c() => {
            bail!("stopped; all processes were terminated, and the partial results are in {}", dir.display())
        }
    }
}

/// Checks that this machine supports all faults of a schedule. The error names the first that it
/// does not.
fn check_machine(schedule: &Schedule) -> anyhow::Result<()> {
    let mut wanted: Vec<&str> = Vec::new();
    if schedule.scenario.needs_volumes() {
        wanted.push("power");
    }
    if schedule.faults.iter().any(|fault| fault.what.needs_strace()) {
        wanted.push("disk-error");
    }
    if schedule.faults.iter().any(|fault| fault.what.needs_faketime()) {
        wanted.push("wall-clock");
    }
    if wanted.is_empty() {
        return Ok(());
    }

    for finding in doctor::examine() {
        if wanted.contains(&finding.fault) && !finding.works {
            let hint = finding.hint.map_or_else(String::new, |hint| format!("; {hint}"));
            bail!("this machine can't do '{}': {}{hint}", finding.fault, finding.says);
        }
    }
    Ok(())
}

/// Creates a folder called `name` under `keep`, with a number appended if that name is taken.
fn fresh_folder(keep: &Path, name: &str) -> anyhow::Result<PathBuf> {
    for number in 1.. {
        let dir = match number {
            1 => keep.join(name),
            number => keep.join(format!("{name}-{number}")),
        };
        if !dir.exists() {
            fs::create_dir_all(&dir).with_context(|| format!("can't make {}", dir.display()))?;
            return fs::canonicalize(&dir).map_err(Into::into);
        }
    }
    bail!("every name is taken in {}", keep.display())
}

/// The links from the report to the other files of the run.
fn links(dir: &Path) -> Vec<report::Link> {
    let named = [
        ("history.jsonl", "all that happened"),
        ("schedule.json", "the schedule"),
        ("result.json", "the result as JSON"),
        ("junit.xml", "the result as JUnit"),
    ];
    let mut links: Vec<_> = named
        .into_iter()
        .map(|(path, text)| report::Link { text: text.to_owned(), path: path.to_owned() })
        .collect();

    // A folder that can't be listed costs the report only its links to the logs.
    let listed = fs::read_dir(dir).into_iter().flatten().flatten();
    let mut logs: Vec<String> = listed
        .filter(|entry| entry.path().join("log").is_file())
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect();
    logs.sort();
    for name in logs {
        links.push(report::Link { path: format!("{name}/log"), text: format!("log of {name}") });
    }
    links
}
