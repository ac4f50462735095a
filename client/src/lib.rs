//! Listen together: the jam command line and the player behind it.
//!
//! ```text
//!  commands ─▶ session ─▶ connection ─▶ nodes     edits are numbered, saved and retried
//!
//!  join ─▶ listener:
//!        follow (the room) ─┐
//!        clock (its time)  ─┼─▶ audio (player)    each keeps going when another one stalls
//!        songs (the bytes) ─┘
//! ```
//!
//! # Crates
//!
//! This crate has the wiring. The parts are in the crates below, each of which depends only on
//! those under it.
//!
//! | Crate | Job |
//! | --- | --- |
//! | `jam-hosting` | `jam host`, `jam cluster` and `jam bridge` |
//! | `jam-commands` | The other commands, by feature, and what they share |
//! | `jam-screen` | A player in a terminal: the full screen, and lines |
//! | `jam-listener` | The listener, its connections and songs, the options, printing and errors |
//!
//! # Layers
//!
//! A layer imports only from those below it. `scripts/imports.rs` reads this table and enforces
//! that.
//!
//! | Layer | Job |
//! | --- | --- |
//! | `in_process` | Runs commands inside a test |
//! | `command_line` | Reads a command line, prints help, and runs the command |
//! | `commands` | The table of commands |

mod command_line;
mod commands;
pub mod in_process;

use std::process::ExitCode;

use command_line::Unread;
use jam_cli::is_json_asked_for;
use jam_listener::error::Failure;
use jam_listener::options::double_click;
use jam_listener::print::log;
use jam_listener::print::output::{self, Output};

/// The `jam` command: reads the command line, runs it, and returns the exit code. `commit` is the
/// commit that the program was built from.
pub fn run(commit: Option<&'static str>) -> ExitCode {
    if double_click::has_happened() {
        double_click::offer(|| run_command(commit))
    } else {
        run_command(commit)
    }
}

/// The threads of the async runtime.
const WORKER_THREADS: usize = 2;

/// Parses the command line, starts the log and tracing, and runs the command. Output that could not
/// be written counts as a failure, even if the command has succeeded.
fn run_command(commit: Option<&'static str>) -> ExitCode {
    #[cfg(feature = "planted")]
    jam_proto::planted::Bug::plant_from_env();
    // Cached songs, logs, recordings and temporary files all reveal what somebody hears.
    jam_world::system::restrict_umask();
    let program = command_line::program(commit);
    command_line::complete_for_shell(&program);

    let (options, command) = match command_line::read(&program) {
        Ok(read) => read,
        Err(Unread::Wrong(failure)) => return failed(Output::new(is_json_asked_for()), &failure),
        Err(Unread::Help(help)) => {
            // If the help can't be printed, an error can't be either.
            let _ = help.print();
            return if help.use_stderr() {
                ExitCode::from(program.usage_code)
            } else {
                ExitCode::SUCCESS
            };
        }
    };

    let output = options.output();
    // Dropping this guard flushes the log.
    let _log = match options.log_file.as_deref().map(log::start).transpose() {
        Ok(log) => log,
        Err(failure) => return failed(output, &failure),
    };

    options.make_folders_private();

    let endpoint = jam_trace::endpoint(options.otlp_endpoint.as_deref());
    let traces = |endpoint| jam_trace::start(endpoint, "jam", std::process::id().to_string());
    let _traces = match endpoint.as_deref().map(traces).transpose() {
        Ok(traces) => traces,
        Err(sentence) => return failed(output, &Failure::Usage(sentence)),
    };

    let is_done = command.args().changes_something();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(WORKER_THREADS)
        .enable_all()
        .build();
    let runtime = match runtime {
        Ok(runtime) => runtime,
        Err(error) => return failed(output, &Failure::local("can't start", error)),
    };
    let ended = runtime.block_on(command_line::run_main(&options, command));
    // A blocking read that hangs (a file on a dead network disk) must not keep the process alive.
    runtime.shutdown_background();

    if let Err(failure) = ended {
        return failed(output, &failure);
    }
    match output::unwritten() {
        Some(error) => failed(output, &Failure::Unwritten { is_done, why: error.to_string() }),
        None => ExitCode::SUCCESS,
    }
}

fn failed(output: Output, failure: &Failure) -> ExitCode {
    output.fail(failure);
    ExitCode::from(failure.exit_code())
}
