//! The commands and flags that act on all that a room will play, also on rows without a queue entry.

use clap::{Arg, ArgAction, ArgMatches, Command, FromArgMatches, Subcommand};
use jam_proto::order::RowId;

use super::{QueueArgs, RoomArg};
use crate::cli::complete;

/// The command, its flag, and the flag's help.
const FLAGS: [(&str, &str, &str); 5] = [
    ("queue", "all", "List everything that will play, with waiting times"),
    ("vote", "undo", "Withdraw your vote"),
    ("clear", "undo", "Restore what the last `jam clear` removed"),
    ("remove", "group", "Also remove the songs that were requested with it, such as its album"),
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
        /// An entry number, or a row id from `jam queue --all`
        #[arg(required = true, value_name = "ENTRY", value_parser = row, add = complete::entries())]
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

/// `jam move`. Each row is an entry number or a row id.
#[derive(Debug)]
pub(crate) struct MoveRow {
    pub room: RoomArg,
    pub row: String,
    pub before: Option<String>,
    pub after: Option<String>,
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
                "entry" | "before" | "after" => arg.value_parser(row),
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
            "move" => Self::Move(MoveRow {
                room: room()?,
                row: text("entry").unwrap_or_default(),
                before: text("before"),
                after: text("after"),
            }),
            _ => return Ok(None),
        }))
    }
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
