//! What a person has starred, rated and played in another player.

use std::collections::BTreeMap;

use jam_files::lists::itunes::{self, Opinion};
use jam_proto::wire::v1::{ImportedRecord, ListedSong};

use crate::lists::listed;

/// At most this many of an album's songs are used to recognise it.
const ALBUM_SONGS_MAX: usize = 30;

/// What was read from the other player.
#[derive(Default)]
pub struct Export {
    /// The songs that are marked, or are on a marked album.
    pub songs: Vec<ListedSong>,
    pub marked: Vec<Marked>,
    /// How many playlists the source has. This command does not import them.
    pub playlists: usize,
}

/// Something that is starred, rated or played. The record has no id yet.
pub struct Marked {
    pub subject: Subject,
    pub title: String,
    pub artist: String,
    pub record: ImportedRecord,
}

/// The kind of item that is marked. The numbers are indexes into [`Export::songs`].
pub enum Subject {
    Song(usize),
    Album(Vec<usize>),
    Artist,
}

impl Export {
    /// Keeps a song if it is marked itself, or is needed to recognise its marked `album`.
    pub fn add_song(
        &mut self,
        song: ListedSong,
        record: ImportedRecord,
        album: Option<&mut Marked>,
    ) {
        let index = self.songs.len();
        let mut is_needed = is_marked(&record);
        if is_needed {
            let title = if song.title.is_empty() { song.path.clone() } else { song.title.clone() };
            self.marked.push(Marked {
                subject: Subject::Song(index),
                title,
                artist: song.artist.clone(),
                record,
            });
        }

        if let Some(Marked { subject: Subject::Album(songs), .. }) = album
            && songs.len() < ALBUM_SONGS_MAX
        {
            songs.push(index);
            is_needed = true;
        }

        if is_needed {
            self.songs.push(song);
        }
    }
}

impl Subject {
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Song(_) => "song",
            Self::Album(_) => "album",
            Self::Artist => "artist",
        }
    }
}

/// Collects the likes, ratings and play counts of an iTunes library. An album is identified by its
/// title and artist.
pub fn of_itunes(library: itunes::Library) -> Export {
    let record = |opinion: Opinion| ImportedRecord {
        starred: opinion.is_loved,
        rating: opinion.stars,
        ..Default::default()
    };

    let mut export = Export { playlists: library.playlists.len(), ..Export::default() };
    let mut albums = BTreeMap::new();
    for track in library.tracks {
        let album_record = record(track.album_opinion);
        let mut album = None;
        if is_marked(&album_record) {
            let title = track.entry.album.clone();
            let artist = if track.album_artist.is_empty() {
                track.entry.artist.clone()
            } else {
                track.album_artist.clone()
            };
            let key = (title.clone(), artist.clone());
            let subject = Subject::Album(Vec::new());
            let new_album = Marked { subject, title, artist, record: album_record };
            album = Some(albums.entry(key).or_insert(new_album));
        }

        let song_record = ImportedRecord {
            plays: track.plays,
            played_unix: track.played_unix,
            ..record(track.opinion)
        };
        export.add_song(listed(track.entry), song_record, album);
    }

    export.marked.extend(albums.into_values());
    export
}

/// Puts records into the order in which they are sent. A node takes the last like for the newest.
pub fn sort(records: &mut [ImportedRecord]) {
    records.sort_by_key(|record| record.starred_unix);
}

pub fn is_marked(record: &ImportedRecord) -> bool {
    record.starred || record.rating > 0 || record.plays > 0
}
