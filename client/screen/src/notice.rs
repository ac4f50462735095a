//! One notice in both of its output formats.

use serde_json::Value;

/// The output format decides which of the two fields is printed.
pub(crate) struct Notice {
    /// The object that `--json` prints.
    pub json: Value,
    /// The sentence for people.
    pub message: String,
}
