//! What was downloaded: playlists, albums and likes, each with its songs. Lists share the file of a
//! song at one quality.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::wire::v1::{DownloadSong, EpisodeProgress, Row};
use serde::{Deserialize, Serialize};

use super::store::Store;
use crate::error::Failure;

pub(super) const FILE: &str = "lists";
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
    /// An earlier version, quality or file of the song, which plays until `file` is complete.
    pub previous: Option<String>,
    /// The ids of the other files of its recording. Only a list that was just read has them.
    #[serde(skip)]
    other_ids: Vec<String>,
    /// The cluster's position in an episode. Only a list that was just read has it.
    #[serde(skip)]
    pub(super) progress: Option<EpisodeProgress>,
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

    /// Deletes the files that no list needs, and then writes the lists, for which a full disk had
    /// no space before. The caller holds the lock for downloading.
    pub fn save(&self, store: &Store) -> Result<(), Failure> {
        let replaced = self.songs().filter(|song| song.previous.is_some());
        let mut needed: BTreeSet<&str> =
            replaced.filter_map(|song| song.file_to_keep(store)).collect();
        needed.extend(self.songs().map(|song| song.file.as_str()));
        for name in store.names() {
            if !needed.contains(name.as_str()) {
                store.remove_song(&name)?;
            }
        }

        store.write(FILE, self)
    }

    pub fn get(&self, id: &str) -> Option<&List> {
        self.all.iter().find(|list| list.id == id)
    }

    pub fn songs(&self) -> impl Iterator<Item = &ListedSong> {
        self.all.iter().flat_map(|list| &list.songs)
    }

    /// Gives a list a new id, or drops it if another list has that already.
    pub fn rename(&mut self, old_id: &str, new_id: &str) {
        if self.get(new_id).is_some() {
            self.all.retain(|list| list.id != old_id);
        } else if let Some(list) = self.all.iter_mut().find(|list| list.id == old_id) {
            new_id.clone_into(&mut list.id);
        }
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
            let mut ids = std::iter::once(&song.id).chain(&song.other_ids);
            let file = ids.find_map(|id| files.get(id.as_str())).copied().map(str::to_owned);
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
        let DownloadSong { song, version, other_ids, progress } = listed;
        let Row { id, title, artist, album, album_artist, state, .. } = song.unwrap_or_default();
        let hash = blake3::hash(format!("{id} {version} {kbps}").as_bytes());
        let file = hex::encode(&hash.as_bytes()[..16]);
        let previous = None;
        Self { id, title, artist, album, album_artist, state, file, previous, other_ids, progress }
    }

    /// Whether it is this song, or another file of its recording.
    pub(super) fn stands_for(&self, id: &str) -> bool {
        self.id == id || self.other_ids.iter().any(|other| other == id)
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
