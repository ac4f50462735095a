//! Questions to a person at a terminal.

use std::io::{self, stdin};

use jam_listener::error::Failure;
use jam_listener::surroundings::is_stdin_terminal;

/// Asks a person at a terminal before what can't be undone.
pub(crate) fn confirm(question: &str, is_sure: bool) -> Result<(), Failure> {
    if is_sure || !is_stdin_terminal() {
        return Ok(());
    }
    eprint!("{question} This can't be undone. [y/N] ");
    let answer = stdin().lines().next().and_then(io::Result::ok).unwrap_or_default();
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Failure::Usage("nothing was deleted".to_owned())),
    }
}
