//! The manifest, which lists a song's segments and the parameters for their decoder.

use super::codec_config::CodecConfig;
use super::wire::{Fault, Reader, put_number};
use super::{MANIFEST_BYTES_MAX, SEGMENT_BYTES_MAX, SEGMENTS_MAX, frames_max, segmenter_of};

const VERSION: u8 = 1;
/// The smallest entry for a segment: its hash and three numbers.
const ENTRY_BYTES_MIN: usize = 32 + 3;

/// Describes a song's segments, with all that is needed to fetch, verify and decode any one of
/// them.
///
/// Its encoding is canonical, so it can be identified by its hash. It consists of a version (1),
/// the segmenter, the codec (name, sample rate, channels, layout, bits, headers), the song's
/// frames, the number of segments, and each segment's hash, bytes, frames and preroll. That is 40
/// bytes per segment: 59 KB for two hours, 300 KB at 192 kHz and 24 bits, and never more than 1
/// MiB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    pub(super) segmenter: u32,
    pub(super) config: CodecConfig,
    pub(super) frames: u64,
    pub(super) segments: Vec<SegmentInfo>,
}

/// A segment's entry in the manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentInfo {
    /// The BLAKE3 hash of its bytes.
    pub hash: [u8; 32],
    /// Its size.
    pub bytes: u32,
    /// The position of its first frame in the song. Frame 0 is the first one that is played.
    pub first_frame: u64,
    /// Its length in frames, without the preroll.
    pub frames: u64,
    /// The frames that its decoder produces before its first frame, which are dropped.
    pub preroll_frames: u64,
}

impl SegmentInfo {
    /// The frame after its last one.
    pub fn end(&self) -> u64 {
        self.first_frame + self.frames
    }
}

/// Why some bytes are not a manifest.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ManifestError {
    /// The manifest was probably made by a later version of Jam.
    #[error("this manifest is of version {0}, which is not known here; update jam")]
    UnknownVersion(u8),
    /// The bytes are malformed.
    #[error("this is not a manifest: {0}; fetch it again")]
    Damaged(&'static str),
}

impl From<Fault> for ManifestError {
    fn from(fault: Fault) -> Self {
        Self::Damaged(fault)
    }
}

impl Manifest {
    /// The [`SEGMENTER`](super::SEGMENTER) version that cut the song.
    pub fn segmenter(&self) -> u32 {
        self.segmenter
    }

    /// Whether this build would cut the song in the same way.
    pub fn is_current(&self) -> bool {
        self.segmenter == segmenter_of(&self.config)
    }

    /// The codec: `mp3`, `mp2`, `aac`, `vorbis`, `opus`, `flac`, `alac`, or `pcm_` followed by the
    /// sample format.
    pub fn codec(&self) -> &'static str {
        self.config.codec
    }

    /// Frames per second.
    pub fn sample_rate(&self) -> u32 {
        self.config.sample_rate
    }

    /// The number of channels in the original. The decoded audio is always stereo.
    pub fn channels(&self) -> u32 {
        self.config.channels
    }

    /// The codec's own headers, in the form that Matroska and MP4 use. An Opus header's pre-skip is
    /// 0.
    pub fn extra_data(&self) -> &[u8] {
        &self.config.extra_data
    }

    /// The song's exact length, without the encoder's delay and padding.
    pub fn frames(&self) -> u64 {
        self.frames
    }

    /// The frames that are decoded and dropped before the song starts, which is the first segment's
    /// preroll.
    pub fn leading_trim(&self) -> u64 {
        self.segments.first().map_or(0, |segment| segment.preroll_frames)
    }

    /// All segments in order. They cover every frame exactly once.
    pub fn segments(&self) -> &[SegmentInfo] {
        &self.segments
    }

    /// The index of the segment that holds a frame, or `None` past the end.
    pub fn segment_at(&self, frame: u64) -> Option<usize> {
        let index = self.segments.partition_point(|segment| segment.end() <= frame);
        (index < self.segments.len()).then_some(index)
    }

    /// Encodes the manifest for storage and transfer.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        put_number(&mut out, u64::from(self.segmenter));
        self.config.write(&mut out);
        put_number(&mut out, self.frames);

        put_number(&mut out, self.segments.len() as u64);
        for segment in &self.segments {
            out.extend_from_slice(&segment.hash);
            put_number(&mut out, u64::from(segment.bytes));
            put_number(&mut out, segment.frames);
            put_number(&mut out, segment.preroll_frames);
        }
        out
    }

    /// Decodes a manifest.
    ///
    /// # Errors
    /// If the bytes are not exactly what [`Manifest::encode`] returns for some manifest.
    pub fn decode(bytes: &[u8]) -> Result<Self, ManifestError> {
        if bytes.len() > MANIFEST_BYTES_MAX {
            return Err(ManifestError::Damaged("it is too large"));
        }

        let mut reader = Reader(bytes);
        match reader.byte()? {
            VERSION => Ok(Self::read(&mut reader)?),
            version => Err(ManifestError::UnknownVersion(version)),
        }
    }

    /// Reads everything after the version.
    fn read(reader: &mut Reader<'_>) -> Result<Self, Fault> {
        let segmenter = reader.number_32()?;
        let config = CodecConfig::read(reader)?;
        let frames = reader.number()?;

        // The count is limited by the remaining bytes, so that it can't cause a large allocation.
        let count_max = SEGMENTS_MAX.min(reader.remaining() / ENTRY_BYTES_MIN);
        let count = reader.size_up_to(count_max, "it has too many segments")?;
        let mut segments = Vec::with_capacity(count);
        let mut next_frame = 0;
        for _ in 0..count {
            let segment = SegmentInfo::read(reader, next_frame, frames_max(config.sample_rate))?;
            next_frame = segment.end();
            segments.push(segment);
        }

        if next_frame != frames || frames == 0 {
            return Err("its segments do not match the song");
        }
        if !reader.is_empty() {
            return Err("it has trailing data");
        }
        Ok(Self { segmenter, config, frames, segments })
    }
}

impl SegmentInfo {
    fn read(reader: &mut Reader<'_>, first_frame: u64, frames_max: u64) -> Result<Self, Fault> {
        let hash = reader.bytes(blake3::OUT_LEN)?.try_into().map_err(|_| "it ends too early")?;
        let bytes = reader.size_up_to(SEGMENT_BYTES_MAX, "a segment is too large")? as u32;
        let frames = reader.number_up_to(frames_max, "a segment is too long")?;
        let preroll_frames = reader.number_up_to(frames_max, "a preroll is too long")?;
        if frames == 0 {
            return Err("a segment is empty");
        }
        Ok(Self { hash, bytes, first_frame, frames, preroll_frames })
    }
}
