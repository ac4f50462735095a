//! The test collection of `scripts/collection`: about 1,000 songs of three to six minutes.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use serde::Deserialize;

/// A private copy of the collection, and what a scan must find in it. No two titles are the same.
#[derive(Debug, Deserialize)]
pub struct Collection {
    /// The folder for `--music`.
    #[serde(skip)]
    pub music: PathBuf,
    /// The tagged albums.
    pub albums: Vec<Album>,
    /// All songs, album by album, and then the untagged ones.
    pub songs: Vec<Song>,
}

/// An album of the collection.
#[derive(Debug, Deserialize)]
pub struct Album {
    /// Its title.
    pub title: String,
    /// "Various Artists" for a compilation.
    pub artist: String,
    /// Relative to [`Collection::music`].
    pub folder: PathBuf,
    /// If there are several, each has a folder.
    pub discs: u32,
    /// The titles of its songs, in playing order.
    pub titles: Vec<String>,
}

/// A song of the collection. A tag that its file lacks is empty or 0.
#[derive(Debug, Deserialize)]
pub struct Song {
    /// Relative to [`Collection::music`].
    pub path: PathBuf,
    /// From its tag, or else from the name of its file.
    pub title: String,
    /// Its exact length.
    pub secs: u64,
    /// Its own artist.
    pub artist: String,
    /// The title of its album.
    pub album: String,
    /// The artist of its album.
    pub album_artist: String,
    /// From 1.
    pub disc: u32,
    /// On its disc, from 1.
    pub number: u32,
    /// Its only genre.
    pub genre: String,
    /// The year of its album.
    pub year: u32,
    /// Whether its album is a compilation.
    pub compilation: bool,
    /// Whether its album's folder has a cover.
    pub cover: bool,
    /// Each line of its `.lrc` file, with its start in milliseconds.
    pub lyrics: Vec<(u64, String)>,
}

impl Collection {
    /// Writes `Music` and `manifest.json` into `dir`.
    pub fn write(dir: &Path) -> io::Result<Self> {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/collection");
        let output = Command::new(script).arg(dir).output()?;
        if !output.status.success() {
            return Err(io::Error::other(String::from_utf8_lossy(&output.stderr)));
        }

        let manifest = serde_json::from_slice(&fs::read(dir.join("manifest.json"))?)?;
        Ok(Self { music: dir.join("Music"), ..manifest })
    }
}
