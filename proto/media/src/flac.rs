//! FLAC streams with blocks of varying size that predate the flag for it, as Flake 0.11 writes
//! them.
//!
//! The demuxer rejects frames without the flag unless the smallest and the largest block size in
//! STREAMINFO are equal. With equal sizes it reads them, but computes wrong positions, so the
//! frames must be counted.

use std::io::{self, Read, Seek, SeekFrom};

use crate::patch::Patch;
use crate::{Source, id3};

/// Metadata blocks before the sound. Real files have a few.
const BLOCKS_MAX: usize = 1000;

/// The change that makes such a stream readable; `None` for any other file.
pub(crate) fn old_blocking(source: &mut Source, length: u64) -> io::Result<Option<Patch>> {
    let start = id3::end_of_tags(source, length)?;
    let mut word = |at: u64| -> io::Result<[u8; 4]> {
        let mut bytes = [0; 4];
        if at + 4 <= length {
            source.seek(SeekFrom::Start(at))?;
            source.read_exact(&mut bytes)?;
        }
        Ok(bytes)
    };
    let sizes = word(start + 8)?;
    if &word(start)? != b"fLaC" || sizes[..2] == sizes[2..] {
        return Ok(None);
    }
    let mut at = start + 4;
    for _ in 0..BLOCKS_MAX {
        let header = u32::from_be_bytes(word(at)?);
        at += 4 + u64::from(header & 0xff_ffff);
        if header >> 31 == 1 {
            let lacks_flag = word(at)?.starts_with(&[0xff, 0xf8]);
            return Ok(lacks_flag.then(|| Patch { at: start + 8, bytes: sizes[2..].to_vec() }));
        }
    }
    Ok(None)
}
