//! Makes the pictures of `jam join` in the manual, from a real session: three nodes, a room full
//! of people, and a killed leader.
//!
//! `scripts/screens` runs it with the folder to write to, and a folder of music.

mod svg;

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use jam_chaos::harness::cluster::{JoinProcess, LocalCluster, Terminal};
use vt100::Screen;

const COLUMNS: u16 = 100;
const ROWS: u16 = 24;
/// The interval between two captures of the terminal.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// Debug builds on a small machine may hold an election while they copy the requested songs.
const SETTLE: Duration = Duration::from_secs(25);
/// The plot has something to show by then.
const WARM_UP: Duration = Duration::from_secs(30);
/// Everybody but Ann, whose terminal is filmed, with the drift of their sound cards in ppm.
const LISTENERS: [(&str, i32); 5] =
    [("bob", 80), ("sam", -60), ("kim", 20), ("lee", -35), ("noor", 50)];
/// Everybody else is a DJ. Those who are not among the listeners appear as absent.
const GUESTS: [&str; 9] = ["bob", "kim", "lee", "noor", "ida", "tom", "eva", "raj", "mia"];
/// Who requests which song.
const REQUESTS: [(&str, &str); 9] = [
    ("ann", "Electric Weather"),
    ("sam", "Salt Pilots"),
    ("kim", "Neon Glaciers"),
    ("lee", "Marble Echoes"),
    ("noor", "Copper Oceans"),
    ("bob", "Borrowed Letters"),
    ("ann", "Midnight Rooftops"),
    ("ida", "Winter Rooftops"),
    ("tom", "Hidden Candles"),
];

/// A terminal that is filmed.
struct Session {
    terminal: Terminal,
    folder: PathBuf,
    /// The captured screens, each with the time for which it was shown.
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

/// A room on three nodes.
struct Party {
    cluster: LocalCluster,
    room: String,
}

impl Party {
    /// Runs `jam` in the room as one of its people.
    fn jam(&self, user: &str, words: &[&str]) -> Result<()> {
        let done = self.cluster.command(user).args(["--room", &self.room]).args(words).output()?;
        ensure!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
        Ok(())
    }

    /// Plays an album as the room's list, and adds the requests.
    fn fill_queue(&self) -> Result<()> {
        self.jam("host", &["play", "--find", "Amber Harbour"])?;
        for (user, title) in REQUESTS {
            self.jam(user, &["add", "--find", title])?;
        }
        Ok(())
    }

    fn assign_roles(&self) -> Result<()> {
        GUESTS.iter().try_for_each(|user| self.jam("host", &["role", user, "guest"]))
    }

    fn start_listeners(&self) -> Result<Vec<JoinProcess>> {
        let listen = |&(user, drift_ppm)| self.cluster.listen(user, &self.room, drift_ppm);
        LISTENERS.iter().map(listen).collect()
    }

    fn open_terminal(&self) -> Result<Terminal> {
        let mut join = self.cluster.command("ann");
        join.args(["join", &self.room, "--output", "virtual:drift=30"]);
        join.env("COLORTERM", "truecolor");
        Terminal::open(&join, COLUMNS, ROWS)
    }
}

fn main() -> Result<()> {
    let mut arguments = std::env::args().skip(1);
    let folder = PathBuf::from(arguments.next().context("name the folder to write to")?);
    let music = arguments.next().context("name the folder of music")?;
    fs::create_dir_all(&folder)?;

    let dir = tempfile::tempdir()?;
    let flags = ["--renditions", "none", "--music", &music];
    let cluster = LocalCluster::start_with(dir.path(), 3, &flags)?;
    cluster.jam(&["library", "scan", "--wait"])?;
    let created = cluster.jam(&["create", "Friday night"])?;
    let room = created["room"].as_str().context("a code")?.to_owned();
    let mut party = Party { cluster, room };

    party.fill_queue()?;
    party.assign_roles()?;
    let _listeners = party.start_listeners()?;
    std::thread::sleep(SETTLE);
    let terminal = party.open_terminal()?;
    std::thread::sleep(WARM_UP);

    let mut ann = Session { terminal, folder, frames: Vec::new() };
    film(&mut ann, &mut party)?;
    Ok(fs::write(ann.folder.join("session.svg"), svg::draw(&ann.frames))?)
}

/// Goes through the five views, and saves a picture of each.
fn film(ann: &mut Session, party: &mut Party) -> Result<()> {
    ann.scene("", "▀▀▀", 2.0)?;
    party.jam("sam", &["add", "--find", "Distant Horizon"])?;
    ann.scene("", "sam added", 2.0)?;
    ann.picture("now")?;

    ann.scene("2", "starts in", 1.0)?;
    for keys in ["j", "j", "j", "x", "x", "K", "K"] {
        ann.scene(keys, "starts in", 0.4)?;
    }
    ann.terminal.wait_for("the moves to be committed", |text| !text.contains("pending"))?;
    ann.scene("", "2 marked", 1.0)?;
    ann.picture("queue")?;

    ann.scene("4", "Albums", 1.0)?;
    ann.scene("/mara", "/mara", 2.0)?;
    ann.picture("library")?;

    party.jam("bob", &["vote"])?;
    ann.scene("\r3", "to skip", 2.0)?;
    ann.picture("people")?;

    ann.scene("5", "voter", 2.0)?;
    let leader = party.cluster.wait_for_leader()?;
    party.cluster.kill(leader)?;
    ann.scene("", "leads after", 5.0)?;
    ann.picture("health")
}
