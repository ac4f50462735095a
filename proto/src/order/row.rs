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
#[non_exhaustive]
pub enum RowId {
    /// A request or an automatic pick.
    Request(u64),
    /// The song with this key in the room's list.
    List(u32),
}

/// A song that a room will play. It has an item, a track or both.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Row {
    /// Stays while it waits.
    pub id: RowId,
    /// `None`: it was queued by its track.
    pub item: Option<ItemId>,
    /// Set if it had a copy when it was requested. Such a row has a queue entry wherever it stands.
    pub track: Option<TrackId>,
    /// Who asked for it, or started its list.
    pub by: Author,
    /// Shared by the songs of one request; 0: a single song.
    pub group: u64,
    /// Who wants to hear it sooner.
    pub upvotes: BTreeSet<Author>,
    /// How it gets its position.
    pub placement: Placement,
    /// Orders requests that are otherwise equal.
    pub(crate) rank: u64,
    /// Empty: as its track.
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
    /// No person chose this song. It says so once the row has outlasted its list or its place among
    /// the picks.
    pub(crate) is_automatic: bool,
    /// It has outlasted its list or its radio, and nobody has asked for it since.
    pub(crate) is_from_list: bool,
}

/// How a request left its room.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Removal {
    /// The default if the song could no longer be played.
    pub by: Author,
    /// The request that followed it.
    pub before: Option<RowId>,
}

impl Row {
    /// A request gets its id and rank when it is added.
    pub(crate) fn of_item(item: Option<ItemId>, by: &Author) -> Self {
        let (track, group, upvotes, placement, rank, title, note) = Default::default();
        let id = RowId::Request(0);
        let by = by.clone();
        let removal = None;
        let stand_in = None;
        Self {
            id,
            item,
            track,
            by,
            group,
            upvotes,
            placement,
            rank,
            title,
            album_gain: None,
            note,
            removal,
            stand_in,
            is_automatic: false,
            is_from_list: false,
        }
    }

    /// Whose turn it takes.
    pub(crate) fn turn_of(&self) -> &Author {
        self.stand_in.as_ref().unwrap_or(&self.by)
    }

    /// Who removed it, if it is a removed request. The default author is the cluster.
    pub fn removed_by(&self) -> Option<&Author> {
        self.removal.as_ref().map(|removal| &removal.by)
    }

    /// Whether somebody asked for this very song.
    pub(crate) fn is_request(&self) -> bool {
        self.id.key().is_none() && self.placement != Placement::Pick && !self.by.is_announcement()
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
    /// From its text form.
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
}

impl fmt::Display for RowId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(number) => write!(out, "r{number}"),
            Self::List(key) => write!(out, "l{key}"),
        }
    }
}
