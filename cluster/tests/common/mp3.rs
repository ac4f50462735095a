//! Tagged MP3 files, and a small library of them.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

/// Path, artist, title, ISRC and seconds. The album is the name of the folder.
const SONGS: [(&str, &str, &str, &str, usize); 7] = [
    ("Zoë Ann/Côte/01 Intro.mp3", "Zoë Ann", "Intro", "", 60),
    ("Zoë Ann/Côte/02 Déjà vu.mp3", "Zoë Ann", "Déjà vu", "", 100),
    ("Zoë Ann/Côte/03 Harbour.mp3", "Zoë Ann", "Harbour", "DEA012600003", 120),
    ("The Owls/Night/01 Intro.mp3", "The Owls", "Intro", "", 60),
    ("The Owls/Night/02 Moth.mp3", "The Owls", "Moth & Flame", "", 100),
    ("The Owls/Long/01 Moth.mp3", "The Owls", "Moth & Flame", "", 200),
    ("#1.mp3", "Kit", "Zebra", "", 60),
];
pub const LIBRARY_SONGS: usize = SONGS.len();

pub fn write_library() -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    for (path, artist, title, isrc, secs) in SONGS {
        let album = path.split('/').nth(1).unwrap_or("");
        let tags = [("TPE1", artist), ("TIT2", title), ("TALB", album), ("TSRC", isrc)];
        write_song(&folder.path().join(path), &tags, secs);
    }
    folder
}

/// Silent MP3 at 32 kHz with an ID3v2.4 tag. The unused bytes of its frames make each song's audio
/// data unique.
pub fn write_song(path: &Path, tags: &[(&str, &str)], secs: usize) {
    let size = |bytes: usize| [0, 0, (bytes >> 7) as u8, (bytes & 127) as u8];
    let field = |(name, text): &(&str, &str)| {
        [name.as_bytes(), &size(text.len() + 1), &[0, 0, 3], text.as_bytes()].concat()
    };
    let tag: Vec<u8> = tags.iter().filter(|(_, text)| !text.is_empty()).flat_map(field).collect();
    let frame =
        [&[0xff, 0xfb, 0x18, 0xc0][..], &[0; 76], blake3::hash(&tag).to_hex().as_bytes()].concat();
    let song =
        [&b"ID3\x04\0\0"[..], &size(tag.len()), &tag, &frame.repeat(secs * 1000 / 36)].concat();
    fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
    fs::write(path, song).expect("a song");
}
