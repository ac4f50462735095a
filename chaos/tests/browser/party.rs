//! Three nodes, and a room with position-coded songs.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use jam_chaos::coded_noise::{position_coded, wav};
use jam_chaos::harness::cluster::{LocalCluster, wait_until};
use jam_chaos::harness::web_socket::WebSocket;
use jam_chaos::sound::alignment::{Reference, read_song};
use tokio::runtime::Runtime;

use super::chromium::INSECURE_HOST;

/// This differs from the card's rate, so that the page resamples what the node decodes.
const SONG_RATE: u32 = 44_100;
const CARD_RATE: u32 = 48_000;

pub struct Party {
    pub cluster: LocalCluster,
    pub room: String,
    dir: PathBuf,
    songs: Vec<PathBuf>,
}

impl Party {
    /// The host has an account, and owns the room.
    pub fn start(dir: &Path) -> Result<Self> {
        Self::start_with(dir, &format!("--web-origins={{origins}},http://{INSECURE_HOST}"))
    }

    /// The same, with this flag instead of the origins.
    pub fn start_with(dir: &Path, flag: &str) -> Result<Self> {
        // At a lower bitrate Opus replaces the noise with other noise, and `jam-ear` can't locate
        // it.
        let cluster =
            LocalCluster::start_with(dir, 3, &["--renditions=320", "--eager-renditions", flag])?;
        let (claim, password) = (dir.join("node1/claim"), dir.join("password"));
        wait_until("a claim", || Ok(claim.exists().then_some(())))?;
        fs::write(&password, "correct horse")?;
        let (claim, password) = (claim.to_string_lossy(), password.to_string_lossy());
        cluster.jam(&["register", "--invite-file", &claim, "--password-file", &password])?;
        let room =
            cluster.jam(&["create", "Party"])?["room"].as_str().context("a code")?.to_owned();
        Ok(Self { cluster, room, dir: dir.to_owned(), songs: Vec::new() })
    }

    /// Writes a new song.
    pub fn compose(&mut self, name: &str, secs: f64) -> Result<String> {
        let path = self.dir.join(format!("{name}.wav"));
        let samples = position_coded(self.songs.len() as u64 + 1, SONG_RATE, secs);
        fs::write(&path, wav(&samples, 1, SONG_RATE))?;
        self.songs.push(path.clone());
        Ok(path.display().to_string())
    }

    /// Runs a command of the host's about the room.
    pub fn host(&self, verb: &str, more: &[&str]) -> Result<serde_json::Value> {
        self.cluster.jam(&[&[verb, &self.room], more].concat())
    }

    /// Waits until the songs of a room that plays have their renditions in Opus.
    pub fn wait_for_renditions(&self) -> Result<()> {
        Runtime::new()?.block_on(async {
            let socket =
                WebSocket::open(&self.cluster.world, &self.cluster.address(1), "/web/room").await?;
            let mut socket = socket.hello(&self.room, "", "probe").await?;
            for _ in 0..90 {
                let message = socket.text().await?;
                if message.contains(r#""renditions":[320]"#)
                    && !message.contains(r#""renditions":[]"#)
                {
                    return Ok(());
                }
            }
            anyhow::bail!("no rendition was made")
        })
    }

    /// An invite's link that leads to a node.
    pub fn link(&self, node: usize, role: &str) -> Result<String> {
        let invite = self.host("invite", &["--as", role])?;
        let (_, secret) =
            invite["link"].as_str().and_then(|link| link.split_once('#')).context("a link")?;
        ensure!(secret.len() == 32, "{invite}");
        Ok(format!("{}/j/{}#{secret}", self.cluster.url(node), self.room))
    }

    /// The reference for analysing recordings, with all songs that were written.
    pub fn reference(&self) -> Result<Reference> {
        let songs = self.songs.iter().map(|path| read_song(path)).collect::<Result<_, _>>()?;
        Ok(Reference::new(songs, CARD_RATE))
    }
}
