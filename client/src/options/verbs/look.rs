//! Arguments of the commands that look at a room, or wait for it.

use std::ffi::OsStr;
use std::time::Duration;

use clap::Args;
use clap_complete::engine::{ArgValueCompleter, CompletionCandidate};
use jam_cli::time_span;

use super::RoomArg;
use crate::options::awaited::Awaited;
use crate::print::fields::{EntryField, StatusField};
use crate::print::template::Template;

/// What all that look at a room take.
#[derive(Args, Debug, Clone)]
pub struct LookArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// Read from one node without a quorum; the output says how stale it may be
    #[arg(long)]
    pub stale: bool,
}

/// `jam status`
#[derive(Args, Debug, Clone)]
pub struct StatusArgs {
    /// Which room, and whom to ask
    #[command(flatten)]
    pub look: LookArgs,
    /// An output template, such as '{song} at {position}'; an unknown field lists the valid ones
    #[arg(long, value_name = "LINE", value_parser = Template::<StatusField>::parse)]
    pub format: Option<Template<StatusField>>,
}

/// `jam queue`
#[derive(Args, Debug, Clone)]
pub struct QueueArgs {
    /// Which room, and whom to ask
    #[command(flatten)]
    pub look: LookArgs,
    /// An output template for each song, such as '{artist}: {title}'; an unknown field lists the valid ones
    #[arg(long, value_name = "LINE", value_parser = Template::<EntryField>::parse)]
    pub format: Option<Template<EntryField>>,
}

/// `jam history`
#[derive(Args, Debug, Clone)]
pub struct HistoryArgs {
    /// Which room, and whom to ask
    #[command(flatten)]
    pub look: LookArgs,
    /// List only this many of the most recent songs
    #[arg(long, value_name = "SONGS")]
    pub limit: Option<usize>,
    /// An output template for each song, such as '{artist}: {title}'; an unknown field lists the valid ones
    #[arg(long, value_name = "LINE", value_parser = Template::<EntryField>::parse)]
    pub format: Option<Template<EntryField>>,
}

/// `jam wait`
#[derive(Args, Debug, Clone)]
pub struct WaitArgs {
    /// What to wait for: song, player, queue or room [default: any of them]. A room may come before them
    #[arg(value_name = "EVENT", add = events())]
    pub words: Vec<String>,
    /// Give up after this time, such as 90, 20s or 1h30m
    #[arg(long = "for", value_name = "TIME", value_parser = time_span)]
    pub stay: Option<Duration>,
}

/// Completes what can be waited for.
fn events() -> ArgValueCompleter {
    ArgValueCompleter::new(|begun: &OsStr| {
        let fits = |name: &str| begun.to_str().is_some_and(|begun| name.starts_with(begun));
        let known = Awaited::ALL.into_iter().filter(|(name, ..)| fits(name));
        known
            .map(|(name, _, about)| CompletionCandidate::new(name).help(Some(about.into())))
            .collect::<Vec<_>>()
    })
}
