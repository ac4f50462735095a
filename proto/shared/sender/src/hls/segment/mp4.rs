//! Reads the first audio track of fragmented MP4 (ISO 14496-12). Boxes are looked up along fixed
//! paths, so nesting costs nothing.

use super::aac::Adts;
use crate::hls::error::HlsError;

/// The types of the boxes with which a segment or an initialisation section starts.
const FIRST_BOXES: [&[u8]; 8] =
    [b"ftyp", b"styp", b"moov", b"moof", b"sidx", b"emsg", b"prft", b"free"];
/// The fields of an audio sample entry, before its boxes.
const SAMPLE_ENTRY_BYTES: usize = 28;

// The flags of `tfhd`.
const HAS_BASE_OFFSET: u32 = 0x1;
const HAS_DESCRIPTION_INDEX: u32 = 0x2;
const HAS_DEFAULT_DURATION: u32 = 0x8;
const HAS_DEFAULT_SIZE: u32 = 0x10;

// The flags of `trun`.
const HAS_DATA_OFFSET: u32 = 0x1;
const HAS_FIRST_FLAGS: u32 = 0x4;
const HAS_DURATIONS: u32 = 0x100;
const HAS_SIZES: u32 = 0x200;
const HAS_FLAGS: u32 = 0x400;
const HAS_TIME_OFFSETS: u32 = 0x800;

// The tags of the descriptors in `esds` (ISO 14496-1, 7.2.2.1).
const STREAM_DESCRIPTOR: u8 = 3;
const DECODER_DESCRIPTOR: u8 = 4;
const DECODER_CONFIG: u8 = 5;

pub(super) struct Track {
    id: u32,
    default_sample_bytes: u32,
    /// `None` for MP3, whose samples have headers already.
    adts: Option<Adts>,
}

pub(super) fn is_mp4(bytes: &[u8]) -> bool {
    bytes.get(4..8).is_some_and(|kind| FIRST_BOXES.contains(&kind))
}

impl Track {
    /// Returns `None` if the bytes describe no tracks, as most media segments don't.
    pub(super) fn find(bytes: &[u8]) -> Result<Option<Self>, HlsError> {
        let Some(movie) = child(bytes, "moov") else { return Ok(None) };
        let track = children(movie, "trak").find(|track| is_audio(track));
        let track = track.ok_or(HlsError::NoSound)?;

        let mut header = Fields(child(track, "tkhd").ok_or(HlsError::Damaged)?);
        let has_long_times = header.bytes(4)?[0] == 1;
        header.bytes(if has_long_times { 16 } else { 8 })?;
        let id = header.number()?;

        let mut default_sample_bytes = 0;
        for defaults in children(child(movie, "mvex").unwrap_or_default(), "trex") {
            let mut fields = Fields(defaults);
            fields.bytes(4)?;
            if fields.number()? == id {
                fields.bytes(8)?;
                default_sample_bytes = fields.number()?;
            }
        }

        Ok(Some(Self { id, default_sample_bytes, adts: framing(track)? }))
    }

    /// The track's samples in all fragments of a segment, as frames.
    pub(super) fn frames(&self, segment: &[u8]) -> Result<Vec<u8>, HlsError> {
        let mut samples =
            Samples { adts: self.adts, frames: Vec::new(), bytes_left: segment.len() };
        for fragment in boxes(segment).filter(|found| found.kind == b"moof") {
            for track_fragment in children(fragment.body, "traf") {
                self.read_fragment(track_fragment, &segment[fragment.offset..], &mut samples)?;
            }
        }
        Ok(samples.frames)
    }

    /// `base` starts at the `moof` box, to which HLS requires offsets to be relative.
    fn read_fragment(&self, traf: &[u8], base: &[u8], out: &mut Samples) -> Result<(), HlsError> {
        let mut header = Fields(child(traf, "tfhd").ok_or(HlsError::Damaged)?);
        let flags = header.number()?;
        if header.number()? != self.id {
            return Ok(());
        }
        if flags & HAS_BASE_OFFSET != 0 {
            return Err(HlsError::Damaged);
        }
        header.optional(flags, HAS_DESCRIPTION_INDEX)?;
        header.optional(flags, HAS_DEFAULT_DURATION)?;
        let default_size = header.optional(flags, HAS_DEFAULT_SIZE)?;
        let default_size = default_size.unwrap_or(self.default_sample_bytes);

        let mut data = Fields(base);
        for run in children(traf, "trun") {
            let mut run = Fields(run);
            let flags = run.number()?;
            let count = run.number()?;
            if let Some(offset) = run.optional(flags, HAS_DATA_OFFSET)? {
                data = Fields(base.get(offset as usize..).ok_or(HlsError::Damaged)?);
            }
            run.optional(flags, HAS_FIRST_FLAGS)?;

            for _ in 0..count {
                run.optional(flags, HAS_DURATIONS)?;
                let size = run.optional(flags, HAS_SIZES)?.unwrap_or(default_size);
                run.optional(flags, HAS_FLAGS)?;
                run.optional(flags, HAS_TIME_OFFSETS)?;
                out.push(data.bytes(size as usize)?)?;
            }
        }
        Ok(())
    }
}

