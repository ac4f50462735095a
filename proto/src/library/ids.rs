//! The ids of the library, and their text forms. To clients the texts are opaque.

use std::fmt;

use crate::ids::TrackId;

/// A song in the catalog. The log counts them up from 1 and never reuses one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ItemId(pub u32);

/// A music folder. The ids are counted up from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SourceId(pub u32);

/// A playlist. It is random, so that it can serve as a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PlaylistId(pub u64);

/// An album, an artist or a genre.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Group {
    /// Whether it is an album, an artist or a genre.
    pub kind: GroupKind,
    /// The key that the details of all its items have.
    pub key: u64,
}

/// What items are grouped by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum GroupKind {
    /// An item is on one album at most.
    Album,
    /// An artist of the song or of its album.
    Artist,
    /// An item may have several.
    Genre,
}

/// The songs that an id refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Selection {
    /// Every song.
    Library,
    /// One song.
    Song(ItemId),
    /// The songs of a group.
    Group(Group),
    /// A song that is identified by its bytes, and need not be in the catalog.
    Track(TrackId),
    /// The entries of a playlist.
    Playlist(PlaylistId),
    /// One of the viewer's mixes.
    Mix(u64),
}

impl ItemId {
    pub(super) const MIN: Self = Self(0);
    pub(super) const MAX: Self = Self(u32::MAX);

    /// Parses the text form, such as `song-12`.
    pub fn parse(text: &str) -> Option<Self> {
        text.strip_prefix("song-")?.parse().ok().map(Self)
    }
}

impl GroupKind {
    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Album => "album",
            Self::Artist => "artist",
            Self::Genre => "genre",
        }
    }

    /// Parses the stable name.
    pub fn parse(name: &str) -> Option<Self> {
        [Self::Album, Self::Artist, Self::Genre].into_iter().find(|kind| kind.as_str() == name)
    }
}

impl Group {
    /// Parses the text form: the kind, a dash, and the key in hex.
    pub fn parse(text: &str) -> Option<Self> {
        let (kind, key) = text.split_once('-')?;
        Some(Self { kind: GroupKind::parse(kind)?, key: u64::from_be_bytes(from_hex(key)?) })
    }
}

impl Selection {
    /// Parses an id. Returns `None` for any other text.
    pub fn parse(text: &str) -> Option<Self> {
        match text.split_once('-') {
            None => (text == "library").then_some(Self::Library),
            Some(("song", _)) => ItemId::parse(text).map(Self::Song),
            Some(("track", hash)) => from_hex(hash).map(TrackId).map(Self::Track),
            Some(("playlist", id)) => {
                from_hex(id).map(u64::from_be_bytes).map(PlaylistId).map(Self::Playlist)
            }
            Some(("mix", id)) => from_hex(id).map(u64::from_be_bytes).map(Self::Mix),
            Some(_) => Group::parse(text).map(Self::Group),
        }
    }
}

fn from_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text, &mut bytes).ok()?;
    Some(bytes)
}

impl fmt::Display for ItemId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "song-{}", self.0)
    }
}

impl fmt::Display for PlaylistId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "playlist-{:016x}", self.0)
    }
}

impl fmt::Display for Group {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}-{:016x}", self.kind.as_str(), self.key)
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Library => out.write_str("library"),
            Self::Song(id) => id.fmt(out),
            Self::Group(group) => group.fmt(out),
            Self::Playlist(id) => id.fmt(out),
            Self::Mix(id) => write!(out, "mix-{id:016x}"),
            Self::Track(track) => write!(out, "track-{track}"),
        }
    }
}
