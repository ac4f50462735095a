//! Where results go: text for people, or one JSON object per line.

mod capture;

use std::io::{self, Write};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

use jam_cli::spoken;
use jam_world::system::{AsStream, wait_until_writable};
use serde_json::{Value, json};

use crate::error::Failure;
use crate::print::text::count;
use crate::surroundings::Simulated;

pub use capture::Capture;

/// Begins a result which says that something needed no change. The full screen then offers no undo.
pub const UNCHANGED: &str = "already ";

/// How results are shown.
#[derive(Clone, Copy, Debug)]
pub struct Output {
    json: bool,
    quiet: bool,
    silent: bool,
}

impl Output {
    /// Text, or JSON.
    pub fn new(json: bool) -> Self {
        Self { json, quiet: false, silent: false }
    }

    /// Nothing is shown: something else says what came of it.
    pub fn silent() -> Self {
        Self { json: false, quiet: true, silent: true }
    }

    /// Without remarks.
    pub fn quiet(self, quiet: bool) -> Self {
        Self { quiet, ..self }
    }

    /// Whether it is JSON.
    pub fn is_json(self) -> bool {
        self.json
    }

    /// Whether a person reads the results.
    #[doc(hidden)]
    pub fn is_text(self) -> bool {
        !self.json && !self.silent
    }

    /// One result: the object for programs, the text for people.
    pub fn show(self, object: impl FnOnce() -> Value, text: impl FnOnce() -> String) {
        if self.silent {
            return;
        }
        let line = if self.json { object().to_string() } else { text() };
        if let Some(capture) = Capture::current() {
            capture.print(&line);
        } else if let Err(error) = write_result(&line) {
            // The first error is the one to tell.
            let _ = UNWRITTEN.set(error);
        }
    }

    /// A result that is text in any case, as whoever asked for it wants it.
    pub fn line(self, text: String) {
        Self { json: false, ..self }.show(|| Value::Null, || text);
    }

    /// The last result of something that has to end also when nobody reads it: a reader that is
    /// behind gets a second.
    pub fn show_last(self, object: impl FnOnce() -> Value, text: impl FnOnce() -> String) {
        if wait_until_writable(&io::stdout(), READER_TIMEOUT_SECS) {
            self.show(object, text);
        } else {
            let _ = UNWRITTEN
                .set(io::Error::new(io::ErrorKind::TimedOut, "nothing is reading from it"));
        }
    }

    /// A remark for people that is no result; programs don't get it.
    pub fn remark(self, text: &str) {
        match Capture::current() {
            _ if self.json || self.quiet => {}
            Some(capture) => capture.print(text),
            None => write_remark(text),
        }
    }

    /// Says that a result is incomplete, also with `--json` and `--quiet`.
    #[doc(hidden)]
    pub fn warn(self, text: &str) {
        Self { json: false, quiet: self.silent, ..self }.remark(text);
    }

    /// How it ended badly.
    pub fn fail(self, failure: &Failure) {
        // Where nobody reads results, nobody would read this.
        let is_for_stdout = self.json && !matches!(failure, Failure::Unwritten { .. });
        let object = error_json(failure).to_string();
        if !is_for_stdout || write_result(&object).is_err() {
            // Where that can't be written either, the exit code says it.
            write_remark(&spoken("jam", &failure.to_string()));
        }
    }
}

fn write_result(line: &str) -> io::Result<()> {
    match Simulated::current() {
        Some(simulated) => {
            simulated.stdout.write_line(line);
            Ok(())
        }
        None => write_line(io::stdout().lock(), line),
    }
}

fn write_remark(text: &str) {
    match Simulated::current() {
        Some(simulated) => simulated.stderr.write_line(text),
        None => remark_to(&mut io::stderr().lock(), text),
    }
}

/// Why a result could not be written to standard output.
static UNWRITTEN: OnceLock<io::Error> = OnceLock::new();

/// Why one of the results so far could not be written, if so.
pub fn unwritten() -> Option<&'static io::Error> {
    UNWRITTEN.get()
}

/// Remarks that standard error did not take since the last one that it took.
static LOST_REMARKS: AtomicUsize = AtomicUsize::new(0);

/// Writes a remark if it can be written. A full disk or a pipe that nobody reads neither fails nor
/// holds up a command; what was lost is said before the next remark.
fn remark_to(stderr: &mut (impl Write + AsStream), text: &str) {
    let lost = LOST_REMARKS.load(Ordering::Relaxed);
    let lines = match lost {
        0 => text.to_owned(),
        _ => format!(
            "jam: {} lost: standard error could not be written\n{text}",
            count(lost, "remark")
        ),
    };
    let is_written =
        wait_until_writable(stderr, READER_TIMEOUT_SECS) && write_line(stderr, &lines).is_ok();
    LOST_REMARKS.store(if is_written { 0 } else { lost + 1 }, Ordering::Relaxed);
}

/// How long a reader that is behind is waited for.
const READER_TIMEOUT_SECS: u16 = 1;

/// `{"error": {"code", "message"}}`
pub fn error_json(failure: &Failure) -> Value {
    json!({"error": {"code": failure.code().as_str(), "message": failure.to_string()}})
}

/// A reader that has gone (`jam queue | head -1`) is no error.
fn write_line(mut to: impl Write, line: &str) -> io::Result<()> {
    match writeln!(to, "{line}").and_then(|()| to.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        _ => Ok(()),
    }
}
