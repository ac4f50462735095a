//! AIFF files that end before their sizes say, or whose sizes a pipe left open: symphonia's reader
//! takes none. It gets sizes that are true.

use std::io::{self, Read, Seek, SeekFrom};

use crate::Source;
use crate::part::Part;
use crate::riff::LEFT_OPEN;

/// Chunks before the sound. Real files have a few.
const CHUNKS_MAX: usize = 1000;
/// Bytes before the sound.
const HEAD_BYTES_MAX: u64 = 1 << 20;
/// Offset and size of blocks, with which the sound's chunk begins.
const SOUND_HEAD_BYTES: u64 = 8;

/// An AIFF file, put right.
pub(crate) struct Aiff {
    /// What the demuxer gets.
    pub(crate) source: Source,
    /// Frames that its sizes promise and that are not there.
    pub(crate) missing_frames: u64,
    /// What it holds that is not played.
    pub(crate) foreign: Option<&'static str>,
}

/// Whether a file begins so.
pub(crate) fn is_aiff(head: &[u8; 12]) -> bool {
    &head[..4] == b"FORM" && matches!(&head[8..], b"AIFF" | b"AIFC")
}

/// Puts an AIFF of `length` bytes right. Whatever is not one that can be is given back as it is.
pub(crate) fn open(mut source: Source, length: u64) -> io::Result<Aiff> {
    let (mut at, mut frame, mut foreign) = (12, 1, None);
    let mut common = None;
    for _ in 0..CHUNKS_MAX {
        if at + 8 > length.min(HEAD_BYTES_MAX) {
            break;
        }
        let mut head = [0; 8];
        source.seek(SeekFrom::Start(at))?;
        source.read_exact(&mut head)?;
        let size = u64::from(u32::from_be_bytes([head[4], head[5], head[6], head[7]]));
        match &head[..4] {
            b"COMM" if at + 8 + size <= length && size >= 18 => {
                common = Some((at as usize, size as usize));
                let mut body = [0; 22];
                let held = body.len().min(size as usize);
                source.read_exact(&mut body[..held])?;
                let (channels, bits) = ([body[0], body[1]], u16::from_be_bytes([body[6], body[7]]));
                let bytes = u64::from(bits).div_ceil(8);
                frame = (u64::from(u16::from_be_bytes(channels)) * bytes).max(1);
                foreign =
                    body.last_chunk().filter(|_| held == 22).and_then(|kind| named(kind, bits));
            }
            b"SSND" => {
                let there = length - at - 8;
                let is_open = size < SOUND_HEAD_BYTES || size >= LEFT_OPEN && size > there;
                let rest = there.saturating_sub(SOUND_HEAD_BYTES) % frame;
                let sound = if is_open || size > there { there - rest } else { size };
                let missing = if is_open { 0 } else { size.saturating_sub(there).div_ceil(frame) };
                let source = with_sizes(source, at, length, sound, common)?;
                return Ok(Aiff { source, missing_frames: missing, foreign });
            }
            _ => {}
        }
        at += 8 + size + (size & 1);
    }
    source.seek(SeekFrom::Start(0))?;
    Ok(Aiff { source, missing_frames: 0, foreign })
}

/// With the true size of the file, and this one for the sound, whose chunk is at `at`. `common` is
/// the offset and size of COMM.
fn with_sizes(
    mut source: Source,
    at: u64,
    length: u64,
    sound: u64,
    common: Option<(usize, usize)>,
) -> io::Result<Source> {
    let body = at + 8;
    let mut head = vec![0; body as usize];
    source.seek(SeekFrom::Start(0))?;
    source.read_exact(&mut head)?;
    let size = |bytes: u64| u32::try_from(bytes).unwrap_or(u32::MAX).to_be_bytes();
    head[at as usize + 4..].copy_from_slice(&size(sound));
    if let Some((first, stated)) = common {
        // The reader does not skip padding in COMM. It gets the fields alone, in an AIFC with an
        // empty codec name.
        let (fields, name) = if &head[8..12] == b"AIFC" { (22, 2) } else { (18, 0) };
        if stated >= fields {
            head[first + 4..first + 8].copy_from_slice(&size((fields + name) as u64));
            head.splice(first + 8 + fields..first + 8 + stated.next_multiple_of(2), vec![0; name]);
        }
    }
    let all = size(head.len() as u64 + length - body - 8);
    head[4..8].copy_from_slice(&all);
    Ok(Part::behind(head, source, body, length - body))
}

/// What an AIFC holds if that is not played, by the kind of its compression.
fn named(kind: &[u8; 4], bits: u16) -> Option<&'static str> {
    Some(match kind.to_ascii_lowercase().as_slice() {
        b"none" | b"alaw" | b"ulaw" | b"in24" | b"in32" | b"23ni" | b"fl32" | b"fl64" | b"raw " => {
            return None;
        }
        b"sowt" | b"twos" if bits == 16 => return None,
        b"sowt" | b"twos" => "an AIFF file with little-endian samples of other than 16 bits",
        b"ima4" => "ADPCM in an AIFF file",
        _ => "an AIFF file whose sound is compressed",
    })
}
