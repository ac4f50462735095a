//! Measures the cost of ingesting songs:
//! `cargo run --release -p jam-media --example ingest -- FILE...`
//!
//! Prints one line of JSON per file: its format and tags, or why it is refused; the speed of
//! [`inspect`] (decoding and EBU R128 loudness) and of [`cut`], as multiples of real time on one
//! core; and the peak memory of the process so far. To measure memory, pass a single file. Times
//! are CPU time summed over all cores, so that load on the machine does not affect them. Only
//! `inspect_wall_s` is wall-clock time.

use std::path::Path;
use std::process::ExitCode;
use std::time::Instant;

use jam_media::{Limits, Refusal, cut, file, inspect};
use rustix::time::{ClockId, Timespec, clock_gettime};
use serde_json::{Value, json};

/// A cluster's limit on song length, 6 hours.
const LIMITS: Limits = Limits { secs_max: 6 * 3600 };

fn main() -> ExitCode {
    let mut any_refused = false;
    for path in std::env::args().skip(1) {
        match ingest(Path::new(&path)) {
            Ok(line) => println!("{line}"),
            Err(refusal) => {
                any_refused = true;
                let why = refusal.to_string();
                println!("{}", json!({ "file": path, "refused": refusal.code(), "why": why }));
            }
        }
    }

    if any_refused { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

fn ingest(path: &Path) -> Result<Value, Refusal> {
    let open = || file(path).map_err(|error| Refusal::Unreadable(error.to_string()));
    let bytes = std::fs::metadata(path).map_or(0, |meta| meta.len());

    let stopwatch = Stopwatch::start();
    let song = inspect(open()?, LIMITS)?;
    let inspected_secs = stopwatch.cpu_secs();
    let inspected_wall_secs = stopwatch.wall_start.elapsed().as_secs_f64();
    let inspected_mb = peak_mb();

    let stopwatch = Stopwatch::start();
    let manifest = cut(open()?, song.frames, song.sample_rate, |_, _| Ok::<_, Refusal>(()))?;
    let cut_secs = stopwatch.cpu_secs();

    let secs = song.frames as f64 / f64::from(song.sample_rate);
    Ok(json!({
        "file": path.display().to_string(), "bytes": bytes,
        "codec": song.codec, "frames": song.frames, "sample_rate": song.sample_rate, "channels": song.channels,
        "missing_frames": song.missing_frames, "secs": rounded(secs),
        "title": song.tags.title, "artist": song.tags.artist,
        "album": song.tags.album, "album_artist": song.tags.album_artist,
        "inspect_s": rounded(inspected_secs), "inspect_wall_s": rounded(inspected_wall_secs),
        "inspect_x": (secs / inspected_secs).round(), "inspect_peak_mb": inspected_mb.map(rounded),
        "cut_s": rounded(cut_secs), "cut_x": (secs / cut_secs).round(),
        "segments": manifest.segments().len(), "peak_mb": peak_mb().map(rounded),
    }))
}

/// Rounds to two decimal places.
fn rounded(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}

/// Measures the process's CPU time and the wall-clock time.
struct Stopwatch {
    cpu_start: Timespec,
    wall_start: Instant,
}

impl Stopwatch {
    fn start() -> Self {
        Self { cpu_start: clock_gettime(ClockId::ProcessCPUTime), wall_start: Instant::now() }
    }

    fn cpu_secs(&self) -> f64 {
        let cpu = clock_gettime(ClockId::ProcessCPUTime) - self.cpu_start;
        cpu.tv_sec as f64 + cpu.tv_nsec as f64 / 1e9
    }
}

/// The peak resident memory in MB, if the system reports it.
fn peak_mb() -> Option<f64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kib: f64 = line.split_whitespace().next()?.parse().ok()?;
    Some(kib * 1024.0 / 1e6)
}
