//! Converts local files that Jam does not decode to FLAC, with ffmpeg.
//!
//! The demuxer is fixed by what Jam found in the file, and only the `file` protocol is allowed, so
//! a file can't make ffmpeg open another file or a connection. Never pass uploaded bytes.

mod mp3;
mod stream;

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

pub use jam_media::Convertible;
use jam_media::{Cover, Header, Limits, Refusal, clean};
use jam_world::system;
use tempfile::NamedTempFile;

/// The time limit of one conversion. A CD in the slowest mode of Monkey's Audio takes minutes.
const TIME_LIMIT: Duration = Duration::from_secs(600);
/// The time limit for converting the start of a file.
const SAMPLE_TIME_LIMIT: Duration = Duration::from_secs(60);
/// The length of [`Extent::Sample`].
const SAMPLE_SECS: u32 = 3;
/// The size limit of a converted file, which is that of a song.
const OUTPUT_BYTES_MAX: u64 = 2 << 30;
/// How much of ffmpeg's log is kept.
const LOG_BYTES_MAX: u64 = 1 << 20;
/// The system's error messages for a full disk, which ffmpeg repeats.
const DISK_FULL: [&str; 3] =
    ["No space left on device", "Disk quota exceeded", "Disc quota exceeded"];

/// An installed ffmpeg.
#[derive(Clone, Debug)]
pub struct Ffmpeg {
    program: PathBuf,
    scratch: PathBuf,
    time_limit: Duration,
}

/// Which part of a file is converted.
#[derive(Clone, Copy)]
enum Extent {
    /// The start, which is enough for the tags and the fingerprint.
    Sample,
    /// `secs` seconds from `from_secs`, or all the rest if `secs` is `None`.
    Part { from_secs: u32, secs: Option<u32> },
}

/// The reason for a refusal, which mentions ffmpeg if that would have helped.
pub fn explain(refusal: &Refusal) -> String {
    match Convertible::of(refusal) {
        Some(_) => format!("{refusal}, or install ffmpeg so that Jam converts it"),
        None => refusal.to_string(),
    }
}

impl Ffmpeg {
    /// Finds ffmpeg in the absolute folders of `PATH`. Its output will go to temporary files in
    /// `scratch`.
    pub fn find(scratch: &Path) -> Option<Self> {
        let folders = std::env::var_os("PATH")?;
        let program = std::env::split_paths(&folders)
            .filter(|folder| folder.is_absolute())
            .find_map(|folder| system::program_in(&folder, "ffmpeg"))?;
        Some(Self { program, scratch: scratch.to_owned(), time_limit: TIME_LIMIT })
    }

    /// Reads a file's tags and length, and makes its fingerprint from the first seconds.
    ///
    /// # Errors
    /// If ffmpeg fails, or the song is over the limits.
    pub fn header(
        &self,
        path: &Path,
        format: Convertible,
        limits: Limits,
    ) -> Result<Header, Refusal> {
        self.header_and_more(path, format, limits).map(|(header, _)| header)
    }

    /// As [`Self::header`], and also returns the additional tags.
    ///
    /// # Errors
    /// As [`Self::header`].
    pub fn header_and_more(
        &self,
        path: &Path,
        format: Convertible,
        limits: Limits,
    ) -> Result<(Header, jam_media::MoreDetails), Refusal> {
        let read = |flac: NamedTempFile| {
            jam_media::read_header_and_more(Box::new(flac.into_file()), limits)
        };
        let (sample, log) = self.run(path, format, Extent::Sample)?;
        let (header, more) = read(sample)?;

        let length_ms = match stated_length_ms(&log) {
            Some(length_ms) => length_ms,
            // The log states no length, so the whole file is converted to measure it.
            None => {
                let (whole, _) = read(self.convert(path, format)?)?;
                whole.length_ms
            }
        };
        if u64::from(length_ms) > limits.secs_max.saturating_mul(1000) {
            return Err(Refusal::TooLong { limit_secs: limits.secs_max });
        }

        let codec = match format {
            Convertible::Wma => "wma",
            Convertible::Ape => "ape",
            Convertible::WavPack => "wavpack",
            Convertible::Dsf => "dsd",
            Convertible::HeAac => "he-aac",
        };
        let fingerprint = header.fingerprint ^ u64::from(length_ms);
        Ok((Header { length_ms, codec: codec.to_owned(), fingerprint, ..header }, more))
    }

