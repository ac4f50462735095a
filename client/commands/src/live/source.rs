//! Reads standard input, a FIFO, a file or a capture device, on a thread of its own.

use std::fs::File;
use std::io::{self, IsTerminal};
use std::path::Path;
use std::thread;
use std::time::Duration;

use jam_audio::capture::{self, Capture, CaptureError};
use jam_listener::error::Failure;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_sender::{Feed, Format, Sender, SourceError};
use serde_json::json;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};

use super::args::LiveSource;
use super::mute::{self, MuteReason};

/// How long the start waits for the first sound. A FIFO may have no writer for hours.
const FIRST_SOUND_TIMEOUT: Duration = Duration::from_secs(1);
const FIRST_SOUND_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The width of a device's id in the list of inputs.
const ID_COLUMNS: usize = 32;

/// A source that is feeding a [`Sender`].
pub(super) struct Source {
    failures: mpsc::Receiver<Failure>,
    mute_reason: watch::Receiver<String>,
    _capture: Option<Capture>,
}

impl Source {
    /// Starts to feed the sender. It waits a moment for the first sound, so that an unusable source
    /// does not interrupt the room.
    pub(super) async fn open(wanted: &LiveSource, sender: &Sender) -> Result<Self, Failure> {
        let (fail, failures) = mpsc::channel(1);
        let (reason, mute_reason) = watch::channel(String::new());
        let capture = start(wanted, sender.feed(), fail, reason)?;
        let mut source = Self { failures, mute_reason, _capture: capture };

        let first_sound = async {
            while sender.written_frames() == 0 && !sender.is_finished() {
                sleep(FIRST_SOUND_POLL_INTERVAL).await;
            }
        };
        tokio::select! {
            failure = source.failure() => return Err(failure),
            // A source that is still silent after this time starts anyway.
            _ = timeout(FIRST_SOUND_TIMEOUT, first_sound) => {}
        }

        let reason = source.mute_reason.borrow_and_update().clone();
        if !reason.is_empty() {
            return Err(Failure::refused(ErrorCode::Audio, reason));
        }
        if sender.is_finished() && sender.written_frames() == 0 {
            return Err(Failure::refused(ErrorCode::Audio, "the source ended without any sound"));
        }
        Ok(source)
    }

    /// Follows why the source is muted. The text is empty while it plays.
    pub(super) fn mute_reason(&self) -> watch::Receiver<String> {
        self.mute_reason.clone()
    }

    /// Returns only if the source fails.
    pub(super) async fn failure(&mut self) -> Failure {
        match self.failures.recv().await {
            Some(failure) => failure,
            None => std::future::pending().await,
        }
    }
}

/// `jam live --inputs`
pub(super) fn list_inputs(output: Output) {
    let inputs = capture::list_inputs();
    if inputs.is_empty() {
        output.remark("no capture device was found");
    }
    for input in inputs {
        let default = if input.default { "  (default)" } else { "" };
        let id = text::pad(&text::clean(&input.id), ID_COLUMNS);
        output.show(
            || json!({"id": input.id, "name": input.name, "default": input.default}),
            || format!("{id}  {}{default}", text::clean(&input.name)),
        );
    }
}

/// Starts to feed `feed`, and sends a later failure to `fail`. For a capture device it returns the
/// handle that keeps it open.
fn start(
    wanted: &LiveSource,
    mut feed: Feed,
    fail: mpsc::Sender<Failure>,
    reason: MuteReason,
) -> Result<Option<Capture>, Failure> {
    match *wanted {
        LiveSource::Stdin(_) if io::stdin().is_terminal() => {
            let advice =
                "`-` reads sound from a pipe, as in `ffmpeg -i SOURCE -ac 2 -f wav - | jam live -`";
            Err(Failure::Usage(advice.to_owned()))
        }

        LiveSource::Stdin(format) => {
            spawn(fail, move || read_to_end(io::stdin().lock(), format, feed, &reason))
        }

        LiveSource::Path(ref path, format) => {
            let is_fifo = is_named_fifo(path).map_err(|error| {
                Failure::local(
                    format!("can't read {} (`mkfifo` makes a FIFO)", path.display()),
                    error,
                )
            })?;
            let path = path.clone();
            spawn(fail, move || read_path(&path, is_fifo, format, feed, &reason))
        }

        LiveSource::Capture(ref device) => {
            let fail_on_sound = fail.clone();
            let on_sound = move |rate: u32, stereo: &[f32]| {
                if let Err(error) = feed.offer(rate, stereo) {
                    report(&fail_on_sound, &error);
                }
            };
            let on_lost = move |error: CaptureError| report(&fail, &error);
            Capture::start(device, on_sound, on_lost).map(Some).map_err(|error| unusable(&error))
        }
    }
}

