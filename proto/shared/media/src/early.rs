//! Inspects a song while its bytes are still arriving.
//!
//! Most formats can't be inspected without their end: an MP4 may keep its tables there, and the
//! frame count of an MP3 depends on it. FLAC and WAV declare everything at the start. The exception
//! is a tag that a program has appended, which is checked for once the whole file has arrived.

use std::io::{self, Read, Seek, SeekFrom};

use symphonia::core::io::MediaSource;

use crate::{Limits, SongInfo, Source, inspect, riff, trailer};

/// Like [`inspect()`], for a song that is still arriving. The sources that `open` returns must know
/// the final length, and must block when they are read beyond what has arrived.
///
/// Returns `None` if only an inspection of the complete file can accept or refuse the song.
pub fn inspect_early(open: impl Fn() -> Source, limits: Limits) -> Option<SongInfo> {
    // Errors are dropped throughout, since the inspection of the complete file reports them.
    let mut head = [0; 12];
    open().read_exact(&mut head).ok()?;
    if !head.starts_with(b"fLaC") && !riff::is_wave(&head) {
        return None;
    }

    let song = inspect(Box::new(Unseekable(open())), limits).ok()?;

    let mut complete = open();
    let length = complete.seek(SeekFrom::End(0)).ok()?;
    let (container_end, _) = trailer::read(&mut complete, length).ok()?;
    let has_trailing_tags = container_end != length;
    let is_final = !has_trailing_tags && matches!(song.codec.as_str(), "flac" | "pcm");
    is_final.then_some(song)
}

/// A source that claims not to be seekable, so that no parser reads its end before the rest.
struct Unseekable(Source);

impl Read for Unseekable {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Seek for Unseekable {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.0.seek(to)
    }
}

impl MediaSource for Unseekable {
    fn is_seekable(&self) -> bool {
        false
    }

    fn byte_len(&self) -> Option<u64> {
        self.0.byte_len()
    }
}
