//! One song of a play order.

use std::collections::BTreeSet;
use std::fmt;

use crate::author::Author;
use crate::event::{Entry, Song};
use crate::ids::TrackId;
use crate::library::ItemId;
use crate::loudness::Gain;
use crate::wire::log::v1::Placement;

/// Names a row within its room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RowId {
    /// A request or an automatic pick.
    Request(u64),
    /// The song with this key in the room's list.
    List(u32),
}

/// A song that a room will play. It has an item, a track or both.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// Its id, which stays the same while it waits.
    pub id: RowId,
    /// Its item, or `None` if it was queued by its track.
    pub item: Option<ItemId>,
    /// Set if the song had a copy when it was requested. Such a row has a queue entry, however far
    /// down the order it is.
    pub track: Option<TrackId>,
    /// Who asked for it, or started its list.
    pub by: Author,
    /// The group that the songs of one request share, or 0 for a single song.
    pub group: u64,
    /// The people who want to hear it sooner.
    pub upvotes: BTreeSet<Author>,
    /// How it gets its position.
    pub placement: Placement,
    /// Orders requests that are otherwise equal.
    pub(crate) rank: u64,
    /// Overrides the track's title, unless it is empty.
    pub(crate) title: String,
    /// The gain that it was requested at, as one of the files of an album.
    pub(crate) album_gain: Option<Gain>,
    /// The note of a cleared entry, until the row has an entry again.
    pub(crate) note: String,
    /// Set while it is among the room's removed requests.
    pub(crate) removal: Option<Box<Removal>>,
    /// Takes the turns of an author who was forgotten. All such authors are "someone", and would
    /// share one turn.
    pub(crate) stand_in: Option<Author>,
    /// Whether no person chose this song. It is set once the row has outlasted its list, or has
    /// left the picks.
    pub(crate) is_automatic: bool,
    /// Whether it has outlasted its list or its radio, and nobody has asked for it since.
    pub(crate) is_from_list: bool,
}

/// How a request left its room.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Removal {
    /// Who removed it. This is the default author if the song could no longer be played.
    pub by: Author,
    /// The request that followed it.
    pub before: Option<RowId>,
}

impl Row {
    /// Creates a row with a placeholder id and rank. A request gets its real ones when it is added.
    pub(crate) fn of_item(item: Option<ItemId>, by: &Author) -> Self {
        Self {
            id: RowId::Request(0),
            item,
            track: None,
            by: by.clone(),
            group: 0,
            upvotes: BTreeSet::new(),
            placement: Placement::InTurn,
            rank: 0,
            title: String::new(),
            album_gain: None,
            note: String::new(),
            removal: None,
            stand_in: None,
            is_automatic: false,
            is_from_list: false,
        }
    }

    /// The person whose turn it takes.
    pub(crate) fn turn_of(&self) -> &Author {
        self.stand_in.as_ref().unwrap_or(&self.by)
    }

    /// Who removed it, if it is a removed request. The default author is the cluster.
    pub fn removed_by(&self) -> Option<&Author> {
        self.removal.as_ref().map(|removal| &removal.by)
    }

    /// Whether somebody asked for this very song.
    pub(crate) fn is_request(&self) -> bool {
        !self.id.is_list_song() && self.placement != Placement::Pick && !self.by.is_announcement()
    }

    /// Whether it waits only because of repeat or *Previous*, so that a new list replaces it.
    pub(crate) fn yields_to_list(&self) -> bool {
        self.placement == Placement::Repeated || self.is_from_list
    }

    pub(crate) fn of_song(song: &Song, item: Option<ItemId>, by: &Author) -> Self {
        let title = if song.titled { song.title.clone() } else { String::new() };
        Self { track: Some(song.track), title, ..Self::of_item(item, by) }
    }

    pub(crate) fn of_entry(entry: &Entry) -> Self {
        Self { id: RowId::Request(entry.id.0), ..Self::of_song(entry, None, &entry.added_by) }
    }
}

impl RowId {
    /// Parses the text form, such as `r12` for a request or `l7` for a song of the list.
    pub fn parse(text: &str) -> Option<Self> {
        match text.split_at_checked(1)? {
            ("r", number) => number.parse().ok().map(Self::Request),
            ("l", key) => key.parse().ok().map(Self::List),
            _ => None,
        }
    }

    /// Its key, if it is a song of the list.
    pub fn key(self) -> Option<u32> {
        match self {
            Self::List(key) => Some(key),
            Self::Request(_) => None,
        }
    }

    pub(crate) fn is_list_song(self) -> bool {
        matches!(self, Self::List(_))
    }
}

impl fmt::Display for RowId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(number) => write!(out, "r{number}"),
            Self::List(key) => write!(out, "l{key}"),
        }
    }
}
