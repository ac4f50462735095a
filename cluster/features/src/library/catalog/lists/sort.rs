//! Filters and sorts one list.

use std::collections::BTreeMap;

use jam_proto::library::{Group, GroupKind, Selection};
use jam_proto::order::Slot;
use jam_proto::playlists::Subject;
use jam_proto::wire::v1::Initial;

use super::personal::Personal;
use super::query::{Order, Query};
use super::table::{Name, Song, Table, TextId};
use super::visible::Visible;

pub(super) struct Sorted {
    pub rows: Vec<Listed>,
    pub initials: Vec<Initial>,
}

#[derive(Clone, Copy)]
pub(super) struct Listed {
    /// The key of a group, or the id of an item.
    pub id: u64,
    /// That of a song's [`Slot`].
    pub key: u32,
    /// 0 unless the list is ordered by them.
    pub plays: u32,
}

impl From<Slot> for Listed {
    fn from(slot: Slot) -> Self {
        Self { id: slot.item.0.into(), key: slot.key, plays: 0 }
    }
}

/// A song, or a group with its songs.
struct Candidate<'a> {
    listed: Listed,
    subject: Subject,
    name: Name,
    artist: Name,
    album: Name,
    /// Higher is newer.
    added: i64,
    /// Never empty.
    songs: &'a [&'a Song],
}

/// Only `value` is reversed, so an album keeps its order in a list from Z to A.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    value: i64,
    ties: (u64, u64),
    /// An index into [`Sorter::passed`].
    position: usize,
}

pub(super) struct Sorter<'a> {
    table: &'a Table,
    query: &'a Query,
    personal: Personal<'a>,
    /// For each text that was looked at, a bit for each word of the filter that it has.
    words_in: Vec<Option<u16>>,
    /// Each with its initial.
    passed: Vec<(Listed, Option<char>)>,
    ranks: Vec<Rank>,
}

impl<'a> Sorter<'a> {
    pub fn new(table: &'a Table, query: &'a Query, personal: Personal<'a>) -> Self {
        let texts = if query.filter.words.is_empty() { 0 } else { table.texts().len() };
        let words_in = vec![None; texts];
        Self { table, query, personal, words_in, passed: Vec::new(), ranks: Vec::new() }
    }

    pub fn sort(mut self, visible: &Visible) -> Sorted {
        match self.query.contents.kind {
            None => self.add_songs(visible),
            Some(kind) => self.add_groups(kind, visible),
        }
        self.ranks.sort_unstable();
        let mut sorted =
            Sorted { rows: Vec::with_capacity(self.ranks.len()), initials: Vec::new() };
        let mut last = None;
        for (offset, rank) in (0..).zip(&self.ranks) {
            let (listed, initial) = self.passed[rank.position];
            if let Some(letter) = initial.filter(|_| initial != last) {
                sorted.initials.push(Initial { letter: letter.to_string(), offset });
                last = initial;
            }
            sorted.rows.push(listed);
        }
        sorted
    }

    fn add_songs(&mut self, visible: &Visible) {
        let table = self.table;
        for (position, slot) in (0_i64..).zip(&visible.slots) {
            let Some(song) = table.song(slot.item) else { continue };
            // Entries and items are numbered in the order in which they were added.
            let added = match self.query.contents.within {
                _ if visible.is_likes => -position,
                Selection::Playlist(_) => i64::from(slot.key),
                _ => i64::from(song.id.0),
            };
            self.add(&Candidate {
                listed: Listed::from(*slot),
                subject: Subject::Song(song.id),
                name: song.title,
                artist: song.artist,
                album: song.album,
                added,
                songs: &[song],
            });
        }
    }

    fn add_groups(&mut self, kind: GroupKind, visible: &Visible) {
        let (table, mut groups) = (self.table, BTreeMap::<u64, (Name, Vec<&Song>)>::new());
        let precedence = |name: Name| (name.is_fallback, table.rank(name.sort));
        for song in visible.slots.iter().filter_map(|slot| table.song(slot.item)) {
            for &(group, name) in song.groups.iter().filter(|it| it.0.kind == kind) {
                let (best, songs) = groups.entry(group.key).or_insert((name, Vec::new()));
                if precedence(name) < precedence(*best) {
                    *best = name;
                }
                songs.push(song);
            }
        }
        if let Some(is_main) = self.query.contents.is_main {
            groups.retain(|key, _| visible.main.contains(key) == is_main);
        }
        for (key, (name, songs)) in groups {
            self.add(&Candidate {
                listed: Listed { id: key, key: 0, plays: 0 },
                subject: Subject::Group(Group { kind, key }),
                name,
                artist: if kind == GroupKind::Album { album_artist(table, &songs) } else { name },
                album: name,
                added: songs[0].id.0.into(),
                songs: &songs,
            });
        }
    }

