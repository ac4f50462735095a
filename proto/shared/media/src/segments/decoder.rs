//! Verifies segments and decodes them to samples.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use symphonia::core::packet::Packet;
use symphonia::core::units::{Duration, Timestamp};

use super::framing::{self, Bookmark, Packets};
use super::wire::Fault;
use super::{Manifest, SegmentInfo, frames_max};
use crate::Refusal;
use crate::demux::PositionedPacket;
use crate::packet_decoder::PacketDecoder;

/// Decodes a song's segments, one at a time and in any order. The output is always stereo, and has
/// exactly the frames that the manifest lists.
///
/// If a segment is decoded on its own, its samples depend only on its bytes and the manifest. If
/// the previous segment was just read to its end, the codec keeps its state, and the result is the
/// same as if the song had never been cut.
///
/// ```no_run
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let manifest = std::sync::Arc::new(jam_media::Manifest::decode(&[])?);
/// # let fetch = |_| Vec::new();
/// let from = 220_500;
/// let index = manifest.segment_at(from).ok_or("past the end")?;
/// let mut song = jam_media::SegmentDecoder::new(manifest)?;
/// song.take(index, fetch(index))?;
/// song.seek(from);
/// let mut samples = [0.0; 2 * 1024];
/// let frames = song.read(&mut samples);
/// assert_eq!(song.position(), from + frames as u64);
/// # Ok(())
/// # }
/// ```
pub struct SegmentDecoder {
    manifest: Arc<Manifest>,
    packet_decoder: PacketDecoder,
    current: Option<LoadedSegment>,
    /// The frame of the song that is read next.
    position: u64,
    /// The interleaved samples of the packet that was decoded last.
    buffer: Vec<f32>,
}

struct LoadedSegment {
    index: usize,
    info: SegmentInfo,
    bytes: Vec<u8>,
    /// The packet that is decoded next.
    next: Bookmark,
    /// The frames up to the end of the decoder's buffer, counted from the start of the preroll.
    decoded_frames: u64,
}

/// Why some bytes are not the expected segment of a song.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SegmentError {
    /// The song has fewer segments.
    #[error("the song has no segment {index}, only {segments}")]
    NoSuchSegment {
        /// The index that was asked for, counted from 0.
        index: usize,
        /// The number of segments that the song has.
        segments: usize,
    },
    /// The bytes are truncated, or belong to another segment.
    #[error("segment {index} has {found} bytes, but {expected} by the manifest; fetch it again")]
    WrongSize {
        /// The segment's index.
        index: usize,
        /// The size of the given bytes.
        found: usize,
        /// The size in the manifest.
        expected: u32,
    },
    /// The bytes are damaged, or belong to another segment.
    #[error("segment {index} is not what the manifest says; fetch it again")]
    WrongHash {
        /// The segment's index.
        index: usize,
    },
    /// The bytes match the manifest but are malformed, so a faulty node made both.
    #[error("segment {index} can't be read: {why}")]
    Damaged {
        /// The segment's index.
        index: usize,
        /// What is wrong with it.
        why: &'static str,
    },
}

impl Manifest {
    /// Verifies that `bytes` are a segment of this song: their size, their hash and their
    /// structure.
    pub fn check(&self, index: usize, bytes: &[u8]) -> Result<&SegmentInfo, SegmentError> {
        let segments = self.segments.len();
        let info =
            self.segments.get(index).ok_or(SegmentError::NoSuchSegment { index, segments })?;

        let found = bytes.len();
        let expected = info.bytes;
        if found as u64 != u64::from(expected) {
            return Err(SegmentError::WrongSize { index, found, expected });
        }
        if blake3::hash(bytes) != info.hash {
            return Err(SegmentError::WrongHash { index });
        }

        let frames = info.preroll_frames + info.frames;
        framing::check(bytes, frames, frames_max(self.sample_rate()))
            .map_err(|why: Fault| SegmentError::Damaged { index, why })?;
        Ok(info)
    }
}

impl SegmentDecoder {
    /// Creates a decoder for a song's segments. It has no segment loaded yet.
    ///
    /// # Errors
    /// If there is no decoder for the manifest's codec and headers.
    pub fn new(manifest: Arc<Manifest>) -> Result<Self, Refusal> {
        let packet_decoder = PacketDecoder::new(&manifest.config.params())?;
        Ok(Self { manifest, packet_decoder, current: None, position: 0, buffer: Vec::new() })
    }

    /// Verifies and loads a segment. Reading continues at its first frame.
    ///
    /// # Errors
    /// If the bytes are not that segment. The decoder is then unchanged.
    pub fn take(&mut self, index: usize, bytes: Vec<u8>) -> Result<(), SegmentError> {
        let info = *self.manifest.check(index, &bytes)?;
        let is_continuation = self.current.as_ref().is_some_and(|previous| {
            previous.index.checked_add(1) == Some(index) && self.position == previous.info.end()
        });

        let mut segment =
            LoadedSegment { index, info, bytes, next: Bookmark::default(), decoded_frames: 0 };
        segment.rewind();
        if is_continuation {
            // The previous segment may end with packets without frames, which this one needs.
            while self.decode_next() {}
            segment.skip_preroll();
        } else {
            self.packet_decoder = fresh_decoder(&self.manifest);
        }

        self.current = Some(segment);
        self.position = info.first_frame;
        self.buffer.clear();
        Ok(())
    }

