//! The room that many commands take as their first argument.

use clap::Args;

use super::complete;

/// Which room a command is about.
#[derive(Args, Debug, Clone, Default)]
pub struct RoomArg {
    /// The room: its code, its name, or a prefix of either [default: --room, or the room that was
    /// used last]
    #[arg(value_name = "ROOM", allow_negative_numbers = true, add = complete::rooms())]
    room: Option<String>,
}

impl RoomArg {
    /// The argument as if `word` had been typed.
    pub fn named(word: String) -> Self {
        Self { room: Some(word) }
    }

    /// The word that was typed, if any.
    pub fn word(&self) -> Option<&str> {
        self.room.as_deref()
    }
}
