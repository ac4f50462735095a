//! Songs that are inspected while their bytes still come.
//!
//! Most files keep something for their end that decides what they are: an MP4 its tables, an MP3
//! how many frames it has. FLAC and WAV say all in front. Only tags that some program put behind
//! them do not, so these are looked for when all is there.

use std::io::{self, Read, Seek, SeekFrom};

use symphonia::core::io::MediaSource;

use crate::{Limits, SongInfo, Source, inspect, riff, trailer};

/// As [`inspect()`], for a song whose bytes still come: what `open` gives waits when it is read
/// where there is nothing yet, and knows its length. `None`: only the whole song tells what it is,
/// or why it is refused.
pub fn inspect_early(open: impl Fn() -> Source, limits: Limits) -> Option<SongInfo> {
    let mut head = [0; 12];
    open().read_exact(&mut head).ok()?;
    if !head.starts_with(b"fLaC") && !riff::is_wave(&head) {
        return None;
    }
    let song = inspect(Box::new(Endless(open())), limits).ok()?;
    let mut whole = open();
    let length = whole.seek(SeekFrom::End(0)).ok()?;
    let (end, _) = trailer::read(&mut whole, length).ok()?;
    (end == length && matches!(song.codec.as_str(), "flac" | "pcm")).then_some(song)
}

/// A source whose end nobody looks at before the rest: as one that can't be sought in, by its own
/// word.
struct Endless(Source);

impl Read for Endless {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Seek for Endless {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.0.seek(to)
    }
}

impl MediaSource for Endless {
    fn is_seekable(&self) -> bool {
        false
    }

    fn byte_len(&self) -> Option<u64> {
        self.0.byte_len()
    }
}
