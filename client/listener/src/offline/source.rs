//! Downloaded songs as the player reads them. They are decrypted in memory only.

use std::collections::BTreeMap;
use std::io::{self, Read, Seek, SeekFrom};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use jam_audio::{SampleSource, SongSource};
use jam_media::Decoder;
use jam_proto::event::{Entry, Song};
use jam_proto::ids::TrackId;
use jam_proto::loudness::Gain;

use super::lists::{ListedSong, Lists};
use super::sealed::Reader;
use super::store::{Info, Store};
use crate::error::Failure;

/// The songs that are complete.
pub struct Downloaded {
    pub store: Store,
    pub songs: BTreeMap<TrackId, Playable>,
}

pub struct Playable {
    /// Its id in the library.
    pub id: String,
    pub song: Arc<Song>,
    file: String,
    has_failed: Arc<AtomicBool>,
}

impl Downloaded {
    pub fn new(store: Store, lists: &Lists) -> Self {
        let songs = lists.songs().filter_map(|listed| Playable::new(&store, listed));
        let songs = songs.map(|playable| (playable.song.track, playable)).collect();
        Self { store, songs }
    }

    /// The id under which the player knows a song, or `None` if the song is not complete.
    pub fn track(&self, listed: &ListedSong) -> Option<TrackId> {
        Some(track_of(listed)).filter(|track| self.songs.contains_key(track))
    }

    /// Whether reading a song has failed.
    pub fn has_failed(&self, track: &TrackId) -> bool {
        self.songs.get(track).is_some_and(|song| song.has_failed.load(Ordering::Relaxed))
    }

    /// Makes the next download validate a song, and fetch what is damaged.
    pub fn mark_incomplete(&self, track: &TrackId) -> Result<(), Failure> {
        let Some(Playable { file, .. }) = self.songs.get(track) else { return Ok(()) };
        self.store.set_info(file, &Info { sound: None, ..self.store.info(file) })
    }
}

impl Playable {
    /// Returns `None` unless the store has playable sound for the song.
    fn new(store: &Store, listed: &ListedSong) -> Option<Self> {
        let file = listed.playable(store)?.to_owned();
        let sound = store.sound(&file)?;
        let ListedSong { id, title, artist, album, album_artist, .. } = listed.clone();
        let song = Song {
            track: track_of(listed),
            title,
            artist,
            album,
            album_artist,
            frames: sound.frames,
            sample_rate: sound.sample_rate,
            own_gain: sound.gain_millibels.map(Gain),
            titled: false,
        };
        Some(Self { id, song: Arc::new(song), file, has_failed: Arc::default() })
    }

    fn open(&self, store: &Store) -> Result<Box<dyn SampleSource>, String> {
        let bytes = store.info(&self.file).bytes;
        let reader = store.reader(&self.file, bytes).map_err(|error| error.to_string())?;
        let source =
            jam_media::source(Watched { reader, has_failed: self.has_failed.clone() }, bytes);
        let decoder = Decoder::open(source, self.song.frames, self.song.sample_rate);
        Ok(Box::new(decoder.map_err(|error| error.to_string())?))
    }
}

impl SongSource for Downloaded {
    fn open(&self, entry: &Entry) -> Option<Result<Box<dyn SampleSource>, String>> {
        let song = self.songs.get(&entry.track)?;
        Some(song.open(&self.store).inspect_err(|_| song.has_failed.store(true, Ordering::Relaxed)))
    }

    fn has(&self, track: &TrackId, _from: u64, _to: u64) -> bool {
        self.songs.contains_key(track)
    }

    fn here_until(&self, track: &TrackId, frame: u64) -> u64 {
        if self.songs.contains_key(track) { u64::MAX } else { frame }
    }
}

/// Sets a flag when a read fails, because the decoder only turns that into silence.
struct Watched {
    reader: Reader,
    has_failed: Arc<AtomicBool>,
}

impl Read for Watched {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        self.reader.read(out).inspect_err(|_| self.has_failed.store(true, Ordering::Relaxed))
    }
}

impl Seek for Watched {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.reader.seek(to)
    }
}

/// A track id for the player. It only has to be unique within this process.
fn track_of(listed: &ListedSong) -> TrackId {
    TrackId(*blake3::hash(listed.file.as_bytes()).as_bytes())
}
