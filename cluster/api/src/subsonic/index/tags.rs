//! Artists, albums and genres.
//!
//! Many apps reach songs only through artists and their albums. So an artist's songs without an
//! album form one, and albums without an artist get one.

use std::collections::{BTreeMap, BTreeSet};

use jam_features::library::catalog::{group_row, main_artists, sort_key};
use jam_features::library::details::credits::plain_name;
use jam_proto::library::{Group, GroupKind, Item, ItemId, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_proto::wire::v1::{Link, Row};
use jam_search::fold;

pub(crate) const NO_ALBUM: &str = "[No album]";
pub(crate) const NO_ARTIST: &str = "[Unknown artist]";
/// All other keys are hashes.
const NO_ARTIST_KEY: u64 = 0;
const VARIOUS_ARTISTS_KEY: u64 = 1;

/// The maps are by the keys of their groups.
#[derive(Default)]
pub(crate) struct Tags {
    pub albums: BTreeMap<u64, Album>,
    pub artists: BTreeMap<u64, Credited>,
    pub genres: BTreeMap<u64, Credited>,
    /// Oldest first.
    pub albums_by_age: Vec<u64>,
    pub albums_by_name: Vec<u64>,
    pub albums_by_artist: Vec<u64>,
    pub artists_by_name: Vec<u64>,
    /// Without those who only appear on the albums of others.
    pub album_artists: BTreeSet<u64>,
}

pub(crate) struct Album {
    pub key: u64,
    pub row: Row,
    /// Disc, number and song, in that order.
    songs: Vec<(u32, u32, ItemId)>,
}

/// An artist or a genre.
#[derive(Default)]
pub(crate) struct Credited {
    pub credit: Credit,
    /// Its sort name or its name, folded and without an article.
    pub sorted_as: String,
    pub cover: Option<ItemId>,
    pub albums: BTreeSet<u64>,
    pub songs: Vec<ItemId>,
}

impl Album {
    pub fn songs(&self) -> Vec<ItemId> {
        self.songs.iter().map(|song| song.2).collect()
    }
}

impl Tags {
    pub fn new(state: &Shard, viewer: &Viewer, songs: &[ItemId]) -> Self {
        let mut tags = Self { album_artists: main_artists(state, viewer), ..Self::default() };
        for item in songs.iter().filter_map(|id| state.library().item(*id)) {
            tags.add(item, &item.details());
        }
        let various = tags.artists.values().find(|it| it.sorted_as == "various artists");
        let various = various.map_or(VARIOUS_ARTISTS_KEY, |it| it.credit.key);
        for album in tags.albums.values_mut() {
            album.songs.sort_unstable();
            if let Some(row) = group_row(state, viewer, album_id(album.key)) {
                album.row = row;
            }
            if album.row.artists.is_empty() {
                let credit = match album.row.artist.as_str() {
                    "" => no_artist(),
                    name => Credit { key: various, name: name.into(), ..Credit::default() },
                };
                credited(&mut tags.artists, &credit).albums.insert(album.key);
                (album.row.artists, album.row.artist) = (vec![link(&credit)], credit.name);
            }
            let own = album.row.artists.iter().filter_map(|artist| Group::parse(&artist.id));
            tags.album_artists.extend(own.map(|artist| artist.key));
        }
        let row = |key: &u64| &tags.albums[key].row;
        let mut albums = tags.albums_by_age.clone();
        albums.sort_by_cached_key(|key| sort_key(&row(key).title, &row(key).sort_name));
        let mut albums_by_artist = albums.clone();
        albums_by_artist.sort_by_cached_key(|key| {
            let first = row(key).artists.first().and_then(|artist| Group::parse(&artist.id));
            first.and_then(|artist| tags.artists.get(&artist.key)).map(|it| it.sorted_as.clone())
        });
        let mut artists_by_name: Vec<u64> = tags.artists.keys().copied().collect();
        artists_by_name.sort_by_cached_key(|key| tags.artists[key].sorted_as.clone());
        Self { albums_by_name: albums, albums_by_artist, artists_by_name, ..tags }
    }

    fn add(&mut self, item: &Item, details: &ItemDetails) {
        let (key, cover) = (album_key(details), details.has_cover.then_some(item.id));
        let artist = details.artists.first().cloned().unwrap_or_else(no_artist);
        // A real album's row is replaced by the library's own.
        let album = self.albums.entry(key).or_insert_with(|| {
            self.albums_by_age.push(key);
            let row = Row {
                id: album_id(key).to_string(),
                title: NO_ALBUM.to_owned(),
                artist: artist.name.clone(),
                artists: vec![link(&artist)],
                added_unix: item.added_unix,
                cover: cover.map(|id| id.to_string()).unwrap_or_default(),
                ..Row::default()
            };
            Album { key, row, songs: Vec::new() }
        });
        album.songs.push((details.disc.max(1), details.number, item.id));
        album.row.songs += 1;
        album.row.length_ms += u64::from(details.length_ms);
        let count = |group: &mut Credited| {
            group.cover = group.cover.or(cover);
            group.albums.insert(key);
            if group.songs.last() != Some(&item.id) {
                group.songs.push(item.id);
            }
        };
        for credit in details.artists.iter().skip(1).chain([&artist]).chain(&details.album_artists)
        {
            count(credited(&mut self.artists, credit));
        }
        for credit in &details.genres {
            count(credited(&mut self.genres, credit));
        }
    }
}

/// The artist or the genre of a name, in any spelling that the library treats as the same.
pub(crate) fn named<'a>(all: &'a BTreeMap<u64, Credited>, name: &str) -> Option<&'a Credited> {
    let (exact, folded) = (all.values().find(|it| it.credit.name == name), fold(name));
    let plain = plain_name(name);
    exact
        .or_else(|| all.values().find(|it| fold(&it.credit.name) == folded))
        .or_else(|| all.values().find(|it| plain_name(&it.credit.name) == plain))
}

pub(crate) fn album_key(details: &ItemDetails) -> u64 {
    details.album_group().map_or_else(|| artist_key(details), |album| album.key)
}

pub(crate) fn artist_key(details: &ItemDetails) -> u64 {
    details.artists.first().map_or(NO_ARTIST_KEY, |artist| artist.key)
}

pub(crate) fn album_id(key: u64) -> Group {
    Group { kind: GroupKind::Album, key }
}

pub(crate) fn artist_id(key: u64) -> Group {
    Group { kind: GroupKind::Artist, key }
}

fn credited<'a>(all: &'a mut BTreeMap<u64, Credited>, credit: &Credit) -> &'a mut Credited {
    all.entry(credit.key).or_insert_with(|| Credited {
        credit: credit.clone(),
        sorted_as: sort_key(&credit.name, &credit.sort_name),
        ..Credited::default()
    })
}

fn no_artist() -> Credit {
    Credit { key: NO_ARTIST_KEY, name: NO_ARTIST.to_owned(), ..Credit::default() }
}

fn link(artist: &Credit) -> Link {
    Link { id: artist_id(artist.key).to_string(), name: artist.name.clone() }
}
