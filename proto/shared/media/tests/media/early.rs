//! Inspection of songs whose bytes are still arriving.
#![allow(missing_docs)]

use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use jam_media::{SongInfo, Source, inspect_early, source};

use crate::common::{LIMITS, Songs};

/// The most bytes that may be skipped without being read. Irrelevant chunks have only a few.
const SKIP_BYTES_MAX: u64 = 64;

/// A source whose bytes arrive only as they are read. A read further ahead would block forever, so
/// it fails the test.
struct Arriving {
    bytes: Cursor<Vec<u8>>,
    read: Arc<AtomicU64>,
}

impl Read for Arriving {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.read.load(Ordering::Relaxed);
        let at = self.bytes.position();
        assert!(at <= read + SKIP_BYTES_MAX, "{at} was read after {read}");
        let count = self.bytes.read(buffer)?;
        self.read.fetch_max(self.bytes.position(), Ordering::Relaxed);
        Ok(count)
    }
}

impl Seek for Arriving {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.bytes.seek(to)
    }
}

fn inspect_arriving(bytes: &[u8]) -> Option<SongInfo> {
    let read = Arc::new(AtomicU64::new(0));
    let open = || -> Source {
        let arriving = Arriving { bytes: Cursor::new(bytes.to_vec()), read: read.clone() };
        source(arriving, bytes.len() as u64)
    };
    inspect_early(open, LIMITS)
}

#[test]
fn flac_and_wav_are_inspected_while_they_arrive() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let tags = ["-metadata", "title=A Title", "-metadata", "artist=An Artist"];
    for (name, codec) in [
        ("a.flac", "flac"),
        ("a.wav", "pcm_s16le"),
        ("24.wav", "pcm_s24le"),
        ("f.wav", "pcm_f32le"),
    ] {
        songs.ffmpeg("original.wav", &[&tags[..], &["-c:a", codec]].concat(), name);
        let whole = songs.info(name);
        assert_eq!(whole.tags.title.as_deref(), Some("A Title"), "{name}");
        assert_eq!(inspect_arriving(&songs.bytes(name)), Some(whole), "{name}");
    }
}

#[test]
fn other_formats_and_trailing_tags_need_the_complete_file() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &[], "a.flac");
    songs.ffmpeg("original.wav", &[], "a.mp3");
    let flac = songs.bytes("a.flac");
    let mut tag = b"TAGA Title".to_vec();
    tag.resize(128, 0);

    assert!(inspect_arriving(&flac).is_some());
    assert_eq!(inspect_arriving(&[&flac[..], &tag].concat()), None, "a tag stands behind it");
    assert_eq!(inspect_arriving(&flac[..flac.len() / 2]), None, "it is cut off");
    assert_eq!(inspect_arriving(&songs.bytes("a.mp3")), None);
    assert_eq!(inspect_arriving(b"fLaC"), None);
    assert_eq!(inspect_arriving(b""), None);
}
