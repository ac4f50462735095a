//! Runs a command of `jam` inside a test, on a simulated network and clock.
//!
//! The configuration file and the `JAM_` variables are not read, so the words must include
//! `--state-dir` and `--cache-dir`. Relative paths start at the test's own working directory.

use std::sync::Arc;

use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::print::output::Output;
use jam_listener::surroundings::{Simulated, Terminal};
use jam_world::World;

use crate::command_line;

const SUCCESS: u8 = 0;

/// One run of `jam`. Its output can be read while it runs.
#[derive(Clone)]
pub struct Invocation(Arc<Simulated>);

impl Invocation {
    /// A run on the simulated machine `world`, without a terminal.
    pub fn on(world: World) -> Self {
        Self(Simulated::new(world, Terminal::Absent))
    }

    /// As [`Self::on`], but for a person who reads the output at a terminal, so that `jam` may
    /// guess what words mean. It asks no questions, and has no full screen.
    pub fn at_terminal(world: World) -> Self {
        Self(Simulated::new(world, Terminal::Attached))
    }

    /// Runs `jam` with these arguments, and returns its exit code.
    pub async fn run(&self, arguments: &[String]) -> u8 {
        self.0.clone().run(run_command(arguments).boxed_local()).await
    }

    /// What it has written to standard output so far.
    pub fn stdout(&self) -> String {
        self.0.stdout.text()
    }

    /// What it has written to standard error so far.
    pub fn stderr(&self) -> String {
        self.0.stderr.text()
    }
}

async fn run_command(arguments: &[String]) -> u8 {
    let (options, command) = match command_line::read_arguments(arguments) {
        Ok(read) => read,
        Err(failure) => {
            let is_json = arguments.iter().any(|argument| argument == "--json");
            return fail(Output::new(is_json), &failure);
        }
    };

    let output = options.output();
    match command_line::run_main(&options, command).await {
        Ok(()) => SUCCESS,
        Err(failure) => fail(output, &failure),
    }
}

fn fail(output: Output, failure: &Failure) -> u8 {
    output.fail(failure);
    failure.exit_code()
}
