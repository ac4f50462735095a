//! The kinds of events that `jam wait` waits for.

use jam_proto::event::{Event, EventKind};

/// A kind of change of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// Another song became current, whether by itself or through a command.
    Song,
    /// Somebody played, paused, skipped, voted, or moved to another position or song.
    Player,
    /// Songs were added, moved or removed.
    Queue,
    /// The room's name, settings, members or repeat mode changed, or it was closed.
    Room,
}

impl Awaited {
    /// Each kind as its name, its value, and its description for a shell's completions.
    pub const ALL: [(&'static str, Self, &'static str); 4] = [
        ("song", Self::Song, "another song begins"),
        ("player", Self::Player, "somebody plays, pauses, skips, seeks or goes back"),
        ("queue", Self::Queue, "songs are added, moved, shuffled or removed"),
        ("room", Self::Room, "the room is renamed, or its repeat mode changes"),
    ];

    /// Parses the name of a kind.
    ///
    /// # Errors
    /// If there is none of that name.
    pub fn parse(name: &str) -> Result<Self, String> {
        let known = Self::ALL.into_iter().find(|(known, ..)| *known == name);
        known.map(|(_, kind, _)| kind).ok_or_else(|| {
            let names = Self::ALL.map(|(name, ..)| name).join(", ");
            format!("'{}' is not an event; use one of: {names}", name.escape_debug())
        })
    }

    /// Whether an event is of this kind. It is never [`Self::Song`], since no event announces a
    /// song that begins by itself.
    pub fn is(self, event: &Event) -> bool {
        let kind = match event.kind {
            // The leader plans a fade in every song, and nobody hears or sees a change then.
            EventKind::FadePlanned { .. }
            | EventKind::TrackReplaced(_)
            | EventKind::CutShort { .. } => return false,
            EventKind::Played
            | EventKind::Paused { .. }
            | EventKind::Sought { .. }
            | EventKind::Skipped { .. }
            | EventKind::WentBack { .. }
            | EventKind::Voted { .. }
            | EventKind::VoteWithdrawn { .. }
            | EventKind::Jumped { .. }
            | EventKind::LiveChanged { .. }
            | EventKind::EpochBumped { .. } => Self::Player,
            EventKind::Enqueued { .. }
            | EventKind::Removed { .. }
            | EventKind::Moved { .. }
            | EventKind::Noted { .. }
            | EventKind::Retagged { .. }
            | EventKind::Cleared
            | EventKind::OrderChanged
            | EventKind::Shuffled { .. } => Self::Queue,
            EventKind::Created { .. }
            | EventKind::Configured(_)
            | EventKind::MemberChanged { .. }
            | EventKind::Closed
            | EventKind::Renamed { .. }
            | EventKind::AuthorChanged { .. }
            | EventKind::RepeatChanged { .. } => Self::Room,
        };

        self == kind
    }
}
