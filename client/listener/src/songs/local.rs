//! The parts of a song that are on this machine: its manifests, and which of their segments are
//! ready to be played.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use arc_swap::ArcSwap;
use jam_media::Manifest;
use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;

/// A song, as far as it is cached. A player reads it while further segments arrive.
#[derive(Debug)]
pub struct LocalSong {
    /// The song.
    pub track: TrackId,
    /// Its committed length.
    pub frames: u64,
    /// Its sample rate, Hz.
    pub rate: u32,
    renditions: ArcSwap<Vec<Arc<LocalRendition>>>,
}

/// Every song that is still in use, whether it is wanted now or not.
#[derive(Debug, Default)]
pub struct LocalSongs(BTreeMap<TrackId, Weak<LocalSong>>);

/// A song at one quality.
#[derive(Debug)]
pub struct LocalRendition {
    /// The quality.
    pub quality: Quality,
    /// Its list of segments.
    pub manifest: Arc<Manifest>,
    ready: Box<[AtomicBool]>,
    /// Segments that could not be stored on the disk.
    held: Mutex<BTreeMap<usize, Vec<u8>>>,
    /// The song's sample rate, which may differ from the rendition's.
    rate: u32,
    /// The song's length at that rate.
    frames: u64,
}

impl LocalSongs {
    /// Returns an empty song that is wanted from now on. If a player still has it open from an
    /// earlier time, that instance is reused, so the player sees the new segments too.
    pub fn begin(&mut self, track: TrackId, frames: u64, rate: u32) -> Arc<LocalSong> {
        self.0.retain(|_, song| song.strong_count() > 0);

        let opened = self.0.get(&track).and_then(Weak::upgrade);
        let song = match opened.filter(|song| (song.frames, song.rate) == (frames, rate)) {
            Some(song) => {
                song.renditions.store(Arc::default());
                song
            }
            None => Arc::new(LocalSong::new(track, frames, rate)),
        };
        self.0.insert(track, Arc::downgrade(&song));
        song
    }

    /// Registers a song that a player may already have open.
    pub(super) fn adopt(&mut self, song: &Arc<LocalSong>) {
        self.0.insert(song.track, Arc::downgrade(song));
    }
}

impl LocalSong {
    /// The song that replaces this provisional one. It plays what is cached of this one until it
    /// has a manifest of its own.
    pub(super) fn replaced_by(&self, track: TrackId, frames: u64) -> Self {
        let renditions = ArcSwap::new(self.renditions());
        Self { track, frames, rate: self.rate, renditions }
    }

    /// Creates a song without any renditions.
    pub fn new(track: TrackId, frames: u64, rate: u32) -> Self {
        Self { track, frames, rate, renditions: ArcSwap::default() }
    }

    /// The qualities whose manifests are here, the best first.
    pub fn renditions(&self) -> Arc<Vec<Arc<LocalRendition>>> {
        self.renditions.load_full()
    }

    /// The rendition of one quality, if its manifest is here.
    pub fn rendition(&self, quality: Quality) -> Option<Arc<LocalRendition>> {
        self.renditions.load().iter().find(|rendition| rendition.quality == quality).cloned()
    }

    /// Adds the rendition of a quality, or replaces it. The segments that both have stay ready.
    pub fn add(&self, quality: Quality, manifest: Manifest) -> Arc<LocalRendition> {
        let ready = manifest.segments().iter().map(|_| AtomicBool::new(false)).collect();
        let added = Arc::new(LocalRendition {
            quality,
            manifest: Arc::new(manifest),
            ready,
            held: Mutex::default(),
            rate: self.rate,
            frames: self.frames,
        });

        if let Some(earlier) = self.rendition(quality) {
            added.inherit(&earlier);
        }

        let mut all = Vec::clone(&self.renditions.load());
        all.retain(|rendition| rendition.quality != quality);
        all.push(added.clone());
        all.sort_by_key(|rendition| std::cmp::Reverse(rendition.quality));
        self.renditions.store(Arc::new(all));
        added
    }

    /// Forgets a quality, because its manifest is no longer the one that the nodes have.
    pub fn remove(&self, quality: Quality) {
        let mut all = Vec::clone(&self.renditions.load());
        all.retain(|rendition| rendition.quality != quality);
        self.renditions.store(Arc::new(all));
    }

    /// Whether all frames in `from..to` are ready, at any qualities.
    pub fn covers(&self, from: u64, to: u64) -> bool {
        let renditions = self.renditions.load();
        let mut at = from;
        while at < to.min(self.frames) {
            let ends = renditions.iter().filter_map(|rendition| {
                let index = rendition.segment_at(at)?;
                rendition.is_ready(index).then(|| rendition.segment_end(index))
            });
            match ends.max() {
                Some(end) if end > at => at = end,
                _ => return false,
            }
        }
        true
    }

