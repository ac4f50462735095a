//! Walks the frame headers of MP3, MP2 and ADTS files, to check that a file is complete and has the
//! same format throughout.
//!
//! These formats have no container that would say so. A demuxer treats half a frame at the end as
//! the end, and it skips junk. Both suit a player, but they hide what ingest has to know.
//!
//! In this module, a frame is an MPEG or ADTS frame, which is a packet elsewhere in the crate.

use std::io::{BufReader, Read, Seek, SeekFrom};

use symphonia::core::formats::FormatId;
use symphonia::core::formats::well_known::{FORMAT_ID_ADTS, FORMAT_ID_MP2, FORMAT_ID_MP3};

use crate::Refusal;
use crate::refusal::unreadable;

/// The bytes that are needed to parse a frame header. That of ADTS is the longest.
pub(crate) const HEADER_BYTES: usize = 7;
/// The size of an ID3v2 tag's header, and of its optional footer.
const ID3_HEADER_BYTES: u64 = 10;
const READ_BUFFER_BYTES: usize = 1 << 16;

/// What a walk over the frames found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Facts {
    /// The number of complete frames, not counting one that holds only a Xing or Info tag.
    pub(crate) frames: u64,
    /// The number of frames that a Xing or Info tag declares.
    pub(crate) declared_frames: Option<u64>,
    /// The bytes that belong to complete frames.
    pub(crate) frame_bytes: u64,
    /// The size of the file without the tags at both ends.
    pub(crate) total_bytes: u64,
    /// The file ends in the middle of a frame.
    pub(crate) ends_mid_frame: bool,
    /// A description of the first change of sample rate or channels.
    pub(crate) format_change: Option<String>,
}

impl Facts {
    /// Whether a Xing or Info tag declares a different number of frames than were found.
    pub(crate) fn contradicts_xing_tag(&self) -> bool {
        self.declared_frames.is_some_and(|declared| declared != self.frames)
    }
}

/// The formats that are a bare sequence of frames.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FrameKind {
    Mp3,
    Mp2,
    Adts,
}

impl FrameKind {
    /// Returns `None` for formats that have a container.
    pub(crate) fn of(format: FormatId) -> Option<Self> {
        match format {
            FORMAT_ID_MP3 => Some(Self::Mp3),
            FORMAT_ID_MP2 => Some(Self::Mp2),
            FORMAT_ID_ADTS => Some(Self::Adts),
            _ => None,
        }
    }
}

/// A frame's header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) rate: u32,
    pub(crate) channels: u8,
    /// The size of the frame, including the header.
    pub(crate) length: usize,
    /// The offset in the frame at which a Xing tag would start.
    xing_offset: usize,
}

impl Header {
    /// Whether two frames have the same sample rate and number of channels.
    pub(crate) fn has_same_format(self, other: Self) -> bool {
        self.rate == other.rate && self.channels == other.channels
    }
}

/// Walks the frames of a file of `length` bytes. Trailing tags must have been removed already.
pub(crate) fn walk(
    file: &mut (impl Read + Seek),
    length: u64,
    kind: FrameKind,
) -> Result<Facts, Refusal> {
    let start = end_of_id3_tags(file, length)?;
    file.seek(SeekFrom::Start(start.min(length))).map_err(unreadable)?;

    let total_bytes = length.saturating_sub(start);
    let mut walk = Walk {
        file: BufReader::with_capacity(READ_BUFFER_BYTES, file),
        bytes_left: total_bytes,
        kind,
        facts: Facts { total_bytes, ..Facts::default() },
        first: None,
        in_sync: false,
    };
    walk.read_frames()?;
    Ok(walk.facts)
}

/// The offset after the ID3v2 tags at the start of a file. There may be several in a row.
fn end_of_id3_tags(file: &mut (impl Read + Seek), length: u64) -> Result<u64, Refusal> {
    let mut offset = 0;
    loop {
        let head = bytes_at::<10>(file, offset, length)?;
        if !head.starts_with(b"ID3") {
            return Ok(offset);
        }

        let size = head[6..].iter().fold(0, |size, byte| size << 7 | u64::from(byte & 0x7f));
        let has_footer = head[5] & 0x10 != 0;
        let footer_bytes = if has_footer { ID3_HEADER_BYTES } else { 0 };
        offset += ID3_HEADER_BYTES + size + footer_bytes;
        if offset >= length {
            return Ok(offset);
        }
    }
}

