//! A source that several parsers can read in small steps with few system calls.

use std::io::{self, Read, Seek, SeekFrom};
use std::sync::{Arc, Mutex, PoisonError};

use crate::Source;

const BLOCK_BYTES: u64 = 32 << 10;
/// Enough for both ends of a file and the start of its sound.
const BLOCKS_MAX: usize = 8;

/// A file with a cache of recently read blocks. Each clone has its own position.
#[derive(Clone)]
pub(crate) struct Cached {
    shared: Arc<Mutex<Blocks>>,
    pub(crate) length: u64,
    at: u64,
}

struct Blocks {
    source: Source,
    /// Offsets and bytes, oldest first.
    held: Vec<(u64, Vec<u8>)>,
    failure: Option<String>,
}

impl Cached {
    pub(crate) fn new(mut source: Source) -> io::Result<Self> {
        let length = source.byte_len().map_or_else(|| source.seek(SeekFrom::End(0)), Ok)?;
        let blocks = Blocks { source, held: Vec::new(), failure: None };
        Ok(Self { shared: Arc::new(Mutex::new(blocks)), length, at: 0 })
    }

    /// Another reader of the same file, at its start.
    pub(crate) fn open(&self) -> Source {
        crate::source(Self { at: 0, ..self.clone() }, self.length)
    }

    /// The last I/O error of any reader. Parsers may take one for the end of the file or of a tag.
    pub(crate) fn failure(&self) -> Option<String> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner).failure.clone()
    }
}

impl Blocks {
    fn get(&mut self, first: u64, size: u64) -> io::Result<&[u8]> {
        if let Some(index) = self.held.iter().position(|block| block.0 == first) {
            return Ok(&self.held[index].1);
        }
        let mut bytes =
            if self.held.len() < BLOCKS_MAX { Vec::new() } else { self.held.remove(0).1 };
        bytes.resize(size as usize, 0);
        let sought = self.source.seek(SeekFrom::Start(first));
        sought
            .and_then(|_| self.source.read_exact(&mut bytes))
            .inspect_err(|error| self.failure = Some(error.to_string()))?;
        self.held.push((first, bytes));
        Ok(&self.held[self.held.len() - 1].1)
    }
}

impl Read for Cached {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.at >= self.length {
            return Ok(0);
        }
        let first = self.at - self.at % BLOCK_BYTES;
        let mut blocks = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        let block = blocks.get(first, BLOCK_BYTES.min(self.length - first))?;
        let read = (&block[(self.at - first) as usize..]).read(buffer)?;
        self.at += read as u64;
        Ok(read)
    }
}

impl Seek for Cached {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let at = match to {
            SeekFrom::Start(at) => Some(at),
            SeekFrom::End(by) => self.length.checked_add_signed(by),
            SeekFrom::Current(by) => self.at.checked_add_signed(by),
        };
        self.at = at.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.at)
    }
}
