//! A source that several parsers can read in small steps with few system calls.

use std::io::{self, Read, Seek, SeekFrom};
use std::sync::{Arc, Mutex, PoisonError};

use crate::Source;

const BLOCK_BYTES: u64 = 32 << 10;
/// Enough for both ends of a file and the start of its audio.
const BLOCKS_MAX: usize = 8;

/// A file with a cache of recently read blocks. Each clone has its own position.
#[derive(Clone)]
pub(crate) struct Cached {
    shared: Arc<Mutex<BlockCache>>,
    pub(crate) length: u64,
    position: u64,
}

struct BlockCache {
    source: Source,
    /// The oldest block comes first.
    blocks: Vec<CachedBlock>,
    failure: Option<String>,
}

struct CachedBlock {
    offset: u64,
    bytes: Vec<u8>,
}

impl Cached {
    pub(crate) fn new(mut source: Source) -> io::Result<Self> {
        let length = match source.byte_len() {
            Some(length) => length,
            None => source.seek(SeekFrom::End(0))?,
        };
        let cache = BlockCache { source, blocks: Vec::new(), failure: None };
        Ok(Self { shared: Arc::new(Mutex::new(cache)), length, position: 0 })
    }

    /// Returns another reader of the same file, positioned at its start.
    pub(crate) fn open(&self) -> Source {
        crate::source(Self { position: 0, ..self.clone() }, self.length)
    }

    /// The last I/O error of any reader. Parsers may mistake one for the end of the file or a tag.
    pub(crate) fn failure(&self) -> Option<String> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner).failure.clone()
    }
}

impl BlockCache {
    /// Returns the block of `size` bytes at `offset`, and reads it first unless it is cached.
    fn get(&mut self, offset: u64, size: u64) -> io::Result<&[u8]> {
        if let Some(index) = self.blocks.iter().position(|block| block.offset == offset) {
            return Ok(&self.blocks[index].bytes);
        }

        // When the cache is full, the oldest block is evicted and its buffer reused.
        let mut bytes =
            if self.blocks.len() < BLOCKS_MAX { Vec::new() } else { self.blocks.remove(0).bytes };
        bytes.resize(size as usize, 0);
        if let Err(error) = self.read_at(offset, &mut bytes) {
            self.failure = Some(error.to_string());
            return Err(error);
        }

        self.blocks.push(CachedBlock { offset, bytes });
        Ok(&self.blocks[self.blocks.len() - 1].bytes)
    }

    fn read_at(&mut self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.source.seek(SeekFrom::Start(offset))?;
        self.source.read_exact(buffer)
    }
}

impl Read for Cached {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position >= self.length {
            return Ok(0);
        }

        let block_offset = self.position - self.position % BLOCK_BYTES;
        let mut cache = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        let block = cache.get(block_offset, BLOCK_BYTES.min(self.length - block_offset))?;

        let mut unread = &block[(self.position - block_offset) as usize..];
        let read = unread.read(buffer)?;
        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for Cached {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(delta) => self.length.checked_add_signed(delta),
            SeekFrom::Current(delta) => self.position.checked_add_signed(delta),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}
