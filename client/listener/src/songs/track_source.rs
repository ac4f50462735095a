//! A song's samples, which are read while its segments arrive, at the best quality that is cached.
//!
//! The player must ask first which frames are available, because missing ones are silence. The
//! quality changes only in a segment's last moments, with a short cross-fade between two decoders.
//! All qualities have the same sound on the same timeline, so only the difference in quality can be
//! audible.

use std::sync::Arc;

use jam_audio::{CHANNELS, SampleSource, cross_fade};
use jam_proto::quality::Quality;
use tokio::sync::Notify;

use super::disk::DiskCache;
use super::local::{LocalRendition, LocalSong};
use super::rendition_reader::RenditionReader;

/// A song that is being read.
pub struct TrackSource {
    song: Arc<LocalSong>,
    segments: SegmentReader,
    /// The frame that is read next.
    at: u64,
    current: Option<RenditionReader>,
    /// The end of the last segment for which the following quality was chosen.
    decided: u64,
    /// The running cross-fade to another quality.
    next: Option<Switch>,
    /// The samples of the other quality during a cross-fade.
    mixed: Vec<f32>,
    failure: Option<String>,
    /// How many frames were missing.
    missing: u64,
}

/// A change to another quality.
struct Switch {
    reader: RenditionReader,
    /// The frame at which the cross-fade begins.
    from: u64,
}

/// Loads segments, and signals those that can't be loaded.
#[derive(Clone)]
pub struct SegmentReader {
    /// The files.
    pub disk: DiskCache,
    /// Notified when a segment that was marked as ready can't be loaded.
    pub lost: Arc<Notify>,
}

/// A cross-fade lasts for 10 ms. It begins 20 ms before the segment ends.
const FADES_PER_SECOND: u32 = 100;
/// Another quality is used only if it is cached for a second divided by this beyond the current
/// segment.
const SWITCH_AHEAD_DIVISOR: u32 = 2;
/// A gap of up to this many frames is not a failure if a ready segment follows it. Such a gap is
/// the preroll that a resampler needs before its first frame.
const SMALL_GAP: u64 = 1024;

impl SegmentReader {
    /// Loads a segment. Blocks. One that is missing or corrupt is marked as not ready.
    pub fn load(&self, rendition: &LocalRendition, index: usize) -> Option<Vec<u8>> {
        self.read(rendition, index, DiskCache::load)
    }

    /// The same for a segment that is not about to be played.
    pub(super) fn verify(&self, rendition: &LocalRendition, index: usize) -> Option<Vec<u8>> {
        self.read(rendition, index, DiskCache::verify)
    }

    /// Returns a ready segment from memory, or else through `from_disk`. If that fails, it marks
    /// the segment as not ready and notifies `lost`.
    fn read(
        &self,
        rendition: &LocalRendition,
        index: usize,
        from_disk: impl FnOnce(&DiskCache, &[u8; 32]) -> std::io::Result<Option<Vec<u8>>>,
    ) -> Option<Vec<u8>> {
        if !rendition.is_ready(index) {
            return None;
        }
        if let Some(held) = rendition.held(index) {
            return Some(held);
        }

        let hash = &rendition.manifest.segments().get(index)?.hash;
        match from_disk(&self.disk, hash) {
            Ok(Some(bytes)) => return Some(bytes),
            Ok(None) => tracing::warn!("a segment in the song cache is missing or corrupt"),
            Err(error) => tracing::warn!("can't read the song cache: {error}"),
        }

        rendition.set_ready(index, false);
        self.lost.notify_one();
        None
    }
}

impl TrackSource {
    /// Opens a song at its beginning.
    pub fn new(song: Arc<LocalSong>, segments: SegmentReader) -> Self {
        Self {
            song,
            segments,
            at: 0,
            current: None,
            decided: 0,
            next: None,
            mixed: Vec::new(),
            failure: None,
            missing: 0,
        }
    }

    /// Reads some frames, at least one.
    fn step(&mut self, out: &mut [f32]) -> u64 {
        if self.current.is_none() {
            self.current = self.open();
        }
        let Some(current) = &mut self.current else { return self.gap(out) };

        let wanted = (out.len() / CHANNELS) as u64;
        let fade = u64::from(self.song.rate / FADES_PER_SECOND).max(1);
        let end = current.end();
        let decides_at = end.saturating_sub(2 * fade);
        if self.at < decides_at {
            let count = wanted.min(decides_at - self.at);
            current.read(&mut out[..count as usize * CHANNELS]);
            return count;
        }

        if self.next.is_none() && self.decided != end && end < self.song.frames {
            self.decided = end;
            self.decide(end, fade);
        }
        match &self.next {
            Some(switch) => self.cross(out, switch.from, fade),
            None => self.read_to(out, end),
        }
    }

