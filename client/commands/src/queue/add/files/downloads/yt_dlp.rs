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
use jam_media::Tags;
use jam_proto::convert::cut_tag;
use jam_proto::error_code::ErrorCode;
use serde::Deserialize;
use tokio::time::{Instant, sleep, timeout_at};

use super::broadcast::{self, Source};
use super::formats::{self, BY_HAND};
use super::{TIME_MAX, names, not_a_song, too_large, unwritable};

/// How many formats are tried. A site may offer dozens, and refuse all of them for one reason.
const FORMATS_MAX: usize = 8;
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The files that take yt-dlp's standard output and standard error.
const REPORT_FILE: &str = "report";
const LOG_FILE: &str = "log";
/// `jam live` does not read web pages.
const AS_LIVE: &str =
    "give the stream's own address to `jam live`; `yt-dlp --get-url LINK` prints it";

/// A downloaded song that Jam plays.
pub(super) struct Song {
    pub path: PathBuf,
    /// The names that yt-dlp reports.
    pub tags: Tags,
}

/// The download of one link. Its deadline is for all attempts together.
struct Download<'a> {
    fetcher: &'a Fetcher,
    url: &'a Url,
    folder: &'a Path,
    bytes_max: u64,
    deadline: Instant,
}

/// How one run of yt-dlp has ended.
enum Attempt {
    Done(Box<Song>),
    /// Another format may work.
    Failed(Failure),
}

/// What yt-dlp prints about a finished download.
#[derive(Deserialize)]
struct Report {
    filepath: PathBuf,
    title: Option<String>,
    track: Option<String>,
    artist: Option<String>,
    album: Option<String>,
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

/// Downloads the song of a page into the empty `folder`. If a format can't be downloaded or played,
/// the next one is tried. If none is left, the failure is that of the best.
pub(super) async fn download(
    fetcher: &Fetcher,
    url: &Url,
    folder: &Path,
    bytes_max: u64,
) -> Result<Song, Failure> {
    let download =
        Download { fetcher, url, folder, bytes_max, deadline: Instant::now() + TIME_MAX };
    let mut tried = Vec::new();
    let mut first_failure = None;

    loop {
        let failure = match download.attempt(&tried).await? {
            Attempt::Done(song) => return Ok(*song),
            Attempt::Failed(failure) => first_failure.take().unwrap_or(failure),
        };

        // Without a chosen format, the page itself has failed or has no other.
        match Source::read(folder).and_then(|source| source.format_id) {
            Some(id) if tried.len() + 1 < FORMATS_MAX => tried.push(id),
            _ => return Err(failure),
        }
        first_failure = Some(failure);
        fs::remove_dir_all(folder).and_then(|()| fs::create_dir(folder)).map_err(unwritable)?;
    }
}

impl Download<'_> {
    /// Runs yt-dlp for the best format that was not `tried`. An error ends the whole download.
    async fn attempt(&self, tried: &[String]) -> Result<Attempt, Failure> {
        let Self { fetcher, url, folder, bytes_max, deadline } = *self;
        let mut command = command(url, tried, bytes_max);
        command.current_dir(folder).stdin(Stdio::null());
        command.stdout(File::create(folder.join(REPORT_FILE)).map_err(unwritable)?);
        command.stderr(File::create(folder.join(LOG_FILE)).map_err(unwritable)?);

        let live =
            || not_a_song(format!("this link leads to a live stream, not a song; {AS_LIVE}"));
        let status = tokio::select! {
            status = run(command, folder, bytes_max, deadline) => status?,
            () = broadcast::detected(fetcher, folder) => return Err(live()),
        };
        if broadcast::is_fragment(fetcher, folder).await {
            return Err(live());
        }

        let read =
            |name: &str| jam_media::decode_text(&fs::read(folder.join(name)).unwrap_or_default());
        if !status.success() {
            return Ok(Attempt::Failed(failure_in(&read(LOG_FILE))));
        }

        // yt-dlp succeeds without a report if it skips the download.
        let Ok(report) = serde_json::from_str::<Report>(&read(REPORT_FILE)) else {
            let limit = text::bytes(bytes_max);
            let why = format!(
                "yt-dlp has found no song at this link; it skips files larger than {limit}, and live streams; if it is live, {AS_LIVE}"
            );
            return Ok(Attempt::Failed(not_a_song(why)));
        };

        let path = folder.join(report.file_name());
        let downloaded = folder.join(report.filepath.file_name().unwrap_or_default());
        fs::rename(downloaded, &path).map_err(unwritable)?;

        let song = Box::new(Song { path, tags: report.tags() });
        let folder = folder.to_owned();
        let check = move || match formats::expect_playable(&song.path, &folder) {
            Ok(()) => Attempt::Done(song),
            Err(failure) => Attempt::Failed(failure),
        };
        let checked = tokio::task::spawn_blocking(check).await;
        checked.map_err(|error| Failure::local("can't check the download", error.into()))
    }
}

