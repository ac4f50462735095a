//! `jam-chaos sim --departures`: machines leave and return, and one of them loses power at each of
//! its writes in turn.
//!
//! After a departure that was reported as done, the founder must hold every acknowledged song, and
//! work alone. After any other, the three must vote again once they all run.

mod party;

use anyhow::{Context, ensure};
use serde_json::json;

use self::party::{ALL, FOUNDER, Party};
use super::entropy::SEED_VARIABLE;
use super::sweep::{Sweep, Verdict};
use crate::history::output::Output;

/// A change that takes more writes does not end.
const WRITES_MAX: u64 = 200;

struct Case {
    name: &'static str,
    leader: usize,
    leaving: &'static [usize],
    /// The power fails while they return.
    is_return: bool,
}

const CASES: [Case; 5] = [
    Case { name: "a friend quits", leader: FOUNDER, leaving: &[2], is_return: false },
    Case { name: "the leader quits", leader: 1, leaving: &[1], is_return: false },
    Case { name: "two friends quit at once", leader: 1, leaving: &[1, 2], is_return: false },
    Case { name: "the party ends", leader: 1, leaving: &[FOUNDER], is_return: false },
    Case { name: "a friend returns", leader: FOUNDER, leaving: &[2], is_return: true },
];

/// Any 15 consecutive seeds cover each case with each victim.
fn case_of(seed: u64) -> (&'static Case, usize) {
    let number = (seed % 15) as usize;
    (&CASES[number / 3], number % 3)
}

/// Runs each seed in a process of its own, and returns the exit code.
pub(super) fn run(sweep: &Sweep<'_>, is_growth: bool, output: Output) -> anyhow::Result<u8> {
    if let Ok(seed) = std::env::var(SEED_VARIABLE) {
        let simulate = if is_growth { party::growth::simulate } else { simulate };
        output.say(simulate(seed.parse()?)?);
        return Ok(0);
    }
    if is_growth {
        return sweep.run(&["--growth"], |Verdict { seed, held, summary }| {
            output.say(format_args!("seed {seed}: {summary}"));
            output.result(|| json!({"seed": seed, "held": held}));
        });
    }
    sweep.run(&["--departures"], |Verdict { seed, held, summary }| {
        let (case, victim) = case_of(seed);
        let node = victim + 1;
        output.say(format_args!("seed {seed}: {}, node {node} fails: {summary}", case.name));
        output.result(|| json!({"seed": seed, "case": case.name, "victim": node, "held": held}));
    })
}

fn simulate(seed: u64) -> anyhow::Result<String> {
    let ((case, victim), mut party) = (case_of(seed), Party::form(seed)?);
    for write in 1..=WRITES_MAX {
        if !round(&mut party, case, victim, write).with_context(|| format!("at write {write}"))? {
            ensure!(write > 1, "the power never failed");
            return Ok(format!("held through {} power cuts in {:?}", write - 1, party.elapsed()));
        }
    }
    anyhow::bail!("the change did not end within {WRITES_MAX} writes")
}

/// False: the change was over before that write.
fn round(party: &mut Party, case: &Case, victim: usize, write: u64) -> anyhow::Result<bool> {
    party.elect(case.leader)?;
    party.add_song(case.leader)?;
    if !case.is_return {
        party.light_fuse(victim, write);
    }
    let is_done = party.leave(case.leaving)?;
    let mut has_failed = party.put_out_fuse();
    ensure!(is_done || has_failed, "the votes stayed although nothing failed");
    if is_done {
        ALL.into_iter().for_each(|machine| party.cut_power(machine));
        party.check_songs(FOUNDER)?;
        party.start(FOUNDER)?;
        party.wait_for_voters(1).context("the founder does not work alone")?;
    } else {
        case.leaving.iter().for_each(|machine| party.cut_power(*machine));
    }
    ALL.into_iter().try_for_each(|machine| party.start(machine))?;
    if case.is_return {
        party.wait_until_started()?;
        party.light_fuse(victim, write);
    }
    party.wait_for_voters(3)?;
    has_failed |= party.put_out_fuse();
    Ok(has_failed)
}
