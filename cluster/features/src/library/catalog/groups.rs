//! Albums, artists and genres, as sums of the songs that a viewer sees.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use jam_proto::library::{Group, GroupKind, Item, Scope, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_proto::wire::v1::Row;

use super::artists::{is_album_of, main_artists_of};
use crate::library::details::album_credit::AlbumCredit;
use crate::library::encodings::sibling_cover;
use crate::library::rows::links;

/// Smaller groups are summed for each request.
const CACHED_SONGS_MIN: u32 = 50;
const CACHED_ROWS_MAX: usize = 4096;
pub(super) const VARIOUS_ARTISTS: &str = "Various Artists";

/// The rows of large groups. Its owner replaces it after a change that [`changes_lists`].
#[derive(Default)]
pub(super) struct GroupRows(Mutex<BTreeMap<(Group, Scope), Row>>);

impl GroupRows {
    pub fn row(&self, state: &Shard, viewer: &Viewer, group: Group) -> Option<Row> {
        let key = (group, viewer.scope().clone());
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(row) = lock().get(&key) {
            return Some(row.clone());
        }
        let row = group_row(state, viewer, group)?;
        if row.songs >= CACHED_SONGS_MIN {
            let mut rows = lock();
            if rows.len() == CACHED_ROWS_MAX {
                rows.clear();
            }
            rows.insert(key, row.clone());
        }
        Some(row)
    }
}

/// Whether lists and searches have an item, for those who see its source.
pub fn is_listed(item: &Item) -> bool {
    !item.is_hidden && (item.track.is_some() || item.source.is_some() && !item.is_missing)
}

/// Whether the change of an item affects a list or a group. Copying or queueing it does not.
pub fn changes_lists(old: Option<&Arc<Item>>, new: Option<&Arc<Item>>) -> bool {
    let facts = |item: &Item| {
        (
            is_listed(item),
            item.source,
            item.added_unix,
            item.regions.clone(),
            item.restricted_by().to_vec(),
        )
    };
    old.zip(new).is_none_or(|(old, new)| facts(old) != facts(new) || !old.has_details_of(new))
}

/// How a song names one of its artists or genres.
pub(super) fn credit(details: &ItemDetails, group: Group) -> Option<&Credit> {
    let is_it = |credit: &&Credit| credit.key == group.key;
    match group.kind {
        GroupKind::Album => None,
        GroupKind::Artist => details.artists.iter().chain(&details.album_artists).find(is_it),
        GroupKind::Genre => details.genres.iter().find(is_it),
    }
}

/// Whose album a song is on, as far as that song tells.
pub(super) fn album_artist(details: &ItemDetails) -> &str {
    match details.album_artist.as_str() {
        "" if details.compilation => VARIOUS_ARTISTS,
        "" => &details.artist,
        name => name,
    }
}

/// The row of an album, an artist or a genre. `None` if the viewer sees none of its songs.
pub fn group_row(state: &Shard, viewer: &Viewer, group: Group) -> Option<Row> {
    let group = state.library().resolve(group);
    let (mut row, mut albums) = (Row { added_unix: i64::MAX, ..Row::default() }, BTreeSet::new());
    let seen = state.library().items_in(group).filter(|item| viewer.sees(item) && is_listed(item));
    let (mut items, mut album_credit) = (Vec::from_iter(seen), AlbumCredit::default());
    state.keep_best_encodings(&mut items);
    let mut own_albums = BTreeMap::new();
    for item in items {
        let details = item.details();
        row.songs += 1;
        row.length_ms += u64::from(details.length_ms);
        row.added_unix = row.added_unix.min(item.added_unix);
        if row.cover.is_empty() {
            row.cover =
                if details.has_cover { item.id.to_string() } else { sibling_cover(state, item) };
            // The cover of a compilation, or of somebody else's album, would show the wrong artist.
            if group.kind == GroupKind::Artist && !row.cover.is_empty() {
                let is_own = match details.album_group().filter(|_| details.album_artist.is_empty())
                {
                    Some(album) => *own_albums
                        .entry(album)
                        .or_insert_with(|| is_album_of(state, viewer, album, group)),
                    None => main_artists_of(std::iter::once(&**item)).contains(&group.key),
                };
                if !is_own {
                    row.cover.clear();
                }
            }
        }
        if let Some(credit) = credit(&details, group) {
            // Any other spelling reads better.
            if row.title.ends_with(", The") {
                row.title.clear();
            }
            fill(&mut row.title, &credit.name);
            fill(&mut row.sort_name, &credit.sort_name);
            fill(&mut row.musicbrainz_id, &credit.mbid);
            albums.extend(details.album_group());
        } else {
            album_credit.add(&details);
            add_to_album(&mut row, details);
        }
    }
    match album_credit.finish() {
        Some((name, artists)) => {
            (row.artist, row.artists) = (name, links(GroupKind::Artist, artists))
        }
        None => (row.artist, row.compilation) = (VARIOUS_ARTISTS.to_owned(), true),
    }
    let (kind, id) = (group.kind.as_str().to_owned(), group.to_string());
    (row.songs > 0).then_some(Row { r#type: kind, id, albums: albums.len() as u32, ..row })
}

fn add_to_album(row: &mut Row, details: ItemDetails) {
    fill(&mut row.title, &details.album);
    fill(&mut row.sort_name, &details.sort_album);
    fill(&mut row.musicbrainz_id, &details.release_mbid);
    fill(&mut row.label, &details.label);
    row.compilation |= details.compilation;
    row.explicit |= details.explicit;
    fill(&mut row.album_artist, &details.album_artist);
    if row.date.is_empty() || !details.date.is_empty() && details.date < row.date {
        row.date = details.date;
    }
    for genre in links(GroupKind::Genre, details.genres) {
        if row.genres.iter().all(|known| known.id != genre.id) {
            row.genres.push(genre);
        }
    }
}

/// The first song that has a tag decides.
fn fill(field: &mut String, value: &str) {
    if field.is_empty() {
        field.push_str(value);
    }
}
