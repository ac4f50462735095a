//! `jam add --yt-dlp LINK`: the user's own yt-dlp takes the song from a web page.
//!
//! yt-dlp makes its own connections, outside the rules of `jam-fetch`. So it gets only links that
//! the user of this machine has typed.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use jam_fetch::{Fetcher, Url};
use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use serde::Deserialize;
use tokio::time::{sleep, timeout};

use super::{TIME_MAX, broadcast, names, not_a_song, too_large, unwritable};

/// Jam decodes Opus in WebM and AAC in MP4, so nothing needs converting.
const FORMATS: &str = "bestaudio[ext=webm]/bestaudio[ext=m4a]/bestaudio/best";
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The files that take yt-dlp's standard output and standard error.
const REPORT_FILE: &str = "report";
const LOG_FILE: &str = "log";
/// `jam live` does not read web pages.
const AS_LIVE: &str =
    "give the stream's own address to `jam live`; `yt-dlp --get-url LINK` prints it";

/// What yt-dlp prints about a finished download.
#[derive(Deserialize)]
struct Report {
    filepath: PathBuf,
    title: Option<String>,
    track: Option<String>,
    artist: Option<String>,
}

/// Kills its process when it is dropped.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        if self.0.kill().is_ok() {
            // This only reaps the process, whose status no longer matters.
            let _ = self.0.wait();
        }
    }
}

/// A process group that is killed when this is dropped, with all that yt-dlp has started.
///
/// Ctrl-C does not reach another group. So its leader is a shell that kills it at the end of its
/// standard input, which also comes if `jam` itself is killed.
#[cfg(unix)]
struct ProcessGroup(Child);

#[cfg(unix)]
impl ProcessGroup {
    /// Starts a group, which the command will join.
    fn start(command: &mut Command) -> std::io::Result<Self> {
        use std::os::unix::process::CommandExt;

        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", "read line; kill -s KILL 0"]).process_group(0);
        shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        let group = Self(shell.spawn()?);

        command.process_group(i32::try_from(group.0.id()).map_err(std::io::Error::other)?);
        Ok(group)
    }
}

#[cfg(unix)]
impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // This closes the shell's standard input first. Its status does not matter.
        let _ = self.0.wait();
    }
}

/// Downloads the song of a page into the empty `folder`, and returns its path.
pub(super) async fn download(
    fetcher: &Fetcher,
    url: &Url,
    folder: &Path,
    bytes_max: u64,
) -> Result<PathBuf, Failure> {
    let mut command = command(url, bytes_max);
    command.current_dir(folder).stdin(Stdio::null());
    command.stdout(File::create(folder.join(REPORT_FILE)).map_err(unwritable)?);
    command.stderr(File::create(folder.join(LOG_FILE)).map_err(unwritable)?);

    let live = || not_a_song(format!("this link leads to a live stream, not a song; {AS_LIVE}"));
    let status = tokio::select! {
        status = run(command, folder, bytes_max) => status?,
        () = broadcast::detected(fetcher, folder) => return Err(live()),
    };
    if broadcast::is_fragment(fetcher, folder).await {
        return Err(live());
    }

    let read =
        |name: &str| jam_media::decode_text(&fs::read(folder.join(name)).unwrap_or_default());
    if !status.success() {
        let log = read(LOG_FILE);
        let reason =
            log.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("no reason was given");
        let why = format!(
            "yt-dlp has failed ({}); check the link, or update yt-dlp",
            text::clean(reason)
        );
        return Err(Failure::refused(ErrorCode::FetchFailed, why));
    }

    // yt-dlp succeeds without a report if it skips the download.
    let report: Report = serde_json::from_str(&read(REPORT_FILE)).map_err(|_| {
        let limit = text::bytes(bytes_max);
        not_a_song(format!("yt-dlp has found no song at this link; it skips files larger than {limit}, and live streams; if it is live, {AS_LIVE}"))
    })?;

    let song = folder.join(report.file_name());
    let downloaded = folder.join(report.filepath.file_name().unwrap_or_default());
    fs::rename(downloaded, &song).map_err(unwritable)?;
    Ok(song)
}

