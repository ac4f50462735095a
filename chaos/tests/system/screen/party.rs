//! A room on real nodes, its host at a shell, and people who join it at terminals.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::{LocalCluster, Terminal, wait_until};
use jam_proto::level::FeatureLevel;
use jam_testkit::collection::Collection;
use serde_json::Value;
use tempfile::TempDir;

/// Few samples, and no song ends by itself while a test waits.
const SAMPLE_RATE: u32 = 8_000;
const SONG_SECS: u32 = 300;

pub struct Party {
    pub cluster: LocalCluster,
    room: String,
    dir: TempDir,
}

impl Party {
    pub fn start(nodes: usize) -> Result<Self> {
        Self::start_in(tempfile::tempdir()?, nodes, &[])
    }

    /// One node that has scanned the large test collection.
    pub fn with_collection() -> Result<(Self, Collection)> {
        let dir = tempfile::tempdir()?;
        let collection = Collection::write(dir.path())?;
        let party = Self::start_in(dir, 1, &[&format!("--music={}", collection.music.display())])?;
        party.cluster.jam(&["library", "scan", "--wait"])?;
        Ok((party, collection))
    }

    fn start_in(dir: TempDir, nodes: usize, flags: &[&str]) -> Result<Self> {
        let flags = [&["--renditions", "none"], flags].concat();
        fs::create_dir(dir.path().join("music"))?;
        let cluster = LocalCluster::start_with(dir.path(), nodes, &flags)?;
        wait_until("the feature level of this build", || {
            Ok((cluster.jam(&["cluster", "status"])?["level"] == FeatureLevel::CURRENT.0)
                .then_some(()))
        })?;
        let room =
            cluster.jam(&["create", "Friday"])?["room"].as_str().context("a code")?.to_owned();
        Ok(Self { cluster, room, dir })
    }

    /// A path in the folder in which people run `jam`.
    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join("music").join(name)
    }

    /// Writes a song there that has this title. All of them sound the same.
    pub fn file(&self, title: &str) -> Result<String> {
        let path = self.path(&format!("{title}.wav"));
        let sample_format = hound::SampleFormat::Int;
        let spec = hound::WavSpec {
            channels: 1,
            sample_rate: SAMPLE_RATE,
            bits_per_sample: 8,
            sample_format,
        };
        let mut wav = hound::WavWriter::create(&path, spec)?;
        for frame in 0..SAMPLE_RATE * SONG_SECS {
            wav.write_sample((frame % 32) as i8 - 16)?;
        }
        wav.finalize()?;
        Ok(path.display().to_string())
    }

    /// Writes a `config.toml`, and returns the `XDG_CONFIG_HOME` that has it.
    pub fn config(&self, text: &str) -> Result<String> {
        let home = self.dir.path().join("config");
        fs::create_dir_all(home.join("jam"))?;
        fs::write(home.join("jam/config.toml"), text)?;
        Ok(home.display().to_string())
    }

    /// The host adds songs.
    pub fn add(&self, titles: &[&str]) -> Result<()> {
        titles.iter().try_for_each(|title| self.jam(&["add", &self.file(title)?]).map(drop))
    }

    /// The host runs a command for the room.
    pub fn jam(&self, words: &[&str]) -> Result<Value> {
        self.cluster.jam(&[&["--room", &self.room], words].concat())
    }

    /// Somebody joins in a window of 80 by 24, and sees the room.
    pub fn join(&self, user: &str, variables: &[(&str, &str)]) -> Result<Terminal> {
        let mut join = self.cluster.command(user);
        join.args(["join", &self.room, "--output", "virtual"]).envs(variables.iter().copied());
        let terminal = Terminal::open(join.current_dir(self.path("")), 80, 24)?;
        terminal
            .wait_for("the room", |text| text.contains("Friday") && text.contains("in sync"))?;
        Ok(terminal)
    }

    pub fn wait_for_status(&self, what: &str, wanted: impl Fn(&Value) -> bool) -> Result<()> {
        wait_until(what, || Ok(wanted(&self.jam(&["status"])?).then_some(())))
    }

    /// Waits until the cluster has this queue.
    pub fn wait_for_queue(&self, titles: &[&str]) -> Result<()> {
        self.wait_for_status(&format!("the queue {titles:?}"), |status| {
            let queue = status["queue"].as_array().into_iter().flatten();
            queue.map(|entry| entry["title"].as_str()).eq(titles.iter().copied().map(Some))
        })
    }
}

/// Whether a text has these parts, each in a row below the one before.
pub fn in_order(text: &str, parts: &[&str]) -> bool {
    let mut rows = text.lines();
    parts.iter().all(|part| rows.any(|row| row.contains(part)))
}
