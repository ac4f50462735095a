//! A music folder of small, tagged songs.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use tempfile::TempDir;

/// A picture of one pixel.
pub const PICTURE: &[u8] =
    b"GIF89a\x01\0\x01\0\x80\0\0\xff\0\0\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02\x44\x01\0;";

pub struct Music(TempDir);

impl Music {
    pub fn new() -> Self {
        let music = Self(tempfile::tempdir().expect("a folder"));
        fs::create_dir(music.root()).expect("a folder");
        music
    }

    pub fn root(&self) -> PathBuf {
        self.beside("Music")
    }

    pub fn beside(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn flag(&self) -> String {
        format!("--music={}", self.root().display())
    }

    /// Creates the folders above it.
    pub fn path(&self, path: impl AsRef<Path>) -> PathBuf {
        let path = self.root().join(path);
        fs::create_dir_all(path.parent().expect("a parent")).expect("folders");
        path
    }

    /// Writes a file with an old modification time, so that no scan waits for it to be finished.
    pub fn write(&self, path: impl AsRef<Path>, bytes: &[u8]) {
        let path = self.path(path);
        fs::write(&path, bytes).expect("written");
        let earlier = SystemTime::now() - Duration::from_secs(3600);
        fs::File::open(path).and_then(|file| file.set_modified(earlier)).expect("a time");
    }

    /// A song of one second.
    pub fn put(&self, path: impl AsRef<Path>, sound: u32, tags: &str) {
        self.write(path, &song(sound, 1, tags));
    }

    pub fn remove(&self, path: &str) {
        fs::remove_file(self.path(path)).expect("removed");
    }

    pub fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path(from), self.path(to)).expect("renamed");
    }

    /// Leaves an empty mount point.
    pub fn unmount(&self) {
        fs::rename(self.root(), self.beside("disk")).expect("renamed");
        fs::create_dir(self.root()).expect("a folder");
    }

    pub fn mount(&self) {
        fs::rename(self.beside("disk"), self.root()).expect("renamed");
    }
}

/// A WAV file whose samples depend on `sound`. `tags` are ID3 frames, as in
/// `TIT2=Title|TPE1=Artist`.
pub fn song(sound: u32, secs: u32, tags: &str) -> Vec<u8> {
    let size = |bytes: usize| [21, 14, 7, 0].map(|shift| (bytes >> shift & 0x7f) as u8);
    let frames = tags.split('|').filter_map(|tag| tag.split_once('='));
    let frames = frames.flat_map(|(id, text)| {
        [id.as_bytes(), &size(text.len() + 1), b"\0\0\x03", text.as_bytes()].concat()
    });
    let frames: Vec<u8> = frames.collect();
    let chunk = |id: &[u8], body: &[u8]| {
        [id, &(body.len() as u32).to_le_bytes(), body, &[0][..body.len() % 2]].concat()
    };
    let samples: Vec<u8> =
        (0..8000 * secs).flat_map(|n| (n.wrapping_mul(100 + sound) as u16).to_le_bytes()).collect();
    let mut body = b"WAVE".to_vec();
    body.extend(chunk(b"fmt ", b"\x01\0\x01\0\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0"));
    if !frames.is_empty() {
        body.extend(chunk(b"id3 ", &[&b"ID3\x04\0\0"[..], &size(frames.len()), &frames].concat()));
    }
    body.extend(chunk(b"data", &samples));
    chunk(b"RIFF", &body)
}

/// The same header, length and first 64 KiB, with a silent end.
pub fn edited(mut song: Vec<u8>) -> Vec<u8> {
    song.iter_mut().rev().take(8000).for_each(|byte| *byte = 0);
    song
}
