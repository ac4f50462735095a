//! Songs that are inspected while their bytes still come.
#![allow(missing_docs)]

use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use jam_media::{SongInfo, Source, inspect_early, source};

use crate::common::{LIMITS, Songs};

/// What may be passed over unread: a chunk that tells nothing has a few bytes.
const PASSED_OVER: u64 = 64;

/// Bytes that come only as they are read: whoever looks further ahead would wait for ever.
struct Coming {
    bytes: Cursor<Vec<u8>>,
    read: Arc<AtomicU64>,
}

impl Read for Coming {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.read.load(Ordering::Relaxed);
        let at = self.bytes.position();
        assert!(at <= read + PASSED_OVER, "{at} was read after {read}");
        let count = self.bytes.read(buffer)?;
        self.read.fetch_max(self.bytes.position(), Ordering::Relaxed);
        Ok(count)
    }
}

impl Seek for Coming {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.bytes.seek(to)
    }
}

fn inspect_coming(bytes: &[u8]) -> Option<SongInfo> {
    let read = Arc::new(AtomicU64::new(0));
    let open = || -> Source {
        let coming = Coming { bytes: Cursor::new(bytes.to_vec()), read: read.clone() };
        source(coming, bytes.len() as u64)
    };
    inspect_early(open, LIMITS)
}

#[test]
fn what_says_all_in_front_is_inspected_as_it_comes() {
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
        assert_eq!(inspect_coming(&songs.bytes(name)), Some(whole), "{name}");
    }
}

#[test]
fn what_may_say_more_at_its_end_waits_for_it() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &[], "a.flac");
    songs.ffmpeg("original.wav", &[], "a.mp3");
    let flac = songs.bytes("a.flac");
    let mut tag = b"TAGA Title".to_vec();
    tag.resize(128, 0);
    assert!(inspect_coming(&flac).is_some());
    assert_eq!(inspect_coming(&[&flac[..], &tag].concat()), None, "a tag stands behind it");
    assert_eq!(inspect_coming(&flac[..flac.len() / 2]), None, "it is cut off");
    assert_eq!(inspect_coming(&songs.bytes("a.mp3")), None);
    assert_eq!(inspect_coming(b"fLaC"), None);
    assert_eq!(inspect_coming(b""), None);
}
