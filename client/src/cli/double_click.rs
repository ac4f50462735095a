//! A double click on `jam.exe` gives it no arguments, and a window that closes when it ends. It stands for `jam host`.

use std::io::stdin;
use std::process::ExitCode;

/// Whether this process was started that way.
pub(crate) fn has_happened() -> bool {
    jam_world::system::has_own_window() && std::env::args_os().len() == 1
}

/// Runs `host` if the user agrees, and keeps the window open after an error or a panic.
pub(crate) fn offer(host: impl FnOnce() -> ExitCode + std::panic::UnwindSafe) -> ExitCode {
    eprintln!("Jam plays your music in sync on your friends' phones and computers.");
    eprintln!("For all its commands, run `jam --help` in a terminal.\n");
    let answer = ask("Host a party on this computer? [Y/n] ");
    if !matches!(answer.as_deref(), Some("" | "y" | "yes")) {
        return ExitCode::SUCCESS;
    }
    let code = std::panic::catch_unwind(host).unwrap_or(ExitCode::FAILURE);
    if code != ExitCode::SUCCESS {
        ask("Press Enter to close this window. ");
    }
    code
}

fn ask(question: &str) -> Option<String> {
    eprint!("{question}");
    Some(stdin().lines().next()?.ok()?.trim().to_lowercase())
}
