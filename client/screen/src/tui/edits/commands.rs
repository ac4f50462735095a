//! What the screen needs to know about single commands.

use jam_proto::command::{Command, Rejection};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;

use super::CURRENT_STAYS;

/// The entry that a queue command acts on, and for a move the entry in front of which it goes.
pub(super) fn named_entries(command: &Command) -> [Option<EntryId>; 2] {
    match *command {
        Command::Remove { entry } | Command::Jump { entry } => [Some(entry), None],
        Command::Move { entry, before } => [Some(entry), before],
        _ => [None, None],
    }
}

/// Whether a command makes the earlier one unnecessary. This keeps a key that is held down from
/// piling up commands.
pub(super) fn supersedes(command: &Command, earlier: &Command) -> bool {
    match (command, earlier) {
        (Command::Move { entry, .. }, Command::Move { entry: same, .. })
        | (Command::Seek { entry, .. }, Command::Seek { entry: same, .. }) => entry == same,
        _ => false,
    }
}

/// Describes a rejection without entry numbers, for a user who is looking at the queue.
pub(super) fn explain_rejection(rejection: &Rejection) -> String {
    match rejection {
        gone if gone.code() == ErrorCode::EntryUnknown => "that song has left the queue",
        Rejection::NotCurrent { .. } => "the room has moved on to another song",
        Rejection::AlreadySkipped(_) => "that song is already skipped",
        Rejection::EntryCurrent(_) => CURRENT_STAYS,
        other => return other.to_string(),
    }
    .to_owned()
}
