//! Measures the time from a key press at the terminal of a `jam join` until its effect is in the
//! recordings of two listeners.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use tokio::runtime::Runtime;

use super::row;
use crate::coded_noise::{position_coded, wav};
use crate::harness::cluster::{JoinProcess, LocalCluster, at_terminal, monotonic_ns};
use crate::history::output::Output;
use crate::history::seed::Stream;
use crate::live::links::{Link, LinkCondition};
use crate::sound::alignment::{Heard, Reference, Song, listen, read_song};
use crate::sound::card::Card;

/// The number of songs and their length, which is longer than any of them gets to play.
const SONGS: u64 = 3;
const SONG_SECS: f64 = 30.0;
const SONG_RATE: u32 = 48_000;
/// Keys are pressed about a second apart, at a random phase of the sound card's period.
const APART_MS: std::ops::RangeInclusive<i64> = 900..=1100;
/// After this time, the leader knows how much lead the listeners need.
const SETTLED_SECS: f64 = 8.0;
/// The shortest silence that is a pause.
const PAUSE_NS: i64 = 200_000_000;
/// The escape sequence that a terminal sends.
const ARROW_RIGHT: &str = "\u{1b}[C";

/// How often, and how far away.
#[derive(clap::Args)]
pub struct Keys {
    /// Times that each key is pressed.
    #[arg(long, default_value_t = 25, value_parser = clap::value_parser!(u64).range(1..))]
    presses: u64,
    /// The round trip between the nodes and everybody else, ms.
    #[arg(long, default_value_t = 0)]
    rtt_ms: u64,
    /// Play through ALSA, on the recording sound card that this plugin library makes
    #[arg(long, value_name = "FILE")]
    card: Option<PathBuf>,
    /// A folder for the recordings, the traces and the logs
    #[arg(long, value_name = "FOLDER")]
    keep: Option<PathBuf>,
}

/// What a key does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Key {
    /// Seeks ten seconds forward.
    Seek,
    /// The music stops.
    Pause,
    /// The music resumes.
    Play,
    /// The next song.
    Skip,
    /// Skips with `jam skip`. The time includes the start of its process.
    TypedSkip,
}

/// A key press.
pub struct Press {
    /// The key.
    pub key: Key,
    /// CLOCK_MONOTONIC.
    pub at_ns: i64,
}

impl Keys {
    /// Starts a cluster of three and two listeners, presses keys, and prints a Markdown table.
    ///
    /// # Errors
    /// If a process can't be started, or a wait times out.
    pub fn run(&self, output: Output) -> anyhow::Result<()> {
        let mut dir = match &self.keep {
            Some(folder) => tempfile::tempdir_in(folder),
            None => tempfile::tempdir(),
        }
        .context("can't make a temporary folder")?;
        dir.disable_cleanup(self.keep.is_some());

        let songs = make_songs(dir.path())?;
        let cluster = LocalCluster::start(dir.path(), 3)?;
        let room = cluster.jam(&["create", "Bench"])?;
        let room = room["room"].as_str().context("a room has a code")?.to_owned();
        // Each skip consumes one song.
        for number in 0..2 * self.presses as usize + 2 {
            let song = songs[number % songs.len()].display().to_string();
            cluster.jam(&["add", &room, &song])?;
        }

        let runtime = Runtime::new()?;
        let (_links, redirects) = runtime.block_on(delayed_links(&cluster, self.rtt_ms))?;
        fill_cache(&cluster, &room, "ann")?;
        fill_cache(&cluster, &room, "bob")?;
        cluster.jam(&["play", &room])?;

        let card =
            self.card.clone().map_or(Card::Virtual, |library| Card::Alsa { library, ppm: 0 });
        let join = |user: &str| {
            let mut join = cluster.command(user);
            join.args(["--connect-to", &redirects, "join", &room, "--trace"]);
            join.arg(JoinProcess::trace_path(dir.path(), user));
            card.plug_into(&mut join, &dir.path().join(format!("{user}.wav")))?;
            JoinProcess::start(at_terminal(&join), dir.path(), user)
        };
        let mut ann = join("ann")?;
        let bob = join("bob")?;
        ann.play_on(SETTLED_SECS)?;

        let mut draws = Stream::new(1, "keys");
        let mut press = |key| {
            std::thread::sleep(Duration::from_millis(draws.within(APART_MS) as u64));
            let at_ns = monotonic_ns();
            match key {
                Key::Seek => ann.press(ARROW_RIGHT)?,
                Key::Pause | Key::Play => ann.press(" ")?,
                Key::Skip => ann.press("n")?,
                Key::TypedSkip => {
                    drop(cluster.jam(&["--connect-to", &redirects, "skip", &room])?)
                }
            }
            anyhow::Ok(Press { key, at_ns })
        };
        let keys = [Key::Seek, Key::Pause, Key::Play, Key::Skip].repeat(self.presses as usize);
        let keys = keys.into_iter().chain([Key::TypedSkip].repeat(self.presses as usize));
        let pressed = keys.map(&mut press).collect::<anyhow::Result<Vec<_>>>()?;
        ann.play_on(1.5)?;

        let songs: Vec<Song> =
            songs.iter().map(|path| read_song(path)).collect::<Result<_, _>>()?;
        let wavs = [ann.wav.clone(), bob.wav.clone()];
        ann.leave()?;
        bob.leave()?;
        let [ann, bob] = wavs.map(|wav| hear(&card, &wav, &songs));
        print_table(&pressed, &ann?, &bob?, output);
        Ok(())
    }
}