struct Samples {
    adts: Option<Adts>,
    frames: Vec<u8>,
    /// Runs may overlap and state any count. Each sample uses up some of the segment's size, which
    /// bounds the work and the output.
    bytes_left: usize,
}

impl Samples {
    fn push(&mut self, sample: &[u8]) -> Result<(), HlsError> {
        if sample.is_empty() || sample.len() > self.bytes_left {
            return Err(HlsError::Damaged);
        }
        self.bytes_left -= sample.len();

        if let Some(adts) = self.adts {
            self.frames.extend(adts.header(sample.len())?);
        }
        self.frames.extend_from_slice(sample);
        Ok(())
    }
}

fn is_audio(track: &[u8]) -> bool {
    let handler = descendant(track, &["mdia", "hdlr"]).and_then(|body| body.get(8..));
    handler.is_some_and(|handler| handler.starts_with(b"soun"))
}

/// The header that the track's samples need.
fn framing(track: &[u8]) -> Result<Option<Adts>, HlsError> {
    let descriptions = descendant(track, &["mdia", "minf", "stbl", "stsd"]);
    let entries = descriptions.and_then(|body| body.get(8..)).ok_or(HlsError::Damaged)?;
    let entry = boxes(entries).next().ok_or(HlsError::Damaged)?;
    match entry.kind {
        b"mp4a" => {}
        b".mp3" => return Ok(None),
        b"enca" => return Err(HlsError::Encrypted("Common Encryption")),
        b"ac-3" | b"ec-3" => return Err(HlsError::Codec("Dolby Digital")),
        b"fLaC" => return Err(HlsError::Codec("FLAC")),
        b"Opus" => return Err(HlsError::Codec("Opus")),
        _ => return Err(HlsError::NoSound),
    }

    let extensions = entry.body.get(SAMPLE_ENTRY_BYTES..).unwrap_or_default();
    let mut fields = Fields(child(extensions, "esds").ok_or(HlsError::Damaged)?);
    fields.bytes(4)?;
    fields.descriptor(STREAM_DESCRIPTOR)?;
    // The stream's id, and flags for optional fields that MP4 files do not use.
    fields.bytes(3)?;

    fields.descriptor(DECODER_DESCRIPTOR)?;
    match fields.bytes(13)?[0] {
        // MPEG-4 audio, and the profiles of MPEG-2 AAC.
        0x40 | 0x66..=0x68 => {
            let length = fields.descriptor(DECODER_CONFIG)?;
            Adts::from_config(fields.bytes(length)?).map(Some)
        }
        // MPEG-2 and MPEG-1 audio.
        0x69 | 0x6b => Ok(None),
        _ => Err(HlsError::NoSound),
    }
}

struct Mp4Box<'a> {
    /// Where its header starts in the parent.
    offset: usize,
    kind: &'a [u8],
    body: &'a [u8],
}

/// The boxes in `parent`, up to the first that is malformed or cut off.
fn boxes(parent: &[u8]) -> impl Iterator<Item = Mp4Box<'_>> {
    let mut rest = Fields(parent);
    std::iter::from_fn(move || {
        let offset = parent.len() - rest.0.len();
        let size = rest.number().ok()?;
        let kind = rest.bytes(4).ok()?;
        let body_bytes = match size {
            0 => rest.0.len(),
            1 => {
                let long_size = u64::from_be_bytes(rest.bytes(8).ok()?.try_into().ok()?);
                usize::try_from(long_size.checked_sub(16)?).ok()?
            }
            _ => size.checked_sub(8)? as usize,
        };
        Some(Mp4Box { offset, kind, body: rest.bytes(body_bytes).ok()? })
    })
}

fn children<'a>(parent: &'a [u8], kind: &'static str) -> impl Iterator<Item = &'a [u8]> {
    boxes(parent).filter(move |found| found.kind == kind.as_bytes()).map(|found| found.body)
}

fn child<'a>(parent: &'a [u8], kind: &'static str) -> Option<&'a [u8]> {
    children(parent, kind).next()
}

fn descendant<'a>(parent: &'a [u8], path: &[&'static str]) -> Option<&'a [u8]> {
    path.iter().copied().try_fold(parent, child)
}

/// The unread rest of a box.
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn bytes(&mut self, count: usize) -> Result<&'a [u8], HlsError> {
        let (bytes, rest) = self.0.split_at_checked(count).ok_or(HlsError::Damaged)?;
        self.0 = rest;
        Ok(bytes)
    }

    fn number(&mut self) -> Result<u32, HlsError> {
        let bytes = self.bytes(4)?;
        Ok(u32::from_be_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]))
    }

    /// A number that is present only if `flags` has `flag`.
    fn optional(&mut self, flags: u32, flag: u32) -> Result<Option<u32>, HlsError> {
        if flags & flag == 0 { Ok(None) } else { self.number().map(Some) }
    }

    /// Reads the header of a descriptor with this tag, and returns the length of its body.
    fn descriptor(&mut self, tag: u8) -> Result<usize, HlsError> {
        if self.bytes(1)?[0] != tag {
            return Err(HlsError::Damaged);
        }

        let mut length = 0;
        for _ in 0..4 {
            let byte = self.bytes(1)?[0];
            length = (length << 7) | usize::from(byte & 0x7f);
            if byte & 0x80 == 0 {
                break;
            }
        }
        Ok(length)
    }
}
