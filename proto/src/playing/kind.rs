//! The kinds of sound, and what may be done to each.

use crate::author::Author;
use crate::event::Entry;

/// The kind of a sound.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Music from the queue.
    Song,
    /// A podcast's episode, or a part of an audiobook.
    Episode,
    /// A clip that the room's schedule has queued.
    Announcement,
    /// A pipe, a capture device or a station.
    Live,
}

/// Something that only some kinds of sound allow. Every kind can be paused and skipped.
///
/// Whether a person may do it also depends on their role: see [`crate::room::may`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ability {
    /// Showing and changing the position.
    Seek,
    /// Going back to the previous song.
    GoBack,
    /// Skipping, voting and seeking by people who are not DJs, as far as the settings allow.
    GuestControl,
    /// Liking it, adding it to a playlist, and finding similar songs.
    Like,
    /// Showing its lyrics.
    Lyrics,
    /// Reporting it to a scrobbling service.
    Scrobble,
    /// Listing it in histories, searches, saved queues, and as what a person is hearing.
    List,
}

impl Kind {
    /// The kind of an entry, as far as its room knows. An episode counts as a song here.
    pub fn of(entry: &Entry) -> Self {
        Self::added_by(&entry.added_by)
    }

    /// Like [`Self::of`], but by the author alone, for a row of an order that may have no entry
    /// yet.
    pub fn added_by(author: &Author) -> Self {
        if author.is_announcement() { Self::Announcement } else { Self::Song }
    }

    /// The abilities that this kind rules out.
    pub fn forbidden(self) -> &'static [Ability] {
        use Ability::{GoBack, GuestControl, Like, List, Lyrics, Scrobble, Seek};
        match self {
            Self::Song => &[],
            Self::Episode => &[Scrobble],
            Self::Announcement => &[GuestControl, Like, Scrobble, List],
            Self::Live => &[Seek, GoBack, Like, Lyrics, Scrobble, List],
        }
    }

    /// Whether this kind allows `ability`.
    pub fn allows(self, ability: Ability) -> bool {
        !self.forbidden().contains(&ability)
    }

    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Song => "song",
            Self::Episode => "episode",
            Self::Announcement => "announcement",
            Self::Live => "live",
        }
    }
}

impl Ability {
    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Seek => "seek",
            Self::GoBack => "go_back",
            Self::GuestControl => "guest_control",
            Self::Like => "like",
            Self::Lyrics => "lyrics",
            Self::Scrobble => "scrobble",
            Self::List => "list",
        }
    }
}

/// Filters a room's entries down to those that belong in a list of its songs.
pub fn listed(entries: impl IntoIterator<Item = Entry>) -> impl Iterator<Item = Entry> {
    entries.into_iter().filter(|entry| Kind::of(entry).allows(Ability::List))
}
