//! What the screen needs to know about single commands.

use jam_proto::command::{Command, Rejection};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;

use super::CURRENT_STAYS;

/// The entry that a command of the queue is about, and the one that it puts it in front of.
pub(super) fn named(command: &Command) -> [Option<EntryId>; 2] {
    match *command {
        Command::Remove { entry } | Command::Jump { entry } => [Some(entry), None],
        Command::Move { entry, before } => [Some(entry), before],
        _ => [None, None],
    }
}

/// Whether a command makes the one before it needless. So a key that is held down does not pile up
/// commands.
pub(super) fn replaces(command: &Command, earlier: &Command) -> bool {
    match (command, earlier) {
        (Command::Move { entry, .. }, Command::Move { entry: same, .. })
        | (Command::Seek { entry, .. }, Command::Seek { entry: same, .. }) => entry == same,
        _ => false,
    }
}

/// A rejection for somebody who sees the queue, and not the numbers of its entries.
pub(super) fn why_not(rejection: &Rejection) -> String {
    match rejection {
        gone if gone.code() == ErrorCode::EntryUnknown => "that song has left the queue",
        Rejection::NotCurrent { .. } => "the room has moved on to another song",
        Rejection::AlreadySkipped(_) => "that song is already skipped",
        Rejection::EntryCurrent(_) => CURRENT_STAYS,
        other => return other.to_string(),
    }
    .to_owned()
}