    /// Reads a file's embedded cover.
    ///
    /// # Errors
    /// If ffmpeg fails.
    pub fn cover(&self, path: &Path, format: Convertible) -> Result<Option<Cover>, Refusal> {
        let (sample, _) = self.run(path, format, Extent::Sample)?;
        jam_media::read_cover(Box::new(sample.into_file()))
    }

    /// Converts a file, with its tags and cover. The same ffmpeg build on the same machine always
    /// produces the same bytes.
    ///
    /// # Errors
    /// If ffmpeg fails, takes more than ten minutes, or makes more than 2 GiB.
    pub fn convert(&self, path: &Path, format: Convertible) -> Result<NamedTempFile, Refusal> {
        self.convert_part(path, format, 0, None)
    }

    /// As [`Self::convert`], for `secs` seconds from `from_secs`, or for all the rest. In lossless
    /// formats the start is exact.
    ///
    /// # Errors
    /// As [`Self::convert`].
    pub fn convert_part(
        &self,
        path: &Path,
        format: Convertible,
        from_secs: u32,
        secs: Option<u32>,
    ) -> Result<NamedTempFile, Refusal> {
        let (flac, _) = self.run(path, format, Extent::Part { from_secs, secs })?;
        if flac.as_file().metadata().map_err(failed)?.len() >= OUTPUT_BYTES_MAX {
            return Err(Refusal::OutOfBounds("more than 2 GiB of sound".to_owned()));
        }
        Ok(flac)
    }

    /// Runs ffmpeg, and returns the FLAC file and ffmpeg's log.
    fn run(
        &self,
        path: &Path,
        format: Convertible,
        extent: Extent,
    ) -> Result<(NamedTempFile, String), Refusal> {
        let (from_secs, secs) = match extent {
            Extent::Sample => (0, Some(SAMPLE_SECS)),
            Extent::Part { from_secs, secs } => (from_secs, secs),
        };
        let limit = match extent {
            Extent::Sample => self.time_limit.min(SAMPLE_TIME_LIMIT),
            Extent::Part { .. } => self.time_limit,
        };
        let output =
            NamedTempFile::with_prefix_in("jam-convert-", &self.scratch).map_err(failed)?;

        // FLAC can't hold every kind of picture, so a second attempt leaves the picture out.
        let mut reason = String::new();
        for picture in [&["-map", "0:v:0?", "-c:v", "copy"][..], &[]] {
            let mut command = self.command(path, format, from_secs).map_err(failed)?;
            if let Some(secs) = secs {
                command.arg("-t").arg(secs.to_string());
            }
            command.args(picture).arg(file_url(output.path()));

            let (succeeded, log) = wait_for(command, limit).map_err(failed)?;
            // ffmpeg may succeed although the end of its output was not written.
            if log.lines().any(is_about_full_disk) {
                return Err(failed(io::Error::other("the disk for temporary files is full")));
            }
            if succeeded {
                return Ok((output, log));
            }
            reason = failure_reason(&log);
        }

        Err(Refusal::Damaged(format!("ffmpeg can't convert this {} file ({reason})", name(format))))
    }

    /// Builds the ffmpeg command that converts the first audio stream to FLAC, from `from_secs` on.
    /// The demuxer is fixed and only local files may be opened. The caller adds the output.
    fn command(&self, path: &Path, format: Convertible, from_secs: u32) -> io::Result<Command> {
        let mut command = Command::new(&self.program);
        command.env_remove("FFREPORT").env("AV_LOG_FORCE_NOCOLOR", "1");
        command.args(["-nostdin", "-hide_banner", "-nostats", "-loglevel", "level+info", "-y"]);

        command.args(["-protocol_whitelist", "file", "-f", demuxer(path, format)?]);
        if from_secs > 0 {
            command.arg("-ss").arg(from_secs.to_string());
        }
        command.args(["-threads", "1", "-i"]).arg(file_url(path));

        command.args(["-map", "0:a:0", "-map_chapters", "-1", "-c:a", "flac"]);
        match format {
            // DSD decodes to 352.8 kHz or more, most of which is noise above hearing.
            Convertible::Dsf => command.args(["-ar", "88200"]),
            Convertible::HeAac => command.args(["-sample_fmt", "s16"]),
            // These have checksums, so an error means that sound is lost.
            Convertible::Ape | Convertible::WavPack => command.arg("-xerror"),
            Convertible::Wma => &mut command,
        };
        command.args(["-fflags", "+bitexact", "-flags:a", "+bitexact", "-f", "flac"]);
        command.args(["-fs", &OUTPUT_BYTES_MAX.to_string()]);
        Ok(command)
    }
}

