//! `jam-chaos run household`: ordinary events in random order, for real `jam host` processes on a
//! private LAN.
//!
//! It uses only the command line, as the people of a home would. Ann hosts, and Bob and Cat bring
//! their machines. Dan hosts in a second home, and the machines of the two homes visit each other.

mod backups;
mod checks;
mod events;
mod home;
pub(super) mod lan;
pub(super) mod laptop;
mod outage;
mod party;
mod refounding;
mod steps;
mod visits;

use std::fs;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result};
use serde_json::json;

use self::events::Event;
use self::home::Home;
use super::EXIT_SUCCESS;
use crate::history::output::Output;
use crate::history::seed::Stream;
use crate::report::Outcome;

pub(super) const NAME: &str = "household";
pub(super) const ABOUT: &str =
    "Machines of `jam host` visit, crash, move and are restored, while months pass";

/// Returns the exit code. With `is_dry`, it only prints the events.
pub(super) fn run(seed: u64, keep: &Path, is_dry: bool, output: Output) -> Result<u8> {
    let mut draws = Stream::new(seed, NAME);
    let events = Event::shuffled(&mut draws);
    output.say(format_args!("{NAME} with seed {seed}: {events:?}"));
    if is_dry {
        return Ok(EXIT_SUCCESS);
    }

    fs::create_dir_all(keep)?;
    let dir = tempfile::TempDir::with_prefix_in(format!("{NAME}-{seed}-"), keep)?.keep();
    let mut home = Home::new(&dir.canonicalize()?)?;
    let result = play(&mut home, &events, &mut draws, output);
    drop(home);

    let problem = result.err().map(|error| format!("{error:#}"));
    match &problem {
        Some(problem) => output.say(format_args!("broken: {problem}\nlogs: {}", dir.display())),
        None => {
            fs::remove_dir_all(&dir)?;
            output.say("held");
        }
    }
    output.say(format_args!("again: jam-chaos run {NAME} --seed {seed}"));

    let outcome = if problem.is_some() { Outcome::Broken } else { Outcome::Held };
    let name = outcome.name();
    output.result(|| json!({"scenario": NAME, "seed": seed, "outcome": name, "problem": problem}));
    Ok(outcome.exit_code())
}

/// Opens the parties and performs the events, with all checks after each. Stops at the first
/// failure.
fn play(home: &mut Home, events: &[Event], draws: &mut Stream, output: Output) -> Result<()> {
    let begun = Instant::now();
    home.open().context("on the first evening")?;
    checks::all(home).context("on the first evening")?;

    for event in events {
        let what = event.perform(home, draws).with_context(|| format!("{event:?}"))?;
        let typed = checks::all(home).with_context(|| format!("after: {what}"))?;
        let typed = typed.map(|command| format!("; ann types `{command}`")).unwrap_or_default();
        output.say(format_args!("{:4} s  {what}{typed}", begun.elapsed().as_secs()));
    }
    Ok(())
}
