//! What it takes to ingest songs: `cargo run --release -p jam-media --example ingest -- FILE...`
//!
//! Prints a line of JSON for each file: what it is and says about itself, or why it is refused; how
//! fast [`inspect`] (decoding, and the loudness by EBU R128) and [`cut`] were, as multiples of real
//! time on one core; and the most memory that this process had so far. So for memory give it one
//! file. The time is that of all cores together, so that a busy machine doesn't matter;
//! `inspect_wall_s` is the clock's.

use std::path::Path;
use std::process::ExitCode;
use std::time::Instant;

use jam_media::{Limits, Refusal, cut, file, inspect};
use rustix::time::{ClockId, Timespec, clock_gettime};
use serde_json::{Value, json};

/// The limit of a cluster, 6 hours.
const LIMITS: Limits = Limits { secs_max: 6 * 3600 };

fn main() -> ExitCode {
    let mut refused = false;
    for path in std::env::args().skip(1) {
        match ingest(Path::new(&path)) {
            Ok(line) => println!("{line}"),
            Err(refusal) => {
                refused = true;
                let why = refusal.to_string();
                println!("{}", json!({ "file": path, "refused": refusal.code(), "why": why }));
            }
        }
    }
    ExitCode::from(u8::from(refused))
}

fn ingest(path: &Path) -> Result<Value, Refusal> {
    let open = || file(path).map_err(|error| Refusal::Unreadable(error.to_string()));
    let bytes = std::fs::metadata(path).map_or(0, |meta| meta.len());

    let watch = Watch::start();
    let song = inspect(open()?, LIMITS)?;
    let (inspected_secs, inspected_wall_secs) = (watch.secs(), watch.begun.elapsed().as_secs_f64());
    let inspected_mb = peak_mb();

    let watch = Watch::start();
    let manifest = cut(open()?, song.frames, song.sample_rate, |_, _| Ok::<_, Refusal>(()))?;
    let cut_secs = watch.secs();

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

/// To two places behind the point.
fn rounded(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}

/// Time of all cores, and of the clock.
struct Watch {
    cpu: Timespec,
    begun: Instant,
}

impl Watch {
    fn start() -> Self {
        Self { cpu: clock_gettime(ClockId::ProcessCPUTime), begun: Instant::now() }
    }

    fn secs(&self) -> f64 {
        let cpu = clock_gettime(ClockId::ProcessCPUTime) - self.cpu;
        cpu.tv_sec as f64 + cpu.tv_nsec as f64 / 1e9
    }
}

/// The most memory that was resident, in MB, where the system tells.
fn peak_mb() -> Option<f64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kib: f64 = line.split_whitespace().next()?.parse().ok()?;
    Some(kib * 1024.0 / 1e6)
}
