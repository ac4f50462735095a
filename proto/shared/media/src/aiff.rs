//! Repairs AIFF files that are truncated, or that have placeholder sizes because they were written
//! to a pipe. Symphonia's reader rejects both, so it is given a header with the true sizes.

use std::io::{self, Read, Seek, SeekFrom};

use crate::Source;
use crate::part::Part;
use crate::riff::PLACEHOLDER_SIZE_MIN;

/// The most chunks that may precede the audio. Real files have a few.
const CHUNKS_MAX: usize = 1000;
/// The most bytes that may precede the audio.
const HEAD_BYTES_MAX: u64 = 1 << 20;
/// `FORM`, the file's size, and `AIFF` or `AIFC`.
const FILE_HEADER_BYTES: u64 = 12;
/// A chunk's name and size.
const CHUNK_HEADER_BYTES: u64 = 8;
/// The offset and block size fields that precede the samples in the `SSND` chunk.
const SSND_PREFIX_BYTES: u64 = 8;
/// The fixed fields of the `COMM` chunk. AIFC adds the compression type.
const AIFF_COMM_BYTES: usize = 18;
const AIFC_COMM_BYTES: usize = 22;

/// A repaired AIFF file.
pub(crate) struct Aiff {
    /// The bytes for the demuxer.
    pub(crate) source: Source,
    /// Frames that the header declares but the file lacks.
    pub(crate) missing_frames: u64,
    /// A description of the file's encoding, if Jam does not play it.
    pub(crate) unsupported: Option<&'static str>,
}

/// A chunk's position and declared size.
#[derive(Clone, Copy)]
struct Chunk {
    /// The offset of its header in the file.
    offset: u64,
    /// The size of its body.
    size: u64,
}

/// The `COMM` chunk, which describes the sample format.
#[derive(Clone, Copy)]
struct Common {
    chunk: Chunk,
    frame_bytes: u64,
    unsupported: Option<&'static str>,
}

/// Whether these are the first bytes of an AIFF or AIFC file.
pub(crate) fn is_aiff(head: &[u8; 12]) -> bool {
    &head[..4] == b"FORM" && matches!(&head[8..], b"AIFF" | b"AIFC")
}

/// Repairs an AIFF file of `length` bytes. If no audio chunk is found, the file is left unchanged.
pub(crate) fn open(mut source: Source, length: u64) -> io::Result<Aiff> {
    let mut offset = FILE_HEADER_BYTES;
    let mut common: Option<Common> = None;

    for _ in 0..CHUNKS_MAX {
        let body_offset = offset + CHUNK_HEADER_BYTES;
        if body_offset > length.min(HEAD_BYTES_MAX) {
            break;
        }

        let mut header = [0; CHUNK_HEADER_BYTES as usize];
        source.seek(SeekFrom::Start(offset))?;
        source.read_exact(&mut header)?;
        let size = u64::from(u32::from_be_bytes([header[4], header[5], header[6], header[7]]));
        let chunk = Chunk { offset, size };

        match &header[..4] {
            b"COMM" if body_offset + size <= length && size >= AIFF_COMM_BYTES as u64 => {
                common = Some(read_common(&mut source, chunk)?);
            }
            b"SSND" => return repair(source, length, chunk, common),
            _ => {}
        }

        // Chunks are padded to an even size.
        offset = body_offset + size.next_multiple_of(2);
    }

    source.seek(SeekFrom::Start(0))?;
    let unsupported = common.and_then(|common| common.unsupported);
    Ok(Aiff { source, missing_frames: 0, unsupported })
}

/// Reads the body of the `COMM` chunk, at which `source` must be positioned.
fn read_common(source: &mut Source, chunk: Chunk) -> io::Result<Common> {
    let mut body = [0; AIFC_COMM_BYTES];
    let available = body.len().min(chunk.size as usize);
    source.read_exact(&mut body[..available])?;

    let channels = u16::from_be_bytes([body[0], body[1]]);
    let bits = u16::from_be_bytes([body[6], body[7]]);
    let sample_bytes = u64::from(bits).div_ceil(8);
    let frame_bytes = (u64::from(channels) * sample_bytes).max(1);

    let unsupported = if available == AIFC_COMM_BYTES {
        describe_unsupported(&[body[18], body[19], body[20], body[21]], bits)
    } else {
        None
    };
    Ok(Common { chunk, frame_bytes, unsupported })
}