    /// The end of the frames that are ready without a gap from `frame` on, at any qualities. It is
    /// `frame` if there are none.
    pub fn here_until(&self, frame: u64) -> u64 {
        let renditions = self.renditions.load();
        let mut at = frame;
        while let Some(further) = renditions
            .iter()
            .filter_map(|rendition| rendition.ready_until(at))
            .max()
            .filter(|end| *end > at)
        {
            at = further;
        }
        at
    }
}

impl LocalRendition {
    fn inherit(&self, earlier: &Self) {
        let pairs = self.manifest.segments().iter().zip(earlier.manifest.segments());
        for (index, _) in pairs.enumerate().filter(|(_, (own, other))| own.hash == other.hash) {
            match earlier.held(index) {
                Some(bytes) => self.hold(index, bytes),
                None => self.set_ready(index, earlier.is_ready(index)),
            }
        }
    }

    /// Whether its manifest ends with placeholders, and so will be replaced by a longer one.
    pub(super) fn is_growing(&self) -> bool {
        self.manifest.real_segments() < self.manifest.segments().len()
    }

    /// Which segment holds a frame of the song.
    pub fn segment_at(&self, frame: u64) -> Option<usize> {
        // The last frames of a song may come after a rendition's last whole frame.
        let last = self.manifest.frames() - 1;
        self.manifest.segment_at(self.own_frame(frame).min(last))
    }

    /// As [`Self::segment_at`], but `None` past its end. That comes before the song's end if it was
    /// inherited from a provisional track whose length was underestimated.
    pub(super) fn segment_within(&self, frame: u64) -> Option<usize> {
        if frame < self.frames { self.segment_at(frame) } else { None }
    }

    /// A segment's first frame and the frame after its last, in frames of the song.
    pub fn span(&self, index: usize) -> (u64, u64) {
        let segment = &self.manifest.segments()[index];
        let is_last = index + 1 == self.manifest.segments().len();
        let end = if is_last { self.frames } else { self.song_frame(segment.end()) };
        (self.song_frame(segment.first_frame), end)
    }

    /// The frame of the song after a segment's last.
    pub(super) fn segment_end(&self, index: usize) -> u64 {
        let (_, end) = self.span(index);
        end
    }

    /// Converts a frame of the song to a frame of the rendition.
    pub fn own_frame(&self, frame: u64) -> u64 {
        scale(frame, self.manifest.sample_rate(), self.rate)
    }

    /// Whether it has the song's sample rate.
    pub fn is_in_step(&self) -> bool {
        self.manifest.sample_rate() == self.rate
    }

    /// The song's sample rate, Hz.
    pub fn song_rate(&self) -> u32 {
        self.rate
    }

    /// The first frame of the song at or after a frame of the rendition.
    fn song_frame(&self, own: u64) -> u64 {
        let to = u128::from(self.rate);
        let from = u128::from(self.manifest.sample_rate());
        u64::try_from((u128::from(own) * to).div_ceil(from)).unwrap_or(u64::MAX)
    }

    /// Whether a segment can be loaded.
    pub fn is_ready(&self, index: usize) -> bool {
        self.ready.get(index).is_some_and(|ready| ready.load(Ordering::Acquire))
    }

    /// Sets whether a segment can be loaded.
    pub fn set_ready(&self, index: usize, ready: bool) {
        if let Some(flag) = self.ready.get(index) {
            flag.store(ready, Ordering::Release);
        }
    }

    /// Keeps a segment in memory until it is released, because it could not be stored on the disk.
    pub fn hold(&self, index: usize, bytes: Vec<u8>) {
        let mut held = self.lock_held();
        held.insert(index, bytes);
        self.set_ready(index, true);
    }

    /// Marks a segment as not ready, and frees its memory.
    pub(super) fn release(&self, index: usize) {
        let mut held = self.lock_held();
        self.set_ready(index, false);
        held.remove(&index);
    }

    /// A segment that is in memory.
    pub fn held(&self, index: usize) -> Option<Vec<u8>> {
        self.lock_held().get(&index).cloned()
    }

    fn lock_held(&self) -> MutexGuard<'_, BTreeMap<usize, Vec<u8>>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether all frames of the song in `from..to` are ready.
    pub fn covers(&self, from: u64, to: u64) -> bool {
        let Some(first) = self.segment_at(from) else { return false };
        let last = self.segment_at(to.saturating_sub(1)).unwrap_or(first);
        (first..=last).all(|index| self.is_ready(index))
    }

    /// The end of the ready segments that follow each other from a frame of the song on.
    fn ready_until(&self, frame: u64) -> Option<u64> {
        if frame >= self.frames {
            return None;
        }
        let first = self.segment_at(frame)?;
        let ready = (first..self.ready.len()).take_while(|index| self.is_ready(*index));
        ready.last().map(|last| self.segment_end(last))
    }
}

/// Converts `frame` from the sample rate `from` to the rate `to`, rounding down.
fn scale(frame: u64, to: u32, from: u32) -> u64 {
    u64::try_from(u128::from(frame) * u128::from(to) / u128::from(from)).unwrap_or(u64::MAX)
}
