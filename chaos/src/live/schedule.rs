//! The faults of one run and their times, drawn from a scenario and a seed.

use std::fmt;
use std::path::Path;

use anyhow::Context;
use serde::{Deserialize, Serialize};

use super::fault::{FaultKind, Who};
use super::scenario::{Entry, Scenario};
use crate::history::seed::Stream;

/// The time before the first fault, in which songs are uploaded and listeners join.
const QUIET_MS: u64 = 5_000;
/// Each phase that has a budget lasts this much longer, so that the run can show that the budget
/// was kept.
const MARGIN_MS: u64 = 1_500;

/// The plan of one run. All times are milliseconds since its start.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Schedule {
    /// The seed of all random draws.
    pub seed: u64,
    /// The scenario that it was drawn from.
    pub scenario: Scenario,
    /// When the liveness phase begins, in which all faults are healed but one node stays down.
    pub liveness_ms: u64,
    /// When that last fault is healed too.
    pub healed_ms: u64,
    /// The length of the run.
    pub for_ms: u64,
    /// The faults, in the order in which they begin.
    pub faults: Vec<Fault>,
    /// The name of a planted bug to enable.
    #[serde(default)]
    pub planted: Option<String>,
}

/// One scheduled fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Fault {
    /// When it is injected, in milliseconds since the start of the run.
    pub at_ms: u64,
    /// When it is healed.
    pub until_ms: u64,
    /// The kind of fault.
    pub what: FaultKind,
    /// A random number that chooses among its possible targets.
    pub pick: u64,
}

/// A step of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Due {
    /// The fault at this index of [`Schedule::faults`] is healed.
    Heal(usize),
    /// The fault at this index is injected.
    Begin(usize),
    /// From now on, a majority is healthy.
    Liveness,
    /// From now on, no fault is active.
    Healed,
}

/// The order of steps that are due at the same instant.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    First,
    Middle,
    Last,
}

impl Schedule {
    /// Draws the schedule for a scenario and a seed.
    pub fn of(scenario: &Scenario, seed: u64) -> Self {
        let mut draws = Stream::new(seed, "schedule");
        let liveness_ms = QUIET_MS + scenario.secs * 1000;
        let healed_ms = liveness_ms + scenario.budget.acknowledged_ms + MARGIN_MS;
        let mut schedule = Self {
            seed,
            scenario: scenario.clone(),
            liveness_ms,
            healed_ms,
            // Everything must have converged twice: right after the healing, and at the end.
            for_ms: healed_ms + scenario.budget.together_ms + 2 * MARGIN_MS,
            faults: Vec::new(),
            planted: None,
        };

        for entry in &scenario.faults {
            if let Some(at_ms) = entry.at_ms {
                schedule.add(QUIET_MS + at_ms, entry.lasts_ms, &entry.what, &mut draws);
            }
        }

        let total_weight: u64 = scenario.faults.iter().filter_map(|entry| entry.weight).sum();
        let every_ms = scenario.every_ms as i64;
        let mut at_ms = QUIET_MS;
        loop {
            at_ms += draws.within(every_ms / 2..=every_ms * 3 / 2) as u64;
            if at_ms >= liveness_ms || total_weight == 0 {
                break;
            }
            let entry = entry_by_weight(&scenario.faults, draws.below(total_weight));
            let entry = entry.expect("it was drawn below their sum");
            schedule.add(at_ms, entry.lasts_ms, &entry.what, &mut draws);
        }

        // One node stays down while the rest must make progress.
        let kind = FaultKind::Kill { who: Who::Follower };
        schedule.add(liveness_ms, (0, 0), &kind, &mut draws);
        if let Some(last) = schedule.faults.last_mut() {
            last.until_ms = healed_ms;
        }

        schedule.faults.sort_by_key(|fault| fault.at_ms);
        schedule
    }