    fn add(&mut self, row: &Candidate) {
        if !self.has_words(row) || !self.passes(row) {
            return;
        }
        let (order, value) = (self.query.order, self.value(row));
        let text = match order {
            Order::Name => row.name.sort,
            Order::Artist => row.artist.sort,
            Order::Album => row.album.sort,
            _ => TextId::default(),
        };
        let plays = value.filter(|_| order == Order::Plays).map_or(0, i64::unsigned_abs);
        let value = value.map_or(i64::MAX, |it| if self.query.is_reversed { !it } else { it });
        let rank = Rank { value, ties: self.ties(row), position: self.passed.len() };
        self.ranks.push(rank);
        let initial = (!text.is_empty()).then(|| self.table.initial(text));
        let plays = u32::try_from(plays).unwrap_or(u32::MAX);
        self.passed.push((Listed { plays, ..row.listed }, initial));
    }

    fn has_words(&mut self, row: &Candidate) -> bool {
        let (query, texts) = (self.query, self.table.texts());
        let (words, mut found) = (&query.filter.words, 0_u16);
        if words.is_empty() {
            return true;
        }
        for at in [row.name, row.artist, row.album].map(|name| name.text.index()) {
            found |= *self.words_in[at].get_or_insert_with(|| {
                let bits = words.iter().map(|word| u16::from(texts[at].contains(word.as_str())));
                bits.fold(0_u16, |all, bit| (all << 1) | bit)
            });
        }
        found.count_ones() as usize == words.len()
    }

    fn passes(&self, row: &Candidate) -> bool {
        let filter = &self.query.filter;
        let has =
            |genre: Group| row.songs.iter().any(|song| song.groups.iter().any(|it| it.0 == genre));
        (!filter.is_liked || self.personal.of(row.subject).liked.is_some())
            && (filter.rating_min == 0 || self.personal.of(row.subject).rating >= filter.rating_min)
            && filter.genre.is_none_or(has)
            && filter
                .years
                .as_ref()
                .is_none_or(|years| self.earliest(row).is_some_and(|it| years.contains(&it.year)))
    }

    /// The least comes first, and `None` last.
    fn value(&self, row: &Candidate) -> Option<i64> {
        let text = |id: TextId| (!id.is_empty()).then(|| i64::from(self.table.rank(id)));
        let records = row.songs.iter().map(|song| self.personal.of(Subject::Song(song.id)));
        Some(match self.query.order {
            Order::Position => self.passed.len() as i64,
            Order::Name => i64::from(self.table.rank(row.name.sort)),
            Order::Artist => text(row.artist.sort)?,
            Order::Album => text(row.album.sort)?,
            Order::Year => text(self.earliest(row)?.date)?,
            Order::Added if self.query.filter.is_liked => -self.personal.of(row.subject).liked?,
            Order::Added => -row.added,
            Order::Length => row.songs.iter().map(|song| i64::from(song.length_ms)).sum::<i64>(),
            Order::Songs => -(row.songs.len() as i64),
            Order::Plays => -records.map(|it| i64::from(it.plays)).sum::<i64>(),
            Order::Played => -i64::from(records.map(|it| it.played_unix).max()?),
            Order::Rating => -i64::from(self.personal.of(row.subject).rating),
            Order::Random(seed) => {
                let hash =
                    blake3::hash([row.listed.id, seed.into()].map(u64::to_le_bytes).as_flattened());
                i64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
            }
        })
    }

    fn ties(&self, row: &Candidate) -> (u64, u64) {
        let rank = |id: TextId| u64::from(self.table.rank(id));
        match self.query.order {
            Order::Artist | Order::Album if self.query.contents.kind.is_none() => {
                let song = row.songs[0];
                // The key keeps albums of one name apart.
                let album = (rank(song.album.sort) << 32) | (song.album_key >> 32);
                (album, (u64::from(song.disc) << 32) | u64::from(song.number))
            }
            Order::Artist => {
                (self.earliest(row).map_or(u64::MAX, |it| rank(it.date)), rank(row.name.sort))
            }
            Order::Year => (rank(row.name.text), 0),
            Order::Added => (!row.listed.id, 0),
            _ => (rank(row.name.sort), 0),
        }
    }

    /// `None`: no song has a date.
    fn earliest<'s>(&self, row: &Candidate<'s>) -> Option<&'s Song> {
        let dated = row.songs.iter().copied().filter(|song| !song.date.is_empty());
        dated.min_by_key(|song| self.table.rank(song.date))
    }
}

/// The artist of more than half of the songs, who is then also their median.
fn album_artist(table: &Table, songs: &[&Song]) -> Name {
    let mut names = Vec::from_iter(songs.iter().map(|song| song.album_artist));
    names.sort_by_key(|name| name.sort);
    let median = names[names.len() / 2];
    let count = names.iter().filter(|name| name.sort == median.sort).count();
    if count * 2 > names.len() { median } else { table.various_artists }
}
