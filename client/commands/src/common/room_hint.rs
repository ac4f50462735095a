//! Advice for a word that people type where a command takes a room.

use jam_listener::error::Failure;
use jam_listener::options::RoomArg;

/// The advice to give if a command's room argument turns out not to be a room.
pub struct RoomHint {
    word: String,
    advice: String,
}

impl RoomHint {
    pub(crate) fn of(command: &str, room: &RoomArg) -> Option<Self> {
        let word = room.word()?;
        let advice = for_argument(command, word)?;
        Some(Self { word: word.to_owned(), advice })
    }

    /// Replaces the advice if the failure is that this word names no room.
    pub fn apply(&self, failure: Failure) -> Failure {
        match failure {
            Failure::UnresolvedRoom { ref word, .. } if *word == self.word => {
                Failure::Usage(failure.with_advice(&self.advice))
            }
            other => other,
        }
    }
}

/// The advice for `jam COMMAND WORD`, if the word is a likely guess at the syntax.
pub fn for_argument(command: &str, word: &str) -> Option<String> {
    match (command, word) {
        ("queue", "add" | "clear" | "move" | "remove" | "rm" | "shuffle") => {
            Some(format!("did you mean `jam {word}`?"))
        }
        ("queue", "all" | "list" | "show") => Some("did you mean `jam queue --all`?".to_owned()),
        ("clear", "all" | "queue") => Some("did you mean `jam clear`?".to_owned()),
        ("skip" | "back", _) if word.parse::<u64>().is_ok() => Some(format!(
            "`jam {command}` moves by one song, and `jam play ENTRY` goes to any entry of `jam queue`"
        )),
        ("vote", _) if word.parse::<u64>().is_ok() => Some(format!(
            "`jam vote` votes to skip the current song, and `jam upvote {word}` upvotes a request"
        )),
        _ => None,
    }
}
