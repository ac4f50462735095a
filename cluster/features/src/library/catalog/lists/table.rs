//! What lists are sorted and filtered by, for every song.
//!
//! Each distinct text is folded once and has a rank in the alphabet, so a request decodes no tags
//! and sorts only integers.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use jam_proto::library::{Group, ItemId, Library};
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_search::fold;

use crate::library::catalog::artists::sort_key;
use crate::library::catalog::groups::{VARIOUS_ARTISTS, credit};
use crate::library::details::credits::without_guests;

/// Consecutive songs share most of their names, which then need no folding.
const RECENT_NAMES_MAX: usize = 24;

/// A text of a [`Table`]. The default is the empty one.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TextId(u32);

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Name {
    pub text: TextId,
    pub sort: TextId,
    /// `sort` does not come from a sort tag, so another song's may override it.
    pub is_fallback: bool,
}

pub(super) struct Song {
    pub id: ItemId,
    pub title: Name,
    pub artist: Name,
    pub album: Name,
    /// As far as this song tells.
    pub album_artist: Name,
    pub album_key: u64,
    pub date: TextId,
    /// 0: unknown.
    pub year: u32,
    /// As it is tagged; 0: unknown.
    pub bpm: u32,
    pub disc: u32,
    pub number: u32,
    pub length_ms: u32,
    /// Its album, artists and genres, each once.
    pub groups: Arc<[(Group, Name)]>,
}

#[derive(Clone, Default)]
pub(super) struct Table {
    library: Library,
    /// By item id.
    songs: Vec<Option<Arc<Song>>>,
    ids: BTreeMap<Arc<str>, TextId>,
    /// These three are by [`TextId`].
    texts: Vec<Arc<str>>,
    initials: Vec<char>,
    ranks: Vec<u32>,
    /// Songs whose old texts are still here.
    replaced: usize,
    pub various_artists: Name,
}

impl TextId {
    pub fn index(self) -> usize {
        self.0 as usize
    }

    pub fn is_empty(self) -> bool {
        self == Self::default()
    }
}

impl Table {
    /// The table of another version of the library. Decodes only the songs that differ.
    pub fn updated(self, library: &Library) -> Self {
        let is_stale = self.replaced > library.item_count();
        let table = if is_stale { Self::default() } else { self };
        let mut writer = Writer { table, names: VecDeque::new(), groups: Vec::new().into() };
        writer.text("");
        writer.table.various_artists = writer.name(VARIOUS_ARTISTS, "");
        let earlier = std::mem::replace(&mut writer.table.library, library.clone());
        for (old, new) in library.changed_since(&earlier) {
            let is_same = old.zip(new).is_some_and(|(old, new)| old.has_details_of(new));
            let Some(item) = new.or(old).filter(|_| !is_same) else { continue };
            let song = new.map(|new| Arc::new(writer.song(new.id, &new.details())));
            let (songs, at) = (&mut writer.table.songs, item.id.0 as usize);
            if songs.len() <= at {
                songs.resize(at + 1, None);
            }
            songs[at] = song;
            writer.table.replaced += usize::from(old.is_some());
        }
        let mut table = writer.table;
        table.ranks.resize(table.texts.len(), 0);
        for (rank, id) in (0..).zip(table.ids.values()) {
            table.ranks[id.index()] = rank;
        }
        table
    }

    pub fn song(&self, id: ItemId) -> Option<&Song> {
        self.songs.get(id.0 as usize)?.as_deref()
    }

    /// By [`TextId::index`].
    pub fn texts(&self) -> &[Arc<str>] {
        &self.texts
    }

    /// Ranks compare as their texts do.
    pub fn rank(&self, id: TextId) -> u32 {
        self.ranks[id.index()]
    }

    pub fn initial(&self, id: TextId) -> char {
        self.initials[id.index()]
    }
}

struct Writer {
    table: Table,
    /// Each with its tag and its sort tag, the newest first.
    names: VecDeque<(String, String, Name)>,
    /// Those of the previous song.
    groups: Arc<[(Group, Name)]>,
}

impl Writer {
    fn song(&mut self, id: ItemId, details: &ItemDetails) -> Song {
        let album = self.name(&details.album, &details.sort_album);
        let mut groups = details.groups();
        groups.sort_unstable();
        groups.dedup();
        let groups = Vec::from_iter(groups.into_iter().map(|group| {
            (group, credit(details, group).map_or(album, |it| self.name(&it.name, &it.sort_name)))
        }));
        if self.groups[..] != groups[..] {
            self.groups = groups.into();
        }
        let artist = self.artist(&details.artist, &details.artists);
        Song {
            id,
            title: self.name(&details.title, &details.sort_title),
            artist,
            album,
            album_artist: match details.album_artist.as_str() {
                "" if details.compilation => self.table.various_artists,
                "" => artist,
                name => self.artist(name, &details.album_artists),
            },
            album_key: details.album_key,
            date: self.text(&details.date),
            year: details.date.get(..4).and_then(|year| year.parse().ok()).unwrap_or(0),
            bpm: details.bpm,
            disc: details.disc.max(1),
            number: details.number,
            length_ms: details.length_ms,
            groups: self.groups.clone(),
        }
    }

    /// Sorts without the guests, so that an album stays together.
    fn artist(&mut self, credited: &str, all: &[Credit]) -> Name {
        let sort_name = all.first().map_or("", |first| first.sort_name.as_str());
        let main = self.name(without_guests(credited, all).0, sort_name);
        Name { text: self.name(credited, sort_name).text, ..main }
    }

    fn name(&mut self, tag: &str, sort_tag: &str) -> Name {
        if let Some(known) = self.names.iter().find(|it| it.0 == tag && it.1 == sort_tag) {
            return known.2;
        }
        let (folded, key) = (fold(tag), sort_key(tag, sort_tag));
        let text = self.text(&folded);
        let sort = if key == folded { text } else { self.text(&key) };
        let name = Name { text, sort, is_fallback: sort_tag.is_empty() };
        self.names.push_front((tag.to_owned(), sort_tag.to_owned(), name));
        self.names.truncate(RECENT_NAMES_MAX);
        name
    }

    fn text(&mut self, text: &str) -> TextId {
        let Table { ids, texts, initials, .. } = &mut self.table;
        *ids.entry(Arc::from(text)).or_insert_with_key(|text| {
            initials.push(match text.chars().next() {
                Some(letter @ 'a'..='z') => letter.to_ascii_uppercase(),
                Some(other) if other > 'z' => '…',
                _ => '#',
            });
            texts.push(text.clone());
            TextId(texts.len() as u32 - 1)
        })
    }
}
