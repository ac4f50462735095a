//! `--log-file`: a debug log of what happens inside `jam`.

use std::fs::OpenOptions;
use std::path::Path;

use jam_world::LogLines;
use tracing_subscriber::EnvFilter;

use crate::error::Failure;

/// Everything that Jam logs itself, including ALSA's messages, and the warnings of its libraries.
const LEVELS: &str = "warn,jam_audio=debug,jam_client=debug,jam_commands=debug,jam_hosting=debug,\
    jam_listener=debug,jam_media=debug,jam_screen=debug";

/// Appends the log to a file from now on, until the result is dropped.
///
/// # Errors
/// If the file can't be opened.
pub fn start(path: &Path) -> Result<LogLines, Failure> {
    // The file is opened for reading too, because opening a named pipe only for writing waits for
    // its reader.
    let file = OpenOptions::new().create(true).read(true).append(true).open(path);
    let cannot = |error| Failure::local(format!("can't write the log {}", path.display()), error);
    let log = LogLines::log("jam", file.map_err(cannot)?);

    let lines = tracing_subscriber::fmt().with_env_filter(EnvFilter::new(LEVELS));
    lines.with_ansi(false).with_writer(log.writer()).init();
    Ok(log)
}
