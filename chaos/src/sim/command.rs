//! `jam-chaos sim`: one history for each seed, for ever.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context;
use jam_cli::time_span;
use serde_json::json;

use super::one::{Ending, Outcome, Run, inside, plan_path, read_plan, write_plan};
use super::outages::Subject;
use super::plan::{Change, EDGES_MAX, Plan, Profile};
use super::sweep::Sweep;
use crate::history::output::{Output, wrong_usage};
use crate::promises::sometimes::{self, Counters};

/// What a batch must have reached, or it proves little.
const WANTED: [&str; 10] = [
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

/// `jam-chaos sim`.
#[derive(clap::Args)]
pub struct Sim {
    /// The seeds, such as 1..20, which includes 20, or 7,9,30..40
    #[arg(long, value_name = "A..B", value_parser = seeds, default_value = "1..20")]
    seeds: Seeds,
    /// How long each simulation lasts in simulated time, from 30s to 1h
    #[arg(long = "for", value_name = "TIME", default_value = "60", value_parser = simulated)]
    lasts: Duration,
    /// How often and how badly things break
    #[arg(long, value_enum, default_value_t = Profile::Rough)]
    profile: Profile,
    /// What operators change meanwhile
    #[arg(long, value_enum, conflicts_with = "plan")]
    change: Option<Change>,
    /// Add so many edges, and break them too
    #[arg(long, value_name = "N", default_value_t = 0, conflicts_with_all = ["plan", "change"])]
    #[arg(value_parser = clap::value_parser!(u64).range(..=EDGES_MAX))]
    edges: u64,
    /// Keep the songs in an object store, and break the paths to it too
    #[arg(long, conflicts_with_all = ["plan", "change", "departures", "growth"])]
    store: bool,
    /// Instead, cut the power at each write while machines hand back their votes; 15 seeds cover
    /// all cases
    #[arg(long, conflicts_with_all = ["plan", "change", "edges", "twice", "shrink", "planted"])]
    departures: bool,
    /// Instead, queue songs while two machines join a founder that has copied its library
    #[arg(long, conflicts_with_all = ["plan", "change", "edges", "twice", "shrink", "planted", "departures"])]
    growth: bool,
    /// Instead, stop the cluster for minutes to days, with and without a listener that plays on; 10
    /// seeds cover all cases
    #[arg(long, conflicts_with_all = ["plan", "change", "edges", "store", "twice", "shrink", "departures", "growth"])]
    outages: bool,
    /// Instead, fail each node, a listener and the sender during live sound; 4 seeds cover all
    /// cases
    #[arg(long, conflicts_with_all = ["plan", "change", "edges", "store", "twice", "shrink", "departures", "growth", "outages"])]
    live: bool,
    /// Instead, have a weekly time fall due around a failure, or with loans and absent speakers; 24
    /// seeds cover all causes
    #[arg(long, conflicts_with_all = ["plan", "change", "edges", "store", "twice", "shrink", "departures", "growth", "outages", "live"])]
    schedules: bool,
    /// Instead, fail the leader just before a song ends, and check that two listeners hear no gap
    /// and stay together; 4 seeds cover all cases
    #[arg(long, conflicts_with_all = ["plan", "change", "edges", "store", "twice", "shrink", "departures", "growth", "outages", "live", "schedules"])]
    failovers: bool,
    /// How many seeds run at the same time
    #[arg(long, value_name = "N", default_value_t = std::thread::available_parallelism().map_or(1, usize::from))]
    jobs: usize,
    /// Run each seed twice, and compare everything that happened, byte by byte
    #[arg(long)]
    twice: bool,
    /// If a plan breaks a promise, find a shorter one that does as well
    #[arg(long)]
    shrink: bool,
    /// Run this plan only; --keep writes plans
    #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
    plan: Option<PathBuf>,
    /// The folder for the plan, the history and the report of each seed that breaks a promise; with
    /// --plan, of any
    #[arg(long, value_name = "FOLDER", default_value = "target/sim")]
    keep: PathBuf,
    /// Inject a bug that the checkers must find; this needs a build with the feature `planted`
    #[arg(long, value_name = "BUG", conflicts_with = "plan")]
    planted: Option<String>,
    /// Run one plan in this very process, and write its history to this file
    #[arg(long, value_name = "FILE", hide = true, requires = "plan")]
    inside: Option<PathBuf>,
}

#[derive(Clone, Debug)]
struct Seeds(Vec<u64>);

fn seeds(text: &str) -> Result<Seeds, String> {
    let wrong =
        || "must look like 1..20, the first and the last seed, or like 7,9,30..40".to_owned();
    let number = |text: &str| text.trim().parse::<u64>().map_err(|_| wrong());
    let mut all = Vec::new();
    for part in text.split(',') {
        let (first, last) = match part.split_once("..") {
            Some((first, last)) => (number(first)?, number(last)?),
            None => (number(part)?, number(part)?),
        };
        if first > last {
            return Err(wrong());
        }
        all.extend(first..=last);
    }
    Ok(Seeds(all))
}

/// A time that a simulation may last.
fn simulated(text: &str) -> Result<Duration, String> {
    let lasts = time_span(text)?;
    let fits = (30..=3600).contains(&lasts.as_secs());
    fits.then_some(lasts).ok_or_else(|| "must be from 30s to 1h".to_owned())
}

impl Sim {
    /// Runs it. The exit code after Jepsen's: 0 all held, 1 broken, 2 it can't be told.
    pub fn run(&self, output: Output) -> anyhow::Result<u8> {
        let sweep = Sweep { seeds: &self.seeds.0, jobs: self.jobs };
        let subjects = [
            (self.outages, Subject::Music),
            (self.live, Subject::LiveSound),
            (self.schedules, Subject::Schedule),
            (self.failovers, Subject::Failover),
        ];
        if let Some((_, subject)) = subjects.into_iter().find(|(is_chosen, _)| *is_chosen) {
            return super::outages::run(&sweep, subject, self.planted.as_deref(), output);
        }
        if self.departures || self.growth {
            return super::departures::run(&sweep, self.growth, output);
        }
        if let (Some(path), Some(out)) = (&self.plan, &self.inside) {
            return inside(&read_plan(path)?, out).map(|()| 0);
        }
        std::fs::create_dir_all(&self.keep)
            .with_context(|| format!("can't make the folder {}", self.keep.display()))?;
        let plans: Vec<Plan> = match &self.plan {
            Some(path) => vec![read_plan(path).map_err(wrong_usage)?],
            None => self.seeds.0.iter().map(|seed| self.plan_of(*seed)).collect(),
        };
        let begun = Instant::now();
        let mut batch = Batch { has_store: self.store, ..Batch::default() };
        let mut waiting = plans.into_iter();
        let mut running: Vec<Run> = Vec::new();
        loop {
            while running.len() < self.jobs.max(1)
                && let Some(plan) = waiting.next()
            {
                running.push(Run::start(plan, &self.keep, "")?);
            }
            if running.is_empty() {
                break;
            }
            let outcome = running.remove(0).wait()?;
            self.tell(&outcome, output)?;
            if self.twice {
                self.compare(&outcome, &mut batch, output)?;
            }
            batch.add(&outcome);
            if self.plan.is_none() && matches!(outcome.ending, Ending::Held) {
                outcome.forget(&self.keep);
            }
        }
        Ok(batch.conclude(begun.elapsed().as_secs_f64(), self.plan.is_none(), output))
    }

    fn plan_of(&self, seed: u64) -> Plan {
        let for_ms = self.lasts.as_millis() as u64;
        let mut plan = match self.change {
            None => Plan::new(seed, self.profile, for_ms),
            Some(change) => Plan::changing(change, seed, self.profile, for_ms),
        };
        plan.add_edges(self.edges);
        if self.store {
            plan.add_store();
        }
        Plan { planted: self.planted.clone(), ..plan }
    }

    fn tell(&self, outcome: &Outcome, output: Output) -> anyhow::Result<()> {
        let plan = &outcome.plan;
        let simulated = plan.for_ms as f64 / 1e3;
        output.say(format_args!(
            "seed {}: {} ({} faults, {} commands, {:.0} s in {:.1} s, history {})",
            plan.seed,
            outcome.word(),
            plan.faults.len(),
            outcome.commands,
            simulated,
            outcome.real_secs,
            &outcome.digest[..12.min(outcome.digest.len())],
        ));
        output.result(|| {
            json!({
                "seed": plan.seed,
                "outcome": outcome.word(),
                "held": matches!(outcome.ending, Ending::Held),
                "faults": plan.faults.len(),
                "commands": outcome.commands,
                "simulated_ms": plan.for_ms,
                "history": outcome.digest,
            })
        });
        let is_held = matches!(outcome.ending, Ending::Held);
        if (self.plan.is_some() || !is_held)
            && let Some(page) = outcome.report()?
        {
            output.say(format_args!("  report: {}", page.display()));
        }
        if is_held {
            return Ok(());
        }
        output.say(&outcome.explained);
        let path = plan_path(&self.keep, plan.seed, "");
        output.say(format_args!("  again: jam-chaos sim --plan {}", path.display()));
        if self.shrink && !matches!(outcome.ending, Ending::Open(_)) {
            let small = shrink(plan, &self.keep)?;
            output.say(format_args!("  smaller, {} faults:", small.faults.len()));
            for fault in &small.faults {
                let (from, until) = (fault.at_ms, fault.until_ms);
                output.say(format_args!("    {from:6} to {until:6} ms  {}", fault.kind));
            }
            let path = plan_path(&self.keep, small.seed, "-small");
            output.say(format_args!("  again: jam-chaos sim --plan {}", path.display()));
        }
        Ok(())
    }

    fn compare(&self, first: &Outcome, batch: &mut Batch, output: Output) -> anyhow::Result<()> {
        let second = Run::start(first.plan.clone(), &self.keep, "-again")?.wait()?;
        if first.digest == second.digest {
            return Ok(());
        }
        batch.differing += 1;
        let seed = first.plan.seed;
        output.say(format_args!("seed {seed}: NOT DETERMINISTIC"));
        output.result(|| json!({"seed": seed, "outcome": "not deterministic"}));
        if let Some((line, one, other)) = first_difference(&first.history, &second.history)? {
            output.say(format_args!(
                "  line {line} of the history is\n    {one}\n  and the second time\n    {other}"
            ));
        }
        Ok(())
    }
}

#[derive(Default)]
struct Batch {
    has_store: bool,
    runs: usize,
    broken: usize,
    open: usize,
    differing: usize,
    simulated_secs: f64,
    counters: Counters,
}

impl Batch {
    fn add(&mut self, outcome: &Outcome) {
        self.runs += 1;
        self.simulated_secs += outcome.plan.for_ms as f64 / 1e3;
        self.counters.merge(&outcome.counters);
        match outcome.ending {
            Ending::Held => {}
            Ending::Broken | Ending::Crashed(_) => self.broken += 1,
            Ending::Open(_) => self.open += 1,
        }
    }

    fn conclude(&self, real_secs: f64, is_batch: bool, output: Output) -> u8 {
        output.say(format_args!(
            "{} seeds, {:.2} simulated hours in {:.0} s ({:.0} times as fast): {} broken, {} inconclusive",
            self.runs,
            self.simulated_secs / 3600.0,
            real_secs,
            self.simulated_secs / real_secs,
            self.broken,
            self.open
        ));
        let reached: Vec<String> =
            self.counters.iter().map(|(name, count)| format!("{name} {count}")).collect();
        output.say(format_args!("reached: {}", reached.join(", ")));
        output.result(|| {
            json!({
                "seeds": self.runs,
                "broken": self.broken,
                "inconclusive": self.open,
                "reached": self.counters,
            })
        });
        let of_store = self.has_store.then_some(sometimes::EVICTED_SONG_QUEUED);
        let covered = self.counters.judge(&Vec::from_iter(WANTED.into_iter().chain(of_store)));
        if self.broken + self.differing > 0 {
            return 1;
        }
        if is_batch && !covered.is_held() {
            output.say(format_args!("inconclusive: {covered}"));
            return 2;
        }
        if self.open > 0 { 2 } else { 0 }
    }
}

/// Leaves out fault after fault, as long as what is left still breaks a promise.
fn shrink(plan: &Plan, folder: &Path) -> anyhow::Result<Plan> {
    let mut small = plan.clone();
    let mut share = small.faults.len() / 2;
    while share > 0 {
        let mut at = 0;
        while at < small.faults.len() {
            let mut attempt = small.clone();
            let end = (at + share).min(attempt.faults.len());
            attempt.faults.drain(at..end);
            let outcome = Run::start(attempt.clone(), folder, "-small")?.wait()?;
            if matches!(outcome.ending, Ending::Broken | Ending::Crashed(_)) {
                small = attempt;
            } else {
                at += share;
            }
        }
        share /= 2;
    }
    write_plan(&small, &plan_path(folder, small.seed, "-small"))?;
    Ok(small)
}

fn first_difference(one: &Path, other: &Path) -> anyhow::Result<Option<(usize, String, String)>> {
    let (one, other) = (std::fs::read_to_string(one)?, std::fs::read_to_string(other)?);
    let mut lines = (1..).zip(one.lines().zip(other.lines()));
    let cut = |line: &str| line.chars().take(300).collect::<String>();
    Ok(lines.find(|(_, (a, b))| a != b).map(|(at, (a, b))| (at, cut(a), cut(b))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_spans_and_numbers() {
        assert_eq!(seeds("1..3,7").map(|seeds| seeds.0), Ok(vec![1, 2, 3, 7]));
        for wrong in ["", "3..1", "a", "1..", "1,,2"] {
            assert!(seeds(wrong).is_err(), "{wrong}");
        }
    }
}
