//! The commands and flags that act on all that a room will play, also on rows without a queue entry.

use clap::builder::Resettable;
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, FromArgMatches, Subcommand};
use jam_proto::order::RowId;

use super::{QueueArgs, RoomArg};
use crate::options::complete;

/// The command, its flag, and the flag's help.
const FLAGS: [(&str, &str, &str); 6] = [
    ("queue", "all", "List everything that will play, with waiting times"),
    ("vote", "undo", "Withdraw your vote"),
    ("clear", "undo", "Restore what the last `jam clear` removed"),
    ("remove", "group", "Also remove the songs that were requested with it, such as its album"),
    ("move", "next", "Move it ahead of all other waiting songs"),
    ("shuffle", "off", "Go on in the list's own order"),
];

#[derive(Subcommand, Debug)]
pub(crate) enum OrderVerb {
    /// Upvote somebody's request, so that it plays sooner
    #[command(
        allow_missing_positional = true,
        after_help = "Examples:\n  jam upvote 17\n  jam upvote 17 --undo"
    )]
    Upvote {
        #[command(flatten)]
        room: RoomArg,
        /// An entry number, a row id from `jam queue --all`, or a song's title
        #[arg(required = true, value_name = "ENTRY", value_parser = row_or_title, add = complete::entries())]
        row: String,
        /// Withdraw your upvote
        #[arg(long)]
        undo: bool,
    },
    #[command(skip)]
    ListAll(QueueArgs),
    #[command(skip)]
    WithdrawVote(RoomArg),
    #[command(skip)]
    UndoClear(RoomArg),
    #[command(skip)]
    RemoveGroups(Vec<String>),
    /// Without a mode, the room's word may be one.
    #[command(skip)]
    Shuffle { room: RoomArg, is_on: Option<bool> },
    #[command(skip)]
    Move(MoveRow),
}

/// `jam move`. Each row is an entry number or a row id, or a title until that is resolved.
#[derive(Debug)]
pub(crate) struct MoveRow {
    pub room: RoomArg,
    pub row: String,
    pub before: Option<String>,
    pub after: Option<String>,
    pub next: bool,
}

impl MoveRow {
    fn read(args: &ArgMatches) -> Result<Self, clap::Error> {
        let text = |id| args.get_one::<String>(id).cloned();
        let has_other_destination =
            args.contains_id("before") || args.contains_id("after") || args.get_flag("to_end");
        // `JAM_NEXT` may be set for `jam add`, so it gives way to another flag.
        let is_typed = args.value_source("next") == Some(ValueSource::CommandLine);
        let next = is_typed || args.get_flag("next") && !has_other_destination;
        if next == has_other_destination {
            let problem =
                "say where to with one of --next, --before ENTRY, --after ENTRY and --to-end";
            return Err(clap::Error::raw(ErrorKind::ValueValidation, problem));
        }
        Ok(Self {
            room: RoomArg::from_arg_matches(args)?,
            row: text("entry").unwrap_or_default(),
            before: text("before"),
            after: text("after"),
            next,
        })
    }
}

impl OrderVerb {
    /// Adds to a command of [`super::Verb`] what it lacks.
    pub(super) fn extend(mut command: Command) -> Command {
        if let Some(&(_, flag, help)) = FLAGS.iter().find(|it| it.0 == command.get_name()) {
            command = command.arg(Arg::new(flag).long(flag).action(ArgAction::SetTrue).help(help));
        }
        match command.get_name() {
            "shuffle" => {
                let mode = Arg::new("mode").value_name("MODE").value_parser(["on", "off"]);
                command
                    .arg(mode.conflicts_with("off").help("`on` keeps a running shuffle as it is"))
            }
            "vote" => command.mut_arg("undo", |undo| undo.conflicts_with("entry")),
            "move" => command.mut_args(|arg| match arg.get_id().as_str() {
                "entry" | "before" | "after" => arg.value_parser(row_or_title),
                "to_end" => arg.required_unless_present(Resettable::<clap::Id>::Reset),
                _ => arg,
            }),
            _ => command,
        }
    }

    /// `None`: [`super::Verb`] covers this command line.
    pub(super) fn read(name: &str, args: &ArgMatches) -> Result<Option<Self>, clap::Error> {
        let room = || RoomArg::from_arg_matches(args);
        let text = |id| args.get_one::<String>(id).cloned();
        Ok(Some(match name {
            "queue" if args.get_flag("all") => Self::ListAll(QueueArgs::from_arg_matches(args)?),
            "vote" if args.get_flag("undo") => Self::WithdrawVote(room()?),
            "clear" if args.get_flag("undo") => Self::UndoClear(room()?),
            "remove" if args.get_flag("group") => {
                Self::RemoveGroups(args.get_many("words").into_iter().flatten().cloned().collect())
            }
            "shuffle" => {
                let off = args.get_flag("off").then_some(false);
                Self::Shuffle { room: room()?, is_on: text("mode").map(|it| it == "on").or(off) }
            }
            "move" => Self::Move(MoveRow::read(args)?),
            _ => return Ok(None),
        }))
    }
}

/// A word without a letter is more likely a mistyped number than a title.
fn row_or_title(word: &str) -> Result<String, String> {
    row(word).or_else(|why| match word.contains(char::is_alphabetic) {
        true => Ok(word.to_owned()),
        false => Err(why),
    })
}

/// An entry number or a row id, in the form that nodes print.
pub(crate) fn row(word: &str) -> Result<String, String> {
    match (word.parse::<u64>(), RowId::parse(word)) {
        (Ok(entry @ 1..), _) => Ok(entry.to_string()),
        (_, Some(row)) => Ok(row.to_string()),
        _ => {
            Err("must be an entry number or a row id from `jam queue --all`, such as 3 or l45"
                .into())
        }
    }
}
