//! What `jam wait` waits for.

use jam_proto::event::{Event, EventKind};

/// A kind of change of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// Another song is current, whether by itself or not.
    Song,
    /// Somebody played, paused, skipped, or went elsewhere.
    Player,
    /// Songs were added, moved or taken out.
    Queue,
    /// The room has another name, or repeats something else.
    Room,
}

impl Awaited {
    /// All there are, by name, with what a shell says of them.
    pub const ALL: [(&'static str, Self, &'static str); 4] = [
        ("song", Self::Song, "another song begins"),
        ("player", Self::Player, "somebody plays, pauses, skips, seeks or goes back"),
        ("queue", Self::Queue, "songs are added, moved, shuffled or removed"),
        ("room", Self::Room, "the room is renamed, or its repeat mode changes"),
    ];

    /// The kind that people call `name`.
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

    /// Whether an event is of this kind. No event says that a song begins by itself.
    pub fn is(self, event: &Event) -> bool {
        let kind = match event.kind {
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
