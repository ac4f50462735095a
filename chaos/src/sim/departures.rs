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
use crate::report::Outcome;

/// A membership change that takes more writes than this is considered endless.
const WRITES_MAX: u64 = 200;

/// Who leads and who leaves. The numbers are indexes of machines.
struct Case {
    name: &'static str,
    leader: usize,
    leaving: &'static [usize],
    /// The power fails while the machines return, and not while they leave.
    is_return: bool,
}

const CASES: [Case; 5] = [
    Case { name: "a friend quits", leader: FOUNDER, leaving: &[2], is_return: false },
    Case { name: "the leader quits", leader: 1, leaving: &[1], is_return: false },
    Case { name: "two friends quit at once", leader: 1, leaving: &[1, 2], is_return: false },
    Case { name: "the party ends", leader: 1, leaving: &[FOUNDER], is_return: false },
    Case { name: "a friend returns", leader: FOUNDER, leaving: &[2], is_return: true },
];

/// Returns a seed's case and the machine that loses power. Any 15 consecutive seeds cover each case
/// with each victim.
fn case_and_victim(seed: u64) -> (&'static Case, usize) {
    let combinations = (CASES.len() * ALL.len()) as u64;
    let combination = (seed % combinations) as usize;
    (&CASES[combination / ALL.len()], combination % ALL.len())
}

/// Runs each seed in a process of its own, and returns the exit code.
pub(super) fn run(sweep: &Sweep<'_>, is_growth: bool, output: Output) -> anyhow::Result<u8> {
    // This process is a child that the sweep has spawned.
    if let Ok(seed) = std::env::var(SEED_VARIABLE) {
        let seed = seed.parse()?;
        let summary = if is_growth { party::growth::simulate(seed)? } else { simulate(seed)? };
        output.say(summary);
        return Ok(Outcome::Held.exit_code());
    }

    if is_growth {
        return sweep.run(&["--growth"], |Verdict { seed, held, summary }| {
            output.say(format_args!("seed {seed}: {summary}"));
            output.result(|| json!({"seed": seed, "held": held}));
        });
    }

    sweep.run(&["--departures"], |Verdict { seed, held, summary }| {
        let (case, victim) = case_and_victim(seed);
        let node = victim + 1;
        output.say(format_args!("seed {seed}: {}, node {node} fails: {summary}", case.name));
        output.result(|| json!({"seed": seed, "case": case.name, "victim": node, "held": held}));
    })
}

/// Repeats a seed's case with the power cut one write later each time, until the change finishes
/// before the cut.
fn simulate(seed: u64) -> anyhow::Result<String> {
    let (case, victim) = case_and_victim(seed);
    let mut party = Party::form(seed)?;

    for write in 1..=WRITES_MAX {
        let has_power_failed = leave_and_return(&mut party, case, victim, write)
            .with_context(|| format!("at write {write}"))?;
        if !has_power_failed {
            ensure!(write > 1, "the power never failed");
            return Ok(format!("held through {} power cuts in {:?}", write - 1, party.elapsed()));
        }
    }
    anyhow::bail!("the change did not end within {WRITES_MAX} writes")
}

/// Runs a case once, with a power cut at the victim's `nth_write`. Returns `false` if the change
/// finished before that write.
fn leave_and_return(
    party: &mut Party,
    case: &Case,
    victim: usize,
    nth_write: u64,
) -> anyhow::Result<bool> {
    party.elect(case.leader)?;
    party.add_song(case.leader)?;

    if !case.is_return {
        party.schedule_power_cut(victim, nth_write);
    }
    let is_done = party.leave(case.leaving)?;
    let failed_while_leaving = party.cancel_power_cut();
    ensure!(is_done || failed_while_leaving, "the votes stayed although nothing failed");

    if is_done {
        // The founder must work alone, with nothing but its durable data.
        for machine in ALL {
            party.cut_power(machine);
        }
        party.check_songs(FOUNDER)?;
        party.start(FOUNDER)?;
        party.wait_for_voters(1).context("the founder does not work alone")?;
    } else {
        for machine in case.leaving {
            party.cut_power(*machine);
        }
    }

    for machine in ALL {
        party.start(machine)?;
    }
    if case.is_return {
        party.wait_until_started()?;
        party.schedule_power_cut(victim, nth_write);
    }
    party.wait_for_voters(ALL.len())?;
    let failed_while_returning = party.cancel_power_cut();
    Ok(failed_while_leaving || failed_while_returning)
}
