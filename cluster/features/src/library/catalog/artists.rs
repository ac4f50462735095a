//! Which artists are browsed, and how names are sorted.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::library::{Group, Item, Selection, Viewer};
use jam_proto::shard::Shard;
use jam_search::fold;

use crate::library::details::album_credit::AlbumCredit;
use crate::library::details::credits::without_guests;

/// What sorting skips at the start of a name, separated by spaces.
pub const IGNORED_ARTICLES: &str = "The";

/// What a name is sorted by. `sort_name` is its sort tag, or empty.
pub fn sort_key(name: &str, sort_name: &str) -> String {
    let name = if sort_name.is_empty() { name } else { sort_name };
    let is_article =
        |word: &str| IGNORED_ARTICLES.split(' ').any(|it| it.eq_ignore_ascii_case(word));
    fold(name.split_once(' ').filter(|(first, _)| is_article(first)).map_or(name, |it| it.1))
}

/// The keys of the artists who have an album of their own, or a song that is on no album. Decodes
/// every song.
pub fn main_artists(state: &Shard, viewer: &Viewer) -> BTreeSet<u64> {
    main_artists_of(state.members(viewer, Selection::Library, false).iter().map(|it| &**it.item))
}

/// As [`main_artists`], as far as these songs tell.
pub(super) fn main_artists_of<'a>(items: impl Iterator<Item = &'a Item>) -> BTreeSet<u64> {
    let (mut main, mut albums) = (BTreeSet::new(), BTreeMap::<u64, AlbumCredit>::new());
    for song in items.map(Item::details) {
        match song.album_key {
            0 => main.extend(without_guests(&song.artist, &song.artists).1.iter().map(|it| it.key)),
            key => albums.entry(key).or_default().add(&song),
        }
    }
    let credits = albums.into_values().filter_map(AlbumCredit::finish);
    main.extend(credits.flat_map(|(_, artists)| artists).map(|artist| artist.key));
    main
}

/// Whether an album is an artist's own, rather than one that they appear on.
pub(super) fn is_album_of(state: &Shard, viewer: &Viewer, album: Group, artist: Group) -> bool {
    let members = state.members(viewer, Selection::Group(album), false);
    main_artists_of(members.iter().map(|it| &**it.item)).contains(&artist.key)
}
