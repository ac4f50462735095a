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
//! Everything but the terminal can be used without it. A [`ClusterConnection`](net::connection::ClusterConnection) is a connection to
//! whichever node answers; a [`Session`](net::session::Session) has an edit applied once, whatever gets lost on the way; a
//! [`Listener`](listener::Listener) plays a room.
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
//! # Layers
//!
//! A layer imports only from those below it. `scripts/imports.rs` reads this table and enforces that.
//!
//! | Layer | Job |
//! | --- | --- |
//! | `compat` | The released paths, and the released command line types as adapters |
//! | `in_process` | Runs commands inside a test |
//! | `command_line` | Reads a command line, prints help, and runs the command |
//! | `commands` | Each command with its arguments and its action, by feature |
//! | `common` | What the commands share: reading and editing a room, the catalog, request ids |
//! | `join` | The terminal of `jam join` |
//! | `options` | The global options, the config file, and the login and room that they lead to |
//! | `listener` | Follows a room and its clock, and drives the player |
//! | `offline` | Encrypted downloads, their lease and their plays |
//! | `songs` | Uploads, downloads and the cache |
//! | `audio` | Decoding, mixing and sound devices |
//! | `net` | Connections to nodes, sessions and logins |
//! | `print` | What `jam` prints: text, JSON, templates and its log |
//! | `held_file` | Locked files by which running players know of each other |
//! | `error` | Failures and exit codes |
//! | `surroundings` | The machine and the standard streams of a command |

pub mod audio;
mod command_line;
mod commands;
mod common;
mod compat;
pub mod error;
mod held_file;
#[doc(hidden)]
pub mod in_process;
mod join;
pub mod listener;
pub mod net;
mod offline;
mod options;
pub mod print;
pub mod songs;
mod surroundings;

pub use compat::cli;
#[doc(hidden)]
pub use compat::*;

use std::process::ExitCode;

use command_line::Unread;
use error::Failure;
use jam_cli::is_json_asked_for;
use options::double_click;
use print::log;
use print::output::{self, Output};

/// The `jam` command: reads the command line, does what it says, and returns the exit code. `commit`: what it was built from.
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
                // A blocking read that hangs (a file on a dead network disk) must not keep the process.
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
