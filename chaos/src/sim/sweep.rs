//! Runs the seeds of a simulation that has no plan. Each gets a process of its own, in which
//! [`SEED_VARIABLE`] names the seed.

use std::collections::VecDeque;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};

use super::entropy::SEED_VARIABLE;

pub(super) struct Sweep<'a> {
    pub seeds: &'a [u64],
    /// How many run at the same time.
    pub jobs: usize,
}

pub(super) struct Verdict {
    pub seed: u64,
    pub held: bool,
    pub summary: String,
}

impl Sweep<'_> {
    /// Runs `jam-chaos sim` with these flags, and reports in the order of the seeds. Returns the
    /// exit code.
    pub fn run(&self, flags: &[&str], mut report: impl FnMut(Verdict)) -> Result<u8> {
        let mut waiting = self.seeds.iter().copied();
        let mut running = VecDeque::new();
        let mut code = 0;
        loop {
            for seed in waiting.by_ref().take(self.jobs.max(1) - running.len()) {
                running.push_back((seed, start(seed, flags)?));
            }
            let Some((seed, child)) = running.pop_front() else { return Ok(code) };
            let ran = child.wait_with_output().context("can't wait for a simulation")?;
            let held = ran.status.success();
            let said = if held { String::from_utf8_lossy(&ran.stdout) } else { "BROKEN".into() };
            code |= u8::from(!held);
            report(Verdict { seed, held, summary: said.trim().to_owned() });
        }
    }
}

fn start(seed: u64, flags: &[&str]) -> Result<Child> {
    let mut child = Command::new(std::env::current_exe()?);
    child.arg("sim").args(flags);
    child.env_clear().env(SEED_VARIABLE, seed.to_string());
    child.envs(std::env::var_os("JAM_LOG").map(|filter| ("JAM_LOG", filter)));
    child.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().context("can't start a simulation")
}
