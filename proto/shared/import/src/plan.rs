//! Decides which playlist a list was imported into before, and what importing it again changes.
//!
//! A playlist that nobody has edited becomes a mirror of its file. Any other playlist only gains,
//! at its end, the songs that no import has brought before and that nobody has removed. So the
//! user's additions, removals and moves are kept.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jam_proto::wire::v1::{ComparedSong, Playlist, PlaylistEntry};
use serde::{Deserialize, Serialize};

/// What an import has brought into a playlist.
#[derive(Clone, Serialize, Deserialize)]
pub struct Record {
    /// The file's absolute path. It is empty if several files have added songs.
    pub file: String,
    /// The name of the list at the import. The playlist may have been renamed since.
    pub name: String,
    /// The ids of the imported songs, in order.
    pub songs: Vec<String>,
    /// The song that each row of the file went to, by [`crate::lists::row_key`].
    #[serde(default)]
    pub rows: BTreeMap<u64, String>,
}

/// A playlist of the user that has, or once had, the name of the list.
pub struct Candidate {
    pub list: Playlist,
    pub entries: Vec<PlaylistEntry>,
    /// The record of its last import. It is `None` if the playlist was made by hand, on another
    /// machine, or by an earlier release.
    pub record: Option<Record>,
    /// What `Playlists.Compare` says about the list's songs, by their ids.
    pub compared: BTreeMap<String, ComparedSong>,
}

/// How much a playlist resembles a list. The fields are compared in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Likeness {
    is_same_file: bool,
    shared_songs: usize,
}

/// The changes that a repeated import makes to a playlist.
pub struct Plan {
    /// The numbers of the entries to remove.
    pub remove: Vec<u32>,
    /// The ids of the songs to add.
    pub add: Vec<String>,
    /// How many songs of the file stay out because somebody has removed them.
    pub left_out: usize,
    /// The songs for the new record.
    pub imported: Vec<String>,
    /// Whether the playlist is to have exactly the songs of the file, in their order.
    is_mirror: bool,
}

impl Candidate {
    /// Returns `None` if this is an unrelated playlist of the same name. Of several candidates, the
    /// one with the greatest likeness is chosen.
    pub fn likeness(&self, new: &Record) -> Option<Likeness> {
        let songs =
            self.record.as_ref().map_or_else(|| self.songs(), |record| record.songs.clone());
        let old: BTreeSet<&String> = songs.iter().collect();
        let listed = self.as_shown(&new.songs);
        let listed: BTreeSet<&String> = listed.iter().collect();
        let shared = old.intersection(&listed).count();
        let has_grown = shared > 0 && shared == old.len();
        let shares_most = 2 * shared > old.len().max(listed.len());

        let is_same_file = self.record.as_ref().is_some_and(|record| record.file == new.file);
        // Some programs export every list under one file name, and the user then renames the
        // playlists.
        let has_name = self.list.row.as_ref().is_some_and(|row| row.title == new.name);

        let is_related = has_grown || shares_most || (is_same_file && has_name);
        is_related.then_some(Likeness { is_same_file, shared_songs: shared })
    }

    /// The ids under which the playlist has these songs. A file that was added to the library since
    /// the last import may match better, and is the same song all the same.
    pub fn as_shown(&self, ids: &[String]) -> Vec<String> {
        ids.iter().map(|id| self.compared.get(id).map_or(id, |song| &song.id).clone()).collect()
    }

    /// Keeps each row of the same file with the song that it went to, while the playlist can play
    /// that. After a retag, the row may match another song although the file has dropped nothing.
    /// `keys` has the row of each of the new songs.
    pub fn keep_rows(&self, new: &mut Record, keys: &[u64]) {
        if let Some(old) = self.record.as_ref().filter(|old| old.file == new.file) {
            let available = self.entries.iter().filter(|entry| is_available(entry));
            let available: BTreeSet<&str> = available.map(song_of).collect();
            new.rows = old.rows.clone();
            new.rows.retain(|_, id| available.contains(id.as_str()));
        }

        let shown = self.as_shown(&new.songs);
        for (index, (key, id)) in keys.iter().zip(shown).enumerate() {
            match new.rows.get(key) {
                Some(earlier) => new.songs[index].clone_from(earlier),
                None => {
                    new.rows.insert(*key, id);
                }
            }
        }
    }