fn make_songs(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let make = |seed| {
        let path = dir.join(format!("song{seed}.wav"));
        std::fs::write(&path, wav(&position_coded(seed, SONG_RATE, SONG_SECS), 1, SONG_RATE))?;
        Ok(path)
    };
    (1..=SONGS).map(make).collect()
}

/// Fetches the songs into a user's cache without delay. Over a delayed link, fetching a WAV for
/// each skip would take longer than the time between keys.
fn fill_cache(cluster: &LocalCluster, room: &str, user: &str) -> anyhow::Result<()> {
    let join = ["join", room, "--headless", "--output=virtual", "--for=3"];
    let ended = cluster.command(user).args(join).output()?;
    anyhow::ensure!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
    Ok(())
}

/// Opens a proxy to each node that adds half of `rtt_ms` each way. Also returns the `--connect-to`
/// value that routes through them.
async fn delayed_links(cluster: &LocalCluster, rtt_ms: u64) -> anyhow::Result<(Vec<Link>, String)> {
    let mut links = Vec::new();
    let mut redirects = Vec::new();
    if rtt_ms > 0 {
        for node in cluster.running() {
            let address = cluster.address(node);
            let link = Link::open(&format!("node {node}"), address.parse()?, 1).await?;
            link.set(
                LinkCondition::delay(rtt_ms / 2, 0),
                LinkCondition::delay(rtt_ms.div_ceil(2), 0),
            );
            redirects.push(format!("{address}={}", link.address()));
            links.push(link);
        }
    }
    Ok((links, redirects.join(",")))
}

fn hear(card: &Card, wav: &Path, songs: &[Song]) -> anyhow::Result<Heard> {
    let recording = card.recording(wav)?;
    Ok(listen(&Reference::new(songs.to_vec(), recording.sample_rate), recording))
}

/// Prints how long each kind of key took to be heard at both listeners, how far apart they heard
/// it, and any wrong sound.
fn print_table(pressed: &[Press], ann: &Heard, bob: &Heard, output: Output) {
    output.say("| what | median | lowest | highest |\n| --- | --- | --- | --- |");
    let heard = |heard: &Heard, index: usize| {
        let until_ns = pressed.get(index + 1).map_or(i64::MAX, |next| next.at_ns);
        heard_at(heard, &pressed[index], until_ns)
    };

    let mut all_ms = Vec::new();
    let mut apart_us = Vec::new();
    let mut unheard = 0;
    for (key, name) in [
        (Key::Skip, "skip"),
        (Key::Pause, "pause"),
        (Key::Seek, "seek"),
        (Key::Play, "play"),
        (Key::TypedSkip, "`jam skip`, from the start of its process"),
    ] {
        let mut took_ms = Vec::new();
        for index in (0..pressed.len()).filter(|index| pressed[*index].key == key) {
            let (Some(one), Some(other)) = (heard(ann, index), heard(bob, index)) else {
                unheard += 1;
                continue;
            };
            took_ms.push((one.max(other) - pressed[index].at_ns) as f64 / 1e6);
            apart_us.push((one - other).abs() as f64 / 1e3);
        }

        row(output, &format!("{name}: key to sound at both listeners, ms"), &took_ms);
        if key != Key::TypedSkip {
            all_ms.append(&mut took_ms);
        }
    }

    all_ms.sort_unstable_by(f64::total_cmp);
    if let Some(last) = all_ms.len().checked_sub(1) {
        row(output, "the four keys, 99th percentile, ms", &[all_ms[(last * 99).div_ceil(100)]]);
    }
    row(output, "from one listener's change to the other's, µs", &apart_us);
    row(output, "keys that one of them did not hear", &[f64::from(unheard)]);

    let damage = ann.damage.len() + bob.damage.len();
    for (name, heard) in [("ann", ann), ("bob", bob)] {
        for wrong in &heard.damage {
            let before = pressed.iter().rfind(|press| press.at_ns <= wrong.at_ns);
            let before = before.map_or_else(String::new, |press| {
                format!(
                    ", {:.1} ms after a {:?}",
                    (wrong.at_ns - press.at_ns) as f64 / 1e6,
                    press.key
                )
            });
            let secs = wrong.frame as f64 / f64::from(heard.sample_rate());
            eprintln!("wrong sound: {name} at {secs:.4} s of the recording{before}");
        }
    }
    row(output, "places with clicks or wrong sound", &[damage as f64]);
}

/// When a listener heard a key, before the next one was pressed.
pub fn heard_at(heard: &Heard, press: &Press, until_ns: i64) -> Option<i64> {
    let is_due = |at_ns: &i64| (press.at_ns..until_ns).contains(at_ns);
    let pauses = heard.holes().map(|(from, to)| (heard.instant(from), heard.instant(to)));
    let mut pauses = pauses.filter(|(from_ns, to_ns)| to_ns - from_ns > PAUSE_NS);
    match press.key {
        Key::Pause => pauses.map(|(from_ns, _)| from_ns).find(is_due),
        Key::Play => pauses.find_map(|(_, to_ns)| Some(to_ns).filter(is_due)),
        Key::Seek | Key::Skip | Key::TypedSkip => {
            heard.run_spans().map(|(from, _)| heard.instant(from)).find(is_due)
        }
    }
}
