//! Episodes that were joined from parts of different formats, as when a host inserts
//! advertisements.

use std::io::ErrorKind;
use std::path::Path;
use std::process::{Command, Stdio};

use jam_media::{Limits, Refusal};

use crate::Error;
use crate::split::{demuxer, file_url};

/// ffmpeg ends after this much processor time, so that no episode keeps a node busy for ever.
const CPU_SECS_MAX: &str = "3600";

/// If `episode` is such a file, writes it to `output` in one format and returns true. Blocks.
///
/// The demuxer is fixed and only files are allowed, so an episode can't make ffmpeg open anything
/// else.
pub fn unify(episode: &Path, output: &Path, limits: Limits) -> Result<bool, Error> {
    let inspected = jam_media::inspect(jam_media::file(episode)?, limits);
    if !matches!(inspected, Err(Refusal::FormatChanges(_) | Refusal::ChainedOgg)) {
        return Ok(false);
    }

    let mut advice = "ffmpeg can't convert it; tell its publisher";
    // Not every build of ffmpeg has libopus.
    for encoder in [["libopus", "-f", "ogg"], ["aac", "-f", "mp4"]] {
        let mut command = Command::new("ffmpeg");
        command.args(["-timelimit", CPU_SECS_MAX]);
        command.args(["-nostdin", "-y", "-protocol_whitelist", "file", "-f", demuxer(episode)?]);
        command.arg("-i").arg(file_url(episode));
        command.args(["-map", "0:a:0", "-ac", "2", "-ar", "48000", "-b:a", "128k", "-c:a"]);
        // One second more than the limit, so that a longer episode is refused rather than cut.
        command.args(encoder).args(["-t", &limits.secs_max.saturating_add(1).to_string()]);
        command.args(["-fflags", "+bitexact"]).arg(file_url(output));

        match command.stdout(Stdio::null()).stderr(Stdio::null()).status() {
            Ok(status) if status.success() => return Ok(true),
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => {
                advice = "has to be converted; install ffmpeg, and run `jam podcast refresh`";
            }
            Err(error) => return Err(error.into()),
        }
    }
    Err(Error::Invalid(format!("the episode changes its format in mid-file, and {advice}")))
}
