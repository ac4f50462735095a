//! The command line as Rust types, for other programs.
//!
//! These types cannot grow, so they lack the commands and flags that `jam` has gained since.

mod args;
mod cluster;
mod convert;
mod people;
mod rules;
mod verb;

use std::time::Duration;

use clap::{CommandFactory, FromArgMatches, Parser};
use jam_cli::Program;
pub use jam_commands::calibrate::CalibrateArgs;
pub use jam_commands::common::look::LookArgs;
pub use jam_commands::people::invite::InviteArgs;
pub use jam_commands::people::me::MeVerb;
pub use jam_commands::people::passwords::DeviceArgs;
pub use jam_commands::people::register::RegisterArgs;
pub use jam_commands::queue::history::HistoryArgs;
pub use jam_commands::rooms::list::RoomsArgs;
pub use jam_commands::rooms::status::StatusArgs;
pub use jam_commands::rooms::wait::WaitArgs;
pub use jam_commands::rooms::wait::awaited::Awaited;
pub use jam_commands::shell::completions::Shell;
pub use jam_hosting::cluster::args::LevelVerb;
pub use jam_hosting::cluster::backup::args::BackupPlace;
pub use jam_hosting::cluster::certs::args::CertsArgs;
use jam_listener::options::complete;
use jam_listener::options::value_sources::ValueSources;
pub use jam_listener::options::{
    Entries, Keys, Options, RoomArg, ScreenTables, SeekTo, Server, Servers, TlsArgs, at_home,
};
use jam_proto::ids::EntryId;

pub use self::args::{AddArgs, JoinArgs, MoveArgs, QueueArgs};
pub use self::cluster::{BackupArgs, BackupVerb, ClusterVerb};
pub use self::people::{DevicesVerb, InvitesVerb, PeopleVerb, PersonVerb};
pub use self::rules::RuleVerb;
pub use self::verb::Verb;
use crate::command_line::{self, help};
pub use crate::command_line::{Unread, program};

/// Listen to the same music at the same instant, on servers you own.
#[derive(Parser, Debug)]
#[command(
    name = "jam",
    version,
    max_term_width = 100,
    propagate_version = true,
    mut_args = help::with_heading,
    after_help = help::AFTER_HELP
)]
pub struct Cli {
    /// What every command takes.
    #[command(flatten)]
    pub options: Options,
    /// What to do.
    #[command(subcommand)]
    pub verb: Verb,
}

impl Cli {
    /// Reads this process's command line, environment and configuration file.
    ///
    /// # Errors
    /// If there is nothing to do.
    pub fn read(program: &Program) -> Result<Self, Unread> {
        command_line::read_with(program, Self::command(), |matches| {
            let sources = ValueSources::from_arg_matches(matches)?;
            let Self { options, verb } = Self::from_arg_matches(matches)?;
            Ok(Self { options: options.with_sources(&sources), verb })
        })
    }
}

/// The released signature names no type of an internal crate.
type LookUp = fn(&Options, Duration) -> Option<Vec<(EntryId, String)>>;

/// Says how entries are looked up when a shell asks for them.
pub fn complete_entries_by(queue: LookUp) {
    complete::parse_by(command_line::parser);
    complete::look_up_entries_by(queue);
}

#[cfg(test)]
mod tests;