/// Determines how much of the `SSND` chunk is present, and corrects the header to match.
fn repair(source: Source, length: u64, audio: Chunk, common: Option<Common>) -> io::Result<Aiff> {
    let frame_bytes = common.map_or(1, |common| common.frame_bytes);
    let available = length - audio.offset - CHUNK_HEADER_BYTES;
    let is_short = audio.size > available;
    let is_placeholder =
        audio.size < SSND_PREFIX_BYTES || (audio.size >= PLACEHOLDER_SIZE_MIN && is_short);

    let partial_frame_bytes = available.saturating_sub(SSND_PREFIX_BYTES) % frame_bytes;
    let size =
        if is_placeholder || is_short { available - partial_frame_bytes } else { audio.size };
    let missing_bytes = if is_placeholder { 0 } else { audio.size.saturating_sub(available) };

    let true_audio = Chunk { offset: audio.offset, size };
    let source = with_true_sizes(source, length, true_audio, common.map(|common| common.chunk))?;
    Ok(Aiff {
        source,
        missing_frames: missing_bytes.div_ceil(frame_bytes),
        unsupported: common.and_then(|common| common.unsupported),
    })
}

/// Replaces everything before the body of the `audio` chunk with a copy that has correct sizes.
fn with_true_sizes(
    mut source: Source,
    length: u64,
    audio: Chunk,
    common: Option<Chunk>,
) -> io::Result<Source> {
    let body_offset = audio.offset + CHUNK_HEADER_BYTES;
    let mut head = vec![0; body_offset as usize];
    source.seek(SeekFrom::Start(0))?;
    source.read_exact(&mut head)?;

    let size_field = |bytes: u64| u32::try_from(bytes).unwrap_or(u32::MAX).to_be_bytes();
    head[audio.offset as usize + 4..].copy_from_slice(&size_field(audio.size));

    if let Some(common) = common {
        // Symphonia does not skip padding in `COMM`. It is given only the fixed fields and, in an
        // AIFC file, an empty codec name.
        let is_aifc = &head[8..12] == b"AIFC";
        let field_bytes = if is_aifc { AIFC_COMM_BYTES } else { AIFF_COMM_BYTES };
        let name_bytes = if is_aifc { 2 } else { 0 };
        let body_start = (common.offset + CHUNK_HEADER_BYTES) as usize;
        let declared_bytes = common.size as usize;

        if declared_bytes >= field_bytes {
            let size = size_field((field_bytes + name_bytes) as u64);
            head[body_start - 4..body_start].copy_from_slice(&size);
            let body_end = body_start + declared_bytes.next_multiple_of(2);
            head.splice(body_start + field_bytes..body_end, vec![0; name_bytes]);
        }
    }

    let form_size = size_field(head.len() as u64 + length - body_offset - CHUNK_HEADER_BYTES);
    head[4..8].copy_from_slice(&form_size);
    Ok(Part::with_prefix(head, source, body_offset, length - body_offset))
}

/// Describes an AIFC compression type that Jam does not play. Returns `None` for those it plays.
fn describe_unsupported(compression: &[u8; 4], bits: u16) -> Option<&'static str> {
    Some(match compression.to_ascii_lowercase().as_slice() {
        b"none" | b"alaw" | b"ulaw" | b"in24" | b"in32" | b"23ni" | b"fl32" | b"fl64" | b"raw " => {
            return None;
        }
        b"sowt" | b"twos" if bits == 16 => return None,
        b"sowt" | b"twos" => "an AIFF file with little-endian samples of other than 16 bits",
        b"ima4" => "ADPCM in an AIFF file",
        _ => "an AIFF file whose sound is compressed",
    })
}
