//! What this machine has imported into each playlist. With that, a later import tells the user's
//! edits from those of the file.

use std::fs;
use std::io::{self, Write};
use std::path::PathBuf;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_world::system;
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Record {
    /// The file's whole path; empty if several files have added songs.
    pub file: String,
    /// The playlist may have been renamed since.
    pub name: String,
    /// Their ids, in order.
    pub songs: Vec<String>,
}

/// A file for each playlist. Ids of playlists are random, so all clusters and users can share the
/// folder.
pub(super) struct Records(PathBuf);

impl Records {
    pub fn of(options: &Options) -> Result<Self, Failure> {
        Ok(Self(options.state_dir()?.join("imports")))
    }

    /// An unreadable record counts as none, and an import then only adds songs.
    pub fn read(&self, playlist: &str) -> Option<Record> {
        serde_json::from_slice(&fs::read(self.path(playlist)).ok()?).ok()
    }

    pub fn write(&self, playlist: &str, record: &Record) -> io::Result<()> {
        system::create_private_folder(&self.0)?;
        let mut file = NamedTempFile::new_in(&self.0)?;
        file.write_all(&serde_json::to_vec(record)?)?;
        file.as_file().sync_all()?;
        file.persist(self.path(playlist))?;
        Ok(())
    }

    /// The id comes from a node, so it is not used as a path.
    fn path(&self, playlist: &str) -> PathBuf {
        self.0.join(format!("{}.json", &blake3::hash(playlist.as_bytes()).to_hex()[..32]))
    }
}