    fn songs(&self) -> Vec<String> {
        self.entries.iter().map(|entry| song_of(entry).to_owned()).collect()
    }
}

impl Plan {
    /// Unless the list `is_complete`, nothing is removed: a song that was not found may be any of
    /// the playlist's.
    pub fn new(earlier: &Candidate, new: &Record, is_complete: bool) -> Self {
        let present = earlier.songs();
        let listed = earlier.as_shown(&new.songs);
        let record = earlier.record.as_ref();
        let is_unedited = record.is_some_and(|old| old.file == new.file && old.songs == present);
        let dropped: Vec<_> =
            surplus(&present, &listed).map(|index| &earlier.entries[index]).collect();

        if is_unedited && dropped.iter().all(|entry| is_complete && is_available(entry)) {
            return Self {
                remove: dropped.iter().map(|entry| entry.entry).collect(),
                add: without(&listed, &present),
                left_out: 0,
                imported: listed,
                is_mirror: true,
            };
        }

        // A song is added only if no import has brought it, and the user has not added it either.
        let mut imported = record.map(|old| old.songs.clone()).unwrap_or_default();
        let new_in_file = without(&listed, &imported);
        let added_by_user = without(&present, &imported);
        let mut add = without(&new_in_file, &added_by_user);
        imported.extend(new_in_file);

        // The node also knows what was removed after an import from another machine.
        let removed = earlier.compared.values().filter(|song| song.was_removed);
        let removed: BTreeSet<&String> = removed.map(|song| &song.id).collect();
        add.retain(|id| !removed.contains(id));

        let left_out = without(&listed, &present).len().saturating_sub(add.len());
        Self { remove: Vec::new(), add, left_out, imported, is_mirror: false }
    }

    /// The entry numbers in the order of the file. It is `None` if the playlist is no mirror, or
    /// has that order already.
    pub fn order(&self, entries: &[PlaylistEntry]) -> Option<Vec<u32>> {
        if !self.is_mirror {
            return None;
        }

        let mut by_song = BTreeMap::<&str, VecDeque<u32>>::new();
        for entry in entries {
            by_song.entry(song_of(entry)).or_default().push_back(entry.entry);
        }

        let mut order = Vec::new();
        for id in &self.imported {
            if let Some(numbers) = by_song.get_mut(id.as_str()) {
                order.extend(numbers.pop_front());
            }
        }

        let is_in_order = entries.iter().map(|entry| &entry.entry).eq(&order);
        (!is_in_order).then_some(order)
    }
}

fn song_of(entry: &PlaylistEntry) -> &str {
    entry.song.as_ref().map_or("", |song| &song.id)
}

/// An import may not find an unavailable song, although the file still lists it.
fn is_available(entry: &PlaylistEntry) -> bool {
    let state = entry.song.as_ref().map(|song| song.state.as_str());
    !matches!(state, None | Some("missing" | "offline" | "restricted"))
}

/// The songs that `known` lacks, or has less often.
fn without(songs: &[String], known: &[String]) -> Vec<String> {
    surplus(songs, known).map(|index| songs[index].clone()).collect()
}

/// The indexes of the songs that `known` lacks, or has less often.
fn surplus(songs: &[String], known: &[String]) -> impl Iterator<Item = usize> + use<> {
    let mut counts = BTreeMap::<&str, usize>::new();
    for id in known {
        *counts.entry(id).or_default() += 1;
    }

    let mut indexes = Vec::new();
    for (index, id) in songs.iter().enumerate() {
        match counts.get_mut(id.as_str()) {
            Some(count) if *count > 0 => *count -= 1,
            _ => indexes.push(index),
        }
    }
    indexes.into_iter()
}

