//! Decodes a song at one quality, segment after segment with one decoder, and resamples it to the
//! song's own rate.

use std::sync::Arc;

use jam_audio::{CHANNELS, Input, Resampler};
use jam_media::SegmentDecoder;

use super::local::LocalRendition;
use super::track_source::SegmentReader;

/// Reads one rendition at the song's sample rate.
pub(super) struct RenditionReader {
    rendition: Arc<LocalRendition>,
    /// The segment that is being read. The decoder may be a little ahead of it.
    index: usize,
    feed: FrameReader,
    converter: Option<Converter>,
}

/// The frames of a rendition, at its own rate.
struct FrameReader {
    decoder: SegmentDecoder,
    /// The index of the segment that the decoder has.
    taken: usize,
    /// The index and the bytes of the segment that the decoder gets next.
    next: Option<(usize, Vec<u8>)>,
    /// Frames of silence that come first.
    silence: u64,
}

/// Resamples a rendition to the song's rate.
struct Converter {
    resampler: Resampler,
    /// The rendition's frames for each frame of the song.
    step: f64,
}

impl RenditionReader {
    /// Opens a rendition at a frame of the song. Returns `None` if the segment there can't be
    /// loaded or decoded.
    pub(super) fn open(
        rendition: &Arc<LocalRendition>,
        frame: u64,
        segments: &SegmentReader,
    ) -> Option<Self> {
        let index = rendition.segment_at(frame)?;
        let bytes = segments.load(rendition, index)?;
        let mut decoder = SegmentDecoder::new(rendition.manifest.clone())
            .inspect_err(|error| tracing::warn!("a song can't be decoded: {error}"))
            .ok()?;
        decoder
            .take(index, bytes)
            .inspect_err(|error| tracing::warn!("a segment can't be decoded: {error}"))
            .ok()?;

        let mut feed = FrameReader { decoder, taken: index, next: None, silence: 0 };
        let converter = if rendition.is_in_step() {
            feed.decoder.seek(frame);
            None
        } else {
            Some(feed.begin(rendition, index, frame))
        };

        let mut reader = Self { rendition: rendition.clone(), index, feed, converter };
        // Load the next segment early, so that there is time to fetch it again if it is corrupt.
        reader.prepare(segments);
        Some(reader)
    }

    pub(super) fn rendition(&self) -> &Arc<LocalRendition> {
        &self.rendition
    }

    /// The frame of the song after the current segment.
    pub(super) fn end(&self) -> u64 {
        self.rendition.segment_end(self.index)
    }

    /// Whether the next segment is loaded.
    pub(super) fn has_next_segment(&self) -> bool {
        self.feed.taken > self.index || self.feed.next.is_some()
    }

    /// Loads the next segment if it is ready, and returns whether it is loaded.
    pub(super) fn prepare(&mut self, segments: &SegmentReader) -> bool {
        if !self.has_next_segment() {
            let index = self.index + 1;
            self.feed.next = segments.load(&self.rendition, index).map(|bytes| (index, bytes));
        }
        self.has_next_segment()
    }

    /// Moves to the next segment. Returns false if that is not loaded, or if there is none.
    pub(super) fn advance(&mut self) -> bool {
        if !self.has_next_segment() {
            return false;
        }
        self.index += 1;
        true
    }

    /// Reads frames of the song. Missing frames are silence.
    pub(super) fn read(&mut self, out: &mut [f32]) {
        match &mut self.converter {
            Some(converter) => converter.resampler.run(out, converter.step, &mut self.feed),
            None => self.feed.feed(out),
        }
    }
}

impl FrameReader {
    /// Creates a converter that starts at a frame of the song, and seeks to the first frame that it
    /// needs.
    fn begin(&mut self, rendition: &LocalRendition, index: usize, frame: u64) -> Converter {
        let own = rendition.manifest.sample_rate();
        let song = rendition.song_rate();
        let mut resampler = Resampler::new(own, song);
        let step = f64::from(own) / f64::from(song);

        // The exact position in the rendition, as whole frames and a fraction.
        let whole = rendition.own_frame(frame);
        let rest = u128::from(frame) * u128::from(own) - u128::from(whole) * u128::from(song);
        let fraction = rest as f64 / f64::from(song);

        let preroll = resampler.preroll();
        resampler.begin(preroll as f64 + fraction, step);
        // Preroll from before the segment's first frame is replaced by silence.
        let first = rendition.manifest.segments()[index].first_frame;
        self.silence = (first + preroll).saturating_sub(whole);
        self.decoder.seek((whole + self.silence) - preroll);
        Converter { resampler, step }
    }
}

impl Input for FrameReader {
    /// Fills `out` with any pending silence and then with decoded samples, going on to the next
    /// segment if that is loaded. The rest is silence.
    fn feed(&mut self, out: &mut [f32]) {
        let silence = (self.silence as usize * CHANNELS).min(out.len());
        let (silent, mut rest) = out.split_at_mut(silence);
        silent.fill(0.0);
        self.silence -= (silence / CHANNELS) as u64;

        while !rest.is_empty() {
            let count = self.decoder.read(rest);
            rest = &mut rest[count * CHANNELS..];
            if count > 0 {
                continue;
            }

            let has_more = match self.next.take() {
                Some((index, bytes)) => {
                    self.taken = index;
                    self.decoder.take(index, bytes).is_ok()
                }
                None => false,
            };
            if !has_more {
                rest.fill(0.0);
                return;
            }
        }
    }
}
