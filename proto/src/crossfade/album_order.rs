//! The rule that says whether two songs follow each other on an album.
//!
//! The library decides which of its songs are on one album, and in which order. Where a song is not
//! in the library, its tags decide, and the order of adding takes the place of the order of files.

use crate::event::Entry;
use crate::ids::{EntryId, TrackId};
use crate::library::{Group, Item, ItemId, Library};
use crate::wire::log::v1::ItemDetails;
use crate::wire::v1::AlbumPlace;

/// What is known of songs besides their queue entries. A node has a `Shard`. A client has only an
/// empty [`Library`], so it goes by the entries alone.
pub trait Metadata {
    /// The library.
    fn library(&self) -> &Library;
    /// Where the tags of a track's file put it.
    fn album_place(&self, track: TrackId) -> Option<&AlbumPlace>;
}

/// Where a song stands on its albums, if it is on any.
#[derive(Clone, Debug)]
pub(super) struct AlbumSong {
    track: Option<TrackId>,
    entry: Option<EntryId>,
    /// Identical files share a track, so the library may list it on several albums.
    listings: Vec<Listing>,
    /// From the tags of its entry or item. The place is better, but not every song has one.
    names: AlbumName,
    place: Option<AlbumPlace>,
    number: TrackNumber,
}

/// The title and the artist of an album. A missing tag is empty.
#[derive(Clone, Debug)]
struct AlbumName {
    title: String,
    artist: String,
}

/// A song's place on an album of the library.
#[derive(Clone, Copy, Debug)]
struct Listing {
    album: Group,
    position: Position,
}

/// It sorts as the library sorts an album.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    number: TrackNumber,
    /// It is the same for all encodings of a song.
    song: ItemId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TrackNumber {
    /// It counts from 1.
    disc: u32,
    /// It is 0 if the song has none.
    number: u32,
}

/// What their numbers say about two songs of one album.
enum Numbering {
    Consecutive,
    Apart,
    /// The numbers are missing or equal, or the first song may be the last of its disc.
    Undecided,
}

impl Metadata for Library {
    fn library(&self) -> &Library {
        self
    }

    fn album_place(&self, _: TrackId) -> Option<&AlbumPlace> {
        None
    }
}

impl AlbumSong {
    pub fn of_entry(entry: &Entry, metadata: &impl Metadata) -> Self {
        let library = metadata.library();
        let items = library.items_of(entry.track);
        let listings: Vec<Listing> =
            items.filter_map(|item| Listing::of(item, &item.details(), library)).collect();

        let place = metadata.album_place(entry.track);
        let listed_number = listings.first().map(|listing| listing.position.number);
        let tagged_number = place.map(|place| TrackNumber::new(place.disc, place.number));
        Self {
            track: Some(entry.track),
            entry: Some(entry.id),
            listings,
            names: AlbumName::of_tags(&entry.album, &entry.album_artist),
            place: place.cloned(),
            number: listed_number.or(tagged_number).unwrap_or(TrackNumber::new(0, 0)),
        }
    }

    pub fn of_item(item: &Item, details: &ItemDetails, library: &Library) -> Self {
        Self {
            track: item.track,
            entry: None,
            listings: Vec::from_iter(Listing::of(item, details, library)),
            names: AlbumName::of_tags(&details.album, &details.album_artist),
            place: None,
            number: TrackNumber::new(details.disc, details.number),
        }
    }

    /// Whether `next` directly follows this song on an album.
    pub fn is_followed_by(&self, next: &Self, library: &Library) -> bool {
        if self.track.is_some() && self.track == next.track {
            return false;
        }
        if !self.listings.is_empty() && !next.listings.is_empty() {
            let is_followed = |first: &Listing| {
                next.listings.iter().any(|second| first.is_followed_by(*second, library))
            };
            return self.listings.iter().any(is_followed);
        }

        let share_album = match (&self.place, &next.place) {
            (Some(first), Some(second)) => are_on_one_album(first, second),
            _ => self.names.matches(&next.names),
        };
        if !share_album {
            return false;
        }

        match self.number.numbering(next.number) {
            Numbering::Consecutive => true,
            Numbering::Apart => false,
            Numbering::Undecided => {
                let entries = self.entry.zip(next.entry);
                entries.is_some_and(|(first, second)| second.0.checked_sub(first.0) == Some(1))
            }
        }
    }
}