fn name(format: Convertible) -> &'static str {
    match format {
        Convertible::Wma => "WMA",
        Convertible::Ape => "Monkey's Audio (APE)",
        Convertible::WavPack => "WavPack",
        Convertible::Dsf => "DSD (DSF)",
        Convertible::HeAac => "HE-AAC",
    }
}

fn demuxer(path: &Path, format: Convertible) -> io::Result<&'static str> {
    Ok(match format {
        Convertible::Wma => "asf",
        Convertible::Ape => "ape",
        Convertible::WavPack => "wv",
        Convertible::Dsf => "dsf",
        Convertible::HeAac => {
            let mut head = [0; 8];
            File::open(path)?.read_exact(&mut head)?;
            if head.ends_with(b"ftyp") { "mov" } else { "aac" }
        }
    })
}

/// With the prefix, no file name is taken for an option or a protocol.
fn file_url(path: &Path) -> OsString {
    OsString::from_iter(["file:".as_ref(), path.as_os_str()])
}

/// Runs a program, and returns whether it succeeded and its log. It is killed at the time limit.
fn wait_for(mut command: Command, limit: Duration) -> io::Result<(bool, String)> {
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    let mut messages = child.stderr.take().expect("stderr is piped");

    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        let mut log = Vec::new();
        let read = (&mut messages).take(LOG_BYTES_MAX).read_to_end(&mut log);
        // The rest is discarded, so that a full pipe does not block the program.
        let drained = read.and_then(|_| io::copy(&mut messages, &mut io::sink()));
        sender.send(drained.map(|_| log))
    });

    let Ok(log) = receiver.recv_timeout(limit) else {
        child.kill()?;
        // A process that is stuck on a hung mount does not end at once.
        std::thread::spawn(move || child.wait());
        return Err(io::Error::other(format!(
            "it took more than {} s, the limit",
            limit.as_secs()
        )));
    };

    let status = child.wait()?;
    let log = log?;
    Ok((status.success(), String::from_utf8_lossy(&log).into_owned()))
}

/// The first error in ffmpeg's log.
fn failure_reason(log: &str) -> String {
    let error =
        log.lines().find_map(|line| line.split_once("[error]").or(line.split_once("[fatal]")));
    // The text before the last colon may be the path.
    let reason = error.and_then(|(_, text)| text.rsplit(": ").next());
    clean(reason.unwrap_or("no reason given"))
}

/// Lines at the level `info` are ignored, because they quote the file's tags.
fn is_about_full_disk(line: &str) -> bool {
    !line.contains("[info]") && DISK_FULL.iter().any(|words| line.contains(words))
}

/// Reads the length from the log line `Duration: 00:03:05.33, …`. A tag of that name is indented
/// further, so it does not match.
fn stated_length_ms(log: &str) -> Option<u32> {
    let line = log.lines().find_map(|line| line.strip_prefix("[info]   Duration: "))?;
    let mut parts = line.split(',').next()?.split(':');
    let secs = parts.try_fold(0.0, |sum, part| Some(sum * 60.0 + part.parse::<f64>().ok()?))?;
    let length_ms = (secs * 1000.0).round() as u32;
    (length_ms > 0).then_some(length_ms)
}

fn failed(error: io::Error) -> Refusal {
    Refusal::Unreadable(format!("the conversion by ffmpeg failed: {error}"))
}

#[cfg(test)]
mod tests;
