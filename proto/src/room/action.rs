//! What a room remembers of the last thing that somebody did to it.

use crate::author::Author;
use crate::time::SharedTime;

/// Who last changed what sounds or clears the way for it, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastAction {
    /// Who; empty: the cluster itself.
    pub by: Author,
    /// What they did.
    pub what: Action,
    /// From when on it could be heard.
    pub at: SharedTime,
}

/// What someone did to a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Started the clock.
    Played,
    /// Stopped it.
    Paused,
    /// The cluster stopped it: nobody had listened for a minute.
    PausedNobodyListening,
    /// Ended a song early.
    Skipped,
    /// Moved within a song.
    Sought,
    /// Went to the song before.
    WentBack,
    /// Took an entry out.
    Removed,
    /// Took all upcoming entries out.
    Cleared,
}

impl Action {
    const ALL: [Self; 8] = [
        Self::Played,
        Self::Paused,
        Self::PausedNobodyListening,
        Self::Skipped,
        Self::Sought,
        Self::WentBack,
        Self::Removed,
        Self::Cleared,
    ];

    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Played => "played",
            Self::Paused => "paused",
            Self::PausedNobodyListening => "paused_nobody_listening",
            Self::Skipped => "skipped",
            Self::Sought => "sought",
            Self::WentBack => "went_back",
            Self::Removed => "removed",
            Self::Cleared => "cleared",
        }
    }

    pub(super) fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|action| action.as_str() == name)
    }
}
