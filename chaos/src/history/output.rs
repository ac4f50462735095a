//! What `jam-chaos` prints: text for people or, with `--json`, one object on each line.

use std::fmt::Display;
use std::path::Path;

use serde_json::Value;

/// Where results go.
#[derive(Clone, Copy, Debug)]
pub struct Output {
    is_json: bool,
}

impl Output {
    /// Text, or JSON.
    pub fn new(is_json: bool) -> Self {
        Self { is_json }
    }

    /// Whether it is text.
    pub fn is_text(self) -> bool {
        !self.is_json
    }

    /// Lines for people.
    pub fn say(self, text: impl Display) {
        let text = if self.is_json { String::new() } else { text.to_string() };
        if !text.is_empty() {
            println!("{}", text.trim_end_matches('\n'));
        }
    }

    /// A result for programs.
    pub fn result(self, object: impl FnOnce() -> Value) {
        if self.is_json {
            println!("{}", object());
        }
    }

    /// The same, as it was written to `result.json` in the folder of a run.
    ///
    /// # Errors
    /// If there is none.
    pub fn result_of(self, folder: &Path) -> anyhow::Result<()> {
        if self.is_json {
            let mut result: Value =
                serde_json::from_slice(&std::fs::read(folder.join("result.json"))?)?;
            result["folder"] = folder.display().to_string().into();
            self.result(|| result);
        }
        Ok(())
    }
}

/// The command line can't be meant: no fault of the harness, which has an exit code of its own.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct WrongUsage(pub String);

/// Marks an error as one of the command line: a file or a name that it gives is wrong.
pub fn wrong_usage(error: anyhow::Error) -> anyhow::Error {
    WrongUsage(format!("{error:#}")).into()
}
