//! The command line of `jam-chaos`.

use std::process::ExitCode;

use clap::{Parser, Subcommand};
use jam_cli::Program;
use jam_ear::command::Sound;

use crate::bench::AnyBench;
use crate::harness::attack::Attacker;
use crate::history::output::{Output, WrongUsage};
use crate::live::batch::{Shrink, Soak};
use crate::live::command::{self, Check, Doctor, Replay, Run};
use crate::live::selftest::Selftest;
use crate::sim::command::Sim;

/// Exit codes, which follow Jepsen's.
const SUCCESS: u8 = 0;
const USAGE: u8 = 254;
const HARNESS: u8 = 255;

/// Injects faults into Jam clusters, and checks whether the promises held
#[derive(Parser)]
#[command(
    name = "jam-chaos",
    version,
    max_term_width = 100,
    after_help = "Examples:\n  jam-chaos list\n  jam-chaos run leader-loss\n  jam-chaos sim --seeds 1..20\n\nEvery flag can also be set in the environment, as in JAM_SEED for --seed.\n\nExit codes:\n  0    every promise held\n  1    a promise was broken\n  2    inconclusive\n  254  wrong usage\n  255  jam-chaos itself failed"
)]
struct Cli {
    /// Print one JSON object per line instead of text
    #[arg(long, global = true)]
    json: bool,
    /// What to do.
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// List the scenarios
    #[command(after_help = "Example:\n  jam-chaos list")]
    List,
    /// Run a scenario: inject faults into a real cluster, and check the result
    #[command(
        after_help = "Examples:\n  jam-chaos run leader-loss --seed 7\n  jam-chaos run my.toml --for 5m"
    )]
    Run(Run),
    /// Run the schedule of an earlier run again
    #[command(after_help = "Example:\n  jam-chaos replay target/chaos/ci-1/schedule.json")]
    Replay(Replay),
    /// Check an earlier run again, from the files that it left
    #[command(after_help = "Example:\n  jam-chaos check target/chaos/ci-1")]
    Check(Check),
    /// Run scenarios with one seed after the other, for hours
    #[command(after_help = "Example:\n  jam-chaos soak everything power --hours 8")]
    Soak(Soak),
    /// Inject bugs into real nodes, and verify that the checkers find them
    #[command(after_help = "Example:\n  jam-chaos selftest stale-read")]
    Selftest(Selftest),
    /// Find a shorter schedule that still breaks a promise
    #[command(after_help = "Example:\n  jam-chaos shrink target/chaos/ci-1/schedule.json")]
    Shrink(Shrink),
    /// Show which faults this machine allows, and clean up after runs that were killed
    #[command(after_help = "Example:\n  jam-chaos doctor")]
    Doctor(Doctor),
    /// Analyse recordings of what listeners heard
    #[command(
        after_help = "Example:\n  jam-chaos sound --song docs/tunes/*.opus --heard ann.wav --heard bob.wav"
    )]
    Sound(Sound),
    /// Simulate whole clusters in one process, each from a seed
    #[command(after_help = "Example:\n  jam-chaos sim --seeds 1..20 --profile rough")]
    Sim(Sim),
    /// Attack a cluster; `jam-chaos run hostile` uses this
    #[command(
        hide = true,
        after_help = "Example:\n  jam-chaos attack pings --servers 127.0.0.1:7701 --room 2345-6789-ABCD --track 9f2c…"
    )]
    Attack(Attacker),
    /// Run benchmarks; `scripts/bench` uses this
    #[command(subcommand, after_help = "Example:\n  jam-chaos bench idle --secs 20")]
    Bench(AnyBench),
}

/// The `jam-chaos` command: parses the command line, runs the command, and returns the exit code.
/// `commit` is the commit that the program was built from.
pub fn run(commit: Option<&'static str>) -> ExitCode {
    let program = Program {
        name: "jam-chaos",
        version: env!("CARGO_PKG_VERSION"),
        commit,
        usage_code: USAGE,
        synonyms: &[],
    };
    let cli = match program.read::<Cli>() {
        Ok(cli) => cli,
        Err(code) => return code,
    };

    let output = Output::new(cli.json);
    match cli.command.run(output) {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            let is_usage = error.is::<WrongUsage>();
            let (kind, code) = if is_usage { ("usage", USAGE) } else { ("internal", HARNESS) };
            program.fail(!output.is_text(), kind, &format!("{error:#}"), code)
        }
    }
}

impl Command {
    fn run(self, output: Output) -> anyhow::Result<u8> {
        match self {
            Self::List => {
                command::list(output);
                Ok(SUCCESS)
            }
            Self::Run(run) => run.run(output),
            Self::Replay(replay) => replay.run(output),
            Self::Check(check) => check.run(output),
            Self::Soak(soak) => soak.run(output),
            Self::Selftest(selftest) => selftest.run(output),
            Self::Shrink(shrink) => shrink.run(output),
            Self::Doctor(doctor) => doctor.run(output),
            Self::Sound(sound) => sound.run(),
            Self::Sim(sim) => sim.run(output),
            Self::Attack(attacker) => attacker.run().map(|()| SUCCESS),
            Self::Bench(bench) => bench.run(output).map(|()| SUCCESS),
        }
    }
}
