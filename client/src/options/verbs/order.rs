//! Arguments of the commands that change the order of songs.

use clap::{Args, ValueEnum};
use jam_proto::event::Repeat;

use super::RoomArg;
use crate::options::complete;

/// `jam play`
#[derive(Args, Debug, Clone)]
pub struct PlayArgs {
    /// An entry number or a row id from `jam queue --all`, ids of the library, files, or words. A room may come before it
    #[arg(value_name = "ENTRY", num_args = 0.., add = complete::rooms_and_entries())]
    pub words: Vec<String>,
}

/// `jam move`
#[derive(Args, Debug, Clone)]
pub struct MoveArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// An entry number, a row id from `jam queue --all`, or a song's title
    #[arg(required = true, value_parser = clap::value_parser!(u64).range(1..), add = complete::entries())]
    pub entry: u64,
    /// Move it before this entry
    #[arg(long, value_name = "ENTRY", value_parser = clap::value_parser!(u64).range(1..), add = complete::entries())]
    pub before: Option<u64>,
    /// Move it after this entry
    #[arg(long, value_name = "ENTRY", value_parser = clap::value_parser!(u64).range(1..), conflicts_with = "before", add = complete::entries())]
    pub after: Option<u64>,
    /// Move it to the end of the requests, or of the list
    #[arg(long, conflicts_with_all = ["before", "after"], required_unless_present_any = ["before", "after"])]
    pub to_end: bool,
}

/// `jam repeat`
#[derive(Args, Debug, Clone)]
pub struct RepeatArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// What to repeat
    #[arg(required = true, value_enum)]
    pub what: Repeated,
}

/// What a room plays again.
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repeated {
    /// Nothing
    #[value(alias = "none")]
    Off,
    /// The whole list, or else the requests
    #[value(alias = "on")]
    All,
    /// The current song, until somebody skips it
    #[value(alias = "song", alias = "track")]
    One,
}

impl From<Repeated> for Repeat {
    fn from(what: Repeated) -> Self {
        match what {
            Repeated::Off => Self::Off,
            Repeated::All => Self::All,
            Repeated::One => Self::One,
        }
    }
}
