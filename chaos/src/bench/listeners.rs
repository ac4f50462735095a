//! Measures listeners: how soon and how accurately one joins, the skew between two, the effect of
//! losing the leader, and what one costs.
//!
//! The timings come from `jam-ear`'s analysis of recordings of real players on software sound
//! cards. The reference is a settled listener whose card has no drift. Errors that all listeners
//! share are not visible here: the offset of the cluster's clock from other clocks, and any delay
//! beyond what a real card's timestamps report.

mod cost;
mod joining;
mod together;

use std::path::{Path, PathBuf};

use anyhow::Context;

use super::row;
use crate::harness::cluster::{JoinProcess, LocalCluster};
use crate::history::output::Output;
use crate::sound::alignment::{Heard, Recording, Reference, Song, listen, read_song};

/// The songs are queued this many times, so that no measurement reaches the end of the queue.
const REPEATS: usize = 3;
/// The time that a listener needs to get in sync.
const SETTLED_SECS: f64 = 6.0;

/// What is listened to, and how often.
#[derive(clap::Args)]
pub struct Listen {
    /// The songs that the listeners play
    #[arg(long = "song", value_name = "FILE", num_args = 1.., required = true)]
    songs: Vec<PathBuf>,
    /// How many listeners join one after the other; a third as many leaders are killed
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    trials: u64,
}

impl Listen {
    /// Starts a cluster of three, listens for some three minutes, and prints a Markdown table.
    ///
    /// # Errors
    /// If a process can't be started, or a wait times out.
    pub fn run(&self, output: Output) -> anyhow::Result<()> {
        let dir = tempfile::tempdir().context("can't make a temporary folder")?;
        let mut cluster = LocalCluster::start(dir.path(), 3)?;
        output.say("| what | median | lowest | highest |\n| --- | --- | --- | --- |");
        measure(&mut cluster, &self.songs, self.trials as usize, output)
    }
}

/// Plays the songs in a new room, and prints what a listener costs, how fast one joins, and how
/// well listeners play together.
fn measure(
    cluster: &mut LocalCluster,
    songs: &[PathBuf],
    trials: usize,
    output: Output,
) -> anyhow::Result<()> {
    let room = cluster.jam(&["create", "Bench"])?;
    let room = room["room"].as_str().unwrap_or_default().to_owned();
    for song in std::iter::repeat_n(songs, REPEATS).flatten() {
        cluster.jam(&["add", &room, &song.display().to_string()])?;
    }
    cluster.jam(&["play", &room])?;
    let songs: Vec<Song> = songs.iter().map(|path| read_song(path)).collect::<Result<_, _>>()?;

    cost::measure(cluster, &room, output)?;
    let mut settled = cluster.listen("settled", &room, 0)?;
    settled.play_on(SETTLED_SECS)?;
    let joins = joining::record(cluster, &room, trials)?;
    let recorded = together::record(cluster, &room, trials.div_ceil(3))?;

    let settled = leave_and_hear(settled, &songs)?;
    joining::report(&joins, &settled, &songs, output)?;
    recorded.report(&settled, &songs, output)
}

/// Makes a listener leave, and analyses its recording.
fn leave_and_hear(listener: JoinProcess, songs: &[Song]) -> anyhow::Result<Heard> {
    let wav = listener.wav.clone();
    listener.leave()?;
    hear(&wav, songs)
}

fn hear(wav: &Path, songs: &[Song]) -> anyhow::Result<Heard> {
    let recording = Recording::open(wav)?;
    Ok(listen(&Reference::new(songs.to_vec(), recording.sample_rate), recording))
}

/// One line of the table, in microseconds.
fn row_us(output: Output, what: &str, values_ns: &[i64]) {
    row(output, what, &values_ns.iter().map(|ns| *ns as f64 / 1e3).collect::<Vec<_>>());
}
