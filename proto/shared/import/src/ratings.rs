//! What a person has starred, rated and played in another player.

use std::collections::{BTreeMap, BTreeSet};

use jam_files::lists::itunes::{self, Opinion};
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::playlists::IMPORT_BATCH_MAX;
use jam_proto::wire::v1::{ImportedRecord, ListedSong};
use prost::Message;

use crate::listing::listed;

/// At most this many of an album's songs are used to recognise it.
const ALBUM_SONGS_MAX: usize = 30;
/// This leaves space for the framing of the records, and for the other fields of a request.
const BATCH_BYTES_MAX: usize = REQUEST_BYTES_MAX - 4096;
/// The length of a hash, which JSON must hold as a number.
const HASH_BYTES: usize = 6;

/// What was read from the other player.
#[derive(Default)]
pub struct Export {
    /// The songs that are marked, or are on a marked album.
    pub songs: Vec<ListedSong>,
    pub marked: Vec<Marked>,
    /// How many playlists the source has. This command does not import them.
    pub playlists: usize,
    /// Whether the source may have marks on things that are not listed here at all. A server leaves
    /// out the songs of a disk that is away.
    pub is_partial: bool,
    /// A hash of the account or the library.
    pub(crate) source: u64,
    /// The keys of all songs, marked or not, and of their albums and artists.
    pub(crate) listed: BTreeSet<u64>,
    /// How many songs have had each key of names.
    namesakes: BTreeMap<u64, u64>,
}

/// Something that is starred, rated or played. The record has no id yet.
pub struct Marked {
    pub subject: Subject,
    pub title: String,
    pub artist: String,
    pub record: ImportedRecord,
    pub(crate) keys: Keys,
}

/// What recognizes a row in a later export of its source. These hashes are stored, so what goes
/// into them must not change.
#[derive(Clone, Copy)]
pub(crate) struct Keys {
    pub names: u64,
    /// 0 if the row has no id.
    pub foreign_id: u64,
}

/// The kind of item that is marked. The numbers are indexes into [`Export::songs`].
pub enum Subject {
    Song(usize),
    /// An album without songs is searched for by its title and artist.
    Album(Vec<usize>),
    Artist,
}

impl Export {
    /// `source` is the same in all exports of one account or library.
    pub fn of(source: &str) -> Self {
        Self { source: hash(&[source]), ..Self::default() }
    }

    /// Keeps a song if it is marked itself, or is needed to recognise its marked `album`. Its id in
    /// the other player may be empty.
    pub fn add_song(
        &mut self,
        song: ListedSong,
        foreign_id: &str,
        record: ImportedRecord,
        album: Option<&mut Marked>,
    ) {
        let title = if song.title.is_empty() { song.path.clone() } else { song.title.clone() };
        let secs = (song.length_ms / 1000).to_string();
        let mut keys = Keys::new("song", &[&title, &song.artist, &song.album, &secs], foreign_id);
        // Songs with equal tags are told apart by their order.
        let earlier = self.namesakes.entry(keys.names).or_default();
        keys.names += *earlier;
        *earlier += 1;
        self.list(keys);
        self.list(Keys::of_artist(&song.artist));

        let index = self.songs.len();
        let mut is_needed = is_marked(&record);
        if is_needed {
            let artist = song.artist.clone();
            self.marked.push(Marked { subject: Subject::Song(index), title, artist, record, keys });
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

    /// Notes that the source has an album and its artist, whether or not they are marked.
    pub fn list_album(&mut self, title: &str, artist: &str, foreign_id: &str) {
        self.list(Keys::new("album", &[title, artist], foreign_id));
        self.list(Keys::of_artist(artist));
    }

    /// Whether it has more than a list of liked songs can hold.
    pub fn has_more_than_likes(&self) -> bool {
        self.marked.iter().any(|Marked { subject, record, .. }| {
            !matches!(subject, Subject::Song(_)) || record.rating > 0 || record.plays > 0
        })
    }

    fn list(&mut self, keys: Keys) {
        self.listed.extend(keys.all());
    }
}

impl Marked {
    pub fn album(title: String, artist: String, foreign_id: &str, record: ImportedRecord) -> Self {
        let keys = Keys::new("album", &[&title, &artist], foreign_id);
        Self { subject: Subject::Album(Vec::new()), title, artist, record, keys }
    }

    pub fn artist(name: String, record: ImportedRecord) -> Self {
        let keys = Keys::of_artist(&name);
        Self { subject: Subject::Artist, title: name, artist: String::new(), record, keys }
    }
}

impl Keys {
    fn new(kind: &str, names: &[&str], foreign_id: &str) -> Self {
        let foreign_id = if foreign_id.is_empty() { 0 } else { hash(&[kind, "id", foreign_id]) };
        Self { names: hash(&[&[kind][..], names].concat()), foreign_id }
    }

    fn of_artist(name: &str) -> Self {
        Self::new("artist", &[name], "")
    }

    pub fn all(self) -> impl Iterator<Item = u64> {
        [self.names, self.foreign_id].into_iter().filter(|key| *key != 0)
    }
}

pub(crate) fn hash(parts: &[&str]) -> u64 {
    let hash = blake3::hash(parts.join("\0").as_bytes());
    hash.as_bytes()[..HASH_BYTES].iter().fold(0, |sum, byte| (sum << 8) | u64::from(*byte))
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

    let mut export = Export {
        playlists: library.playlists.len(),
        is_partial: library.is_one_playlist,
        ..Export::of(&format!("itunes {}", library.persistent_id))
    };
    let mut albums = BTreeMap::new();
    for track in library.tracks {
        let title = &track.entry.album;
        let artist =
            if track.album_artist.is_empty() { &track.entry.artist } else { &track.album_artist };
        export.list_album(title, artist, "");

        let album_record = record(track.album_opinion);
        let mut album = None;
        if is_marked(&album_record) {
            let new_album = Marked::album(title.clone(), artist.clone(), "", album_record);
            album = Some(albums.entry((title.clone(), artist.clone())).or_insert(new_album));
        }

        let song_record = ImportedRecord {
            plays: track.plays,
            played_unix: track.played_unix,
            ..record(track.opinion)
        };
        export.add_song(listed(track.entry), &track.persistent_id, song_record, album);
    }

    export.marked.extend(albums.into_values());
    export
}

/// Splits records into the batches of `Ratings.Import`. Without records, there is one empty batch.
pub fn batches(records: &[ImportedRecord]) -> Vec<&[ImportedRecord]> {
    let mut all = Vec::new();
    let mut first = 0;
    let mut bytes = 0;
    for (index, record) in records.iter().enumerate() {
        if index - first == IMPORT_BATCH_MAX || bytes + record.encoded_len() > BATCH_BYTES_MAX {
            all.push(&records[first..index]);
            first = index;
            bytes = 0;
        }
        bytes += record.encoded_len();
    }
    all.push(&records[first..]);
    all
}

pub fn is_marked(record: &ImportedRecord) -> bool {
    record.starred || record.rating > 0 || record.plays > 0
}
