//! A node with a small music folder, and people who run `jam` against it.

use std::path::PathBuf;

use tempfile::TempDir;

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;
use crate::mp3::{LIBRARY_SONGS, write_library};

pub struct Stage {
    pub cluster: Cluster,
    folder: TempDir,
}

impl Stage {
    pub async fn start(flags: &[&str]) -> Self {
        let folder = write_library();
        let music = format!("--music=Music={}", folder.path().display());
        let cluster = Cluster::start(1, &[&[&music, "--renditions=none"], flags].concat()).await;
        let jam = Jam::at(&cluster, &[1]);
        wait("the scan", async || (jam.lines("songs").await.len() == LIBRARY_SONGS).then_some(()))
            .await;
        Self { cluster, folder }
    }

    /// A path in the music folder.
    pub fn file(&self, path: &str) -> PathBuf {
        self.folder.path().join(path)
    }

    pub fn person(&self, name: &str) -> Jam {
        Jam::at(&self.cluster, &[1]).named(name)
    }
}
