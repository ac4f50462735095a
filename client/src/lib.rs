//! Listen together: the jam command line and the player behind it.
//!
//! ```text
//!  commands ─▶ session ─▶ connection ─▶ nodes             edits: numbered, written down, sent until settled
//!
//!  join ─▶ listener:
//!        follow (the room) ─┐
//!        clock (its time)  ─┼─▶ audio (the player)         each goes on with what it has when another falls silent
//!        songs (the bytes) ─┘
//! ```
//!
//! Everything but the terminal can be used without it. A
//! [`ClusterConnection`](net::connection::ClusterConnection) is a connection to whichever node
//! answers; a [`Session`](net::session::Session) has an edit applied once, whatever gets lost on
//! the way; a [`Listener`](listener::Listener) plays a room.
//!
//! ```
//! use std::time::Duration;
//!
//! use jam_client::net::connection::{ClusterConnection, Dialer};
//! use jam_link::{Addresses, Bearer};
//! use jam_world::World;
//!
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! // Where `scripts/cluster up` starts its first node is port 7701. Nothing listens at port 1.
//! let servers: Addresses = "127.0.0.1:1".parse()?;
//! let dialer = Dialer::new(World::real(), Bearer::new(None)?);
//! match ClusterConnection::find(dialer, servers.0, Duration::from_secs(10)).await {
//!     Ok(cluster) => println!("node {} leads", cluster.status().leader),
//!     Err(failure) => assert_eq!(failure.code().as_str(), "unreachable"),
//! }
//! # Ok(())
//! # }
//! ```
//!
//! # Crates
//!
//! This crate has the wiring and the released paths. The parts are in internal crates, each of
//! which depends only on those below it.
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
//! | `compat` | The older released paths, and the released command line types as adapters |
//! | `exports` | The released items of `jam-listener`, under their released paths |
//! | `audio` | The released items of `jam-audio` |
//! | `in_process` | Runs commands inside a test |
//! | `command_line` | Reads a command line, prints help, and runs the command |
//! | `commands` | The table of commands |

pub mod audio;
mod command_line;
mod commands;
mod compat;
mod exports;
#[doc(hidden)]
pub mod in_process;

pub use compat::cli;
#[doc(hidden)]
pub use compat::*;
pub use exports::*;

use std::process::ExitCode;

use command_line::Unread;
use jam_cli::is_json_asked_for;
use jam_listener::error::Failure;
use jam_listener::options::double_click;
use jam_listener::print::log;
use jam_listener::print::output::{self, Output};

/// The `jam` command: reads the command line, does what it says, and returns the exit code.
/// `commit`: what it was built from.
pub fn run(commit: Option<&'static str>) -> ExitCode {
    match double_click::has_happened() {
        true => double_click::offer(|| run_command(commit)),
        false => run_command(commit),
    }
}

fn run_command(commit: Option<&'static str>) -> ExitCode {
    #[cfg(feature = "planted")]
    jam_proto::planted::Bug::plant_as_told();
    let program = command_line::program(commit);
    command_line::complete_for_shell(&program);
    let (options, command) = match command_line::read(&program) {
        Ok(read) => read,
        Err(Unread::Wrong(failure)) => return failed(Output::new(is_json_asked_for()), &failure),
        Err(Unread::Help(help)) => {
            // Nobody is left to tell if it can't be printed.
            let _ = help.print();
            return ExitCode::from(if help.use_stderr() { program.usage_code } else { 0 });
        }
    };
    let output = options.output();
    // Writes what waits when it is dropped.
    let _log = match options.log_file.as_deref().map(log::start).transpose() {
        Ok(log) => log,
        Err(failure) => return failed(output, &failure),
    };
    let endpoint = jam_trace::endpoint(options.otlp_endpoint.as_deref());
    let traces = |endpoint| jam_trace::start(endpoint, "jam", std::process::id().to_string());
    let _traces = match endpoint.as_deref().map(traces).transpose() {
        Ok(traces) => traces,
        Err(sentence) => return failed(output, &Failure::Usage(sentence)),
    };
    let is_done = command.args().changes_something();
    let ended =
        match tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build() {
            Ok(runtime) => {
                let ended = runtime.block_on(command_line::run_main(&options, command));
                // A blocking read that hangs (a file on a dead network disk) must not keep the
                // process.
                runtime.shutdown_background();
                ended
            }
            Err(error) => Err(Failure::local("can't start", error)),
        };
    let unwritten = |why: &std::io::Error| Failure::Unwritten { is_done, why: why.to_string() };
    match ended.and_then(|()| output::unwritten().map_or(Ok(()), |why| Err(unwritten(why)))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failed(output, &failure),
    }
}

fn failed(output: Output, failure: &Failure) -> ExitCode {
    output.fail(failure);
    ExitCode::from(failure.exit_code())
}