#[cfg(test)]
mod tests {
    use jam_proto::wire::v1::Row;

    use super::*;

    /// Each letter is a song.
    fn record(file: &str, songs: &str) -> Record {
        let songs = songs.chars().map(String::from).collect();
        Record { file: file.to_owned(), name: "mix".to_owned(), songs, rows: BTreeMap::new() }
    }

    /// The song `?` has lost its file.
    fn entries(songs: &str) -> Vec<PlaylistEntry> {
        let entry = |(entry, id): (u32, char)| {
            let state = if id == '?' { "missing" } else { "" }.to_owned();
            let song = Some(Row { id: id.to_string(), state, ..Row::default() });
            PlaylistEntry { entry, song, ..PlaylistEntry::default() }
        };
        (1..).zip(songs.chars()).map(entry).collect()
    }

    fn candidate(title: &str, record: Option<Record>, songs: &str) -> Candidate {
        let row = Some(Row { title: title.to_owned(), ..Row::default() });
        Candidate {
            list: Playlist { row, ..Playlist::default() },
            entries: entries(songs),
            record,
            compared: BTreeMap::new(),
        }
    }

    /// The playlist after an import of `listed`, and the new record. `!` is a song that was not
    /// found.
    fn import(earlier: Option<Record>, present: &str, listed: &str) -> (String, Record) {
        let earlier = candidate("mix", earlier, present);
        let found = listed.replace('!', "");
        let plan = Plan::new(&earlier, &record("mix.m3u", &found), found == listed);

        let kept = earlier.entries.iter().filter(|entry| !plan.remove.contains(&entry.entry));
        let mut songs = kept.map(song_of).collect::<String>() + plan.add.concat().as_str();
        if let Some(order) = plan.order(&entries(&songs)) {
            songs = order
                .iter()
                .map(|entry| char::from(songs.as_bytes()[*entry as usize - 1]))
                .collect();
        }
        (songs, record("mix.m3u", &plan.imported.concat()))
    }

    #[test]
    fn an_import_follows_its_file_and_undoes_no_edit() {
        for (before, present, listed, expected) in [
            (Some("abca"), "abca", "abca", "abca"),
            (Some("abca"), "abca", "dcab", "dcab"),
            (Some("abc"), "abc", "d!a", "abcd"),
            (Some("abc"), "abc", "c!ba", "cba"),
            (Some("ab?"), "ab?", "bac", "ab?c"),
            (Some("abc"), "cxa", "abc", "cxa"),
            (Some("abc"), "cxa", "dbx", "cxad"),
            (Some("aba"), "ab", "abaa", "aba"),
            (None, "bxa", "abc", "bxac"),
        ] {
            let earlier = before.map(|songs| record("mix.m3u", songs));
            let (songs, new_record) = import(earlier, present, listed);
            assert_eq!(songs, expected);
            assert_eq!(import(Some(new_record), &songs, listed).0, expected, "once more");
        }

        assert_eq!(import(Some(record("other/mix.m3u", "abc")), "abc", "abd").0, "abcd");
    }

    #[test]
    fn a_playlist_is_known_by_its_file_or_by_most_of_its_songs() {
        for (title, file, songs, is_same) in [
            ("mix", Some("mix.m3u"), "xyz", true),
            ("renamed", Some("mix.m3u"), "abcx", true),
            ("renamed", Some("mix.m3u"), "xyz", false),
            ("mix", Some("other/mix.m3u"), "abc", true),
            ("mix", Some("other/mix.m3u"), "axy", false),
            ("mix", None, "a", true),
            ("mix", None, "", false),
        ] {
            let earlier = candidate(title, file.map(|file| record(file, songs)), songs);
            let likeness = earlier.likeness(&record("mix.m3u", "abcd"));
            assert_eq!(likeness.is_some(), is_same, "{title} {file:?} {songs}");
        }
    }
}