    /// The frame of the song that [`SegmentDecoder::read`] returns next.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Seeks to a frame of the song, clamped to the loaded segment. The next read decodes all
    /// packets up to that frame.
    pub fn seek(&mut self, frame: u64) {
        let Some(segment) = &mut self.current else { return };

        let frame = frame.clamp(segment.info.first_frame, segment.info.end());
        if frame < self.position {
            segment.rewind();
            self.packet_decoder = fresh_decoder(&self.manifest);
            self.buffer.clear();
        }
        self.position = frame;
    }

    /// Fills `out` with interleaved stereo frames and returns their number. It is less than `out`
    /// holds only at the end of the segment. Packets that do not decode become silence.
    pub fn read(&mut self, out: &mut [f32]) -> usize {
        let Some(info) = self.current.as_ref().map(|segment| segment.info) else { return 0 };
        let left = usize::try_from(info.end() - self.position).unwrap_or(usize::MAX);
        let wanted = left.min(out.len() / 2);

        let mut done = 0;
        while done < wanted {
            let unfilled = &mut out[done * 2..wanted * 2];
            let buffered = self.buffered();
            let samples = buffered.len().min(unfilled.len());
            unfilled[..samples].copy_from_slice(&buffered[..samples]);
            done += samples / 2;
            self.position += samples as u64 / 2;

            if samples == 0 && !self.decode_next() {
                unreachable!("a segment that was checked has all its frames");
            }
        }
        wanted
    }

    /// Reads the rest of the segment as interleaved stereo with 16-bit little-endian samples.
    /// Anything above full scale is clipped.
    pub fn read_s16(&mut self) -> Vec<u8> {
        const FULL_SCALE: f32 = 32_768.0;

        let left = self.current.as_ref().map_or(0, |segment| segment.info.end() - self.position);
        let mut samples = vec![0.0; 2 * left as usize];
        self.read(&mut samples);

        // The cast saturates.
        samples
            .iter()
            .flat_map(|sample| ((sample * FULL_SCALE).round() as i16).to_le_bytes())
            .collect()
    }

    /// The samples from the current position on that are already decoded.
    fn buffered(&self) -> &[f32] {
        let Some(segment) = &self.current else { return &[] };
        let frame_in_segment =
            segment.info.preroll_frames + (self.position - segment.info.first_frame);
        let unread_frames = segment.decoded_frames.saturating_sub(frame_in_segment);
        let Ok(unread_frames) = usize::try_from(unread_frames) else { return &[] };

        match self.buffer.len().checked_sub(unread_frames * 2) {
            Some(start) => &self.buffer[start..],
            None => &[],
        }
    }

    /// Decodes the next packet into the buffer. Returns `false` if there is none.
    fn decode_next(&mut self) -> bool {
        let Some(segment) = &mut self.current else { return false };
        let mut packets = Packets::resume(&segment.bytes, segment.next);
        // The segment has been verified, so parsing can't fail.
        let Ok(Some(stored)) = packets.next() else { return false };

        let frames = stored.frames;
        let packet = Packet::new(0, Timestamp::ZERO, Duration::new(frames), stored.data);
        let positioned = PositionedPacket { packet, start: 0, frames, skip: 0, decoded: frames };
        segment.next = packets.bookmark(&segment.bytes);
        segment.decoded_frames += frames;

        // A long song is accepted before all of it has been decoded, so this may be the first
        // decoder that sees the packet. If it panics, the packet becomes silence.
        self.buffer.clear();
        let decode = AssertUnwindSafe(|| self.packet_decoder.decode(&positioned, &mut self.buffer));
        if catch_unwind(decode).is_err() {
            self.packet_decoder = fresh_decoder(&self.manifest);
            self.buffer = vec![0.0; 2 * frames as usize];
        }
        true
    }
}

/// Creates a new packet decoder. Resetting the old one is not enough, since AAC's noise generator
/// would keep its state.
fn fresh_decoder(manifest: &Manifest) -> PacketDecoder {
    PacketDecoder::new(&manifest.config.params()).expect("one was made before")
}

impl LoadedSegment {
    /// Goes to the first packet of the preroll.
    fn rewind(&mut self) {
        let packets = Packets::of(&self.bytes).expect("the segment was checked");
        self.next = packets.bookmark(&self.bytes);
        self.decoded_frames = 0;
    }

    /// Skips the packets of the preroll, which were already decoded at the end of the previous
    /// segment.
    fn skip_preroll(&mut self) {
        let mut packets = Packets::resume(&self.bytes, self.next);
        while let Ok(Some(packet)) = packets.next() {
            if self.decoded_frames + packet.frames > self.info.preroll_frames {
                break;
            }
            self.decoded_frames += packet.frames;
            self.next = packets.bookmark(&self.bytes);
        }
    }
}