    /// Adds a fault with a random duration within `lasts_ms`. It heals by the liveness phase at the
    /// latest.
    fn add(&mut self, at_ms: u64, lasts_ms: (u64, u64), what: &FaultKind, draws: &mut Stream) {
        let (min_ms, max_ms) = lasts_ms;
        let duration_ms = draws.within(min_ms as i64..=max_ms as i64) as u64;
        let until_ms = (at_ms + duration_ms).min(self.liveness_ms).max(at_ms);
        self.faults.push(Fault { at_ms, until_ms, what: what.clone(), pick: draws.draw() });
    }

    /// All steps in order, each with its time in milliseconds. At the same instant, old faults heal
    /// before new ones begin.
    pub fn due(&self) -> Vec<(u64, Due)> {
        let mut steps = Vec::new();
        for (index, fault) in self.faults.iter().enumerate() {
            steps.push((fault.at_ms, Due::Begin(index)));
            steps.push((fault.until_ms, Due::Heal(index)));
        }
        steps.push((self.liveness_ms, Due::Liveness));
        steps.push((self.healed_ms, Due::Healed));

        steps.sort_by_key(|&(at_ms, step)| {
            let turn = match step {
                // A fault that lasts no time must begin before it heals.
                Due::Heal(index) if self.faults[index].at_ms == at_ms => Turn::Last,
                Due::Heal(_) => Turn::First,
                _ => Turn::Middle,
            };
            (at_ms, turn, step)
        });
        steps
    }

    /// Reads a schedule from a file.
    ///
    /// # Errors
    /// If the file can't be read, or is not a valid schedule.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let text = std::fs::read_to_string(path)
            .with_context(|| format!("can't read the schedule {}", path.display()))?;
        let schedule: Self = serde_json::from_str(&text).with_context(|| {
            format!("{} is not a schedule; a run keeps its own as schedule.json", path.display())
        })?;
        schedule.scenario.check()?;
        Ok(schedule)
    }

    /// Writes it to a file.
    ///
    /// # Errors
    /// If it can't be written.
    pub fn write(&self, path: &Path) -> anyhow::Result<()> {
        std::fs::write(path, serde_json::to_string_pretty(self)? + "\n")
            .with_context(|| format!("can't write {}", path.display()))
    }
}

/// The entry that `drawn` falls on when the entries' weights are laid end to end.
fn entry_by_weight(entries: &[Entry], mut drawn: u64) -> Option<&Entry> {
    for entry in entries {
        let weight = entry.weight.unwrap_or_default();
        if drawn < weight {
            return Some(entry);
        }
        drawn -= weight;
    }
    None
}

impl fmt::Display for Schedule {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for fault in &self.faults {
            let secs = |ms: u64| ms as f64 / 1e3;
            writeln!(
                out,
                "{:7.2} to {:6.2} s  {}",
                secs(fault.at_ms),
                secs(fault.until_ms),
                fault.what
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_determines_the_schedule() {
        for scenario in Scenario::all() {
            let schedule = Schedule::of(&scenario, 7);
            assert_eq!(schedule, Schedule::of(&scenario, 7));
            assert!(schedule.faults.iter().all(|fault| fault.until_ms >= fault.at_ms));

            let text = serde_json::to_string(&schedule).expect("plain data");
            let read: Schedule = serde_json::from_str(&text).expect("the same");
            assert_eq!(read, schedule);
        }

        let scenario = Scenario::find("ci").expect("it comes with us");
        assert_ne!(Schedule::of(&scenario, 1).faults, Schedule::of(&scenario, 2).faults);
    }

    #[test]
    fn steps_are_in_order() {
        let scenario = Scenario::find("everything").expect("it comes with us");
        let schedule = Schedule::of(&scenario, 3);
        let due = schedule.due();

        assert!(due.is_sorted_by_key(|(at_ms, _)| *at_ms));
        for (index, _) in schedule.faults.iter().enumerate() {
            let at = |wanted| due.iter().position(|(_, due)| *due == wanted);
            assert!(at(Due::Begin(index)) < at(Due::Heal(index)), "fault {index}");
        }

        let healed = due.iter().position(|(_, step)| *step == Due::Healed).expect("it is healed");
        assert!(due[healed..].iter().all(|(_, due)| !matches!(due, Due::Begin(_))));
    }
}