struct Walk<'a, F> {
    file: BufReader<&'a mut F>,
    bytes_left: u64,
    kind: FrameKind,
    facts: Facts,
    /// The header of the first frame that was accepted.
    first: Option<Header>,
    /// The previous frame ended exactly at the current position.
    in_sync: bool,
}

impl<F: Read + Seek> Walk<'_, F> {
    /// Counts the frames up to the end of the stream, skipping junk byte by byte, and notes whether
    /// the last frame is cut off.
    fn read_frames(&mut self) -> Result<(), Refusal> {
        // The window holds the next bytes, which may be a header.
        let mut window = Vec::new();
        let mut frame = Vec::new();

        loop {
            self.fill(&mut window, HEADER_BYTES)?;
            if window.len() < HEADER_BYTES {
                // The sync bits span two bytes. A single byte is treated as junk.
                let has_sync = matches!(window[..], [0xff, 0xe0..=0xff, ..]);
                self.facts.ends_mid_frame = has_sync && self.first.is_some();
                return Ok(());
            }

            let Some(header) = parse(self.kind, &window) else {
                window.remove(0);
                self.in_sync = false;
                continue;
            };

            let body_bytes = (header.length - HEADER_BYTES) as u64;
            if body_bytes > self.bytes_left {
                // Junk may look like a header, so only one that matches the first frame counts.
                self.facts.ends_mid_frame =
                    self.first.is_some_and(|first| first.has_same_format(header));
                return Ok(());
            }
            frame.clear();
            frame.append(&mut window);
            self.fill(&mut frame, header.length)?;

            // Junk may look like a frame, but hardly like two matching frames in a row.
            self.fill(&mut window, HEADER_BYTES)?;
            let is_continued = window.len() == HEADER_BYTES
                && parse(self.kind, &window).is_some_and(|next| next.has_same_format(header));
            self.count_frame(header, &frame, is_continued);
        }
    }

    /// Reads until `buffer` has `length` bytes or the file ends.
    fn fill(&mut self, buffer: &mut Vec<u8>, length: usize) -> Result<(), Refusal> {
        let filled = buffer.len();
        let wanted = (length - filled).min(usize::try_from(self.bytes_left).unwrap_or(usize::MAX));

        buffer.resize(filled + wanted, 0);
        self.file.read_exact(&mut buffer[filled..]).map_err(unreadable)?;
        self.bytes_left -= wanted as u64;
        Ok(())
    }

    /// Adds a frame to the facts. `is_continued` says that a frame of the same format follows it.
    fn count_frame(&mut self, header: Header, frame: &[u8], is_continued: bool) {
        // A frame with no other frame next to it is counted as junk, even if it is real.
        self.in_sync = self.in_sync || is_continued || self.bytes_left == 0;
        if !self.in_sync {
            return;
        }
        self.facts.frame_bytes += frame.len() as u64;

        let Some(first) = self.first else {
            self.first = Some(header);
            match (self.kind, parse_xing_tag(header, frame)) {
                (FrameKind::Mp3, Some(tag)) => self.facts.declared_frames = tag.frames,
                _ => self.facts.frames = 1,
            }
            return;
        };

        self.facts.frames += 1;
        if !first.has_same_format(header) && is_continued && self.facts.format_change.is_none() {
            self.facts.format_change = Some(format!(
                "{} Hz, {} channels, then {} Hz, {} channels",
                first.rate, first.channels, header.rate, header.channels
            ));
        }
    }
}

