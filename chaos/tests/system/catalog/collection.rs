//! Nodes with two small music folders, and people at shells.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use jam_chaos::harness::cluster::{LocalCluster, at_terminal, wait_until};
use serde_json::Value;
use tempfile::TempDir;

/// Title, artist, album, track number and year.
type Tags<'a> = [&'a str; 5];

const SONGS: [(&str, Tags); 4] = [
    ("Music/a/1.mp3", ["Harbour Lights", "Søren", "Crossing", "1", "2001"]),
    ("Music/a/2.mp3", ["Anchor", "Søren", "Crossing", "2", "2001"]),
    ("Music/b/1.mp3", ["随风", "!!!", "Loud", "1", "2010"]),
    ("Private/1.mp3", ["Secret", "Søren", "Diary", "1", "1999"]),
];

pub struct Collection {
    pub cluster: LocalCluster,
    dir: TempDir,
}

impl Collection {
    pub fn start(nodes: usize) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        fs::write(dir.path().join("password"), "correct horse")?;
        SONGS.iter().try_for_each(|(file, tags)| write_song(&dir.path().join(file), *tags))?;
        let [music, private] = ["Music", "Private"]
            .map(|name| format!("--music={name}={}", dir.path().join(name).display()));
        let cluster = LocalCluster::start_with(
            dir.path(),
            nodes,
            &["--renditions=none", "--election-ms=400..700", &music, &private],
        )?;
        let site = Self { cluster, dir };
        wait_until("the first scan", || {
            Ok((site.titles("host", "songs")?.len() == SONGS.len()).then_some(()))
        })?;
        Ok(site)
    }

    /// One node that has scanned the large test collection instead.
    pub fn start_large() -> Result<(Self, jam_testkit::collection::Collection)> {
        let dir = tempfile::tempdir()?;
        fs::write(dir.path().join("password"), "correct horse")?;
        let manifest = jam_testkit::collection::Collection::write(dir.path())?;
        let music = format!("--music={}", manifest.music.display());
        let cluster = LocalCluster::start_with(dir.path(), 1, &["--election-ms=400..700", &music])?;
        let site = Self { cluster, dir };
        site.jam("host", "library scan --wait")?;
        Ok((site, manifest))
    }

    pub fn path(&self, below: &str) -> PathBuf {
        self.dir.path().join(below)
    }

    pub fn write(&self, file: &str, tags: Tags) -> Result<()> {
        write_song(&self.path(file), tags)
    }

    /// The lines of a command that succeeds.
    pub fn jam(&self, user: &str, line: &str) -> Result<Vec<Value>> {
        let (code, lines) = self.run(user, line)?;
        ensure!(code == Some(0), "{user}: {line}: {lines:?}");
        Ok(lines)
    }

    /// All that a person at a terminal is shown, also of a command that fails.
    pub fn typed(&self, user: &str, line: &str) -> Result<String> {
        let mut terminal = at_terminal(self.cluster.command(user).args(line.split_whitespace()));
        let output = terminal.env("NO_COLOR", "1").current_dir(self.dir.path()).output()?;
        Ok(String::from_utf8(output.stdout)?.replace('\r', ""))
    }

    pub fn expect_shown(&self, user: &str, line: &str, wanted: &str) -> Result<()> {
        let shown = self.typed(user, line)?;
        ensure!(shown.contains(wanted), "{user}: {line}: no {wanted:?} in\n{shown}");
        Ok(())
    }

    pub fn titles(&self, user: &str, line: &str) -> Result<Vec<String>> {
        self.jam(user, line)?.iter().map(|row| field(row, "title")).collect()
    }

    /// A field of the first line.
    pub fn text(&self, user: &str, line: &str, name: &str) -> Result<String> {
        field(self.jam(user, line)?.first().context("a line")?, name)
    }

    pub fn refusal(&self, user: &str, line: &str) -> Result<String> {
        field(&self.run(user, line)?.1.last().context("a line")?["error"], "code")
    }

    pub fn wait_for_queue(&self, titles: &[&str]) -> Result<()> {
        wait_until(&format!("the queue {titles:?}"), || {
            Ok((self.titles("host", "queue")? == titles).then_some(()))
        })
    }

    fn run(&self, user: &str, line: &str) -> Result<(Option<i32>, Vec<Value>)> {
        let mut jam = self.cluster.command(user);
        jam.arg("--json").args(line.split_whitespace()).current_dir(self.dir.path());
        let output = jam.stdin(fs::File::open(self.path("password"))?).output()?;
        let text = String::from_utf8(output.stdout)?;
        let lines: Result<Vec<Value>, _> = text.lines().map(serde_json::from_str).collect();
        Ok((output.status.code(), lines?))
    }
}

fn field(object: &Value, name: &str) -> Result<String> {
    object[name].as_str().map(str::to_owned).with_context(|| format!("no {name} in {object}"))
}

/// Two seconds of silence as MP3, with an ID3v2.4 tag. The tag has less than 128 bytes, so each
/// size takes one byte.
fn write_song(path: &Path, tags: Tags) -> Result<()> {
    let mut frames = Vec::new();
    let names = ["TIT2", "TPE1", "TALB", "TRCK", "TDRC"];
    for (name, text) in
        names.into_iter().zip(tags).chain([("TCON", "Folk")]).filter(|it| !it.1.is_empty())
    {
        frames.extend(
            name.bytes().chain([0, 0, 0, text.len() as u8 + 1, 0, 0, 3]).chain(text.bytes()),
        );
    }
    ensure!(frames.len() < 128, "the tags are too long");
    // 32 kbit/s, 48 kHz, mono. The title in the unused bytes gives each song a fingerprint of its
    // own.
    let mut sound = [0_u8; 96];
    sound[..4].copy_from_slice(&[0xff, 0xfb, 0x14, 0xc0]);
    sound[48..][..tags[0].len()].copy_from_slice(tags[0].as_bytes());
    let header = vec![b'I', b'D', b'3', 4, 0, 0, 0, 0, 0, frames.len() as u8];
    fs::create_dir_all(path.parent().context("a folder")?)?;
    Ok(fs::write(path, [header, frames, sound.repeat(84)].concat())?)
}
