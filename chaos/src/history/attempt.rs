//! What somebody tried in a room with rules.

use std::fmt;

use serde::{Deserialize, Serialize};

/// One request, once it is settled. The attempts in a room come one after the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The room's code.
    pub room: String,
    /// [`Attempt::OWNER`], or a person who came in as a listener.
    pub who: String,
    /// In words: `look`, `skip`, `set guests-skip on`, `member Ida kick`.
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
