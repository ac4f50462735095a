//! An action that a person attempted in a room with rules.

use std::fmt;

use serde::{Deserialize, Serialize};

/// One request with its final outcome. The attempts in a room never overlap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The room's code.
    pub room: String,
    /// [`Attempt::OWNER`], or the name of a person who entered as a listener.
    pub who: String,
    /// The action in words, such as `look`, `skip`, `set guests-skip on` or `member Ida kick`.
    pub what: String,
    /// `ok`, or the code of the refusal.
    pub outcome: String,
}

impl Attempt {
    /// The name of the room's owner.
    pub const OWNER: &str = "owner";
}

impl fmt::Display for Attempt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} tried `{}` in {}: {}", self.who, self.what, self.room, self.outcome)
    }
}
