//! Limits how much of a file one call into the demuxer may read.
//!
//! Symphonia keeps in memory everything that it reads before the first packet (pictures, comments,
//! an MP4's tables), and then one packet at a time. A file may declare 2 GiB for any of these,
//! which is more than a node can spare. Bytes that are skipped by a seek do not count.
//!
//! Symphonia 0.6.1 ignores its own options `limit_tag_bytes` and `limit_visual_bytes`.

use std::io::{self, Read, Seek, SeekFrom};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use symphonia::core::io::MediaSource;

use crate::Source;

/// The most that is read before the first packet, or between two packets. Covers of 20 MB exist,
/// and six hours of the shortest Opus packets in an MP4 have 35 MB of tables.
pub(crate) const ALLOWANCE_MIB: u64 = 64;
const UNLIMITED: u64 = u64::MAX;

/// The number of bytes that may still be read from a [`Source`].
#[derive(Clone, Debug)]
pub(crate) struct Allowance(Arc<AtomicU64>);

impl Allowance {
    /// Wraps a source so that its reads are counted. They are limited only during [`Self::within`].
    pub(crate) fn wrap(source: Source) -> (Source, Self) {
        let allowance = Self(Arc::new(AtomicU64::new(UNLIMITED)));
        (Box::new(Limited { source, allowance: allowance.clone() }), allowance)
    }

    /// Runs `read` with a fresh allowance. Returns `None` if it used all of it.
    pub(crate) fn within<T>(&self, read: impl FnOnce() -> T) -> Option<T> {
        self.within_mib(ALLOWANCE_MIB, read)
    }

    /// As [`Self::within`], with an allowance of this size.
    pub(crate) fn within_mib<T>(&self, mib: u64, read: impl FnOnce() -> T) -> Option<T> {
        self.0.store(mib << 20, Ordering::Relaxed);
        let result = read();
        let left = self.0.swap(UNLIMITED, Ordering::Relaxed);
        (left > 0).then_some(result)
    }
}

/// A source whose reads are charged to an allowance.
struct Limited {
    source: Source,
    allowance: Allowance,
}

impl Read for Limited {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let left = self.allowance.0.load(Ordering::Relaxed);
        if left == 0 {
            return Err(io::Error::other("too much was read at once"));
        }

        let read = self.source.read(buffer)?;
        if left != UNLIMITED {
            self.allowance.0.store(left.saturating_sub(read as u64), Ordering::Relaxed);
        }
        Ok(read)
    }
}

impl Seek for Limited {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.source.seek(to)
    }
}

impl MediaSource for Limited {
    fn is_seekable(&self) -> bool {
        self.source.is_seekable()
    }

    fn byte_len(&self) -> Option<u64> {
        self.source.byte_len()
    }
}
