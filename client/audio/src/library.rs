//! A small cache of open songs, which keeps their decoders for reuse.

use std::collections::VecDeque;
use std::sync::Arc;

use jam_proto::event::Entry;
use jam_proto::ids::{EntryId, TrackId};

use super::due::Song;
use super::live::{LiveChunks, LiveSource, StreamKey};
use super::ring::CHANNELS;
use super::{SampleSource, SongSource};

/// Stands in for a decoder when the output is not audible.
struct SilentSource;

impl SampleSource for SilentSource {
    fn seek(&mut self, _frame: u64) {}

    fn read(&mut self, out: &mut [f32]) -> usize {
        out.fill(0.0);
        out.len() / CHANNELS
    }

    fn failure(&self) -> Option<&str> {
        None
    }
}

/// Opens songs, and keeps a few of them open.
pub struct Library {
    /// The live sound on this machine.
    pub live: Arc<LiveChunks>,
    /// The clock epoch whose chunks are played.
    pub epoch: u64,
    songs: Arc<dyn SongSource>,
    audible: bool,
    normalizes: bool,
    open: Vec<(EntryId, Box<dyn SampleSource>)>,
    /// The tracks with which the latest entries were opened. A provisional one gets replaced.
    opened_as: VecDeque<(EntryId, TrackId)>,
    /// Songs that can't be opened, and when to try again, by the caller's clock.
    not_before: Vec<(TrackId, i64)>,
}

/// The current song, the next, and the one before.
const OPEN_MAX: usize = 3;
/// More than the open songs, and those that the mixer holds.
const OPENED_AS_MAX: usize = 4 * OPEN_MAX;
/// A song is played only if 1/20 s of it is available. These 50 ms are longer than a rendered
/// block, and longer than a fade.
const MOMENTS_PER_SECOND: u32 = 20;
/// The wait before another attempt to open a song.
const RETRY_NS: i64 = 1_000_000_000;

impl Library {
    /// Creates a cache over `songs`. If the output is not `audible`, nothing is decoded.
    pub fn new(songs: Arc<dyn SongSource>, audible: bool, normalizes: bool) -> Self {
        Self {
            live: Arc::default(),
            epoch: 0,
            songs,
            audible,
            normalizes,
            open: Vec::new(),
            opened_as: VecDeque::with_capacity(OPENED_AS_MAX),
            not_before: Vec::new(),
        }
    }

    /// The factor that normalizes a song's loudness, or 1 if normalization is off.
    pub fn gain(&self, entry: &Entry) -> f32 {
        if self.normalizes { entry.gain.factor() } else { 1.0 }
    }

    /// Whether the output is audible.
    pub fn audible(&self) -> bool {
        self.audible
    }

    /// Whether a song can be played from `frame` on: at least 50 ms are available, and it has not
    /// just failed to open.
    pub fn has(&self, song: &Song, frame: u64, now_ns: i64) -> bool {
        let moment = u64::from(song.rate / MOMENTS_PER_SECOND);
        if song.first_chunk.is_some() {
            return self.here_until(song, frame, now_ns) >= frame + moment;
        }
        self.may_open(&song.track, now_ns) && self.songs.has(&song.track, frame, frame + moment)
    }

    /// The frame up to which a song can be played without a gap, starting at `frame`.
    pub fn here_until(&self, song: &Song, frame: u64, now_ns: i64) -> u64 {
        if let Some(first) = song.first_chunk {
            return self.live.here_until(self.key(song.entry), first, frame);
        }
        if self.may_open(&song.track, now_ns) {
            self.songs.here_until(&song.track, frame).min(song.frames)
        } else {
            frame
        }
    }

    /// Returns a decoder of live sound whose frames count from the chunk `first`.
    pub fn open_live(&self, stream: EntryId, first: i64) -> Box<dyn SampleSource> {
        if !self.audible {
            return Box::new(SilentSource);
        }
        Box::new(LiveSource::new(self.live.clone(), self.key(stream), first))
    }

    fn key(&self, stream: EntryId) -> StreamKey {
        StreamKey { stream, epoch: self.epoch }
    }

    fn may_open(&self, track: &TrackId, now_ns: i64) -> bool {
        !self.not_before.iter().any(|(failed, again_at)| failed == track && *again_at > now_ns)
    }

    /// Returns the song's decoder, at an arbitrary position. The caller owns it until
    /// [`Self::give_back`].
    pub fn take(&mut self, entry: &Entry, now_ns: i64) -> Option<Box<dyn SampleSource>> {
        self.close_if_replaced(entry);
        match self.open.iter().position(|(id, _)| *id == entry.id) {
            Some(index) => Some(self.open.remove(index).1),
            None => self.open(entry, now_ns),
        }
    }

    /// Drops the decoder of an entry that has got another track since it was opened.
    fn close_if_replaced(&mut self, entry: &Entry) {
        if self.opened_as.iter().any(|(id, track)| *id == entry.id && *track != entry.track) {
            self.open.retain(|(id, _)| *id != entry.id);
        }
    }

    fn record_opening(&mut self, entry: &Entry) {
        self.opened_as.retain(|(id, _)| *id != entry.id);
        if self.opened_as.len() == OPENED_AS_MAX {
            self.opened_as.pop_front();
        }
        self.opened_as.push_back((entry.id, entry.track));
    }

    /// Notes that the song failed to open, so that it is retried only after `RETRY_NS`.
    fn defer_retry(&mut self, track: TrackId, now_ns: i64) {
        self.not_before.push((track, now_ns + RETRY_NS));
    }

    /// Returns a decoder to the cache.
    pub fn give_back(&mut self, id: EntryId, sound: Box<dyn SampleSource>) {
        if let Some(failure) = sound.failure() {
            // Drop the decoder so that the song is reopened: the file may have been replaced.
            tracing::warn!("a part of entry {id} is silence: {failure}");
            return;
        }

        if self.open.len() >= OPEN_MAX {
            self.open.remove(0);
        }
        self.open.push((id, sound));
    }

    /// Opens a song ahead of time, since that may take a while.
    pub fn prepare(&mut self, entry: &Entry, now_ns: i64) {
        if self.open.iter().all(|(id, _)| *id != entry.id)
            && let Some(sound) = self.open(entry, now_ns)
        {
            self.give_back(entry.id, sound);
        }
    }

    /// Opens an entry's sound. A song that fails to open is logged, and is not tried again until
    /// its retry time. A player that is not audible gets silence in place of the sound.
    fn open(&mut self, entry: &Entry, now_ns: i64) -> Option<Box<dyn SampleSource>> {
        self.not_before.retain(|(_, again_at)| *again_at > now_ns);
        if self.not_before.iter().any(|(failed, _)| *failed == entry.track) {
            return None;
        }

        let opened = self.songs.open(entry)?;
        self.record_opening(entry);
        if !self.audible {
            return Some(Box::new(SilentSource));
        }

        match opened {
            Ok(sound) => Some(sound),
            Err(error) => {
                tracing::warn!("can't play '{}': {error}", entry.title);
                self.defer_retry(entry.track, now_ns);
                None
            }
        }
    }
}
