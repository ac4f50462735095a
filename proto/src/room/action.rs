//! The last playback action in a room, and who took it.

use crate::author::Author;
use crate::time::SharedTime;

/// Who last changed playback or removed entries, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastAction {
    /// Who acted. An empty author means the cluster itself.
    pub by: Author,
    /// What they did.
    pub what: Action,
    /// When the action took effect.
    pub at: SharedTime,
}

/// A kind of action on a room's playback or queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Started playback.
    Played,
    /// Paused playback.
    Paused,
    /// The cluster paused playback because nobody had listened for a minute.
    PausedNobodyListening,
    /// Ended a song early.
    Skipped,
    /// Moved within a song.
    Sought,
    /// Went back to the previous song.
    WentBack,
    /// Removed an entry.
    Removed,
    /// Removed all upcoming entries.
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

    /// Returns the action's stable name.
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