fn command(url: &Url, bytes_max: u64) -> Command {
    let mut command = Command::new("yt-dlp");
    command.args(["--format", FORMATS, "--output", "song.%(ext)s"]);
    command.args(["--no-simulate", "--no-progress"]);
    command.args(["--print", "after_move:%(.{filepath,title,track,artist})j"]);
    command.args(["--print-to-file", broadcast::SOURCE_TEMPLATE, broadcast::SOURCE_FILE]);
    command.args(["--match-filter", "!is_live", "--max-filesize", &bytes_max.to_string()]);
    // `--no-playlist` does not apply to a link that is only a list.
    command.args(["--playlist-items", "1"]);
    command.args(["--ignore-config", "--no-playlist", "--", url.as_str()]);
    command
}

/// Runs a command within the limits on time and on the size of each file in `folder`.
async fn run(mut command: Command, folder: &Path, bytes_max: u64) -> Result<ExitStatus, Failure> {
    #[cfg(unix)]
    let _group = ProcessGroup::start(&mut command)
        .map_err(|error| Failure::local("can't run /bin/sh, which supervises yt-dlp", error))?;
    let mut running = Running(command.spawn().map_err(|error| match error.kind() {
        ErrorKind::NotFound => {
            Failure::local("can't run yt-dlp; install it, and put it on the PATH", error)
        }
        _ => Failure::local("can't run yt-dlp", error),
    })?);

    timeout(TIME_MAX, wait(&mut running.0, folder, bytes_max)).await.map_err(|_| {
        let why = format!("yt-dlp took more than {} s, the limit", TIME_MAX.as_secs());
        Failure::refused(ErrorCode::Limit, why)
    })?
}

async fn wait(child: &mut Child, folder: &Path, bytes_max: u64) -> Result<ExitStatus, Failure> {
    loop {
        let ended =
            child.try_wait().map_err(|error| Failure::local("can't wait for yt-dlp", error))?;

        // yt-dlp's own limit holds only if the server states a length.
        let entries = fs::read_dir(folder).map_err(unwritable)?;
        let mut files = entries.flatten().filter_map(|entry| fs::metadata(entry.path()).ok());
        if files.any(|file| file.is_file() && file.len() > bytes_max) {
            return Err(too_large(bytes_max));
        }

        if let Some(status) = ended {
            return Ok(status);
        }
        sleep(CHECK_INTERVAL).await;
    }
}

impl Report {
    /// Downloads have no tags, so the name carries the artist and the title.
    fn file_name(&self) -> String {
        let title = match (&self.artist, &self.track) {
            (Some(artist), Some(track)) => format!("{artist} - {track}"),
            _ => self.title.clone().unwrap_or_default(),
        };
        let title = names::safe(&title).unwrap_or_else(|| "download".to_owned());
        let extension = self.filepath.extension().unwrap_or_default().to_string_lossy();
        format!("{title}.{extension}")
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn the_link_comes_last_and_no_configuration_applies() {
        let url = jam_fetch::address::parse("http://a.example/page").expect("a URL");
        let command = command(&url, 1000);
        let words = Vec::from_iter(command.get_args().map(|word| word.to_string_lossy())).join(" ");
        assert!(
            words.ends_with("--ignore-config --no-playlist -- http://a.example/page"),
            "{words}"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_program_is_stopped_at_either_limit() {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join("song.part"), [0; 10]).expect("a file");
        for (bytes_max, expected) in [(9, "the limit for a song"), (10, "more than 1800 s")] {
            let mut endless = Command::new("sleep");
            endless.arg("3600");
            let failure = run(endless, folder.path(), bytes_max).await.expect_err("it is stopped");
            assert!(failure.to_string().contains(expected), "{failure}");
        }
    }

    #[tokio::test]
    async fn the_children_of_a_program_are_stopped_with_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let (reader, writer) = std::io::pipe().expect("a pipe");
        let mut parent = Command::new("sh");
        parent.args(["-c", "(sleep 20; echo survived) & echo large > song.part; wait"]);
        parent.current_dir(folder.path()).stdout(writer);

        run(parent, folder.path(), 1).await.expect_err("it is stopped");
        assert_eq!(std::io::read_to_string(reader).expect("its output"), "");
    }
}
