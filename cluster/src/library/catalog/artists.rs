//! Whose an album is, which artists are browsed, and how names are sorted.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use jam_proto::library::{Group, Item, Selection, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_search::fold;

use crate::library::details::credits::without_guests;

/// What sorting skips at the start of a name, separated by spaces.
pub(crate) const IGNORED_ARTICLES: &str = "The";

/// What a name is sorted by. `sort_name` is its sort tag, or empty.
pub(crate) fn sort_key(name: &str, sort_name: &str) -> String {
    let name = if sort_name.is_empty() { name } else { sort_name };
    let is_article =
        |word: &str| IGNORED_ARTICLES.split(' ').any(|it| it.eq_ignore_ascii_case(word));
    fold(name.split_once(' ').filter(|(first, _)| is_article(first)).map_or(name, |it| it.1))
}

/// The keys of the artists who have an album of their own, or a song that is on no album. Decodes every song.
pub(crate) fn main_artists(state: &Shard, viewer: &Viewer) -> BTreeSet<u64> {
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

/// Finds the artists of an album from its songs: its album artists, or else those who are credited on more than half.
#[derive(Default)]
pub(crate) struct AlbumCredit {
    tagged: Option<(String, Vec<Credit>)>,
    /// Those with an artist.
    songs: usize,
    /// How many songs each artist has, not counting those as a guest.
    counts: BTreeMap<u64, usize>,
    /// The credits of the songs, without immediate repeats.
    credits: Vec<(String, Vec<Credit>)>,
}

impl AlbumCredit {
    pub fn add(&mut self, song: &ItemDetails) {
        if self.tagged.is_some() {
            return;
        }
        if !song.album_artist.is_empty() {
            let (name, artists) = without_guests(&song.album_artist, &song.album_artists);
            self.tagged = Some((name.to_owned(), artists.to_vec()));
        } else if !song.artists.is_empty() {
            let (name, artists) = without_guests(&song.artist, &song.artists);
            self.songs += 1;
            artists.iter().for_each(|artist| *self.counts.entry(artist.key).or_default() += 1);
            if self.credits.last().is_none_or(|last| last.0 != name) {
                self.credits.push((name.to_owned(), artists.to_vec()));
            }
        }
    }

    /// The credit and its artists. `None`: it is a compilation.
    pub fn finish(self) -> Option<(String, Vec<Credit>)> {
        if self.tagged.is_some() || self.songs == 0 {
            return Some(self.tagged.unwrap_or_default());
        }
        let is_usual = |artist: &Credit| self.counts[&artist.key] * 2 > self.songs;
        let whole = self.credits.iter().filter(|(_, artists)| artists.iter().all(is_usual));
        let fullest = whole.min_by_key(|(name, artists)| (Reverse(artists.len()), name.len()));
        fullest.cloned().or_else(|| {
            let mut artists = self.credits.iter().flat_map(|(_, artists)| artists);
            // Duets are often credited as `Ann & Bo`, which is never split.
            let shortest = artists.clone().min_by_key(|artist| artist.name.len());
            let in_all = shortest.filter(|artist| {
                let name = format!(" {} ", fold(&artist.name));
                self.credits.iter().all(|(credit, _)| format!(" {} ", fold(credit)).contains(&name))
            });
            artists.find(|it| is_usual(it)).or(in_all).map(|it| (it.name.clone(), vec![it.clone()]))
        })
    }
}
