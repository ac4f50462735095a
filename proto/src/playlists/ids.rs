//! Marks and visibilities, and their text forms, which the log and the API share.

use std::fmt;

use crate::author::User;
use crate::library::{Group, GroupKind, PlaylistId, Selection};

/// What can be saved or followed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Mark {
    /// These sort first, so they are found without a look at the others.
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
    /// The same, and it is listed for everybody but guests.
    Public,
}

impl Mark {
    /// From its text form.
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

    /// From that name.
    pub fn parse(name: &str) -> Option<Self> {
        [Self::Private, Self::Link, Self::Public].into_iter().find(|it| it.as_str() == name)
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