    /// Chooses the best cached quality for what follows the current segment, and starts a
    /// cross-fade if that is another one.
    fn decide(&mut self, end: u64, fade: u64) {
        let Some(current) = &mut self.current else { return };
        let far = (end + u64::from(self.song.rate / SWITCH_AHEAD_DIVISOR)).min(self.song.frames);
        // The cross-fade reads from the current segment, so it must end there, with half a fade to
        // spare.
        let has_room_to_fade = self.at + fade + fade / 2 <= end;

        // The renditions are sorted best first.
        for rendition in self.song.renditions().iter() {
            if Arc::ptr_eq(rendition, current.rendition()) {
                if current.prepare(&self.segments) {
                    return;
                }
            } else if has_room_to_fade
                && rendition.covers(self.at, far)
                && let Some(reader) = RenditionReader::open(rendition, self.at, &self.segments)
            {
                self.next = Some(Switch { reader, from: self.at });
                return;
            }
        }
    }

    /// Reads on to the segment's end.
    fn read_to(&mut self, out: &mut [f32], end: u64) -> u64 {
        let Some(current) = &mut self.current else { return 0 };
        let count = ((out.len() / CHANNELS) as u64).min(end.saturating_sub(self.at));
        current.read(&mut out[..count as usize * CHANNELS]);
        if self.at + count >= end {
            if current.advance() {
                // Load the next segment early, so that there is time to fetch it again if it is
                // corrupt.
                current.prepare(&self.segments);
            } else {
                self.current = None;
            }
        }
        count
    }

    /// Reads both qualities, and cross-fades from the current one to the next.
    fn cross(&mut self, out: &mut [f32], from: u64, fade: u64) -> u64 {
        let (Some(current), Some(switch)) = (&mut self.current, &mut self.next) else {
            return 0;
        };

        let passed = self.at - from;
        let count = ((out.len() / CHANNELS) as u64).min(fade - passed);
        let out = &mut out[..count as usize * CHANNELS];
        current.read(out);
        self.mixed.resize(out.len(), 0.0);
        switch.reader.read(&mut self.mixed);
        cross_fade(out, &self.mixed, passed, fade);

        if passed + count == fade {
            self.current = self.next.take().map(|switch| switch.reader);
            self.decided = 0;
        }
        count
    }

    fn open(&self) -> Option<RenditionReader> {
        let all = self.song.renditions();
        all.iter().find_map(|rendition| RenditionReader::open(rendition, self.at, &self.segments))
    }

    /// Outputs silence for frames that are not cached, and returns their number. If a ready segment
    /// begins within `SMALL_GAP` frames, the silence only bridges that gap. Otherwise this also
    /// records a failure and counts the frames as missing.
    fn gap(&mut self, out: &mut [f32]) -> u64 {
        let wanted = (out.len() / CHANNELS) as u64;
        let all = self.song.renditions();
        let soon = all.iter().filter_map(|rendition| {
            let index = rendition.segment_at(self.at + SMALL_GAP)?;
            let (start, _) = rendition.span(index);
            (rendition.is_ready(index) && start > self.at).then(|| start - self.at)
        });

        let count = match soon.min() {
            Some(gap) => wanted.min(gap),
            None => {
                self.failure = Some("a part of it is not here (any more)".to_owned());
                self.missing += wanted;
                wanted
            }
        };
        out[..count as usize * CHANNELS].fill(0.0);
        count
    }
}

impl SampleSource for TrackSource {
    fn seek(&mut self, frame: u64) {
        if frame != self.at {
            self.current = None;
            self.next = None;
            self.at = frame;
            self.decided = 0;
        }
    }

    fn read(&mut self, out: &mut [f32]) -> usize {
        let left = self.song.frames.saturating_sub(self.at);
        let wanted = ((out.len() / CHANNELS) as u64).min(left) as usize;
        let mut done = 0;
        while done < wanted {
            let count = self.step(&mut out[done * CHANNELS..wanted * CHANNELS]);
            self.at += count;
            done += count as usize;
        }
        done
    }

    fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    fn missing(&self) -> u64 {
        self.missing
    }

    fn quality(&self) -> Option<Quality> {
        self.current.as_ref().map(|current| current.rendition().quality)
    }
}

#[cfg(test)]
mod tests;
