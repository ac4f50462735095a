//! Makes the pictures of `jam join` in the documents, from a real session: three nodes, three listeners and a killed leader.
//!
//! `scripts/screens` runs it.

mod svg;

use std::fs;
use std::io::Cursor;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use image::{ImageFormat, Rgb, RgbImage};
use jam_chaos::harness::cluster::{LocalCluster, Terminal};
use jam_chaos::sound::tagged::tagged;
use vt100::Screen;

const WINDOW: (u16, u16) = (100, 28);
/// Between two looks at the terminal.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// The plot has something to show by then.
const WARM_UP: Duration = Duration::from_secs(30);
/// The bundled tune under more names, and who adds each.
const SONGS: [(&str, &str); 6] = [
    ("Lantern Street", "bob"),
    ("Last Tram Home", "ann"),
    ("Paper Boats", "sam"),
    ("Harbour Lights", "bob"),
    ("After the Rain", "sam"),
    ("Small Hours", "ann"),
];

/// A terminal that is filmed.
struct Session {
    terminal: Terminal,
    folder: PathBuf,
    /// Each with the time for which it was shown.
    frames: Vec<(Screen, Duration)>,
}

impl Session {
    /// Presses keys, waits until the terminal shows a text, and films it for some seconds.
    fn scene(&mut self, keys: &str, shown: &str, secs: f64) -> Result<()> {
        self.terminal.press(keys)?;
        self.terminal.shows(shown)?;
        let begun = Instant::now();
        while begun.elapsed().as_secs_f64() < secs {
            std::thread::sleep(LOOK_EVERY);
            self.frames.push((self.terminal.screen(), LOOK_EVERY));
        }
        Ok(())
    }

    fn picture(&self, name: &str) -> Result<()> {
        let picture = svg::draw(&[(self.terminal.screen(), LOOK_EVERY)]);
        Ok(fs::write(self.folder.join(format!("{name}.svg")), picture)?)
    }
}

fn main() -> Result<()> {
    let folder = PathBuf::from(std::env::args_os().nth(1).context("name the folder to write to")?);
    fs::create_dir_all(&folder)?;
    let dir = tempfile::tempdir()?;
    let mut cluster = LocalCluster::start_with(dir.path(), 3, &["--renditions", "none"])?;
    let room =
        cluster.jam(&["create", "Friday night"])?["room"].as_str().context("a code")?.to_owned();
    let jam = |cluster: &LocalCluster, user: &str, words: &[&str]| {
        let done = cluster.command(user).args(["--room", &room]).args(words).output()?;
        anyhow::ensure!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
        Ok(())
    };
    for (title, user) in SONGS {
        jam(&cluster, user, &["add", &song(dir.path(), title)?])?;
    }
    let _others = [cluster.listen("bob", &room, 80)?, cluster.listen("sam", &room, -60)?];
    let mut join = cluster.command("ann");
    join.args(["join", &room, "--output", "virtual:drift=30"]).env("COLORTERM", "truecolor");
    let terminal = Terminal::open(&join, WINDOW.0, WINDOW.1)?;
    cluster.jam(&["play", &room])?;
    std::thread::sleep(WARM_UP);
    let mut ann = Session { terminal, folder, frames: Vec::new() };

    ann.scene("", "▀▀▀", 2.0)?;
    jam(&cluster, "sam", &["add", "docs/tunes/slow-tide.opus"])?;
    ann.scene("", "sam added", 2.0)?;
    ann.picture("now")?;
    ann.scene("2", "starts in", 1.0)?;
    for keys in ["j", "j", "j", "x", "x", "K", "K"] {
        ann.scene(keys, "starts in", 0.4)?;
    }
    ann.scene("", "ann moved", 1.0)?;
    ann.picture("queue")?;
    ann.scene("4", "songs of your rooms", 1.0)?;
    ann.scene("/ho", "/ho", 1.0)?;
    ann.picture("library")?;
    ann.scene("\ra", "ann added", 1.0)?;
    jam(&cluster, "bob", &["vote"])?;
    ann.scene("3", "to skip", 2.0)?;
    ann.picture("people")?;
    ann.scene("5", "voter", 2.0)?;
    let leader = cluster.wait_for_leader()?;
    cluster.kill(leader)?;
    ann.scene("", "leads after", 5.0)?;
    ann.picture("health")?;
    Ok(fs::write(ann.folder.join("session.svg"), svg::draw(&ann.frames))?)
}

/// Writes the bundled tune with a title and a cover, and returns its path.
fn song(dir: &Path, title: &str) -> Result<String> {
    let mut cover = Cursor::new(Vec::new());
    RgbImage::from_fn(80, 80, sunset).write_to(&mut cover, ImageFormat::Png)?;
    let (mp3, path) =
        (fs::read("docs/tunes/lantern-street.mp3")?, dir.join(format!("{title}.mp3")));
    fs::write(&path, tagged(&mp3, [title, "Jam", "House Tunes"], cover.get_ref()))?;
    Ok(path.display().to_string())
}

/// A sun over water.
fn sunset(x: u32, y: u32) -> Rgb<u8> {
    let (from_middle, depth) = (x.abs_diff(40), y as u8);
    Rgb(match y {
        ..52 if from_middle.pow(2) + y.abs_diff(44).pow(2) < 400 => [255, 214, 130],
        ..52 => [60 + 3 * depth, 40 + depth, 110],
        _ if from_middle < 70 - y * 3 / 4 - y % 8 => [235, 160, 110],
        _ => [25, 100 - depth, 140 - depth],
    })
}
