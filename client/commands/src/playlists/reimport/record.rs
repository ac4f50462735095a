//! Records of what this machine has imported into each playlist. They let a later import
//! distinguish the user's edits from changes of the file.

use std::fs;
use std::io::{self, Write};
use std::path::PathBuf;

use jam_import::plan::Record;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_world::system;
use tempfile::NamedTempFile;

/// The folder of records, with one file for each playlist. Ids of playlists are random, so all
/// clusters and users can share it.
pub(super) struct Records {
    folder: PathBuf,
}

impl Records {
    pub fn of(options: &Options) -> Result<Self, Failure> {
        Ok(Self { folder: options.state_dir()?.join("imports") })
    }

    /// An unreadable record counts as none, and an import then only adds songs.
    pub fn read(&self, playlist: &str) -> Option<Record> {
        serde_json::from_slice(&fs::read(self.path(playlist)).ok()?).ok()
    }

    pub fn write(&self, playlist: &str, record: &Record) -> io::Result<()> {
        system::create_private_folder(&self.folder)?;
        let mut file = NamedTempFile::new_in(&self.folder)?;
        file.write_all(&serde_json::to_vec(record)?)?;
        file.as_file().sync_all()?;
        file.persist(self.path(playlist))?;
        Ok(())
    }

    /// The file is named by a hash, since an id from a node is not trusted as a path.
    fn path(&self, playlist: &str) -> PathBuf {
        self.folder.join(format!("{}.json", &blake3::hash(playlist.as_bytes()).to_hex()[..32]))
    }
}