/// Parses the frame header at the start of `bytes`, which must hold at least [`HEADER_BYTES`].
pub(crate) fn parse(kind: FrameKind, bytes: &[u8]) -> Option<Header> {
    match kind {
        FrameKind::Mp3 => parse_mpeg(bytes, Layer::Three),
        FrameKind::Mp2 => parse_mpeg(bytes, Layer::Two),
        FrameKind::Adts => parse_adts(bytes),
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Layer {
    Two,
    Three,
}

/// Parses an MPEG-1, MPEG-2 or MPEG-2.5 frame header (ISO 11172-3, 2.4.1.3).
fn parse_mpeg(bytes: &[u8], layer: Layer) -> Option<Header> {
    const MPEG_1_RATES: [u32; 3] = [44_100, 48_000, 32_000];
    const MPEG_1_LAYER_2_KBPS: [u32; 15] =
        [0, 32, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320, 384];
    const MPEG_1_LAYER_3_KBPS: [u32; 15] =
        [0, 32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320];
    const MPEG_2_KBPS: [u32; 15] = [0, 8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160];

    let has_sync = bytes[0] == 0xff && bytes[1] & 0xe0 == 0xe0;
    let layer_bits = if layer == Layer::Two { 0x04 } else { 0x02 };
    if !has_sync || bytes[1] & 0x06 != layer_bits {
        return None;
    }

    // MPEG-2 has half the sample rates of MPEG-1, and MPEG-2.5 a quarter.
    let (is_mpeg_1, rate_divisor) = match bytes[1] >> 3 & 3 {
        3 => (true, 1),
        2 => (false, 2),
        0 => (false, 4),
        _ => return None,
    };
    let bitrates = match (is_mpeg_1, layer) {
        (true, Layer::Two) => MPEG_1_LAYER_2_KBPS,
        (true, Layer::Three) => MPEG_1_LAYER_3_KBPS,
        (false, _) => MPEG_2_KBPS,
    };
    let kbps = *bitrates.get(usize::from(bytes[2] >> 4)).filter(|kbps| **kbps > 0)?;
    let rate = MPEG_1_RATES.get(usize::from(bytes[2] >> 2 & 3))? / rate_divisor;

    let frame_samples = if !is_mpeg_1 && layer == Layer::Three { 576 } else { 1152 };
    let bytes_per_sec = kbps * 1000 / 8;
    let padding_bytes = u32::from(bytes[2] >> 1 & 1);
    let length = (frame_samples * bytes_per_sec / rate + padding_bytes) as usize;

    // A Xing tag follows the 4-byte header and the side information.
    let is_mono = bytes[3] >> 6 == 3;
    let side_info_bytes = match (is_mpeg_1, is_mono) {
        (true, false) => 32,
        (true, true) | (false, false) => 17,
        (false, true) => 9,
    };
    (length > HEADER_BYTES).then_some(Header {
        rate,
        channels: if is_mono { 1 } else { 2 },
        length,
        xing_offset: 4 + side_info_bytes,
    })
}

/// Parses an ADTS frame header (ISO 14496-3, 1.A.2.2.1).
fn parse_adts(bytes: &[u8]) -> Option<Header> {
    const RATES: [u32; 13] = [
        96_000, 88_200, 64_000, 48_000, 44_100, 32_000, 24_000, 22_050, 16_000, 12_000, 11_025,
        8_000, 7_350,
    ];

    let has_sync = bytes[0] == 0xff && bytes[1] & 0xf6 == 0xf0;
    if !has_sync {
        return None;
    }

    let rate = *RATES.get(usize::from(bytes[2] >> 2 & 15))?;
    let channels = (bytes[2] & 1) << 2 | bytes[3] >> 6;
    let length =
        usize::from(bytes[3] & 3) << 11 | usize::from(bytes[4]) << 3 | usize::from(bytes[5] >> 5);
    (length > HEADER_BYTES).then_some(Header { rate, channels, length, xing_offset: 0 })
}

/// A Xing or Info tag, which encoders put into a first frame without audio.
struct XingTag {
    /// The number of frames in the file, if the tag has that field.
    frames: Option<u64>,
}

fn parse_xing_tag(header: Header, frame: &[u8]) -> Option<XingTag> {
    let tag = frame.get(header.xing_offset..)?;
    if !tag.starts_with(b"Xing") && !tag.starts_with(b"Info") {
        return None;
    }

    let word_at =
        |offset: usize| Some(u32::from_be_bytes(tag.get(offset..offset + 4)?.try_into().ok()?));
    let has_frame_count = word_at(4)? & 1 != 0;
    let frames = if has_frame_count { word_at(8).map(u64::from) } else { None };
    Some(XingTag { frames })
}

/// Reads `N` bytes at `offset`, padded with zeros where they extend past `length`.
fn bytes_at<const N: usize>(
    file: &mut (impl Read + Seek),
    offset: u64,
    length: u64,
) -> Result<[u8; N], Refusal> {
    let mut bytes = [0; N];
    let available = usize::try_from(length.saturating_sub(offset)).unwrap_or(usize::MAX).min(N);
    file.seek(SeekFrom::Start(offset)).map_err(unreadable)?;
    file.read_exact(&mut bytes[..available]).map_err(unreadable)?;
    Ok(bytes)
}
