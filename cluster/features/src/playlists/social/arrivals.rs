//! New songs of followed artists. Each day makes one inbox item, however many songs it brought.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::library::{Group, GroupKind, Item, ItemId};
use jam_proto::playlists::{INBOX_SECS, Mark};
use jam_proto::wire::log::v1::{ItemDetails, StoredInbox};
use jam_proto::wire::v1::{InboxItem, Link};

use crate::library::catalog::{group_row, is_listed};
use crate::library::rows;
use crate::playlists::reader::Reader;

const DAY_SECS: i64 = 24 * 3600;
const ROWS_MAX: usize = 24;
const ARTISTS_MAX: usize = 3;

struct Arrival<'a> {
    item: &'a Item,
    album: Option<Group>,
    artist: Link,
}

/// Makes one inbox item for each day with new songs of followed artists. Songs from before the
/// caller followed, and dismissed ones, are left out.
pub(super) fn items(reader: &Reader, inbox: &StoredInbox, now_unix: i64) -> Vec<InboxItem> {
    let mut days = BTreeMap::<i64, BTreeMap<ItemId, Arrival<'_>>>::new();
    for (mark, marked) in reader.state.playlists().marks_of(&reader.user) {
        if let Mark::Group(artist @ Group { kind: GroupKind::Artist, .. }) = mark {
            let since_unix = marked.added_unix.max(now_unix - INBOX_SECS);
            for new in new_songs(reader, *artist, since_unix) {
                days.entry(new.item.added_unix / DAY_SECS).or_default().insert(new.item.id, new);
            }
        }
    }

    let items = days.into_iter().filter_map(|(day, songs)| {
        let id = format!("arrivals-{day}");
        let dismissed = inbox.dismissed_up_to(&id);
        let left = songs.into_values().rev().filter(|song| u64::from(song.item.id.0) > dismissed);
        let item = summary(reader, &left.collect::<Vec<_>>())?;
        Some(InboxItem { id, unread: item.serial > u64::from(inbox.read_item), ..item })
    });
    items.collect()
}

/// The songs of an artist that were added after a time. A rescan or a move keeps an item's date. A
/// second file of a known song is a new item, so songs are also compared by their tags.
fn new_songs(reader: &Reader, artist: Group, after_unix: i64) -> Vec<Arrival<'_>> {
    let library = reader.state.library();
    let artist = library.resolve(artist);
    let is_recent =
        |item: &Item| item.added_unix > after_unix && reader.viewer.sees(item) && is_listed(item);
    if !library.items_in(artist).any(|item| is_recent(item)) {
        return Vec::new();
    }

    let mut found = Vec::new();
    let mut known = BTreeSet::new();
    for item in library.items_in(artist) {
        if !reader.viewer.sees(item)
            && !library.source_of(item).is_some_and(|source| source.is_forgotten)
        {
            continue;
        }
        let details = item.details();
        let tags = (details.album.to_lowercase(), details.title.to_lowercase(), details.number);
        if known.insert(tags) && is_recent(item) {
            let artist = credited(&details, artist);
            found.push(Arrival { item, album: details.album_group(), artist });
        }
    }
    found
}

/// A link to an artist, with the name that a song credits.
fn credited(details: &ItemDetails, artist: Group) -> Link {
    let credit = details
        .artists
        .iter()
        .chain(&details.album_artists)
        .find(|credit| credit.key == artist.key);
    Link {
        id: artist.to_string(),
        name: credit.map(|credit| credit.name.clone()).unwrap_or_default(),
    }
}

/// The inbox item for one day's songs, if there are any. `songs` has the newest first.
fn summary(reader: &Reader, songs: &[Arrival<'_>]) -> Option<InboxItem> {
    let newest = songs.first()?.item;

    // Each album and each artist is shown once.
    let mut albums = BTreeSet::new();
    let mut artists = BTreeSet::new();
    let releases: Vec<_> =
        songs.iter().filter(|song| song.album.is_none_or(|album| albums.insert(album))).collect();
    let from: Vec<_> = songs.iter().filter(|song| artists.insert(song.artist.id.clone())).collect();
    let shown = releases.iter().take(ROWS_MAX).filter_map(|song| match song.album {
        Some(album) => group_row(&reader.state, &reader.viewer, album),
        None => Some(rows::song(&reader.state, song.item)),
    });

    Some(InboxItem {
        kind: "arrivals".to_owned(),
        serial: newest.id.0.into(),
        at_unix: newest.added_unix,
        from: from.iter().take(ARTISTS_MAX).map(|song| song.artist.clone()).collect(),
        from_total: from.len() as u32,
        rows: shown.collect(),
        rows_total: releases.len() as u32,
        added: songs.len() as u32,
        ..InboxItem::default()
    })
}
