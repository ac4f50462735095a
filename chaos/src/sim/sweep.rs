//! Runs the seeds of a simulation that has no plan. Each gets a process of its own, in which
//! [`SEED_VARIABLE`] names the seed.

use std::collections::VecDeque;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};

use super::entropy::SEED_VARIABLE;
use crate::report::Outcome;

/// A list of seeds to simulate.
pub(super) struct Sweep<'a> {
    pub seeds: &'a [u64],
    /// How many seeds run at the same time.
    pub jobs: usize,
}

/// The result of one seed.
pub(super) struct Verdict {
    pub seed: u64,
    /// All checks passed.
    pub held: bool,
    pub summary: String,
}

impl Sweep<'_> {
    /// Runs `jam-chaos sim` with these flags for each seed, and reports in the order of the seeds.
    /// Returns the exit code.
    pub fn run(&self, flags: &[&str], mut report: impl FnMut(Verdict)) -> Result<u8> {
        let mut waiting = self.seeds.iter().copied();
        let mut running = VecDeque::new();
        let mut outcome = Outcome::Held;
        loop {
            let free_slots = self.jobs.max(1) - running.len();
            for seed in waiting.by_ref().take(free_slots) {
                let child = spawn_simulation(seed, flags)?;
                running.push_back((seed, child));
            }

            let Some((seed, child)) = running.pop_front() else { return Ok(outcome.exit_code()) };
            let output = child.wait_with_output().context("can't wait for a simulation")?;
            let held = output.status.success();
            if !held {
                outcome = Outcome::Broken;
            }

            let summary =
                if held { String::from_utf8_lossy(&output.stdout) } else { "BROKEN".into() };
            report(Verdict { seed, held, summary: summary.trim().to_owned() });
        }
    }
}

fn spawn_simulation(seed: u64, flags: &[&str]) -> Result<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("sim").args(flags);

    // The environment may change what libraries do.
    command.env_clear().env(SEED_VARIABLE, seed.to_string());
    if let Some(filter) = std::env::var_os("JAM_LOG") {
        command.env("JAM_LOG", filter);
    }

    command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().context("can't start a simulation")
}
