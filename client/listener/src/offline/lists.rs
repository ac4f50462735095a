//! What was downloaded: playlists, albums and likes, each with its songs. Lists share the file of a
//! song at one quality.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::wire::v1::{DownloadSong, Row};
use serde::{Deserialize, Serialize};

use super::store::Store;
use crate::error::Failure;

const FILE: &str = "lists";
const DEFAULT_BYTES_MAX: u64 = 10_000_000_000;

#[derive(Serialize, Deserialize)]
pub struct Lists {
    /// The size limit for all songs together.
    pub bytes_max: u64,
    pub all: Vec<List>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct List {
    pub id: String,
    pub title: String,
    /// The highest bitrate, or 0 for the originals.
    pub kbps: u32,
    pub songs: Vec<ListedSong>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct ListedSong {
    pub id: String,
    pub title: String,
    pub artist: String,
    pub album: String,
    pub(crate) album_artist: String,
    /// Its state when the library last listed it.
    pub state: String,
    pub file: String,
    /// An earlier version or quality, which plays until `file` is complete.
    pub previous: Option<String>,
}

impl Default for Lists {
    fn default() -> Self {
        Self { bytes_max: DEFAULT_BYTES_MAX, all: Vec::new() }
    }
}

impl Lists {
    pub fn read(store: &Store) -> Result<Self, Failure> {
        store.read(FILE)
    }

    /// Writes the lists, and deletes the files that no list needs. The caller holds the lock for
    /// downloading.
    pub fn save(&self, store: &Store) -> Result<(), Failure> {
        store.write(FILE, self)?;

        let replaced = self.songs().filter(|song| song.previous.is_some());
        let mut needed: BTreeSet<&str> =
            replaced.filter_map(|song| song.file_to_keep(store)).collect();
        needed.extend(self.songs().map(|song| song.file.as_str()));
        for name in store.names() {
            if !needed.contains(name.as_str()) {
                store.remove_song(&name)?;
            }
        }
        Ok(())
    }

    pub fn get(&self, id: &str) -> Option<&List> {
        self.all.iter().find(|list| list.id == id)
    }

    pub fn songs(&self) -> impl Iterator<Item = &ListedSong> {
        self.all.iter().flat_map(|list| &list.songs)
    }

    /// Adds a list, or replaces its earlier state.
    pub fn put(&mut self, store: &Store, mut list: List) {
        let Some(index) = self.all.iter().position(|old| old.id == list.id) else {
            return self.all.push(list);
        };

        // A song's old file stays playable until its new one is complete.
        let old = std::mem::take(&mut self.all[index].songs);
        let files: BTreeMap<&str, &str> = old
            .iter()
            .filter_map(|song| Some((song.id.as_str(), song.file_to_keep(store)?)))
            .collect();
        for song in &mut list.songs {
            let file = files.get(song.id.as_str()).copied().map(str::to_owned);
            song.previous = file.filter(|file| *file != song.file);
        }
        self.all[index] = list;
    }
}

impl List {
    /// Whether a text is its id or its whole title.
    pub fn is_named(&self, text: &str) -> bool {
        self.id == text || self.title.to_lowercase() == text.to_lowercase()
    }
}

impl ListedSong {
    pub fn new(listed: DownloadSong, kbps: u32) -> Self {
        let Row { id, title, artist, album, album_artist, state, .. } =
            listed.song.unwrap_or_default();
        let hash = blake3::hash(format!("{id} {} {kbps}", listed.version).as_bytes());
        let file = hex::encode(&hash.as_bytes()[..16]);
        Self { id, title, artist, album, album_artist, state, file, previous: None }
    }

    /// The file to play, if one is complete.
    pub fn playable(&self, store: &Store) -> Option<&str> {
        let mut files = [Some(self.file.as_str()), self.previous.as_deref()].into_iter().flatten();
        files.find(|file| store.sound(file).is_some())
    }

    /// As [`Self::playable`], but a file that can't be read for the moment counts too.
    fn file_to_keep(&self, store: &Store) -> Option<&str> {
        if store.sound(&self.file).is_some() {
            return Some(&self.file);
        }

        let mut files = [self.previous.as_deref(), Some(self.file.as_str())].into_iter().flatten();
        files.find(|file| store.may_be_complete(file))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn list(version: &str) -> List {
        let song =
            ListedSong { file: version.to_owned(), ..ListedSong::new(DownloadSong::default(), 0) };
        List { id: "likes".to_owned(), title: String::new(), kbps: 0, songs: vec![song] }
    }

    #[test]
    fn an_old_version_is_kept_while_its_info_is_unreadable_but_not_if_it_is_damaged() {
        let folder = tempfile::tempdir().expect("a folder");
        let store = Store::create(folder.path()).expect("created");
        let audio = folder.path().join("songs/old.audio");
        let info = audio.with_extension("info");
        fs::write(&audio, b"sound").expect("written");
        fs::create_dir(&info).expect("created");

        let mut lists = Lists::default();
        lists.put(&store, list("old"));
        lists.put(&store, list("new"));
        lists.save(&store).expect("saved");
        assert!(audio.exists());

        fs::remove_dir(&info).expect("removed");
        fs::write(&info, b"damaged").expect("written");
        lists.save(&store).expect("saved");
        assert!(!audio.exists());
    }
}
