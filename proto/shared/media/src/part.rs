//! Presents a range of a file as a file of its own.

use std::io::{self, Read, Seek, SeekFrom};

use symphonia::core::io::MediaSource;

use crate::Source;

/// A file that consists of `prefix`, followed by `length` bytes of `source` from `start` on.
pub(crate) struct Part {
    prefix: Vec<u8>,
    source: Source,
    start: u64,
    length: u64,
    position: u64,
}

impl Part {
    /// Returns `length` bytes of `source`, from `start` on.
    pub(crate) fn of(source: Source, start: u64, length: u64) -> Source {
        Self::with_prefix(Vec::new(), source, start, length)
    }

    /// Like [`Part::of`], preceded by bytes that are not in the file.
    pub(crate) fn with_prefix(prefix: Vec<u8>, source: Source, start: u64, length: u64) -> Source {
        Box::new(Self { prefix, source, start, length, position: 0 })
    }

    fn total_bytes(&self) -> u64 {
        self.prefix.len() as u64 + self.length
    }
}

impl Read for Part {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let prefix_bytes = self.prefix.len() as u64;
        let read = if self.position < prefix_bytes {
            let mut unread = &self.prefix[self.position as usize..];
            unread.read(buffer)?
        } else {
            let left = self.total_bytes().saturating_sub(self.position);
            let wanted = usize::try_from(left).unwrap_or(usize::MAX).min(buffer.len());
            if wanted == 0 {
                return Ok(0);
            }
            self.source.seek(SeekFrom::Start(self.start + self.position - prefix_bytes))?;
            self.source.read(&mut buffer[..wanted])?
        };

        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for Part {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(delta) => self.total_bytes().checked_add_signed(delta),
            SeekFrom::Current(delta) => self.position.checked_add_signed(delta),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

impl MediaSource for Part {
    fn is_seekable(&self) -> bool {
        self.source.is_seekable()
    }

    fn byte_len(&self) -> Option<u64> {
        Some(self.total_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Cursor;

    #[test]
    fn a_part_with_a_prefix_reads_and_seeks_like_a_file() {
        let source = crate::source(Cursor::new(b"0123456789".to_vec()), 10);
        let mut part = Part::with_prefix(b"ab".to_vec(), source, 3, 4);
        let mut all = Vec::new();
        part.read_to_end(&mut all).expect("memory can be read");
        assert_eq!((all.as_slice(), part.byte_len()), (&b"ab3456"[..], Some(6)));

        let mut two = [0; 2];
        assert_eq!(part.seek(SeekFrom::End(-2)).ok(), Some(4));
        part.read_exact(&mut two).expect("two are left");
        assert_eq!(&two, b"56");

        assert_eq!(part.seek(SeekFrom::Current(-5)).ok(), Some(1));
        part.read_exact(&mut two).expect("over the seam");
        assert_eq!(&two, b"b3");

        assert!(part.seek(SeekFrom::Current(-9)).is_err());
        assert_eq!(part.seek(SeekFrom::Start(99)).ok(), Some(99));
        assert_eq!(part.read(&mut two).ok(), Some(0));
    }
}
