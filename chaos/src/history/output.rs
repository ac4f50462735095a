//! What `jam-chaos` prints: text for people or, with `--json`, one object on each line.

use std::fmt::Display;
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use serde_json::Value;

/// Prints results in the chosen format.
#[derive(Clone, Copy, Debug)]
pub struct Output {
    is_json: bool,
}

impl Output {
    /// Chooses between JSON and text.
    pub fn new(is_json: bool) -> Self {
        Self { is_json }
    }

    /// Whether the format is text.
    pub fn is_text(self) -> bool {
        !self.is_json
    }

    /// Prints human-readable lines, unless the format is JSON.
    pub fn say(self, text: impl Display) {
        if self.is_json {
            return;
        }

        let text = text.to_string();
        if !text.is_empty() {
            print_line(text.trim_end_matches('\n'));
        }
    }

    /// Prints a result object, if the format is JSON.
    pub fn result(self, object: impl FnOnce() -> Value) {
        if self.is_json {
            print_line(object());
        }
    }

    /// Prints the `result.json` in the folder of a run, if the format is JSON.
    ///
    /// # Errors
    /// If the file cannot be read or parsed.
    pub fn result_of(self, folder: &Path) -> anyhow::Result<()> {
        if self.is_json {
            let bytes = std::fs::read(folder.join("result.json"))?;
            let mut result: Value = serde_json::from_slice(&bytes)?;
            result["folder"] = folder.display().to_string().into();
            self.result(|| result);
        }
        Ok(())
    }
}

/// Like `println!`, but ignores a reader that has left, such as `head`. A run still has to undo its
/// faults and to return its verdict.
pub(crate) fn print_line(line: impl Display) {
    if let Err(error) = writeln!(io::stdout(), "{line}") {
        assert!(error.kind() == ErrorKind::BrokenPipe, "can't print: {error}");
    }
}

/// A mistake in the command line. It has a different exit code than a failure of the harness.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct WrongUsage(pub String);

/// Marks an error as a mistake in the command line, such as a wrong file or name.
pub fn wrong_usage(error: anyhow::Error) -> anyhow::Error {
    WrongUsage(format!("{error:#}")).into()
}