/// The failure that yt-dlp's log describes. Its own advice names options that Jam does not pass on.
fn failure_in(log: &str) -> Failure {
    let error = log.lines().rfind(|line| line.starts_with("ERROR:"));
    let reason = error.or_else(|| log.lines().rfind(|line| !line.trim().is_empty()));
    let reason = text::clean(reason.unwrap_or("no reason was given"));
    let why = format!(
        "yt-dlp has failed ({reason}); check the link, and that yt-dlp is up to date; Jam runs it without your configuration, so if the site needs cookies or other options, {BY_HAND}"
    );
    Failure::refused(ErrorCode::FetchFailed, why)
}

fn command(url: &Url, tried: &[String], bytes_max: u64) -> Command {
    let mut command = Command::new("yt-dlp");
    command.args(["--format", &formats::selector(tried), "--output", "song.%(ext)s"]);
    command.args(["--no-simulate", "--no-progress"]);
    command.args(["--print", "after_move:%(.{filepath,title,track,artist,album})j"]);
    command.args(["--print-to-file", broadcast::SOURCE_TEMPLATE, broadcast::SOURCE_FILE]);
    command.args(["--match-filter", "!is_live", "--max-filesize", &bytes_max.to_string()]);
    // `--no-playlist` does not apply to a link that is only a list.
    command.args(["--playlist-items", "1"]);
    command.args(["--ignore-config", "--no-playlist", "--", url.as_str()]);
    command
}

/// Runs a command within the limits on time and on the size of each file in `folder`.
async fn run(
    mut command: Command,
    folder: &Path,
    bytes_max: u64,
    deadline: Instant,
) -> Result<ExitStatus, Failure> {
    #[cfg(unix)]
    let _group = ProcessGroup::start(&mut command)
        .map_err(|error| Failure::local("can't run /bin/sh, which supervises yt-dlp", error))?;
    let mut running = Running(command.spawn().map_err(|error| match error.kind() {
        ErrorKind::NotFound => {
            Failure::local("can't run yt-dlp; install it, and put it on the PATH", error)
        }
        _ => Failure::local("can't run yt-dlp", error),
    })?);

    timeout_at(deadline, wait(&mut running.0, folder, bytes_max)).await.map_err(|_| {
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
    /// The song's names. A page's title often includes the artist, so it is used unless both the
    /// track and the artist are known.
    fn tags(&self) -> Tags {
        let tag = |name: &String| cut_tag(text::clean(name));
        let title = match (&self.artist, &self.track) {
            (Some(_), Some(track)) => Some(track),
            _ => self.title.as_ref(),
        };

        let mut tags = Tags::default();
        tags.title = title.map(tag);
        tags.artist = self.artist.as_ref().map(tag);
        tags.album = self.album.as_ref().map(tag);
        tags
    }

    /// The name that messages show.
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
        let command = command(&url, &[], 1000);
        let words = Vec::from_iter(command.get_args().map(|word| word.to_string_lossy())).join(" ");
        assert!(
            words.ends_with("--ignore-config --no-playlist -- http://a.example/page"),
            "{words}"
        );
    }

    #[test]
    fn a_tracks_name_replaces_the_pages_title_only_beside_its_artist() {
        for (fields, title) in
            [(r#""artist": "AC/DC""#, "Why?"), (r#""album": "Live""#, "AC/DC: Why? (Video)")]
        {
            let json = format!(
                r#"{{"filepath": "a", "title": "AC/DC: Why? (Video)", "track": "Why?", {fields}}}"#
            );
            let report: Report = serde_json::from_str(&json).expect("a report");
            assert_eq!(report.tags().title.as_deref(), Some(title));
        }
    }

    #[test]
    fn a_failure_gives_the_error_and_a_way_to_use_options() {
        let failure = failure_in("WARNING: slow\nERROR: Use --cookies\nSee the FAQ\n").to_string();
        assert!(failure.contains("(ERROR: Use --cookies)"), "{failure}");
        assert!(failure.ends_with(BY_HAND), "{failure}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_program_is_stopped_at_either_limit() {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join("song.part"), [0; 10]).expect("a file");
        for (bytes_max, expected) in [(9, "the limit for a song"), (10, "more than 1800 s")] {
            let mut endless = Command::new("sleep");
            endless.arg("3600");
            let ended = run(endless, folder.path(), bytes_max, Instant::now() + TIME_MAX).await;
            let failure = ended.expect_err("it is stopped");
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

        run(parent, folder.path(), 1, Instant::now() + TIME_MAX).await.expect_err("it is stopped");
        assert_eq!(std::io::read_to_string(reader).expect("its output"), "");
    }
}
