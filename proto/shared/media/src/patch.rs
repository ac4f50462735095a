//! Presents a file with some of its bytes replaced, without changing the file.

use std::io::{self, Read, Seek, SeekFrom};

use symphonia::core::io::MediaSource;

use crate::Source;

/// A replacement for the bytes from `offset` on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Patch {
    pub(crate) offset: u64,
    pub(crate) bytes: Vec<u8>,
}

impl Patch {
    /// Returns a view of `source` with these bytes replaced. `source` must be at its start.
    pub(crate) fn apply(self, source: Source) -> Source {
        Box::new(Patched { patch: self, source, position: 0 })
    }
}

struct Patched {
    patch: Patch,
    source: Source,
    position: u64,
}

impl Read for Patched {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.source.read(buffer)?;

        // Where the overlap starts within the bytes that were read, and within the patch.
        let distance =
            |from: u64, to: u64| usize::try_from(to.saturating_sub(from)).unwrap_or(usize::MAX);
        let start_in_buffer = distance(self.position, self.patch.offset);
        let start_in_patch = distance(self.patch.offset, self.position);

        let original = buffer[..read].get_mut(start_in_buffer..).unwrap_or_default();
        let replacement = self.patch.bytes.get(start_in_patch..).unwrap_or_default();
        let overlap = original.len().min(replacement.len());
        original[..overlap].copy_from_slice(&replacement[..overlap]);

        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for Patched {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.position = self.source.seek(to)?;
        Ok(self.position)
    }
}

impl MediaSource for Patched {
    fn is_seekable(&self) -> bool {
        self.source.is_seekable()
    }

    fn byte_len(&self) -> Option<u64> {
        self.source.byte_len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Cursor;

    #[test]
    fn only_the_patched_bytes_change() {
        let source = crate::source(Cursor::new(b"0123456789".to_vec()), 10);
        let mut patched = Patch { offset: 3, bytes: b"abc".to_vec() }.apply(source);
        let mut all = String::new();
        patched.read_to_string(&mut all).expect("memory can be read");
        assert_eq!(all, "012abc6789");

        for (from, expected) in [(2, "2a"), (4, "bc"), (5, "c6"), (6, "67"), (9, "9")] {
            patched.seek(SeekFrom::Start(from)).expect("memory can be sought in");
            let mut two = [0; 2];
            let read = patched.read(&mut two).expect("memory can be read");
            assert_eq!(&two[..read], expected.as_bytes());
        }
    }
}
