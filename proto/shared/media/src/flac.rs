//! Reads FLAC streams that have a variable block size but predate the flag for it, as Flake 0.11
//! writes them.
//!
//! The demuxer rejects frames without the flag unless the smallest and the largest block size in
//! STREAMINFO are equal. With equal sizes it reads them, but computes wrong positions, so the
//! frames must be counted.

use std::io::{self, Read, Seek, SeekFrom};

use crate::patch::Patch;
use crate::{Source, id3};

/// The most metadata blocks that may precede the audio. Real files have a few.
const BLOCKS_MAX: usize = 1000;
/// The offset of the smallest and the largest block size from the start of the stream.
const BLOCK_SIZES_OFFSET: u64 = 8;
/// The start of a frame that lacks the flag for variable block sizes.
const FIXED_SIZE_SYNC: [u8; 2] = [0xff, 0xf8];

/// Returns a patch that makes such a stream readable, by setting its smallest block size to its
/// largest. Returns `None` for any other file.
pub(crate) fn legacy_block_size_patch(
    source: &mut Source,
    length: u64,
) -> io::Result<Option<Patch>> {
    let start = id3::end_of_tags(source, length)?;
    let mut word_at = |offset: u64| -> io::Result<[u8; 4]> {
        let mut bytes = [0; 4];
        if offset + 4 <= length {
            source.seek(SeekFrom::Start(offset))?;
            source.read_exact(&mut bytes)?;
        }
        Ok(bytes)
    };

    let sizes = word_at(start + BLOCK_SIZES_OFFSET)?;
    let (smallest, largest) = sizes.split_at(2);
    if &word_at(start)? != b"fLaC" || smallest == largest {
        return Ok(None);
    }

    // The first frame follows the last metadata block.
    let mut offset = start + 4;
    for _ in 0..BLOCKS_MAX {
        let header = u32::from_be_bytes(word_at(offset)?);
        let is_last_block = header >> 31 == 1;
        offset += 4 + u64::from(header & 0xff_ffff);

        if is_last_block {
            let lacks_flag = word_at(offset)?.starts_with(&FIXED_SIZE_SYNC);
            return Ok(lacks_flag
                .then(|| Patch { offset: start + BLOCK_SIZES_OFFSET, bytes: largest.to_vec() }));
        }
    }
    Ok(None)
}
