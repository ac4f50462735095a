//! The command line of `jam-ear` and `jam-chaos sound`.

use std::path::{Path, PathBuf};

use clap::Parser;

use crate::report::{Listener, report};
use crate::{Heard, Recording, Reference, Song, listen, read_song};

/// Exit codes, as in Jepsen.
const PASSED: u8 = 0;
const BROKEN: u8 = 1;
const INCONCLUSIVE: u8 = 2;

const POSITION_STEP_NS: i64 = 25_000_000;

/// Analyse recordings of what listeners heard, as `jam-chaos sound` does
#[derive(Parser)]
#[command(
    name = "jam-ear",
    version,
    max_term_width = 100,
    after_help = "Example:\n  jam-ear --song docs/tunes/*.opus --heard ann.wav --heard bob.wav\n\nExit codes:\n  0    every promise held\n  1    a promise was broken\n  2    inconclusive\n  254  wrong usage\n  255  jam-ear itself failed"
)]
pub struct Cli {
    /// What to check.
    #[command(flatten)]
    pub sound: Sound,
}

/// What to check.
#[derive(Debug, clap::Args)]
pub struct Sound {
    /// The songs that may be heard
    #[arg(long = "song", value_name = "FILE", num_args = 1.., required = true)]
    songs: Vec<PathBuf>,
    /// A recording by `jam join --output wav:FILE`, which also writes FILE.idx. If there is a
    /// FILE.trace, it is compared with the recording
    #[arg(long, value_name = "FILE", num_args = 1.., required = true)]
    heard: Vec<PathBuf>,
    /// When the leader was lost, in nanoseconds of CLOCK_MONOTONIC
    #[arg(long, value_name = "NS")]
    leader_lost: Option<i64>,
    /// Print one JSON object instead of text
    #[arg(long)]
    json: bool,
    /// Check nothing, and print a line of JSON for each recording: pairs of a CLOCK_MONOTONIC
    /// nanosecond and the second of the song that sounded then, every 25 ms
    #[arg(long)]
    positions: bool,
}

impl Sound {
    /// Checks the recordings and prints the report. Returns the exit code: 0 if all promises held,
    /// 1 if one was broken, and 2 if the result is inconclusive.
    ///
    /// # Errors
    /// If a song or a recording can't be read.
    pub fn run(&self) -> anyhow::Result<u8> {
        let songs = self.songs.iter().map(|path| read_song(path)).collect::<Result<Vec<_>, _>>()?;
        if self.positions {
            for path in &self.heard {
                let heard = hear(path, &songs)?;
                println!("{}", serde_json::to_string(&positions(&heard))?);
            }
            return Ok(PASSED);
        }

        let listeners = self
            .heard
            .iter()
            .map(|path| listener(path, &songs))
            .collect::<anyhow::Result<Vec<_>>>()?;
        let report = report(&listeners, self.leader_lost);
        if self.json {
            println!("{}", serde_json::to_string(&report)?);
        } else {
            print!("{report}");
        }

        Ok(match (report.broken.is_empty(), report.open.is_empty()) {
            (false, _) => BROKEN,
            (true, false) => INCONCLUSIVE,
            (true, true) => PASSED,
        })
    }
}

fn hear(path: &Path, songs: &[Song]) -> anyhow::Result<Heard> {
    let recording = Recording::open(path)?;
    let reference = Reference::new(songs.to_vec(), recording.sample_rate);
    Ok(listen(&reference, recording))
}

/// Pairs of an instant and the song position in seconds. The instants are multiples of the step, so
/// that all recordings share them.
fn positions(heard: &Heard) -> Vec<(i64, f64)> {
    let (from_ns, to_ns) = heard.span_ns().unwrap_or_default();
    (from_ns / POSITION_STEP_NS..=to_ns / POSITION_STEP_NS)
        .map(|step| step * POSITION_STEP_NS)
        .filter_map(|at_ns| Some((at_ns, heard.position_at(at_ns)?.1)))
        .collect()
}

/// Analyses a recording, together with its trace file if there is one.
fn listener(path: &Path, songs: &[Song]) -> anyhow::Result<Listener> {
    let heard = hear(path, songs)?;

    let mut trace = path.as_os_str().to_owned();
    trace.push(".trace");
    let trace = match std::fs::read_to_string(&trace) {
        Ok(text) => Some(text),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
        Err(error) => return Err(error.into()),
    };

    let name =
        path.file_stem().map_or_else(String::new, |name| name.to_string_lossy().into_owned());
    Ok(Listener::new(name, heard, trace.as_deref())?)
}