/// The library's rule, as far as it applies to two files whose folders are unknown.
fn are_on_one_album(first: &AlbumPlace, second: &AlbumPlace) -> bool {
    if first.title_key != second.title_key {
        return false;
    }
    if first.artist_key != 0 && second.artist_key != 0 {
        return first.artist_key == second.artist_key;
    }

    let artists = |place: &AlbumPlace| [place.artist_key, place.lead_artist_key];
    let lacks_artist = artists(first) == [0, 0] || artists(second) == [0, 0];
    let share_artist = artists(first).iter().any(|key| *key != 0 && artists(second).contains(key));

    // Songs of different artists are singles or from two albums, unless they fit one compilation.
    let are_numbered = first.number != 0 && second.number != 0 && first.number != second.number;
    lacks_artist || share_artist || (are_numbered && first.year == second.year)
}

impl AlbumName {
    fn of_tags(title: &str, artist: &str) -> Self {
        Self { title: title.to_lowercase(), artist: artist.to_lowercase() }
    }

    /// Without numbers and years, only two different album artists separate albums of one title.
    fn matches(&self, other: &Self) -> bool {
        let lacks_artist = self.artist.is_empty() || other.artist.is_empty();
        let share_title = !self.title.is_empty() && self.title == other.title;
        share_title && (lacks_artist || self.artist == other.artist)
    }
}

impl Listing {
    fn of(item: &Item, details: &ItemDetails, library: &Library) -> Option<Self> {
        let album = details.album_group()?;
        Some(Self { album, position: Position::of(item, details, library) })
    }

    fn is_followed_by(self, next: Self, library: &Library) -> bool {
        if self.album != next.album {
            return false;
        }

        match self.position.number.numbering(next.position.number) {
            Numbering::Consecutive => true,
            Numbering::Apart => false,
            Numbering::Undecided => {
                self.position < next.position && !self.has_song_before(next.position, library)
            }
        }
    }

    /// Whether the album has a song between this one and the later position `next`.
    fn has_song_before(self, next: Position, library: &Library) -> bool {
        let is_between = |item: &Item| {
            let position = Position::of(item, &item.details(), library);
            !item.is_hidden && !item.is_missing && self.position < position && position < next
        };
        let has_one_in =
            |first, last| library.items_in_range(self.album, first, last).any(is_between);

        // A folder of singles may be an album of thousands, so the search must end early. Ids
        // mostly follow the album's order, and among equal numbers they are that order.
        let song = self.position.song;
        if self.position.number == next.number {
            return has_one_in(song, next.song);
        }
        has_one_in(song, ItemId(u32::MAX)) || has_one_in(ItemId(0), song)
    }
}

impl Position {
    fn of(item: &Item, details: &ItemDetails, library: &Library) -> Self {
        let number = TrackNumber::new(details.disc, details.number);
        Self { number, song: ItemId(library.song_key(item.id)) }
    }
}

impl TrackNumber {
    fn new(disc: u32, number: u32) -> Self {
        Self { disc: disc.max(1), number }
    }

    fn numbering(self, next: Self) -> Numbering {
        let is_missing = self.number == 0 || next.number == 0;
        let counts_on = next.number.checked_sub(self.number) == Some(1);

        match next.disc.checked_sub(self.disc) {
            Some(0) if is_missing || next.number == self.number => Numbering::Undecided,
            Some(0) if counts_on => Numbering::Consecutive,
            Some(1) if is_missing || counts_on || next.number == 1 => Numbering::Undecided,
            _ => Numbering::Apart,
        }
    }
}