/// Runs `read` on a new thread. Nothing joins the thread, because a read can't be interrupted.
fn spawn(
    fail: mpsc::Sender<Failure>,
    read: impl FnOnce() -> Result<(), SourceError> + Send + 'static,
) -> Result<Option<Capture>, Failure> {
    let thread = thread::Builder::new().name("jam-live".to_owned());
    let spawned = thread.spawn(move || read().inspect_err(|error| report(&fail, error)));
    spawned.map(|_| None).map_err(|error| Failure::local("can't start a thread", error))
}

/// Copies a file or a FIFO into `feed`. A FIFO never ends: when its writer closes it, this waits
/// for the next writer.
fn read_path(
    path: &Path,
    is_fifo: bool,
    format: Option<Format>,
    feed: Feed,
    reason: &MuteReason,
) -> Result<(), SourceError> {
    match is_fifo {
        #[cfg(unix)]
        true => super::fifo::copy(path, format, feed, reason),
        _ => read_to_end(File::open(path)?, format, feed, reason),
    }
}

/// Copies a source that has one writer. If that was muted, the reason is the outcome.
fn read_to_end(
    reader: impl io::Read,
    format: Option<Format>,
    mut feed: Feed,
    reason: &MuteReason,
) -> Result<(), SourceError> {
    match mute::copy(reader, format, &mut feed, reason)? {
        Some(error) => Err(error),
        None => feed.finish(),
    }
}

/// A shell's `<(…)` is a pipe with a path too, but no other writer can follow.
fn is_named_fifo(path: &Path) -> io::Result<bool> {
    let kind = path.metadata()?.file_type();
    let is_descriptor =
        ["/dev/fd", "/dev/stdin", "/proc"].iter().any(|prefix| path.starts_with(prefix));
    #[cfg(unix)]
    let is_fifo = std::os::unix::fs::FileTypeExt::is_fifo(&kind);
    #[cfg(not(unix))]
    let is_fifo = false;

    if kind.is_dir() {
        return Err(io::ErrorKind::IsADirectory.into());
    }
    Ok(is_fifo && !is_descriptor)
}

fn report(fail: &mpsc::Sender<Failure>, error: &dyn std::error::Error) {
    // Only the first failure matters, and only while the command waits for one.
    let _ = fail.try_send(unusable(error));
}

fn unusable(error: &dyn std::error::Error) -> Failure {
    Failure::refused(ErrorCode::Audio, text::clean(&error.to_string()))
}

#[cfg(all(test, unix))]
mod tests {
    use std::io::Write;
    use std::process::Command;

    use jam_proto::live::Kind;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_fifo_continues_with_its_next_writer() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("fifo");
        assert!(Command::new("mkfifo").arg(&path).status().expect("it runs").success());
        let sender = Sender::new(Kind::Pipe, 2500);
        let wanted = LiveSource::Path(path.clone(), "48000:16:2".parse().ok());
        let mut source = Source::open(&wanted, &sender).await.expect("it needs no writer");

        for writers in 1..=3 {
            let mut fifo = File::options().write(true).open(&path).expect("it has a reader");
            fifo.write_all(&[1; 4 * 1000]).expect("it is read");
            // The resampler holds back a few frames.
            while sender.written_frames() < writers * 1000 - 100 {
                assert!(source.failures.try_recv().is_err());
                thread::yield_now();
            }
        }
        assert!(!sender.is_finished());
    }

    #[tokio::test]
    async fn a_source_that_is_wrong_from_its_start_is_refused() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), [1_u8, 2, 3, 0].repeat(100_000)).expect("it is written");
        let sender = Sender::new(Kind::Pipe, 2500);
        let wanted = LiveSource::Path(file.path().to_owned(), "48000:24:2".parse().ok());

        let opened = Source::open(&wanted, &sender).await;
        assert!(opened.is_err_and(|failure| failure.to_string().contains("24in32")));
    }
}
