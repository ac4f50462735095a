//! Marks and visibilities, and their text forms, which the log and the API share.

use std::fmt;

use crate::author::User;
use crate::library::{Group, GroupKind, PlaylistId, Selection};

/// What can be saved or followed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// A playlist. These sort first, so they can be found without visiting the other marks.
    Playlist(PlaylistId),
    /// An album or an artist.
    Group(Group),
    /// Another person.
    Person(User),
}

/// Who may read a playlist besides its owner and editors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Visibility {
    /// Nobody.
    Private,
    /// Everybody who has its id.
    Link,
    /// Like `Link`, and it is also listed for everybody except guests.
    Public,
}

impl Mark {
    /// Parses the id of a playlist, an album, an artist or a person.
    pub fn parse(text: &str) -> Option<Self> {
        match Selection::parse(text) {
            Some(Selection::Playlist(id)) => Some(Self::Playlist(id)),
            Some(Selection::Group(group)) if group.kind != GroupKind::Genre => {
                Some(Self::Group(group))
            }
            _ => User::parse(text).map(Self::Person),
        }
    }

    /// The `type` of its row.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Playlist(_) => "playlist",
            Self::Group(group) => group.kind.as_str(),
            Self::Person(_) => "person",
        }
    }

    pub(crate) fn group(&self) -> Option<Group> {
        if let Self::Group(group) = self { Some(*group) } else { None }
    }

    pub(crate) fn playlist(&self) -> Option<PlaylistId> {
        if let Self::Playlist(id) = self { Some(*id) } else { None }
    }
}

impl Visibility {
    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Private => "private",
            Self::Link => "link",
            Self::Public => "public",
        }
    }

    /// Parses the stable name.
    pub fn parse(name: &str) -> Option<Self> {
        [Self::Private, Self::Link, Self::Public]
            .into_iter()
            .find(|visibility| visibility.as_str() == name)
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Playlist(id) => id.fmt(out),
            Self::Group(group) => group.fmt(out),
            Self::Person(user) => user.fmt(out),
        }
    }
}
